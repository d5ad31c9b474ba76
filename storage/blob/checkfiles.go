package blob

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

// Pebble opens a database without its WALs, and deletes every WAL and table that its manifest does not need. So an
// operator who moves files away and puts them back, or into another database, would lose them. An empty file in the
// database says by its name which of these mistakes can be recognized. Without that file, [CheckFiles] only notices less.
const (
	unflushedFile = "UNFLUSHED" // the WALs may have blobs that are in no table
	closedFile    = "CLOSED"    // Pebble has flushed, and has deleted its own obsolete tables
)

// straysNamedMax limits the files that a message names.
const straysNamedMax = 20

// CheckFiles returns KindCorrupt if opening a closed store would lose content. Call it before Open if no other node has
// that content. It changes nothing, and leaves all other faults to Open.
func CheckFiles(fs vfs.FS, dir string) error {
	names, _ := fs.List(dir)
	numbers := dbNumbers(names)
	if len(numbers) == 0 {
		return nil
	}

	path := fs.PathJoin(dir, dbName(slices.Max(numbers)))
	files, _ := fs.List(path)
	if slices.Contains(files, unflushedFile) && !slices.ContainsFunc(files, pebbledb.IsWAL) {
		return misplacedFilesError("the *.log files of %s are missing, and may hold the newest content: put them back and start the node. "+
			`If they are gone, delete %s to start without that content, which "ringbin cluster lost" then lists`, path, fs.PathJoin(path, unflushedFile))
	}
	if !slices.Contains(files, closedFile) {
		return nil
	}

	strays := listStrayTables(fs, path, files)
	if len(strays) == 0 {
		return nil
	}
	return misplacedFilesError("%s has %d files of another database, which a start would delete: %s. Move them to the folder that they came from, or out of the data directory. "+
		"If you have copied one data directory over another, copy the original into an empty directory instead",
		path, len(strays), strings.Join(strays[:min(len(strays), straysNamedMax)], " "))
}

func misplacedFilesError(format string, args ...any) error {
	return &storage.Error{Op: "blob.CheckFiles", Kind: storage.KindCorrupt, Text: fmt.Sprintf(format, args...)}
}

// listStrayTables returns the tables among a database's files that its manifest does not list, or nil if it does not open.
func listStrayTables(fs vfs.FS, path string, files []string) (strays []string) {
	levels, err := pebbledb.ListTables(fs, path)
	if err != nil {
		return nil
	}

	listed := map[string]bool{}
	for _, level := range levels {
		for i := range level {
			listed[pebbledb.TableFile(&level[i])] = true
		}
	}
	for _, name := range files {
		if strings.HasSuffix(name, ".sst") && !listed[name] {
			strays = append(strays, name)
		}
	}
	slices.Sort(strays)
	return strays
}

// markOpen must precede Pebble's first write, after which a crash can leave tables that the manifest does not list.
func (s *Store) markOpen() error {
	if err := s.fs.Remove(s.fs.PathJoin(s.path, closedFile)); err != nil && !isNotExist(err) {
		return err
	}

	f, err := s.fs.Create(s.fs.PathJoin(s.path, unflushedFile), vfs.WriteCategoryUnspecified)
	if err == nil {
		err = f.Close()
	}
	return errors.Join(err, durable.SyncDir(s.fs, s.path))
}

// noteStraysAfter passes on the error of an ingest. Pebble can leave the tables of a failed one until the next Open.
func (s *Store) noteStraysAfter(err error) error {
	if err != nil {
		s.mayHaveOwnStrays.Store(true)
	}
	return err
}

// markClosed makes the deletions of obsolete tables durable first, because they would look like strays after a power loss.
func (s *Store) markClosed() error {
	if s.mayHaveOwnStrays.Load() {
		return s.fs.Remove(s.fs.PathJoin(s.path, unflushedFile))
	}

	if err := durable.SyncDir(s.fs, s.path); err != nil {
		return err
	}
	return s.fs.Rename(s.fs.PathJoin(s.path, unflushedFile), s.fs.PathJoin(s.path, closedFile))
}
