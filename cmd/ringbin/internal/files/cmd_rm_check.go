package files

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// removalCheck finds removals that a node would refuse. It fetches each list at most once.
type removalCheck struct {
	uploads map[string]bool        // by CID
	pastes  map[string][]pasteInfo // by the URL of their host
}

// checkRemovals returns an error for the first job whose content or paste does not exist, or may not be removed with
// the given keys. It changes nothing.
func checkRemovals(ctx context.Context, c *client.Client, jobs []removalJob) error {
	check := removalCheck{pastes: map[string][]pasteInfo{}}
	for _, j := range jobs {
		var err error
		switch {
		case j.Filename != "": // it comes from the account's list of files
		case j.link.note: // findOwnNote has checked it
		case j.link.short:
			err = j.host.Call(ctx, http.MethodGet, "/u/"+j.Paste+"/stats", nil, nil)
		case j.host == nil:
			err = check.ownsUpload(ctx, c, j.CID)
		case j.link.deleteKey != "":
			err = checkDeleteKey(ctx, j)
		default:
			err = check.ownsPaste(ctx, j)
		}
		if err != nil {
			return fmt.Errorf("%s: %w. Nothing was removed", cli.SanitizeForTerminal(j.label()), err)
		}
	}
	return nil
}

func (r *removalCheck) ownsUpload(ctx context.Context, c *client.Client, cid string) error {
	if r.uploads == nil {
		all, err := cli.FetchAllPages[metadata](ctx, c, "/api/content", "items")
		if err != nil {
			return err
		}
		r.uploads = make(map[string]bool, len(all))
		for _, m := range all {
			r.uploads[m.CID] = true
		}
	}
	if r.uploads[cid] {
		return nil
	}

	own, err := fetchOwnUpload(ctx, c, cid) // it may have expired
	if err != nil && !cli.HasStatus(err, http.StatusNotFound) {
		return err
	}
	if !own.mayReturn() {
		return exitcode.Attach(exitcode.NotFound, errors.New("your account has no upload with this CID"))
	}
	return nil
}

func (r *removalCheck) ownsPaste(ctx context.Context, j removalJob) (err error) {
	own, fetched := r.pastes[j.host.URL()]
	if !fetched {
		if own, err = fetchPastes(ctx, j.host); err != nil {
			return err
		}
		r.pastes[j.host.URL()] = own
	}
	if slices.ContainsFunc(own, func(p pasteInfo) bool { return p.ID == j.Paste }) {
		return nil
	}

	if j.link.deletes {
		if err := j.host.Call(ctx, http.MethodGet, "/u/"+j.Paste+"/stats", nil, nil); err == nil {
			return nil // a short link of the account
		}
	}

	if err := j.host.Call(ctx, http.MethodGet, "/p/"+j.Paste, nil, nil); err != nil {
		return err
	}
	return errForeignPaste
}

// checkDeleteKey opens a deletion link. A node never deletes on GET: for a valid link it responds with 405.
func checkDeleteKey(ctx context.Context, j removalJob) error {
	c := j.host.Clone()
	c.Tried = nil // it would print the key

	key := url.PathEscape(j.link.deleteKey)
	err := c.Call(ctx, http.MethodGet, j.link.deletionPath()+"/"+key, nil, nil)
	if err == nil || cli.HasStatus(err, http.StatusMethodNotAllowed) {
		return nil
	}

	redacted := strings.ReplaceAll(err.Error(), "/"+key, "/...")
	return exitcode.Attach(exitcode.ForError(err), errors.New(redacted))
}
