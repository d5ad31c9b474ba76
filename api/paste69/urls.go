package paste69

import (
	"net/http"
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
