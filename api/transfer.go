package api

import (
	"ringbin/api/paste69"
	"ringbin/api/site"
	"ringbin/api/site/dashboard"
	"ringbin/api/site/operator"
)

// ownPaths returns a function that reports whether a paste id is reserved, because the path /<id>
// serves something other than a paste. An imported item must not have such an id.
func ownPaths(pastes *paste69.Dialect) func(id string) bool {
	return func(id string) bool {
		path := "/" + id
		return pastes.IsReserved(id) || !isPaste69(path) || site.IsAsset(path) || operator.IsPage(path) || dashboard.IsPage(path)
	}
}
