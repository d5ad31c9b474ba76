// Package transfer moves accounts between hosts, by way of a local directory of ordinary files. [Export] fills
// the directory from a ringbin cluster, and [Fetch] fills it from a third-party service. [Import] uploads it
// to an account. [ImportFromServer] copies buckets from another S3 server instead, with the same engine (see
// bucketSource). All are safe to repeat, and report the items that they skipped.
package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/api/web/fields"
	"ringbin/api/web/portable"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node/service/transfer"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Names of the bookkeeping files in an export directory.
const (
	headerFile  = "account.json"
	indexFile   = "items.jsonl"
	ledgerFile  = "ledger.json"
	leftOutFile = "left-out.json"
	partFolder  = ".unfinished" // files are written here, and renamed when they are complete
)

// format is the version of the directory's layout. Increase it when older programs would misread the directory.
const format = 1

// Limits of a directory. A move holds all entries in memory.
const (
	entriesMax = 5_000_000
	lineMax    = 1 << 20 // bytes of an entry
)

// Kinds of items that are moved through the HashBin and S3 APIs.
const (
	kindFile   transfer.Kind = "file"
	kindBucket transfer.Kind = "bucket"
	kindObject transfer.Kind = "object"
)

// kinds lists all kinds in the order of reports and imports.
var kinds = slices.Concat([]transfer.Kind{kindFile}, transfer.Kinds, []transfer.Kind{kindBucket, kindObject})

// header identifies the account and the service that a directory was filled from.
type header struct {
	Format       int       `json:"format"`
	Service      string    `json:"service"`
	URL          string    `json:"url"`
	Account      string    `json:"account_id,omitempty"`
	Email        string    `json:"email,omitempty"`
	Name         string    `json:"name,omitempty"`
	BalanceCents int64     `json:"balance_cents,omitempty"`
	Pass         int       `json:"pass"`              // counts the passes over the source; a pass may take several runs
	Items        int       `json:"items,omitempty"`   // entries in the index when the pass finished
	Finished     time.Time `json:"finished,omitzero"` // zero while the pass is unfinished
}

// entry is one line of the index file, and describes one item. For a file, Item.ID is its CID; for an S3
// object, it is the object's key. The versions of an object are numbered from 0, oldest first.
type entry struct {
	transfer.Item

	Path string `json:"path,omitempty"` // of the content, with slashes; "": there is none
	Size int64  `json:"size,omitempty"`
	Pass int    `json:"pass,omitempty"` // the last pass that found the item at the source

	ContentType string `json:"content_type,omitempty"` // of a file
	RenewalDays int    `json:"renewal_days,omitempty"` // of a file that the source renews

	Settings map[string]string `json:"settings,omitempty"` // a bucket's S3 configuration documents, by subresource name
	// Effective is true for a bucket whose export omits public access that had no effect; see effectiveHeader.
	Effective bool `json:"effective_access,omitempty"`

	Bucket     string            `json:"bucket,omitempty"`
	OldVersion string            `json:"old_version_id,omitempty"` // S3's id of a version that is not the newest
	Deleted    bool              `json:"delete_marker,omitempty"`
	ETag       string            `json:"etag,omitempty"`
	Headers    map[string]string `json:"headers,omitempty"`
	// Checksum has the headers of an object's checksum. They are not among Headers, which earlier releases would send with
	// uploads in other parts.
	Checksum  map[string]string `json:"checksum,omitempty"`
	PartSizes []int64           `json:"part_sizes,omitempty"` // of an object with several parts, on which its ETag and checksum depend

	// For a JSON file that was edited after the export; see reindexEditedFiles.
	compactCID storage.CID // of the content as it is stored
	invalid    error       // why the file can't be imported
}

// identity is the unique key of an entry in a directory.
type identity struct {
	kind       transfer.Kind
	bucket, id string
	version    int64
	oldVersion string
	filename   string
}

func (e entry) identity() identity {
	if e.Kind == kindObject { // Version is left out: it changes when older versions are deleted
		return identity{kind: e.Kind, bucket: e.Bucket, id: e.ID, oldVersion: e.OldVersion}
	}
	if e.Kind == kindFile && e.Name != "" { // equal bytes may have several names
		return identity{kind: e.Kind, filename: e.Name}
	}
	return identity{kind: e.Kind, id: e.ID, version: e.Version}
}

