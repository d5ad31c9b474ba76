package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/storage"
)

// openFolder opens a folder for downloads, and makes it if it is missing.
func openFolder(dir string) (*os.Root, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil { //nolint:gosec // restricted by the umask
		return nil, err
	}
	return os.OpenRoot(dir)
}

// getFolder downloads the files in t.files into the local directory dir.
func getFolder(o *clientOptions, t operand, dir string, parallel int) error {
	root, err := openFolder(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // it only holds the folder open
	if a, b := differInCase(t.files); a != "" && ignoresCase(root) {
		return exitcode.With(exitcode.Refused, fmt.Errorf("%q and %q would be one file in %s, which ignores case: get them one by one, or into another volume", a, b, dir))
	}
	p, size := o.progress(), totalSize(t.files)
	d := folderDownload{o: o, root: root, prefix: t.prefix, names: indexNames(t.files), counted: p.task(countFiles(len(t.files)), size)}
	skipped := 0
	err = batch[metadata, bool]{
		cmd: o.cmd, progress: p, parallel: parallel, work: d.get,
		done: func(_ metadata, equal bool) error {
			if equal {
				skipped++
			}
			return nil
		},
	}.run(t.client, t.files)
	if err == nil {
		printNotice(o.cmd, "%s, %s, in %s; %d were there already", countFiles(len(t.files)), humanize.IBytes(uint64(size)), dir, skipped)
	}
	return err
}

// differInCase returns two file names that differ only in case and have different content, or "" if there are none.
func differInCase(files []metadata) (a, b string) {
	seen := map[string]metadata{}
	for _, m := range files {
		lower := strings.ToLower(m.Filename)
		if other, ok := seen[lower]; ok && other.CID != m.CID {
			return other.Filename, m.Filename
		}
		seen[lower] = m
	}
	return "", ""
}

// caseProbe is the name of the temporary file that ignoresCase creates.
const caseProbe = ".ringbin-case"

// ignoresCase reports whether file names in a folder are case-insensitive, as on macOS and Windows.
func ignoresCase(root *os.Root) bool {
	if root.WriteFile(caseProbe, nil, 0o600) != nil {
		return false // the downloads will fail with the cause
	}
	defer func() { _ = root.Remove(caseProbe) }() // an empty file does no harm
	_, err := root.Lstat(strings.ToUpper(caseProbe))
	return err == nil
}

// folderDownload writes files into a folder.
type folderDownload struct {
	o       *clientOptions
	root    *os.Root
	prefix  string // stripped from the stored names to get paths below root
	names   nameIndex
	counted *task
}

// get downloads one file. If the folder already has that file with the same content, it skips it and returns true.
func (d folderDownload) get(c *client.Client, m metadata) (equal bool, err error) {
	if m.Filename == d.prefix { // the entry for the folder itself, uploaded when it was empty
		return false, nil
	}
	rest, below := strings.CutPrefix(m.Filename, d.prefix)
	rest, folder := strings.CutSuffix(rest, "/")
	name, err := filepath.Localize(rest)
	if err != nil || !below || name == "." {
		return false, exitcode.With(exitcode.Refused, errors.New("this name can't be a file inside the folder"))
	}
	if err := d.names.checkStored(m.Filename); err != nil {
		return false, err
	}
	if folder {
		return false, d.root.MkdirAll(name, 0o777)
	}
	cid, err := storage.ParseCID(m.CID)
	if err != nil {
		return false, fmt.Errorf("the server lists it as %q: %w", m.CID, err)
	}
	if d.has(name, cid) {
		d.counted.add(0, -m.Size)
		return true, nil
	}
	if err := d.root.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return false, err
	}
	return false, saveFile(d.o.cmd.Context(), c, downloadOf(cid), d.root, name, d.counted)
}

// has reports whether the folder has a file with this content.
func (d folderDownload) has(name string, cid storage.CID) bool {
	if info, err := d.root.Lstat(name); err != nil || !info.Mode().IsRegular() || info.Size() != cid.Size() {
		return false
	}
	f, err := d.root.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	got, err := sum(d.o.cmd.Context(), io.LimitReader(f, cid.Size()+1))
	return err == nil && got == cid
}
