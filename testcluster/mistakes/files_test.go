package mistakes_test

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
)

// This file checks invariant 1, and the first part of invariant 3. It looks only at files, and never asks a node.

// driveRecord is what the last look at a drive has found.
type driveRecord struct {
	name     string
	original *simdisk.Drive // the drive from which it was copied, directly or not, or itself
	marker   string
	files    map[storage.CID]string
	everHad  map[storage.CID]string // a deleted file can come back in a crash, which is no write
	intact   map[fileVersion]bool
	written  int // the length of the story when a node last changed the marker or added a blob
}

// fileVersion identifies the content of a file, so that each is read only once.
type fileVersion struct {
	name     string
	size     int64
	modified time.Time
}

func (s *sequence) record(d *simdisk.Drive) *driveRecord {
	if s.drives[d] == nil {
		s.drives[d] = &driveRecord{name: fmt.Sprintf("D%d", len(s.drives)), original: d, everHad: map[storage.CID]string{}, intact: map[fileVersion]bool{}}
	}
	return s.drives[d]
}

func (s *sequence) recordCopy(clone, source *simdisk.Drive) {
	of, r := s.record(source), s.record(clone)
	r.name, r.original, r.written = s.record(of.original).name+"/"+r.name, of.original, of.written
}

// observe checks what the nodes have done to the files since the last look.
func (s *sequence) observe() {
	s.t.Helper()
	synctest.Wait()
	s.lookAtDrives(true)
	s.lookAtTables(true)
	for cid, b := range s.blobs {
		had := b.attached
		b.attached = b.guardedFor != nil && s.hasAttachedCopy(b.guardedFor, cid)
		if had && !b.attached && b.guardedFor != nil {
			s.t.Fatalf("invariant 1: after %q, the last intact copy of %s was erased, which is live in %s", s.lastMistake, b.name, b.guardedFor.name)
		}
	}
	if s.faultless {
		if problem := s.describeFatalNode(); problem != "" {
			s.t.Fatalf("invariant 3: %s", problem)
		}
	}
}

// describeFatalNode names one of several members without which some live content would have no copy, or returns "".
func (s *sequence) describeFatalNode() string {
	if s.Len() == 1 {
		return ""
	}
	for _, cid := range s.real.live {
		for i := range s.Len() {
			if !s.hasCopyOn(s.real, without(s.members(), i), cid) {
				return fmt.Sprintf("%s would not survive the loss of node %d; it is %s", s.blobs[cid].name, i, s.describeCopies(cid))
			}
		}
	}
	return ""
}

// byHand lets the operator change files or mounts. If that detaches the last copy of a blob, it is not a node's fault.
func (s *sequence) byHand(change func()) {
	s.t.Helper()
	s.observe()
	change()
	s.lookAtDrives(false)
	s.lookAtTables(false)
	for cid, b := range s.blobs {
		b.attached = b.guardedFor != nil && s.hasAttachedCopy(b.guardedFor, cid)
	}
}

// guardOnlyRealContent ends invariant 1 for the content that only other histories have.
func (s *sequence) guardOnlyRealContent() {
	for _, b := range s.blobs {
		if b.guardedFor != s.real {
			b.guardedFor = nil
		}
	}
}

func (s *sequence) lookAtDrives(changedByNodes bool) {
	for i := range s.Len() {
		for _, d := range s.Drives(i) {
			r, files, marker := s.record(d), blobFiles(d), string(readFile(d.Contents(), drive.MarkerFile))
			if changedByNodes {
				s.total.erased += countMissing(r.files, files)
				if marker != r.marker || countMissing(files, r.everHad) > 0 {
					r.written = len(s.story) + 1
				}
			}
			r.files, r.marker = files, marker
			maps.Copy(r.everHad, files)
		}
	}
}

// countMissing returns how many of the files are not among the others.
func countMissing(files, others map[storage.CID]string) (n int) {
	for cid := range files {
		if others[cid] == "" {
			n++
		}
	}
	return n
}

// hasAttachedCopy reports whether a mounted drive or a data directory of the history has an intact copy of a blob.
// Spare and unmounted drives do not count, because no node can know whether they still exist.
func (s *sequence) hasAttachedCopy(h *history, cid storage.CID) bool {
	return s.hasCopyOn(h, s.members(), cid)
}

// hasCopyOn is like hasAttachedCopy for some machines. It looks at the drives first, because tables take longer to search.
func (s *sequence) hasCopyOn(h *history, machines []int, cid storage.CID) bool {
	return s.hasCopyOnDrives(machines, cid) || s.hasCopy(cid, func(name storage.CID) bool {
		return slices.ContainsFunc(machines, func(i int) bool { return s.isOnDrives(i, name) || s.isInDataDir(h, i, name) })
	})
}

func (s *sequence) hasCopyOnDrives(machines []int, cid storage.CID) bool {
	return s.hasCopy(cid, func(name storage.CID) bool {
		return slices.ContainsFunc(machines, func(i int) bool { return s.isOnDrives(i, name) })
	})
}

// isOnDrives reports whether a replica or shard is intact on a mounted drive of machine i.
func (s *sequence) isOnDrives(i int, name storage.CID) bool {
	return slices.ContainsFunc(s.Drives(i), func(d *simdisk.Drive) bool { return !d.Faults().Pulled && s.isIntactOn(d, name) })
}

