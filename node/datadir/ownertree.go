package datadir

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// namesPerRead bounds the memory for listing a directory.
const namesPerRead = 1024

// GiveFiles makes o the owner of ringbin's files in a data directory or on a drive. The directory itself, other files
// in it, and links keep their owners.
func (o Owner) GiveFiles(path string) error {
	return o.walk(path, func(dir *os.Root, info fs.FileInfo) error {
		if ownerIn(info).UID == o.UID {
			return nil
		}
		return o.give(dir, info.Name(), info)
	})
}

// CheckLinks returns an error if one of ringbin's files in o's data directory or drive is a link through which root
// would write to a file that is not o's.
func (o Owner) CheckLinks(path string) error {
	if os.Geteuid() != 0 || o.IsRoot() {
		return nil
	}
	var refusal error
	_ = o.walk(path, func(dir *os.Root, info fs.FileInfo) error { // the command itself reports what it cannot read
		if refusal == nil {
			refusal = o.checkLink(filepath.Join(dir.Name(), info.Name()), info)
		}
		return nil
	})
	return refusal
}

// CheckLink is [Owner.CheckLinks] for a single file, and for the owner of its directory.
func CheckLink(path string) error {
	o := OwnerOf(filepath.Dir(path))
	if info, err := os.Lstat(path); err == nil && os.Geteuid() == 0 && !o.IsRoot() {
		return o.checkLink(path, info)
	}
	return nil
}

func (o Owner) checkLink(path string, info fs.FileInfo) error {
	isHardLink := info.Mode().IsRegular() && linkCount(info) > 1
	if !isHardLink && !isUsersSymlink(info) || OwnerOf(path).UID == o.UID {
		return nil
	}
	if _, err := os.Lstat(path); isNotExist(err) { // a running node has removed it
		return nil
	}
	return &storage.Error{
		Op: "datadir.checkLink", Kind: storage.KindForbidden,
		Text: fmt.Sprintf("%s is a link to a file that is missing or does not belong to user %d, so root does not write through it: "+
			"check where it leads and that its disk is mounted, or run the command as that user", path, o.UID),
	}
}

func isUsersSymlink(info fs.FileInfo) bool {
	return info.Mode()&fs.ModeSymlink != 0 && !ownerIn(info).IsRoot()
}

// ownerWalk visits ringbin's files, and each directory after its content. It continues after an error.
type ownerWalk struct {
	owner      Owner
	visit      func(dir *os.Root, info fs.FileInfo) error
	behindLink bool
}

func (o Owner) walk(path string, visit func(*os.Root, fs.FileInfo) error) error {
	dir, err := os.OpenRoot(path)
	if isNotExist(err) {
		return nil
	} else if err != nil {
		return err
	}
	err = ownerWalk{owner: o, visit: visit}.visitEntries(dir, isWrittenByCommands)
	return errors.Join(err, dir.Close())
}

func (w ownerWalk) visitEntries(dir *os.Root, wanted func(name string) bool) (first error) {
	list, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer func() { _ = list.Close() }() // it was only read

	for {
		names, err := list.Readdirnames(namesPerRead)
		if errors.Is(err, io.EOF) {
			return first
		} else if err != nil {
			return err
		}
		for _, name := range names {
			if !wanted(name) {
				continue
			}
			if err := w.visitEntry(dir, name); first == nil && !isNotExist(err) {
				first = err
			}
		}
	}
}

func (w ownerWalk) visitEntry(dir *os.Root, name string) error {
	info, err := dir.Lstat(name)
	if err != nil {
		return err
	}

	var inner *os.Root
	switch {
	case info.IsDir() && isContentFolder(dir, name) && ownerIn(info).UID == w.owner.UID:
		return nil // it may hold millions of blobs, which get their owner from InheritingFS
	case info.IsDir():
		if inner, err = dir.OpenRoot(name); err != nil {
			return err
		}
	case info.Mode()&fs.ModeSymlink != 0 && !w.behindLink:
		inner = w.owner.openOwnDirectory(filepath.Join(dir.Name(), name))
		w.behindLink = true
	}

	if inner != nil {
		err := w.visitEntries(inner, func(name string) bool { return name != lostAndFound })
		if err := errors.Join(err, inner.Close()); err != nil {
			return err
		}
	}
	return w.visit(dir, info)
}

// openOwnDirectory follows a link, as to a folder that was moved to another disk. It returns nil unless the link leads
// to a directory of o.
func (o Owner) openOwnDirectory(link string) *os.Root {
	dir, err := os.OpenRoot(link + string(filepath.Separator)) // without the separator, a pipe would block
	if err != nil {
		return nil
	}
	if info, err := dir.Stat("."); err != nil || ownerIn(info).UID != o.UID || o.IsRoot() {
		_ = dir.Close() // it was only read
		return nil
	}
	return dir
}

// isContentFolder reports whether a name is that of one of the 256 folders over which blobs are spread.
func isContentFolder(parent *os.Root, name string) bool {
	b, err := hex.DecodeString(name)
	isDatabase := name == "db" && filepath.Base(parent.Name()) == Blobs
	return err == nil && len(b) == 1 && !isDatabase
}

// isWrittenByCommands reports whether commands write a name at the top of a data directory or a drive.
func isWrittenByCommands(name string) bool {
	var id drive.ID
	if id.UnmarshalText([]byte(name)) == nil || strings.HasPrefix(name, strings.TrimSuffix(drive.MarkerFile, "json")) {
		return true
	}
	stem := strings.TrimSuffix(name, filepath.Ext(name)) // of a temporary file, or of a folder that is being removed
	isOwn := IsOwnName(name) || IsOwnName(stem) && filepath.Ext(name) == ".tmp"
	return isOwn && name != SecretFile || name == "lost-blobs.txt"
}
