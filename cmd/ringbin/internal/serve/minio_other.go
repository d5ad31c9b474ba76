//go:build !linux

package serve

import (
	"io"

	"ringbin/node"
)

// Only the Linux image takes MinIO's place.

// RunIfCalledAsMinIO does nothing on this system.
func RunIfCalledAsMinIO(io.Writer, io.Writer, []string, string) (code int, called bool) {
	return 0, false
}

func loadMinIODeclaration(*node.InitConfig) error { return nil }
