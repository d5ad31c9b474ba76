package site

import "ringbin/storage/meta"

// PublicBadge says how much of a bucket its ACL and policy make public, or returns "" if nothing. b must have only the
// permissions that this node grants.
func PublicBadge(b meta.Bucket) string {
	switch {
	case b.IsWhollyPublic():
		return "public"
	case b.HasPublicAccess():
		return "partly public"
	}
	return ""
}