// directory is the local directory that holds an exported account. Paths in its index can't escape from it.
type directory struct {
	root   *os.Root
	header header

	mu      sync.Mutex // protects the fields below
	entries map[identity]entry
	names   *portable.Names
	journal *os.File // the index file, open for appending; an item's last line counts
}

// openExportDir opens an existing export directory, and loads its header and index.
func openExportDir(dir string) (*directory, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	d := &directory{root: root, entries: map[identity]entry{}, names: portable.New()}
	if err := d.loadHeaderAndIndex(); err != nil {
		d.close()
		return nil, exitcode.Usagef("%s: %w", dir, err)
	}
	d.locateRespelledFiles()
	return d, nil
}

func (d *directory) loadHeaderAndIndex() error {
	text, err := d.root.ReadFile(headerFile)
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New(`it has no ` + headerFile + `, so it is not an export. "ringbin account export" and "fetch" require a new or empty directory`)
	}
	if err == nil {
		err = json.Unmarshal(fields.StripBOM(text), &d.header)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", headerFile, err)
	}
	if d.header.Format != format {
		return fmt.Errorf("%s has format %d, and this version reads format %d: use the version that wrote it", headerFile, d.header.Format, format)
	}
	index, err := d.root.Open(indexFile)
	if errors.Is(err, fs.ErrNotExist) && d.header.Finished.IsZero() {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = index.Close() }() // it was only read
	return d.readIndex(fields.JSONToUTF8(index, ""))
}

func (d *directory) readIndex(index io.Reader) error {
	lines := bufio.NewScanner(index)
	lines.Buffer(nil, lineMax)
	for n := 1; lines.Scan(); n++ {
		line := bytes.TrimPrefix(lines.Bytes(), []byte("\ufeff")) // an index that was joined from parts has several marks
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		var e entry
		err := json.Unmarshal(line, &e)
		switch {
		case err != nil && d.header.Finished.IsZero() && !lines.Scan():
			// The export never finished and only its last line is malformed, so a crash cut that line off. Ignore
			// the line, and also the read error that a cut inside a multi-byte character causes.
			if storage.CodeOf(lines.Err()) == errcode.InvalidJSON {
				return nil
			}
			return lines.Err()
		case err != nil:
			return fmt.Errorf("%s, line %d: %w", indexFile, n, err)
		case !slices.Contains(kinds, e.Kind):
			return fmt.Errorf("%s, line %d: this version does not support the kind %q", indexFile, n, e.Kind)
		case len(d.entries) == entriesMax:
			return errTooMany
		}
		d.entries[e.identity()] = e
		d.names.Reserve(e.Path)
	}
	return lines.Err()
}

var errTooMany = fmt.Errorf("an export has at most %d items: migrate large buckets with rclone", entriesMax)

// createExportDir opens dir to receive an export of the account that h describes. The directory must be
// new or empty, or hold an earlier export of the same account.
func createExportDir(dir string, h header) (*directory, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	inside, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	h.Format, h.Pass = format, 1
	var d *directory
	if slices.ContainsFunc(inside, func(e fs.DirEntry) bool { return e.Name() != partFolder }) {
		d, err = reopenExportDir(dir, &h)
	} else {
		d = &directory{entries: map[identity]entry{}, names: portable.New()}
		d.root, err = os.OpenRoot(dir)
	}
	if err != nil {
		return nil, err
	}
	d.header = h
	if err := d.beginExport(); err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

// reopenExportDir opens a directory that holds an earlier export, and sets h.Pass, the sequence number of this export.
// The number stays the same if the earlier export was interrupted, and grows by one if it finished.
func reopenExportDir(dir string, h *header) (*directory, error) {
	d, err := openExportDir(dir)
	if err != nil {
		return nil, err
	}
	was := d.header
	other := was.Service != h.Service || was.Account != h.Account || h.Account == "" && was.URL != h.URL
	if other && len(d.entries) > 0 {
		d.close()
		return nil, exitcode.Usagef("%s contains an export of another account (%s at %s): choose a new directory", dir, was.Service, was.URL)
	}
	if was.URL != h.URL && len(d.entries) > 0 && (strings.HasPrefix(was.URL, backupScheme) || strings.HasPrefix(h.URL, backupScheme)) {
		d.close()
		return nil, exitcode.Usagef("%s contains the account as of another moment (%s): choose a new directory", dir, was.URL)
	}
	if h.Pass = was.Pass; !was.Finished.IsZero() {
		h.Pass++
	}
	if err := d.reserveExistingPaths(); err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

// reserveExistingPaths marks every existing path in the directory as taken. The index does not list empty folders, or
// files that the source no longer has. Such a file may be the last copy, so no new item may overwrite it.
func (d *directory) reserveExistingPaths() error {
	return fs.WalkDir(d.root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case name == ".":
			return err
		case e.IsDir():
			d.names.ReserveFolder(name)
		default:
			d.names.Reserve(name)
		}
		return nil // no item is saved in a folder that can't be read, such as lost+found
	})
}

