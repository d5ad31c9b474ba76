package transfer

import (
	"bufio"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"
)

// An import compares two listings that can have billions of entries, and that not every server sorts. So it sorts them
// in a temporary file, by an external merge sort. The file has no content of objects, and is not needed to resume.

// spooled is an entry of a bucket's listing at the source or in ringbin.
type spooled struct {
	Version   version
	InRingbin bool
	Position  int64 // keeps the order of a key's versions
}

func compareSpooled(a, b spooled) int {
	return cmp.Or(strings.Compare(a.Version.Key, b.Version.Key), cmp.Compare(a.Position, b.Position))
}

// spool is the temporary file, which holds the sorted runs of all buckets.
type spool struct {
	file *os.File
	// runLength entries are sorted in memory, and mergeWidth runs of equal length are merged into one.
	runLength, mergeWidth int
}

func openSpool() (*spool, error) {
	f, err := os.CreateTemp("", "ringbin-import-")
	if err != nil {
		return nil, spoolError(err)
	}
	_ = os.Remove(f.Name()) // so that a killed process leaves nothing; Windows refuses, and close removes it
	return &spool{file: f, runLength: 1 << 14, mergeWidth: 64}, nil
}

func (s *spool) close() {
	_ = s.file.Close() // nothing in it is needed any longer
	_ = os.Remove(s.file.Name())
}

func spoolError(err error) error {
	return fmt.Errorf("the temporary file for listings: %w. Set TMPDIR to a directory with free space", err)
}

// sortedRun is a sorted section of the spool.
type sortedRun struct {
	offset, size int64
	merges       int // how often its entries have been merged
}

// appendRun writes sorted entries to the end of the file.
func (s *spool) appendRun(entries iter.Seq2[spooled, error]) (r sortedRun, err error) {
	if r.offset, err = s.file.Seek(0, io.SeekEnd); err != nil {
		return r, spoolError(err)
	}
	buffer := bufio.NewWriter(s.file)
	encoder := gob.NewEncoder(buffer)
	for e, err := range entries {
		if err != nil {
			return r, err
		}
		if err := encoder.Encode(e); err != nil {
			return r, spoolError(err)
		}
	}
	err = buffer.Flush()
	end, seekErr := s.file.Seek(0, io.SeekEnd)
	if err = cmp.Or(err, seekErr); err != nil {
		return r, spoolError(err)
	}
	r.size = end - r.offset
	return r, nil
}

// merge returns the entries of several runs in sorted order.
func (s *spool) merge(runs []sortedRun) iter.Seq2[spooled, error] {
	type cursor struct {
		head    spooled
		decoder *gob.Decoder
	}
	return func(yield func(spooled, error) bool) {
		var cursors []*cursor // sorted by head, the least last
		advance := func(c *cursor) bool {
			c.head = spooled{} // gob omits zero fields
			switch err := c.decoder.Decode(&c.head); {
			case errors.Is(err, io.EOF):
			case err != nil:
				yield(spooled{}, spoolError(err))
				return false
			default:
				at, _ := slices.BinarySearchFunc(cursors, c, func(a, b *cursor) int { return compareSpooled(b.head, a.head) })
				cursors = slices.Insert(cursors, at, c)
			}
			return true
		}
		for _, r := range runs {
			if !advance(&cursor{decoder: gob.NewDecoder(io.NewSectionReader(s.file, r.offset, r.size))}) {
				return
			}
		}
		for len(cursors) > 0 {
			least := cursors[len(cursors)-1]
			if cursors = cursors[:len(cursors)-1]; !yield(least.head, nil) || !advance(least) {
				return
			}
		}
	}
}

// sortedListing collects the entries of one bucket. Only one of a spool's listings may be filled at a time.
type sortedListing struct {
	spool *spool

	mu    sync.Mutex // protects the fields below
	added int64
	batch []spooled
	runs  []sortedRun
}

func (l *sortedListing) add(v version, inRingbin bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.added++
	if l.batch = append(l.batch, spooled{v, inRingbin, l.added}); len(l.batch) < l.spool.runLength {
		return nil
	}
	return l.flush()
}

// flush writes the entries that are still in memory.
func (l *sortedListing) flush() error {
	slices.SortFunc(l.batch, compareSpooled)
	r, err := l.spool.appendRun(func(yield func(spooled, error) bool) {
		for _, e := range l.batch {
			if !yield(e, nil) {
				return
			}
		}
	})
	l.batch, l.runs = nil, append(l.runs, r)
	for first := len(l.runs) - l.spool.mergeWidth; err == nil && first >= 0 && l.runs[first].merges == r.merges; first = len(l.runs) - l.spool.mergeWidth {
		r, err = l.spool.appendRun(l.spool.merge(l.runs[first:]))
		r.merges = l.runs[first].merges + 1
		l.runs = append(l.runs[:first], r)
	}
	return err
}

// histories returns the versions of each key, with those of both sides still in the order of their listings.
func (l *sortedListing) histories() iter.Seq2[history, error] {
	return func(yield func(history, error) bool) {
		var h history
		for e, err := range l.spool.merge(l.runs) {
			if err != nil {
				yield(history{}, err)
				return
			}
			if h.key != e.Version.Key {
				if h.key != "" && !yield(h, nil) {
					return
				}
				h = history{key: e.Version.Key}
			}
			side := &h.source
			if e.InRingbin {
				side = &h.ringbin
			}
			if len(*side) <= historyMax { // one more shows that it is too long
				*side = append(*side, e.Version)
			}
		}
		if h.key != "" {
			yield(h, nil)
		}
	}
}
