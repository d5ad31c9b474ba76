package files

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/dustin/go-humanize"
	"golang.org/x/text/unicode/norm"

	"ringbin/api/client"
	"ringbin/api/web/portable"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/inflight"
	"ringbin/storage"
)

// openOrCreateFolder opens a folder for downloads, and makes it if it is missing.
func openOrCreateFolder(dir string) (*os.Root, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil { //nolint:gosec // restricted by the umask
		return nil, err
	}
	return os.OpenRoot(dir)
}

// downloadFolder downloads the files in t.files into the local directory dir.
func downloadFolder(o *cli.ClientOptions, t operand, dir string, parallel int) error {
	root, err := openOrCreateFolder(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // it only holds the folder open

	a, b := findSpellingConflict(t.files, portable.Fold)
	if a != "" { // only then is it worth writing a probe into the folder
		a, b = findSpellingConflict(t.files, probeNameFolding(root))
	}
	if a != "" {
		return exitcode.Attach(exitcode.Refused, fmt.Errorf("%q and %q would be one file in %s, which ignores case or Unicode normalization: "+
			"get them one by one, or into another volume", a, b, dir))
	}

	p := o.Progress()
	size := totalSize(t.files)
	d := folderDownload{
		o:       o,
		root:    root,
		prefix:  t.prefix,
		names:   indexNames(t.files),
		counted: p.NewTask(formatFileCount(len(t.files)), size),
		window:  inflight.New(1, parallel),
	}

	skipped := 0
	downloads := batch[metadata, bool]{
		cmd:      o.Cmd,
		progress: p,
		window:   d.window,
		work:     d.downloadIfChanged,
		done: func(_ metadata, equal bool) error {
			if equal {
				skipped++
			}
			return nil
		},
	}
	if err := downloads.run(t.client, t.files); err != nil {
		return err
	}

	cli.PrintNotice(o.Cmd, "%s, %s, in %s; %d were there already", formatFileCount(len(t.files)), humanize.IBytes(uint64(size)), dir, skipped)
	return nil
}

// findSpellingConflict returns two file names that have different content and are equal after `fold`, or "" if there are none.
func findSpellingConflict(files []metadata, fold func(string) string) (a, b string) {
	seen := map[string]metadata{}
	for _, m := range files {
		key := fold(m.Filename)
		if other, ok := seen[key]; ok && other.CID != m.CID {
			return other.Filename, m.Filename
		}
		seen[key] = m
	}
	return "", ""
}

// probeNameFolding returns a function with the same result for all names that a folder treats as equal. Windows ignores
// case, and macOS ignores Unicode normalization and usually case.
func probeNameFolding(root *os.Root) func(string) string {
	ignoresCase := isSameName(root, ".ringbin-case", ".RINGBIN-CASE")
	ignoresForm := isSameName(root, ".ringbin-\u00e9", ".ringbin-e\u0301")
	return func(name string) string {
		if ignoresForm {
			name = norm.NFC.String(name)
		}
		if ignoresCase {
			name = strings.ToLower(name)
		}
		return name
	}
}

// isSameName creates a temporary file with the name `probe`, and reports whether it is also found under the other name.
func isSameName(root *os.Root, probe, other string) bool {
	if err := root.WriteFile(probe, nil, 0o600); err != nil {
		return false // the downloads will fail with the cause
	}
	defer func() { _ = root.Remove(probe) }() // an empty file does no harm

	_, err := root.Lstat(other)
	return err == nil
}

// folderDownload writes files into a folder.
type folderDownload struct {
	o       *cli.ClientOptions
	root    *os.Root
	prefix  string // stripped from the stored names to get paths below root
	names   nameIndex
	counted *cli.ProgressTask
	window  *inflight.Window
}

// downloadIfChanged downloads one file. If the folder already has that file with the same content, it skips it and
// returns true.
func (d folderDownload) downloadIfChanged(c *client.Client, m metadata) (equal bool, err error) {
	if m.Filename == d.prefix { // the entry for the folder itself, uploaded when it was empty
		return false, nil
	}

	rest, below := strings.CutPrefix(m.Filename, d.prefix)
	rest, folder := strings.CutSuffix(rest, "/")
	name, err := filepath.Localize(rest)
	if err != nil || !below || name == "." {
		return false, exitcode.Attach(exitcode.Refused, errors.New("this name can't be a file inside the folder"))
	}
	if err := d.names.checkStoredNameClash(m.Filename); err != nil {
		return false, err
	}

	if folder {
		return false, d.root.MkdirAll(name, 0o777)
	}

	cid, err := storage.ParseCID(m.CID)
	if err != nil {
		return false, fmt.Errorf("the server lists it as %q: %w", m.CID, err)
	}
	if d.hasIdenticalFile(name, cid) {
		d.counted.Add(0, -m.Size)
		return true, nil
	}

	if err := d.root.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return false, err
	}
	return false, d.window.Measure(cid.Size(), func() error {
		return downloadAtomically(d.o.Cmd.Context(), c, newCIDDownload(cid), d.root, name, d.counted)
	})
}

// hasIdenticalFile reports whether the folder has a file with this content.
func (d folderDownload) hasIdenticalFile(name string, cid storage.CID) bool {
	info, err := d.root.Lstat(name)
	mayBeIdentical := err == nil && info.Mode().IsRegular() && info.Size() == cid.Size()
	if !mayBeIdentical {
		return false
	}

	f, err := d.root.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read

	got, err := computeCID(d.o.Cmd.Context(), io.LimitReader(f, cid.Size()+1))
	return err == nil && got == cid
}
