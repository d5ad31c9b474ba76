package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node/optionfile"
	"ringbin/node/service/transfer"
)

// The services that Fetch reads.
const (
	JSONBin     = "jsonbin"
	Paste69     = "paste69"
	PasteWizard = "pastewizard"
)

// Fetch downloads an account from a third-party service into a directory, through the service's public API.
// ids names the items that the API can't list: PasteWizard's pastes, JSONBin's extra-large (XL) bins, or Paste69's
// pastes if its list fails.
// The report is valid even if Fetch returns an error.
func Fetch(ctx context.Context, o Options, service string, ids []string) (Report, error) {
	r := newRun(o)
	var read func() error
	switch {
	case service == JSONBin:
		read = func() error { return r.fetchJSONBin(ctx, ids) }
	case service == Paste69:
		read = func() error { return r.fetchPaste69(ctx, ids) }
	case service == PasteWizard && len(ids) > 0:
		read = func() error { return r.fetchNotes(ctx, ids) }
	case service == PasteWizard:
		return r.finalReport(), exitcode.Usagef("ids: required, because PasteWizard's API cannot list pastes. Specify a file with one link or hash per line")
	default:
		return r.finalReport(), exitcode.Usagef("%q is not one of the services jsonbin, paste69 and pastewizard", service)
	}
	return r.exportIntoDir(header{Service: service, URL: stripURLCredentials(o.Client.URL())}, service != PasteWizard, read)
}

// pasteView matches the end of a Paste69 link to the raw content, which follows the id.
var pasteView = regexp.MustCompile(`(/p/[^/]+)/(raw|download)(\.\w+)?$`)

// ParseIDs returns the ids in a file that has one id or link on each line, each id once.
func ParseIDs(file []byte) ([]string, error) {
	text, err := optionfile.Decode(file)
	if err != nil {
		return nil, err
	}
	found := map[string]bool{}
	for n, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		u, err := url.Parse(line)
		if err != nil || strings.ContainsAny(line, " \t") {
			return nil, fmt.Errorf("line %d is neither an id nor a link", n+1)
		}
		folder, id := path.Split(pasteView.ReplaceAllString(strings.TrimSuffix(u.Path, "/"), "$1$3"))
		if strings.HasSuffix(folder, "/s/") {
			return nil, fmt.Errorf("line %d is a short link: use the /p/ link that it redirects to", n+1)
		}
		found[cmp.Or(u.Query().Get("hash"), id)] = true
	}
	return slices.Sorted(maps.Keys(found)), nil
}

// isFromCurrentFetch reports whether an index entry was saved by the current fetch, counting its interrupted earlier
// runs. Such an item is not downloaded again even though it may have changed, so that a resumed fetch can finish.
func (r *run) isFromCurrentFetch(was entry) bool { return was.Pass == r.dir.header.Pass }

// number is an integer or a boolean in any of the JSON forms that PasteWizard's PHP server sends: 1, "1" or true.
type number int64

// UnmarshalJSON implements json.Unmarshaler.
func (n *number) UnmarshalJSON(text []byte) error {
	switch word := strings.Trim(string(text), `"`); word {
	case "null", "false", "":
		*n = 0
	case "true":
		*n = 1
	default:
		v, err := strconv.ParseInt(word, 10, 64)
		*n = number(v)
		return err
	}
	return nil
}

// wizardTime is a time in a response of PasteWizard.
type wizardTime struct{ at time.Time }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *wizardTime) UnmarshalText(text []byte) (err error) {
	t.at, err = time.Parse(time.DateTime, string(text))
	return err
}

func (r *run) fetchNotes(ctx context.Context, hashes []string) error {
	return forEachParallel(ctx, r, r.rateLimitedClient(r.Client, nil), hashes, func(ctx context.Context, c *client.Client, hash string) error {
		e := entry{Item: transfer.Item{Kind: transfer.Note, ID: hash}}
		return r.saveItem(e, func(was entry) bool { return was.Burn || r.isFromCurrentFetch(was) }, func() error { return r.fetchNote(ctx, c, e) })
	})
}

// fetchNote saves a PasteWizard paste. The API does not reveal whether a paste has a password, so the paste becomes
// private unless its page shows the text to an anonymous client.
func (r *run) fetchNote(ctx context.Context, c *client.Client, e entry) error {
	response, err := getJSON[struct {
		Paste struct {
			Title, Content, Language, Privacy string
			ShortURL                          string     `json:"short_url"`
			Burn                              number     `json:"burn_after_read"`
			Views                             number     `json:"view_count"`
			Created                           wizardTime `json:"created_at"`
			Expires                           wizardTime `json:"expire_at"`
		}
	}](ctx, c, "/api/v1/paste.php?hash="+url.QueryEscape(e.ID))
	if err != nil {
		return err
	}
	p := response.Paste
	if p.Content == "" {
		return skipItemError("the response has no content")
	}
	e.Name, e.Language, e.Privacy, e.Burn = p.Title, p.Language, p.Privacy, p.Burn != 0
	e.Created, e.Expires, e.Uses = p.Created.at, p.Expires.at, int64(p.Views)
	_, e.Code, _ = strings.Cut(p.ShortURL, "/s/")
	if e.Privacy, err = r.confirmedPrivacy(ctx, c, e, p.Content); err != nil {
		return err
	}
	if e.Burn {
		r.addRemark("note %s was burned on the old host, so the directory has its only copy", e.ID)
	}
	return r.dir.saveContent(e, strings.NewReader(p.Content), nil)
}

