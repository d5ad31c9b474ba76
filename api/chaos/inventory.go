package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/node/service/transfer"
	"ringbin/storage"
)

// inventory is what some accounts have.
type inventory struct {
	items   map[item]storedItem
	entries map[string]Entry // by id
}

// storedItem is the newest version of an item, with a client of its account.
type storedItem struct {
	transfer.Item

	owner *client.Client
}

func takeInventory(ctx context.Context, accounts []*client.Client) (inventory, error) {
	all := inventory{items: map[item]storedItem{}, entries: map[string]Entry{}}
	for _, c := range accounts {
		for _, kind := range []transfer.Kind{transfer.Paste, transfer.Link, transfer.Note, transfer.Bin} {
			if err := all.addItems(ctx, c, kind); err != nil {
				return all, fmt.Errorf("list the items of kind %s: %w", kind, err)
			}
		}

		entries, err := ReadLedger(func(path string, into *LedgerPage) error { return c.Call(ctx, http.MethodGet, path, nil, into) })
		if err != nil {
			return all, fmt.Errorf("read the ledger: %w", err)
		}
		for _, e := range entries {
			all.entries[e.ID] = e
		}
	}
	return all, nil
}

func (v inventory) addItems(ctx context.Context, c *client.Client, kind transfer.Kind) error {
	for cursor := ""; ; {
		var page struct {
			Items []transfer.Item
			Next  string `json:"next_cursor"`
		}
		if err := c.Call(ctx, http.MethodGet, "/api/items/"+string(kind)+"?cursor="+url.QueryEscape(cursor), nil, &page); err != nil {
			return err
		}

		for _, it := range page.Items { // a bin's versions are in ascending order
			v.items[item{kind, it.ID}] = storedItem{it, c}
		}
		if page.Next == "" {
			return nil
		}
		cursor = page.Next
	}
}

// verify reads an item's content without counting a view, and compares it with its CID.
func (s storedItem) verify(ctx context.Context) error {
	if !s.Kind.HasContent() || s.Withheld != "" {
		return nil
	}

	path := fmt.Sprintf("/api/items/%s/%s?version=%d", s.Kind, url.PathEscape(s.ID), s.Version)
	resp, err := s.owner.Clone().Do(ctx, client.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read

	hasher := storage.NewHasher()
	if _, err := io.Copy(hasher, resp.Body); err != nil {
		return err
	}
	got, err := hasher.CID()
	if err == nil && got != s.CID {
		return client.ErrCorrupt
	}
	return err
}

// probe returns the status with which a node answers for an item that no account lists. A paste may be anonymous, and a
// note that was burned or has expired gives 410.
func probe(ctx context.Context, account *client.Client, it item) (status int, err error) {
	c := account.Clone()
	var path string
	switch it.kind { //nolint:exhaustive // all others are listed as long as they exist
	case transfer.Paste:
		c.Key = ""
		path = "/raw/" + url.PathEscape(it.id)
	case transfer.Note:
		c.Scheme = web.AccountScheme
		path = "/api/v1/raw.php?hash=" + url.QueryEscape(it.id)
	default:
		return http.StatusNotFound, nil
	}

	resp, err := c.Do(ctx, client.Request{Method: http.MethodHead, Path: path})
	if isAbsent(err) {
		return statusOf(err), nil
	}
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, resp.Body.Close()
}

func isAbsent(err error) bool {
	return statusOf(err) == http.StatusNotFound || statusOf(err) == http.StatusGone
}

// statusOf returns 0 unless an error is a node's response.
func statusOf(err error) int {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Status
	}
	return 0
}
