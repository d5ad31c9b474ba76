//go:build !unix

package datadir

import (
	"io/fs"
	"os"
)

// This system has no user ids, so no file is ever given away.

const openForChown = os.O_RDONLY

func ownerIn(fs.FileInfo) Owner { return Owner{} }

func linkCount(fs.FileInfo) int { return 0 }

func isChownUnavailable(error) bool { return true }
