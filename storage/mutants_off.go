//go:build !teeth

package storage

// BugEnabled reports whether a deliberate bug is turned on. It is always false here, because the
// bugs are compiled in only with the build tag "teeth".
func BugEnabled(Bug) bool { return false }
