package objects

import (
	"slices"

	"ringbin/storage/meta"
)

// HasPublicGrant reports whether any of the grants is for anonymous clients.
//
// Deprecated: Use [meta.Bucket.HasPublicPolicy], which also knows the statements that are not grants.
func HasPublicGrant(grants []meta.Grant) bool {
	return slices.ContainsFunc(grants, func(g meta.Grant) bool { return g.Account == "" })
}
