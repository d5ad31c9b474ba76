//go:build !linux

package schema

import "time"

// threadCPUTime returns 0 on this system, so only the caller's timeout ends a validation.
func threadCPUTime() time.Duration { return 0 }