// beginExport writes a header that marks the export as unfinished, and opens the index file for appending.
func (d *directory) beginExport() (err error) {
	if err := d.root.RemoveAll(partFolder); err != nil {
		return err
	}
	if err := d.root.Mkdir(partFolder, 0o700); err != nil {
		return err
	}

	if err := d.writeJSON(headerFile, d.header); err != nil {
		return err
	}
	if err := d.writeIndex(); err != nil {
		return err
	}
	d.journal, err = d.root.OpenFile(indexFile, os.O_WRONLY|os.O_APPEND, 0)
	return err
}

// finishExport writes the final index, and marks the export as finished. If `prune` is set, it first drops the
// index entries of items that the source account no longer has. Their files stay on disk.
func (d *directory) finishExport(prune bool, left []LeftOut) error {
	folders := map[string]bool{".": true}
	for id, e := range d.entries {
		if prune && e.Pass != d.header.Pass {
			delete(d.entries, id)
			continue
		}
		for at := path.Dir(e.Path); !folders[at]; at = path.Dir(at) {
			folders[at] = true
		}
	}
	if err := d.writeIndex(); err != nil {
		return err
	}
	if err := d.writeJSON(leftOutFile, left); err != nil {
		return err
	}
	for folder := range folders {
		d.syncFolder(folder)
	}
	d.header.Items = len(d.entries)
	d.header.Finished = time.Now().UTC().Truncate(time.Second)
	writeErr := d.writeJSON(headerFile, d.header)
	cleanupErr := d.root.RemoveAll(partFolder)
	d.syncFolder(".")
	return cmp.Or(writeErr, cleanupErr)
}

// syncFolder fsyncs a folder, if the file system supports that.
func (d *directory) syncFolder(name string) {
	if f, err := d.root.Open(name); err == nil {
		_, _ = f.Sync(), f.Close()
	}
}

func (d *directory) close() {
	if d.journal != nil {
		_ = d.journal.Close() // finish writes the whole index again
	}
	_ = d.root.Close() // it has no buffers
}

// sortedEntries returns all entries by kind, name and version.
func (d *directory) sortedEntries() []entry {
	return slices.SortedFunc(maps.Values(d.entries), func(a, b entry) int {
		return cmp.Or(
			cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)),
			cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.identity().filename, b.identity().filename), cmp.Compare(a.ID, b.ID),
			cmp.Compare(a.Version, b.Version),
		)
	})
}

func newJSONEncoder(w io.Writer) *json.Encoder {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc
}

func (d *directory) writeIndex() error {
	return d.writeAtomically(indexFile, func(w io.Writer) error {
		buffered := bufio.NewWriter(w)
		enc := newJSONEncoder(buffered)
		for _, e := range d.sortedEntries() {
			if err := enc.Encode(e); err != nil {
				return err
			}
		}
		return buffered.Flush()
	})
}

func (d *directory) writeJSON(name string, v any) error {
	return d.writeAtomically(name, func(w io.Writer) error {
		enc := newJSONEncoder(w)
		enc.SetIndent("", "  ")
		return enc.Encode(v)
	})
}

