//go:build mutants

package storage

import "os"

// mutant is the deliberate bug that is turned on in this process; "" for none.
var mutant = Bug(os.Getenv("RINGBIN_MUTANT"))

// BugEnabled reports whether the deliberate bug b is turned on in this process.
func BugEnabled(b Bug) bool { return mutant == b }
