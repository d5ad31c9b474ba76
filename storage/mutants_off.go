//go:build !mutants

package storage

// BugEnabled reports whether a deliberate bug is turned on. It is always false here, because the
// bugs are compiled in only with the build tag "mutants".
func BugEnabled(Bug) bool { return false }
