package jsonbin

import (
	"cmp"
	"net/url"
	"strings"

	"ringbin/storage/meta"
)

// ItemsAt returns the version of a bin that a URL names, whether or not it exists. `routed` is false if the path is no
// route of this API.
func (d *Dialect) ItemsAt(u *url.URL) (items []meta.Item, routed bool) {
	path := strings.ToLower(u.Path)
	params, routed := d.router.Params(&url.URL{Path: path})
	id := params.ByName("id")
	switch {
	case id == "":
	case path == "/v3/qs/"+id, path == "/v3/b/"+id+"/latest":
		items = append(items, meta.BinItem(id, meta.Latest))
	case strings.HasPrefix(path, "/v3/b/"), strings.HasPrefix(path, "/v3/xl/b/"):
		if version, err := parseVersion(cmp.Or(params.ByName("version"), "0")); err == nil {
			items = append(items, meta.BinItem(id, version))
		}
	}
	return items, routed
}