// writeAtomically creates or replaces a file atomically.
func (d *directory) writeAtomically(name string, fill func(io.Writer) error) error {
	part := path.Join(partFolder, rand.Text())
	create := func() (*os.File, error) { return d.root.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) }
	f, err := create()
	if errors.Is(err, fs.ErrNotExist) && d.root.MkdirAll(partFolder, 0o700) == nil { // imports can share a directory, and each removes the folder
		f, err = create()
	}
	if err != nil {
		return err
	}

	err = fill(f)
	if err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	err = cmp.Or(err, closeErr)

	if err == nil {
		err = d.root.MkdirAll(path.Dir(name), 0o700)
	}
	if err == nil {
		err = d.root.Rename(part, name)
	}
	if err != nil {
		_ = d.root.Remove(part) // else the next run removes it
	}
	return err
}

// previousEntry returns the entry that an earlier run made for the same item.
func (d *directory) previousEntry(e entry) (entry, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	was, found := d.entries[e.identity()]
	return was, found
}

// addEntry puts an entry into the index.
func (d *directory) addEntry(e entry) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.entries[e.identity()]; !known && len(d.entries) >= entriesMax {
		return errTooMany
	}
	e.Pass = d.header.Pass
	d.entries[e.identity()] = e
	if err := newJSONEncoder(d.journal).Encode(e); err != nil || !e.Burn {
		return err
	}
	d.syncFolder(path.Dir(e.Path)) // the source has deleted this burn-after-read note, so this is the only copy
	return d.journal.Sync()
}

// saveContent writes an entry's content to a file, and adds the entry to the index. The file is kept
// only if the function `right` accepts its CID. `right` may be nil.
func (d *directory) saveContent(e entry, content io.Reader, right func(storage.CID) bool) error {
	d.mu.Lock()
	if e.Path = d.entries[e.identity()].Path; e.Path == "" {
		e.Path = d.names.AllocateFile(e.preferredPath())
	}
	d.mu.Unlock()
	err := d.writeAtomically(e.Path, func(w io.Writer) (err error) {
		sum := storage.NewHasher()
		if _, err := io.Copy(io.MultiWriter(w, sum), content); err != nil {
			return err
		}
		if e.CID, err = sum.CID(); err == nil && right != nil && !right(e.CID) {
			return errWrongBytes
		}
		return err
	})
	if err != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.entries[e.identity()].Path == "" {
			d.names.Release(e.Path) // for the next attempt
		}
		return err
	}
	if !e.Created.IsZero() {
		_ = d.root.Chtimes(e.Path, e.Created, e.Created) // the index has the time, too
	}
	e.Size = e.CID.Size()
	return d.addEntry(e)
}

// saveFolder creates the local folder for an entry that represents a folder, and adds the entry to the index.
func (d *directory) saveFolder(e entry) error {
	d.mu.Lock()
	folder := d.names.AllocateFolder(strings.TrimSuffix(e.preferredPath(), "/"))
	d.mu.Unlock()
	if err := d.root.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	return d.addEntry(e)
}

// verifyFile returns an error unless an entry's file matches the entry's CID.
func (d *directory) verifyFile(e entry) error {
	if e.Path == "" && e.CID.Size() == 0 {
		return nil
	}
	cid, err := d.hashFile(e.Path)
	if err != nil {
		return skipItemError("%w", err)
	}
	if cid != e.CID {
		return skipItemError("%s has changed since the export: if you edited it, import with --accept-edits; otherwise it is damaged, so export again", e.Path)
	}
	return e.invalid
}

// hashFile returns the CID of a file, and copies its bytes to the writers in the argument `also`.
func (d *directory) hashFile(name string, also ...io.Writer) (storage.CID, error) {
	f, err := d.root.Open(name)
	if err != nil {
		return storage.CID{}, err
	}
	defer func() { _ = f.Close() }() // it was only read
	sum := storage.NewHasher()
	if _, err := io.Copy(io.MultiWriter(append(also, sum)...), f); err != nil {
		return storage.CID{}, err
	}
	return sum.CID()
}

// requestBody returns a request body: the bytes in `head`, followed by `size` bytes of e's file, starting at `offset`.
func (d *directory) requestBody(head []byte, e entry, offset, size int64) func() (io.ReadCloser, int64, error) {
	if size == 0 {
		return bodyOpener(head)
	}
	return func() (io.ReadCloser, int64, error) {
		f, err := d.root.Open(e.Path)
		if err != nil {
			return nil, 0, err
		}
		return struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(head), io.NewSectionReader(f, offset, size)), f}, int64(len(head)) + size, nil
	}
}
