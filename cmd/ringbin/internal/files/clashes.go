package files

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/accounts"
)

// A name clashes if it is both a file and a folder. The cluster can store that, but no file system can.

// rootsMax is the number of arguments up to which "ringbin put" looks up each one. With more arguments, it lists
// the folder that contains them all.
const rootsMax = 16

// parentFolders yields the folders that contain a name, innermost first. The name of an empty folder ends in a slash,
// and yields that folder too.
func parentFolders(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for end := strings.LastIndex(name, "/"); end > 0; end = strings.LastIndex(name[:end], "/") {
			if !yield(name[:end]) {
				return
			}
		}
	}
}

// nameIndex has the upload time of each stored file, and that of the latest upload in each folder.
type nameIndex struct{ files, folders map[string]time.Time }

func indexNames(all []metadata) nameIndex {
	x := nameIndex{files: map[string]time.Time{}, folders: map[string]time.Time{}}
	for _, m := range all {
		x.files[m.Filename] = m.Uploaded
		for folder := range parentFolders(m.Filename) {
			if latest, found := x.folders[folder]; !found || m.Uploaded.After(latest) {
				x.folders[folder] = m.Uploaded
			}
		}
	}
	return x
}

// checkNewNameClash returns an error if storing a file under this name would cause a clash.
func (x nameIndex) checkNewNameClash(name string) error {
	if _, found := x.folders[name]; found {
		return nameClashError(`%q is a stored folder: remove it with "ringbin rm -r", or choose another name with --name`, name+"/")
	}
	for folder := range parentFolders(name) {
		if _, found := x.files[folder]; found {
			return nameClashError(`%q is a stored file: remove it with "ringbin rm", or choose another name with --name`, folder)
		}
	}
	return nil
}

// checkStoredNameClash returns an error if a stored file is on the older side of a clash.
func (x nameIndex) checkStoredNameClash(name string) error {
	if latest, found := x.folders[name]; found && !x.files[name].After(latest) {
		return nameClashError("not written, because a newer folder has the same name: download this file separately")
	}
	for folder := range parentFolders(name) {
		if uploaded, found := x.files[folder]; found && uploaded.After(x.folders[folder]) {
			return nameClashError("not written, because %q is also a newer file: download this folder separately", folder+"/")
		}
	}
	return nil
}

func nameClashError(format string, args ...any) error {
	return exitcode.Attach(exitcode.Refused, fmt.Errorf(format, args...))
}

// markClashingFilesFailed marks the files inside folders that would clash with stored ones as failed. It returns an
// error if an argument itself would clash.
func (l *localFiles) markClashingFilesFailed(ctx context.Context, c *client.Client) error {
	if accounts.KindOfSecret(c.Key) == accounts.KindUploadKey {
		return nil // it cannot list, and the node refuses a clash
	}

	related, err := l.listPossibleClashes(ctx, c)
	if errors.Is(err, client.ErrTimeout) {
		return err
	}

	// Other errors must not prevent the upload: the node may be too old to list names.
	x := indexNames(related)
	l.listed = listedContent{cids: map[string]bool{}, hasFolders: err == nil, hasOtherFiles: err == nil && len(l.roots) > rootsMax}
	for _, m := range related {
		l.listed.cids[m.CID] = true
	}

	for _, f := range l.named {
		if err := x.checkNewNameClash(f.name); err != nil {
			return fmt.Errorf("%s: %w", cli.SanitizeForTerminal(f.path), err)
		}
	}

	for i, f := range l.files {
		if f.err == nil {
			l.files[i].err = x.checkNewNameClash(f.name)
		}
	}
	return nil
}

// listPossibleClashes returns the stored files that may clash with l: those below its roots, and those that have the
// name of a folder of l.
func (l *localFiles) listPossibleClashes(ctx context.Context, c *client.Client) (all []metadata, err error) {
	roots := l.roots
	if len(roots) > rootsMax {
		roots = []string{commonFolder(roots)}
	}

	folders := map[string]bool{}
	for _, root := range roots {
		prefix := strings.TrimPrefix(root+"/", "/")
		below, err := cli.FetchAllPages[metadata](ctx, c, filesPath(prefix, liveFiles), "items")
		if err != nil {
			return all, err
		}
		all = append(all, below...)
		for folder := range parentFolders(prefix) {
			folders[folder] = true
		}
	}

	for folder := range folders {
		if _, isFile := l.paths[folder]; isFile {
			continue
		}
		file, err := findFile(ctx, c, folder, liveFiles)
		if err != nil {
			return all, err
		}
		all = append(all, file...)
	}
	return all, nil
}

// commonFolder returns the innermost folder that contains all names, or "".
func commonFolder(names []string) string {
	for folder := range parentFolders(names[0]) {
		isOutside := func(name string) bool { return !strings.HasPrefix(name, folder+"/") }
		if !slices.ContainsFunc(names, isOutside) {
			return folder
		}
	}
	return ""
}
