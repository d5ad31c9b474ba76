//go:build !linux

package slowdisk

import (
	"context"
	"errors"
)

// Check returns why this system cannot simulate a disk.
func Check(FileSystem) error { return errors.New("simulated disks need Linux") }

// Mount returns the error of Check.
func Mount(context.Context, string, string, Options) (*Disk, error) { return nil, Check("") }
