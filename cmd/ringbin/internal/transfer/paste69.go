package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"ringbin/api/client"
	"ringbin/api/web/naming"
	"ringbin/node/service/transfer"
	"ringbin/storage"
)

// Limits of reading a Paste69 list.
const (
	listingsMax = 3 // attempts to read a list that keeps changing between two pages
	pageItems   = 100
)

// routes69 are the routes of one version of the Paste69 server. A paste's content is at beforeID + id + afterID.
type routes69 struct{ pastes, links, beforeID, afterID string }

// versions69 has the routes of each published version, newest first. ringbin serves the first.
var versions69 = []routes69{
	{"/p/list", "/u/list", "/p/", "/raw"},
	{"/api/pastes", "/api/urls", "/", "/raw"},
	{"/pastes", "/urls", "/raw/", ""},
}

func (v routes69) contentRequest(id string) client.Request {
	return client.Request{Path: v.beforeID + url.PathEscape(id) + v.afterID}
}

// listed69 is a paste or short link, as the list endpoints of the Paste69 API return it.
type listed69 struct {
	ID, Filename, Title, URL string
	Size, Views, Clicks      int64
	Private                  bool
	Created                  time.Time `json:"created_at"`
	Expires                  time.Time `json:"expires_at"`
}

// page69 is a page of a list, in the formats of all versions.
type page69 struct {
	Data *struct {
		Items []listed69
		Total int
	}
	Pastes, Shortlinks []listed69
	Total              *int
}

// unknownTotal stands for the length of a list if the server does not report it.
const unknownTotal = -1

var errNoList = errors.New("the response is not a Paste69 listing")

// items returns the items of a page and the length of the whole list.
func (p page69) items() (items []listed69, total int, err error) {
	switch {
	case p.Data != nil:
		return p.Data.Items, p.Data.Total, nil
	case p.Total == nil:
		return nil, 0, errNoList
	case p.Shortlinks != nil:
		return p.Shortlinks, *p.Total, nil
	}
	return p.Pastes, unknownTotal, nil // this format's total counts only the page
}

// listPaste69 reads all pages of a list. Pages are numbered, so if an item disappears between two requests,
// another item is skipped. listPaste69 detects that from the total count, and reads the list again.
func listPaste69(ctx context.Context, c *client.Client, route string) ([]listed69, error) {
	for range listingsMax {
		if all, complete, err := tryListAllPages(ctx, c, route); err != nil || complete {
			return all, err
		}
	}
	return nil, fmt.Errorf("the list %s changed during each of %d attempts to read it: stop the programs that write to it", route, listingsMax)
}

func tryListAllPages(ctx context.Context, c *client.Client, route string) (all []listed69, complete bool, err error) {
	seen, totals := map[string]bool{}, map[int]bool{}
	for n, more := 1, true; more; n++ {
		page, err := getJSON[page69](ctx, c, fmt.Sprintf("%s?page=%d&limit=%d", route, n, pageItems))
		items, total, malformed := page.items()
		if err := cmp.Or(err, malformed); err != nil {
			return nil, false, err
		}
		before := len(all)
		for _, item := range items {
			if !seen[item.ID] {
				seen[item.ID], all = true, append(all, item)
			}
		}
		if len(all) > entriesMax {
			return nil, false, errTooMany
		}
		totals[total] = true
		more = len(all) > before && (total == unknownTotal || len(all) < total)
	}
	return all, len(totals) == 1 && (totals[len(all)] || totals[unknownTotal]), nil
}

// isListUnsupported reports whether err means that the server has no such list, or one that always fails.
func isListUnsupported(err error) bool {
	_, malformed := errors.AsType[itemError](err)
	return malformed || errors.Is(err, errNoList) || httpStatusOf(err) == http.StatusNotFound || httpStatusOf(err) == http.StatusInternalServerError
}

// findPastes lists the account's pastes, and returns the routes of the server's version. If no list works, it returns
// the newest routes with their error.
func findPastes(ctx context.Context, c *client.Client) (routes69, []listed69, error) {
	var first error
	for _, v := range versions69 {
		pastes, err := listPaste69(ctx, c, v.pastes)
		if !isListUnsupported(err) {
			return v, pastes, err
		}
		first = cmp.Or(first, err)
	}
	return versions69[0], nil, first
}

