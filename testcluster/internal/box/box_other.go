//go:build !linux

package box

import (
	"context"
	"errors"
	"net"
	"os/exec"
)

func detach(*exec.Cmd) {}

// DialContext fails, because only Linux has boxes.
func (*Box) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}
