package paste69

import (
	"net/http"
	"net/url"
	"strings"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/storage/meta"
)

// baseURL returns the start of absolute URLs, without a slash at its end. It is the URL
// that the operator configured, with its path prefix, or else the one that the client
// used.
func (d *Dialect) baseURL(r *http.Request) string {
	cfg := d.s.Config()
	if cfg.PasteBaseURL != "" {
		return strings.TrimRight(cfg.PasteBaseURL, "/")
	}
	return ownOrigin(r, cfg)
}

func ownOrigin(r *http.Request, cfg node.Config) string {
	return web.BaseURL(r, cfg.TrustedProxies, cfg.BehindTLS)
}

// baseURL returns the start of absolute URLs for this request.
func (c *call) baseURL() string { return c.d.baseURL(c.r) }

// ItemsAt returns the paste or short link that a URL names, whether or not it exists. `routed` is false if the path is
// no route of this API.
func (d *Dialect) ItemsAt(u *url.URL) (items []meta.Item, routed bool) {
	params, routed := d.router.Params(u)
	id := (&call{params: params}).pasteID()
	paste, link := meta.Item{Kind: meta.ItemPaste, ID: id}, meta.Item{Kind: meta.ItemLink, ID: id}
	switch first, _, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/"); {
	case id == "":
		return nil, routed
	case first == "u" || first == "url":
		return []meta.Item{link}, true
	case first == "delete" && len(id) == linkIDLength:
		return []meta.Item{paste, link}, true
	case first == "p" && len(params) == 1 && strings.Count(u.Path, "/") == 2:
		// The router also sends this API the PasteWizard pastes that are private or taken down.
		return []meta.Item{paste, {Kind: meta.ItemNote, ID: id}}, true
	}
	return []meta.Item{paste}, true
}

// pasteURLSuffix returns the end of a paste's URLs: its id, and its extension if it has one.
func pasteURLSuffix(p meta.Paste) string {
	if p.Extension == "" {
		return p.ID
	}
	return p.ID + "." + p.Extension
}

// linkDeletionURLPath returns the path that deletes a short link. Paths below /delete/ tell links from pastes by the
// length of the id. A custom link id of another length could be mistaken for a paste, so its path begins with /u/.
func linkDeletionURLPath(id, deleteKey string) string {
	path := deletionURLPath(id, deleteKey)
	if len(id) == linkIDLength {
		return path
	}
	return "/u/" + strings.TrimPrefix(path, "/delete/")
}

// deletionURLPath returns the path that deletes a paste or a short link. Without a delete
// key it works for the owner only.
func deletionURLPath(id, deleteKey string) string {
	if deleteKey == "" {
		return "/delete/" + id
	}
	return "/delete/" + id + "/" + deleteKey
}
