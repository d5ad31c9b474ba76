package api

import (
	"ringbin/api/paste69"
	"ringbin/api/site"
	"ringbin/api/site/dashboard"
	"ringbin/api/site/operator"
)

// reservedIDChecker returns a function that reports whether a paste id is reserved, because the path /<id>
// serves something other than a paste. An imported item must not have such an id.
func reservedIDChecker(pastes *paste69.Dialect) func(id string) bool {
	return func(id string) bool {
		path := "/" + id
		return pastes.IsReservedID(id) || !isPaste69Path(path) || site.IsAsset(path) || operator.IsPage(path) || dashboard.IsPage(path)
	}
}