// fetchPaste69 saves the account's pastes and short links, and the pastes in ids. One list may fail, because the
// newest published server has no working list.
func (r *run) fetchPaste69(ctx context.Context, ids []string) error {
	c := r.rateLimitedClient(r.Client, nil)
	routes, pastes, pastesErr := findPastes(ctx, c)
	if pastesErr != nil && !isListUnsupported(pastesErr) {
		return pastesErr
	}
	links, linksErr := listPaste69(ctx, c, routes.links)
	switch {
	case linksErr != nil && !isListUnsupported(linksErr):
		return linksErr
	case linksErr != nil && pastesErr != nil && len(ids) == 0:
		return fmt.Errorf("%s lists neither pastes nor short links (%s): check --from, or name the pastes with --ids", c.URL(), pastesErr.Error())
	}
	r.reportListError(transfer.Paste, pastesErr, len(ids) > 0)
	r.reportListError(transfer.Link, linksErr, len(ids) > 0)
	for _, l := range links {
		item := transfer.Item{Kind: transfer.Link, ID: l.ID, Name: l.Title, Created: l.Created, Expires: l.Expires, Uses: l.Clicks, Destination: l.URL}
		if err := r.saveMetadataOnly(entry{Item: item}); err != nil {
			return err
		}
	}
	err := forEachParallel(ctx, r, c, pastes, func(ctx context.Context, c *client.Client, p listed69) error {
		e := entry{Item: transfer.Item{
			Kind: transfer.Paste, ID: p.ID, Name: p.Filename, Created: p.Created, Expires: p.Expires, Privacy: transfer.PrivacyOf(p.Private), Uses: p.Views,
			Extension: naming.Extension(path.Base(p.URL)),
		}}
		// A paste's content never changes, so a saved copy of the right size is up to date.
		return r.saveItem(e, func(was entry) bool { return was.Size == p.Size }, func() error {
			return r.download(ctx, c, routes.contentRequest(p.ID), e, func(cid storage.CID) bool { return cid.Size() == p.Size })
		})
	})
	if err != nil {
		return err
	}
	return r.fetchUnlistedPastes(ctx, c, routes, ids, pastes)
}

// reportListError reports a list that failed with err, if err is not nil. If the user has named the items to fetch,
// the failure is only a remark.
func (r *run) reportListError(kind transfer.Kind, err error, named bool) {
	if err == nil {
		return
	}
	r.partial = true
	if named {
		r.addRemark("the server does not list its %ss (%v), so any that --ids does not name are missing", kind, err)
		return
	}
	e := entry{Item: transfer.Item{Kind: kind, ID: "*"}}
	_ = r.recordOutcome(e, false, skipItemError("the server does not list them (%v); --ids can name pastes", err)) // nil for skipItemError
}

// fetchUnlistedPastes saves the pastes in ids that are not among the listed ones. An id may have an extension.
func (r *run) fetchUnlistedPastes(ctx context.Context, c *client.Client, routes routes69, ids []string, listed []listed69) error {
	seen := map[string]bool{}
	for _, p := range listed {
		seen[p.ID] = true
	}
	var all []entry
	for _, name := range slices.Backward(ids) { // sorted, so an id with an extension comes first
		if id, extension, _ := strings.Cut(name, "."); !seen[id] {
			seen[id], all = true, append(all, entry{Item: transfer.Item{Kind: transfer.Paste, ID: id, Name: name, Extension: extension}})
		}
	}
	if len(all) > 0 {
		r.addRemark("the server does not reveal the name and expiry of pastes that only --ids names, so they will never expire")
	}
	return forEachParallel(ctx, r, c, all, func(ctx context.Context, c *client.Client, e entry) error {
		return r.saveItem(e, func(entry) bool { return true }, func() error {
			// Only a paste that anonymous clients can read is saved as public.
			anonymous := c.Clone()
			anonymous.Key, e.Privacy = "", transfer.Public
			err := r.download(ctx, anonymous, routes.contentRequest(e.ID), e, nil)
			if !slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound}, httpStatusOf(err)) {
				return err
			}
			e.Privacy = transfer.Private
			return r.download(ctx, c, routes.contentRequest(e.ID), e, nil)
		})
	})
}
