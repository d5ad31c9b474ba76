package cli

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
)

func TestRefusalsOfTheFileSystemAreNoInternalFaults(t *testing.T) {
	t.Parallel()
	for errno, want := range map[syscall.Errno]string{
		syscall.EACCES:  "mkdir /backup: permission denied: run the command as the owner",
		syscall.EROFS:   "mkdir /backup: read-only file system: mount it writable",
		syscall.ENOTDIR: "mkdir /backup: not a directory: check the path",
		syscall.ENOSPC:  "mkdir /backup: no space left on device: free some space",
		syscall.EBADF:   "offline.Check: internal fault",
	} {
		inner := storage.E("table.Open", storage.KindInternal, &fs.PathError{Op: "mkdir", Path: "/backup", Err: errno})
		err := explainFileError(storage.E("offline.Check", storage.KindInternal, inner))
		if line, code := ErrorLine(err), exitcode.ForError(err); !strings.HasPrefix(line, want) || code != exitcode.Failed {
			t.Errorf("got %q with status %d, want %q", line, code, want)
		}
	}
}
