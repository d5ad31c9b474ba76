//go:build teeth

package storage

import "os"

// planted is the deliberate bug that is turned on in this process; "" for none.
var planted = Bug(os.Getenv("RINGBIN_PLANT"))

// BugEnabled reports whether the deliberate bug b is turned on in this process.
func BugEnabled(b Bug) bool { return planted == b }
