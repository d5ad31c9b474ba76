package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
	"ringbin/storage"
)

// Export downloads all data of an account on a ringbin cluster into a directory. It skips what the
// directory already has. The report is valid even if Export returns an error.
func Export(ctx context.Context, o Options) (Report, error) {
	r := newRun(o)
	return r.export(ctx, "", nil, r.exportBuckets)
}

// export records `source` in place of the cluster's URL, unless it is "".
func (r *run) export(ctx context.Context, source string, references map[string]string, buckets func(context.Context, *client.Client) error) (Report, error) {
	c := r.rateLimitedClient(r.Client, nil)
	session, err := getJSON[struct {
		User struct{ ID, Email, Name string }
	}](ctx, c, "/api/auth/session")
	if err != nil {
		return r.finalReport(), err
	}
	h := header{Service: "ringbin", URL: cmp.Or(source, stripURLCredentials(c.URL())), Account: session.User.ID, Email: session.User.Email, Name: session.User.Name}
	if h.BalanceCents, err = fetchBalance(ctx, c); err != nil {
		return r.finalReport(), err
	}
	return r.exportIntoDir(h, true, func() error {
		if err := r.exportLedger(ctx, c, references); err != nil {
			return err
		}
		for _, part := range []func(context.Context, *client.Client) error{r.exportFiles, r.exportItems, buckets} {
			if err := part(ctx, c); err != nil {
				return err
			}
		}
		return nil
	})
}

// stripURLCredentials removes the user name and password from a URL. They may be there to authenticate with a proxy.
func stripURLCredentials(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return "" // the client has parsed it before
	}
	u.User = nil
	return u.String()
}

func fetchBalance(ctx context.Context, c *client.Client) (int64, error) {
	b, err := getJSON[struct {
		Cents int64 `json:"balance_cents"`
	}](ctx, c, "/api/balance")
	return b.Cents, err
}

func (r *run) exportLedger(ctx context.Context, c *client.Client, references map[string]string) error {
	entries, err := listAllPages[json.RawMessage](ctx, c, "/api/balance/history")
	if err != nil {
		return err
	}
	for i := range entries {
		if entries[i], err = addReference(entries[i], references); err != nil {
			return err
		}
	}
	return r.dir.writeJSON(ledgerFile, entries)
}

// addReference appends the member "reference" to a ledger entry that has one, and leaves its other members as they are.
func addReference(object json.RawMessage, references map[string]string) (json.RawMessage, error) {
	var e struct {
		ID string `json:"id"`
	}
	if err := json.Unmarshal(object, &e); err != nil {
		return nil, err
	}
	reference, isPayment := references[e.ID]
	if !isPayment {
		return object, nil
	}

	quoted, err := json.Marshal(reference)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, `%s,"reference":%s}`, bytes.TrimSuffix(object, []byte("}")), quoted), nil
}

// listFiles returns an account's uploads. An upload with several names appears once for each name.
func listFiles(ctx context.Context, c *client.Client) (all []entry, err error) {
	for _, route := range []string{"/api/content", "/api/files"} {
		uploads, err := listAllPages[struct {
			CID               storage.CID
			Filename          string
			Uploaded, Expires time.Time
			ContentType       string `json:"content_type"`
			RenewalDays       int    `json:"renewal_days"`
		}](ctx, c, route)
		if err != nil {
			return nil, err
		}
		for _, u := range uploads {
			if u.Filename == "" || route == "/api/files" { // /api/content lists only the first name of an upload
				item := transfer.Item{Kind: kindFile, ID: u.CID.String(), Name: u.Filename, Created: u.Uploaded, Expires: u.Expires, CID: u.CID}
				all = append(all, entry{Item: item, ContentType: u.ContentType, RenewalDays: u.RenewalDays})
			}
		}
	}
	return all, nil
}

// listItems returns the items of one kind that an account has.
func listItems(ctx context.Context, c *client.Client, kind transfer.Kind) ([]entry, error) {
	if kind == kindFile {
		return listFiles(ctx, c)
	}
	return listAllPages[entry](ctx, c, "/api/items/"+string(kind))
}

func (r *run) exportFiles(ctx context.Context, c *client.Client) error {
	all, err := listFiles(ctx, c)
	if err != nil {
		return err
	}
	return forEachInWindow(ctx, r, c, all, func(ctx context.Context, c *client.Client, e entry) error {
		if e.CID.Size() == 0 && strings.HasSuffix(e.Name, "/") {
			return r.exportFolder(e)
		}
		return r.downloadByCID(ctx, c, e, "/api/content/"+e.ID)
	})
}

func (r *run) exportItems(ctx context.Context, c *client.Client) error {
	for _, kind := range transfer.Kinds {
		all, err := listItems(ctx, c, kind)
		if err != nil {
			return err
		}
		err = forEachInWindow(ctx, r, c, all, func(ctx context.Context, c *client.Client, e entry) error {
			switch {
			case e.Withheld != "":
				return r.recordOutcome(e, false, skipItemError("%s", e.Withheld))
			case !kind.HasContent():
				return r.saveMetadataOnly(e)
			}
			return r.downloadByCID(ctx, c, e, fmt.Sprintf("/api/items/%s/%s?version=%d", kind, url.PathEscape(e.ID), e.Version))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// exportFolder creates a local folder for e, an empty file or S3 object whose name ends in a slash. Clients
// upload such items to represent empty folders.
func (r *run) exportFolder(e entry) error {
	return r.saveItem(e, func(entry) bool { return false }, func() error { return r.dir.saveFolder(e) })
}

// downloadByCID downloads e's content and verifies it against e.CID. It skips content that the directory already has.
func (r *run) downloadByCID(ctx context.Context, c *client.Client, e entry, path string) error {
	return r.saveItem(e, func(was entry) bool { return was.CID == e.CID }, func() error {
		resp, err := openDownload(ctx, c, client.Download{Request: client.Request{Path: path}, Verified: true, Size: e.CID.Size()})
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }() // it was only read

		return r.dir.saveContent(e, resp.Body, func(cid storage.CID) bool { return cid == e.CID })
	})
}

// download sends a request, and saves the response body as e's content. It fails if the callback `right`
// rejects the body's CID.
func (r *run) download(ctx context.Context, c *client.Client, request client.Request, e entry, right func(storage.CID) bool) error {
	return send(ctx, c, request, func(_ *http.Response, body io.Reader) error { return r.dir.saveContent(e, body, right) })
}

// preferredPath returns the preferred path for an entry's content in the directory.
func (e entry) preferredPath() string {
	switch {
	case e.Kind == kindFile:
		return "files/" + cmp.Or(e.Name, e.ID)
	case e.Kind == transfer.Paste:
		return "pastes/" + e.ID + "-" + e.Name
	case e.Kind == transfer.Note:
		return "notes/" + e.ID + ".txt"
	case e.Kind == kindObject && e.OldVersion != "":
		return "versions/" + e.Bucket + "/" + e.ID + "/" + e.OldVersion
	case e.Kind == kindObject:
		return "buckets/" + e.Bucket + "/" + e.ID
	case e.Version > 0:
		return fmt.Sprintf("bins/%s.v%d.json", e.ID, e.Version)
	}
	return string(e.Kind) + "s/" + e.ID + ".json"
}
