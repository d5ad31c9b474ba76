package cli

import (
	"errors"
	"io/fs"
	"regexp"
	"syscall"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// internalFaultLabel matches what a [storage.Error] without an explanation puts before its cause.
var internalFaultLabel = regexp.MustCompile(`(\w+\.[\w.]+: )?` + storage.KindInternal.String() + ": ")

// explainFileError keeps a refusal of the file system from being called an internal fault. The exit code stays.
func explainFileError(err error) error {
	line := ErrorLine(err)
	step := nextStepForFile(err)
	if step == "" || !internalFaultLabel.MatchString(line) {
		return err
	}

	line = internalFaultLabel.ReplaceAllString(line, "")
	if e, ok := errors.AsType[*storage.Error](err); !ok || e.Text == "" { // a text has its own advice
		line += ": " + step
	}
	return exitcode.Attach(exitcode.ForError(err), errors.New(line))
}

// nextStepForFile returns "" unless the user can remove the cause of an error.
func nextStepForFile(err error) string {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return `run the command as the owner of that path, or give it to this user with "chown -R"`
	case errors.Is(err, syscall.EROFS):
		return "mount it writable, or choose another path"
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.EISDIR), errors.Is(err, syscall.ELOOP):
		return "check the path"
	case drive.IsFull(err):
		return "free some space on that disk"
	}
	return ""
}
