//go:build !linux

package accounts

import (
	"os"
	"time"
)

// peekInput reports that the stream cannot be inspected, because only Linux can do that for a pipe.
func peekInput(*os.File, time.Duration) (next []byte, ok bool) { return nil, false }
