//go:build !unix

package serve

import "syscall"

// processOfOwner returns nil, because this system has no root.
func processOfOwner(string) *syscall.SysProcAttr { return nil }
