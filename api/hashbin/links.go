package hashbin

import (
	"cmp"
	"net/url"
	"strings"

	"ringbin/api/web"
	"ringbin/storage/meta"
)

// ItemsAt returns the content that a URL names, whether or not it exists. rt is the router from [New]. `routed` is
// false if the path is none of its routes.
func ItemsAt(rt *web.Router, u *url.URL) (items []meta.Item, routed bool) {
	params, routed := rt.Params(u)
	file, _, _ := strings.Cut(params.ByName("file"), ".")
	if cid := cmp.Or(params.ByName("cid"), file); cid != "" {
		items = append(items, meta.Item{Kind: meta.ItemContent, ID: cid})
	}
	return items, routed
}
