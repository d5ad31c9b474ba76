package backup

import (
	"context"
	"fmt"
	"io"

	"ringbin/node/optionfile"
	"ringbin/storage"
)

// Access holds the settings for opening a backup, other than its address. It has only the paths of secrets, not
// their values. The files are read whenever a backup is opened, so a node notices new credentials without a restart.
type Access struct {
	// KeyFile is the path of the file with the backup's encryption key. It is "" for an unencrypted backup.
	KeyFile string
	// CredentialsFile is the path of the file with the access key id and the secret for S3. If it is "", they are read
	// from the AWS_* environment variables.
	CredentialsFile string
	Region          string // of the bucket; "": the store is asked
	CAFile          string // certificates to trust besides those of the system; "": none
	// Owner is a random id of a caller that makes one backup after the other. It marks the caller's locks in a bucket
	// for [RemoveLocks]. If it is "", each run is an owner of its own.
	Owner string
}

// files is the storage that holds a backup's files: a directory or a bucket. Names have slashes
// on all systems. All methods may be called from several goroutines.
//
// KindUnavailable and KindForbidden mean that the storage failed. They do not indicate a damaged file.
type files interface {
	// open returns KindNotFound if there is no such file.
	open(ctx context.Context, name string) (io.ReadCloser, error)
	// put writes size bytes from body to a file. The write is atomic: the file appears only if all bytes could be read.
	put(ctx context.Context, name string, body io.Reader, size int64) error
	// size returns the size of a file, or -1 if there is none. The next sync covers that file, whoever has written it.
	size(ctx context.Context, name string) (int64, error)
	// sync returns once all files that were put, and all removals, survive power loss.
	sync() error
	// list calls `each` for every file below a folder.
	list(ctx context.Context, folder string, each func(name string, size int64) error) error
	// removeAll removes the files below a folder for which `unneeded` returns true, and returns their number.
	removeAll(ctx context.Context, folder string, unneeded func(name string) (bool, error)) (int64, error)
	// withLock locks the backup for the use u and calls work. It returns KindConflict if another
	// process holds a conflicting lock.
	withLock(ctx context.Context, u use, work func(ctx context.Context) error) error
	close()
}

// use is the purpose for which a process locks a backup.
type use int

const (
	reading use = iota
	adding
	pruning // only while adding
	freeing // pruning a full target, without adding
	joining // adding to a directory beside the follower that has locked it
)

// targetFullError is for a disk or a store that has refused a write for lack of space.
func targetFullError(target string, cause error) error {
	const advice = "enlarge it, or let older backups expire with a shorter --keep or backup-keep. Do not delete its files, which the backups share"
	return fullError(fmt.Sprintf("%s is full (%v): %s", target, cause, advice))
}

func fullError(text string) error {
	return &storage.Error{Op: "backup.put", Kind: storage.KindFull, Code: codeTargetFull, Text: text}
}

const codeTargetFull = "backup_target_full"

func isTargetFull(err error) bool { return storage.CodeOf(err) == codeTargetFull }

func openStorage(address string, access Access) (files, error) {
	if want := invalidAddressReason(address); want != "" {
		return nil, badOptionError(theAddress, "expected %s", want)
	}
	if IsDirectory(address) {
		return newDirectory(address), nil
	}
	return openBucket(address, access)
}

// readOptionFile returns the text in the file that an option names.
func readOptionFile(option, path string) (string, error) {
	text, err := optionfile.Read(path)
	if err != nil {
		return "", badOptionError(option, "%v", err)
	}
	return text, nil
}

func badOptionError(option, format string, args ...any) error {
	return &storage.Error{Op: "backup.openTarget", Kind: storage.KindInvalid, Text: option + ": " + fmt.Sprintf(format, args...)}
}
