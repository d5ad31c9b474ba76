package api

import (
	"strings"

	"ringbin/api/paste69"
)

// reservedIDChecker returns a function that reports whether a paste id is reserved, because the path /<id> serves
// something other than a paste, or looks as if it did, like /Login. An imported item must not have such an id.
func reservedIDChecker(pastes *paste69.Dialect) func(id string) bool {
	isSiteSegment := siteSegmentChecker(pastes)
	return func(id string) bool { return isSiteSegment(id) || isSiteSegment(strings.ToLower(id)) }
}