func (s *sequence) isIntactOn(d *simdisk.Drive, cid storage.CID) bool {
	r := s.record(d)
	name := r.files[cid]
	if name == "" {
		return false
	}
	info, err := d.Contents().Stat(name)
	if err != nil {
		return false
	}
	version := fileVersion{name, info.Size(), info.ModTime()}
	if _, known := r.intact[version]; !known {
		r.intact[version] = holds(readFile(d.Contents(), name), s.pieces[cid].bytes)
	}
	return r.intact[version]
}

// table identifies a large file of a blob database, wherever its data directory is moved.
type table struct {
	machine int
	version fileVersion
}

// pieceInTable is the question whether a table has a replica or shard.
type pieceInTable struct {
	table table
	name  storage.CID
}

// tablesOf returns the paths of the files that may have blobs in a history's data directories on machine i.
func (s *sequence) tablesOf(h *history, i int) map[table]string {
	fs, tables := s.MachineFS(i), map[table]string{}
	for _, dir := range h.dirs[i] {
		db := path.Join(dir, datadir.Blobs, "db")
		names, _ := fs.List(db) // a directory that does not exist has no blobs
		for _, name := range names {
			if info, err := fs.Stat(path.Join(db, name)); err == nil && info.Size() >= blobBytes {
				tables[table{i, fileVersion{name, info.Size(), info.ModTime()}}] = path.Join(db, name)
			}
		}
	}
	return tables
}

// lookAtTables records which tables the nodes have deleted. A crash can bring such a file back, and the database
// deletes it again. It is no copy: invariant 1 was checked when it was first deleted.
func (s *sequence) lookAtTables(changedByNodes bool) {
	now := map[table]string{}
	for _, h := range s.histories {
		for i := range s.Len() {
			maps.Copy(now, s.tablesOf(h, i))
		}
	}
	for t := range s.tables {
		if changedByNodes && now[t] == "" {
			s.deletedTables[t] = true
		}
	}
	s.tables = now
}

// isInDataDir reports whether a table in the history's data directories on machine i has a blob.
func (s *sequence) isInDataDir(h *history, i int, cid storage.CID) bool {
	for t, name := range s.tablesOf(h, i) {
		q := pieceInTable{t, cid}
		if _, known := s.tableHolds[q]; !known {
			// The bytes of one scheme's shard can be part of another's, so the file must have the shard's name too.
			file := readFile(s.MachineFS(i), name)
			s.tableHolds[q] = holds(file, s.pieces[cid].bytes) && (!cid.IsShard() || bytes.Contains(file, cid.ShardHash()))
		}
		if !s.deletedTables[t] && s.tableHolds[q] {
			return true
		}
	}
	return false
}

// holds reports whether a file has all of the content, in order. Headers may lie between its chunks.
func holds(file, content []byte) bool {
	const pieceBytes = 4 << 10 // divides the size of a chunk
	for piece := range slices.Chunk(content, pieceBytes) {
		_, after, found := bytes.Cut(file, piece)
		if !found {
			return false
		}
		file = after
	}
	return true
}

// readFile returns nil for a file that cannot be read.
func readFile(fs vfs.FS, name string) []byte {
	f, err := fs.Open(name)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	b := make([]byte, info.Size())
	if _, err := io.ReadFull(f, b); err != nil {
		return nil
	}
	return b
}

// blobFiles returns the paths of the blobs on a drive.
func blobFiles(d *simdisk.Drive) map[storage.CID]string {
	files := map[storage.CID]string{}
	for name := range d.Files() {
		if cid, isBlob := blobOfFile(name); isBlob {
			files[cid] = name
		}
	}
	return files
}

func blobOfFile(name string) (storage.CID, bool) {
	cid, err := storage.ParseBlobName(path.Base(name))
	return cid, err == nil
}

// describeFiles names a drive and its blobs. A file that is cut short has the suffix "~".
func (s *sequence) describeFiles(d *simdisk.Drive) string {
	var names []string
	for name, size := range d.Files() {
		if cid, isBlob := blobOfFile(name); isBlob && size < cid.Size() {
			names = append(names, s.pieces[cid].name+"~")
		} else if isBlob {
			names = append(names, s.pieces[cid].name)
		}
	}
	slices.Sort(names)
	return fmt.Sprintf("%s%v", s.record(d).name, names)
}

func (s *sequence) describeDrive(i, d int) string {
	return fmt.Sprintf("%s at %d.%d", s.describeFiles(s.Drives(i)[d]), i, d)
}

// describeCopies says which drives have a file of a blob.
func (s *sequence) describeCopies(cid storage.CID) string {
	var names []string
	for i := range s.Len() {
		for d, volume := range s.Drives(i) {
			files := blobFiles(volume)
			for _, f := range s.blobs[cid].forms {
				for _, name := range f.names {
					if files[name] != "" {
						names = append(names, fmt.Sprintf("%d.%d (%s)", i, d, s.pieces[name].name))
					}
				}
			}
		}
	}
	if len(names) == 0 {
		return "on no drive"
	}
	return "on " + strings.Join(names, ", ")
}
