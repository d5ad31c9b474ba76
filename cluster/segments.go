package cluster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	iofs "io/fs"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage/durable"
)

// A segment is an immutable file of consecutive, committed log entries. Its name is FIRST-LAST.entries.
//
//	"ringlog1"
//	the offset of each entry, and of the file's end: 4 bytes big-endian each
//	the entries as a Pebble log encodes them, each followed by its CRC-32C
const (
	archiveDir    = "archive"
	segmentMagic  = "ringlog1"
	segmentName   = "%020d-%020d.entries"
	offsetBytes   = 4
	entryOverhead = offsetBytes + entryHead + checksumBytes
)

type segment struct {
	first, last uint64
	size        int64 // of the file
}

// dataBytesAfter estimates the size of the commands that follow an index.
func (s segment) dataBytesAfter(index uint64) int64 {
	count := int64(s.last - s.first + 1)
	after := min(count, int64(s.last-min(s.last, index)))
	return max(s.size-count*entryOverhead, 0) * after / count
}

// segments is a directory of segments. One goroutine at a time may change it, while any others read. The segments
// do not overlap, but there can be gaps between them.
type segments struct {
	fs     vfs.FS
	dir    string
	sorted atomic.Pointer[[]segment]
}

// listSegments finds the segments of a Raft directory. It neither reads nor changes them.
func listSegments(fs vfs.FS, raftDir string) (*segments, error) {
	d := &segments{fs: fs, dir: fs.PathJoin(raftDir, archiveDir)}
	names, err := fs.List(d.dir)
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return nil, fmt.Errorf("list the log archive: %w", err)
	}
	slices.Sort(names)
	var all []segment
	for _, name := range names {
		var s segment
		if _, err := fmt.Sscanf(name, segmentName, &s.first, &s.last); err != nil || s.first == 0 || s.first > s.last || name != fs.PathBase(d.path(s)) {
			continue
		}
		info, err := fs.Stat(d.path(s))
		if err != nil {
			return nil, fmt.Errorf("list the log archive: %w", err)
		}
		s.size = info.Size()
		all = append(all, s)
	}
	d.sorted.Store(&all)
	return d, nil
}

// all returns the segments, the oldest first. The caller must not change them.
func (d *segments) all() []segment { return *d.sorted.Load() }

func (d *segments) path(s segment) string {
	return d.fs.PathJoin(d.dir, fmt.Sprintf(segmentName, s.first, s.last))
}

func (d *segments) find(index uint64) (segment, bool) {
	all := d.all()
	i, _ := slices.BinarySearchFunc(all, index, func(s segment, index uint64) int { return cmp.Compare(s.last, index) })
	if i == len(all) || all[i].first > index {
		return segment{}, false
	}
	return all[i], true
}

// firstLeadingTo returns the lowest index from which the segments reach `last` without a gap, or last+1.
func (d *segments) firstLeadingTo(last uint64) uint64 {
	for {
		s, found := d.find(last)
		if !found {
			return last + 1
		}
		last = s.first - 1
	}
}

// add stores consecutive entries durably. It replaces the segments that do not precede them, which a crash has left
// before their entries were deleted from the log's database.
func (d *segments) add(entries []*raft.Log) error {
	b := encodeSegment(entries)
	s := segment{first: entries[0].Index, last: entries[len(entries)-1].Index, size: int64(len(b))}
	if err := durable.MkdirAll(d.fs, d.dir); err != nil {
		return err
	}
	if err := d.remove(func(other segment) bool { return other.last >= s.first }); err != nil {
		return err
	}
	if err := durable.WriteFile(d.fs, d.path(s), b); err != nil {
		return errors.Join(err, removeUnfinished(d.fs, d.dir))
	}
	d.sorted.Store(new(append(slices.Clip(d.all()), s)))
	return nil
}

// remove deletes the segments that `unneeded` selects. A power failure may bring them back, unless the caller syncs the directory.
func (d *segments) remove(unneeded func(segment) bool) error {
	all := d.all()
	d.sorted.Store(new(slices.DeleteFunc(slices.Clone(all), unneeded))) // first, so that no reader takes a removal for damage
	for i, s := range all {
		if !unneeded(s) {
			continue
		}
		if err := d.fs.Remove(d.path(s)); err != nil && !errors.Is(err, iofs.ErrNotExist) {
			d.sorted.Store(new(append(slices.DeleteFunc(slices.Clone(all[:i]), unneeded), all[i:]...)))
			return fmt.Errorf("shorten the log archive: %w", err)
		}
	}
	return nil
}

// removeUnfinished deletes what an interrupted write has left in a directory of segments or snapshots.
func removeUnfinished(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	for _, name := range names {
		if err == nil && strings.HasSuffix(name, snapshotTmp) {
			err = fs.RemoveAll(fs.PathJoin(dir, name))
		}
	}
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return fmt.Errorf("remove unfinished files: %w", err)
	}
	return nil
}

func encodeSegment(entries []*raft.Log) []byte {
	size := len(segmentMagic) + offsetBytes
	for _, e := range entries {
		size += entryOverhead + len(e.Data) + len(e.Extensions)
	}
	b := make([]byte, len(segmentMagic)+offsetBytes*(len(entries)+1), size)
	offsets := b[copy(b, segmentMagic):]
	for i, e := range entries {
		begin := len(b)
		binary.BigEndian.PutUint32(offsets[offsetBytes*i:], uint32(begin))
		b = appendEncodedEntry(b, e)
		b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b[begin:], castagnoli))
	}
	binary.BigEndian.PutUint32(offsets[offsetBytes*len(entries):], uint32(len(b)))
	return b
}

// read reads one entry. The error is raft.ErrLogNotFound if no segment has it.
func (d *segments) read(index uint64, e *raft.Log) error {
	s, found := d.find(index)
	if !found {
		return raft.ErrLogNotFound
	}
	f, err := d.fs.Open(d.path(s))
	if err == nil {
		err = errors.Join(s.readEntry(f, index, e), f.Close())
	}
	if err == nil {
		return nil
	}
	if _, found := d.find(index); !found {
		return raft.ErrLogNotFound
	}
	return fmt.Errorf("%s: %w", d.path(s), err)
}

func (s segment) readEntry(f vfs.File, index uint64, e *raft.Log) error {
	var offsets [2 * offsetBytes]byte
	if _, err := f.ReadAt(offsets[:], int64(len(segmentMagic))+offsetBytes*int64(index-s.first)); err != nil {
		return err
	}
	begin, end := int64(binary.BigEndian.Uint32(offsets[:])), int64(binary.BigEndian.Uint32(offsets[offsetBytes:]))
	if end > s.size || end-begin < checksumBytes {
		return errEntryChecksum
	}
	b := make([]byte, end-begin)
	if _, err := f.ReadAt(b, begin); err != nil {
		return err
	}
	b, sum := b[:len(b)-checksumBytes], b[len(b)-checksumBytes:]
	if crc32.Checksum(b, castagnoli) != binary.BigEndian.Uint32(sum) || decodeEntry(b, e) != nil || e.Index != index {
		return errEntryChecksum
	}
	return nil
}