func (r *run) fetchJSONBin(ctx context.Context, xl []string) error {
	keyless := r.Client.Clone()
	keyless.Key = ""
	c := r.rateLimitedClient(keyless, func(req *http.Request) *http.Request {
		req.Header.Set("X-Master-Key", r.Client.Key)
		return req
	})
	collections, err := getJSON[[]struct {
		Record, SchemaDocID string
		CollectionMeta      struct{ Name string }
		CreatedAt           time.Time
	}](ctx, c, "/v3/c")
	if err != nil {
		return err
	}
	bins, err := listBins(ctx, c, "")
	if err != nil {
		return err
	}
	schemas := map[string]bool{}
	for _, l := range collections {
		item := transfer.Item{Kind: transfer.Collection, ID: l.Record, Name: l.CollectionMeta.Name, Created: l.CreatedAt, Schema: l.SchemaDocID}
		inside, err := listBins(ctx, c, l.Record)
		if err != nil {
			return err
		}
		if err := r.saveMetadataOnly(entry{Item: item}); err != nil {
			return err
		}
		bins, schemas[l.SchemaDocID] = append(bins, inside...), true
	}
	delete(schemas, "")
	for id := range schemas {
		if err := r.fetchSchemaOrXLBin(ctx, c, "/v3/s/", transfer.Item{Kind: transfer.Schema, ID: id}); err != nil {
			return err
		}
	}
	for _, id := range xl {
		if err := r.fetchSchemaOrXLBin(ctx, c, "/v3/xl/b/", transfer.Item{Kind: transfer.Bin, ID: strings.ToLower(id), XL: true}); err != nil {
			return err
		}
	}
	r.addRemark("JSONBin lists neither XL bins nor the schema docs that no collection uses. --ids names XL bins")
	return forEachParallel(ctx, r, c, bins, r.fetchBin)
}

// listBins returns the bins of a collection. If collection is "", it returns the bins that are in no collection.
func listBins(ctx context.Context, c *client.Client, collection string) (all []entry, err error) {
	seen := map[string]bool{}
	for last := ""; len(all) <= entriesMax; last = "/" + url.PathEscape(all[len(all)-1].ID) {
		page, err := getJSON[[]struct {
			Record      string
			Private     bool
			SnippetMeta struct{ Name string }
			CreatedAt   time.Time
		}](ctx, c, "/v3/c/"+url.PathEscape(cmp.Or(collection, "uncategorized"))+"/bins"+last)
		if err != nil {
			return nil, err
		}
		before := len(all)
		for _, b := range page {
			if !seen[b.Record] {
				seen[b.Record], all = true, append(all, entry{Item: transfer.Item{
					Kind: transfer.Bin, ID: b.Record, Name: b.SnippetMeta.Name, Created: b.CreatedAt, Privacy: transfer.PrivacyOf(b.Private), Collection: collection,
				}})
			}
		}
		if len(all) == before {
			return all, nil
		}
	}
	return nil, errTooMany
}

// fetchSchemaOrXLBin saves a schema doc or an extra-large (XL) bin. One response has both its metadata and its content.
func (r *run) fetchSchemaOrXLBin(ctx context.Context, c *client.Client, route string, item transfer.Item) error {
	e := entry{Item: item}
	return r.saveItem(e, r.isFromCurrentFetch, func() error {
		response, err := getJSON[struct {
			Record   json.RawMessage
			Metadata struct {
				Name      string
				Private   bool
				CreatedAt time.Time
			}
		}](ctx, c, route+url.PathEscape(e.ID))
		if err != nil {
			return err
		}
		e.Name, e.Created = response.Metadata.Name, response.Metadata.CreatedAt
		if e.XL {
			e.Privacy = transfer.PrivacyOf(response.Metadata.Private)
		}
		return r.dir.saveContent(e, bytes.NewReader(response.Record), nil)
	})
}

// fetchBin downloads all versions of a bin, newest first. So if an interrupted run of this fetch has
// already saved version 0, the bin is complete and needs no request.
func (r *run) fetchBin(ctx context.Context, c *client.Client, base entry) error {
	route, versions := "/v3/b/"+url.PathEscape(base.ID), r.highestSavedVersion(base)
	if was, found := r.dir.previousEntry(base); !found || !r.isFromCurrentFetch(was) {
		type count struct{ VersionCount int64 }
		response, err := getJSON[struct{ Metadata count }](ctx, c, route+"/versions/count")
		if err != nil {
			return r.reportBinUnreadable(base, versions, err)
		}
		versions = min(response.Metadata.VersionCount, entriesMax)
	}
	for n := versions; n >= 0; n-- {
		e, request := base, client.Request{Path: route, Header: map[string]string{"X-Bin-Meta": "false"}}
		if e.Version = n; n > 0 {
			request.Path += "/" + strconv.FormatInt(n, 10)
		}
		if err := r.saveItem(e, r.isFromCurrentFetch, func() error { return r.download(ctx, c, request, e, nil) }); err != nil {
			return err
		}
	}
	return nil
}

// reportBinUnreadable reports each version of a bin as unreadable. Copies from earlier runs stay in the index.
func (r *run) reportBinUnreadable(e entry, versions int64, reason error) error {
	for ; e.Version <= versions; e.Version++ {
		if err := r.recordUnreadable(e, reason); err != nil {
			return err
		}
	}
	return nil
}

// highestSavedVersion returns the highest version number of a bin that the directory holds. It ignores stale
// versions: those whose fetch number (Pass) is lower than that of the saved version 0.
func (r *run) highestSavedVersion(e entry) int64 {
	base, _ := r.dir.previousEntry(e)
	for {
		e.Version++
		if was, found := r.dir.previousEntry(e); !found || was.Pass < base.Pass {
			return e.Version - 1
		}
	}
}
