package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
)

// bbolt trusts its pages. At a bad one it panics in a goroutine of its own, follows a cycle endlessly, or reads beyond its
// file. If the newer of its two meta pages is bad, it silently returns to the commit before. So this file reads the pages
// before bbolt does. All numbers have the machine's byte order.
//
//	page:           its number (8), kind (2), count of elements (2), count of further pages (4), elements, keys and values
//	branch element: offset of the key from the element (4), key length (4), page number (8)
//	leaf element:   flags (4), offset of the key (4), key length (4), value length (4)
//	bucket value:   root page (8), sequence (8), and a leaf page if the root page is 0
//	meta page:      magic (4), version (4), page size (4), flags (4), root bucket (16), free list (8), count of pages (8),
//	                transaction (8), FNV-1a of all this (8)
const (
	boltHeadBytes    = 16 // of a page, of an element and of a bucket's value
	boltMetaBytes    = 64
	boltMetaPages    = 2
	boltPageBytesMin = 1 << 10
	boltPageBytesMax = 1 << 20

	boltBranch     = 1 // kinds of page
	boltLeaf       = 2
	boltBucketFlag = 1

	boltEntriesBucket = "logs" // as raft-boltdb names them
	boltStableBucket  = "conf"

	boltFaultsMax = 3 // that are reported
)

// boltMeta describes one commit.
type boltMeta struct{ pageBytes, root, pages, transaction uint64 }

// boltVisitor gets a key and a value, which it may keep, and returns an error if they are damaged.
type boltVisitor func(key, value []byte) error

// boltReader reads what is intact in a bbolt file, and records what is not.
type boltReader struct {
	file   io.ReaderAt
	size   uint64
	meta   boltMeta
	used   map[uint64]bool // pages
	faults []error
}

// readBoltPages passes the entries and the stable state in a bbolt file to the visitors, and skips damaged pages. The
// error is a [*DamageError] if the file is damaged. A visitor may be nil.
func readBoltPages(path string, entry, stable boltVisitor) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it is only read
	info, err := f.Stat()
	if err != nil {
		return err
	}

	r := &boltReader{file: f, size: uint64(info.Size()), used: map[uint64]bool{}}
	if r.readNewestMeta() {
		r.readBuckets(map[string]boltVisitor{boltEntriesBucket: entry, boltStableBucket: stable})
	}
	return damageIn(path, errors.Join(r.faults...))
}

func (r *boltReader) recordFault(page uint64, err error) {
	if err != nil && len(r.faults) < boltFaultsMax {
		r.faults = append(r.faults, fmt.Errorf("page %d: %w", page, err))
	}
}

// readNewestMeta reports whether a meta page is intact. A disk writes each sector completely or not at all, so no
// crash leaves a bad one, and nothing shows whether it had the last commit.
func (r *boltReader) readNewestMeta() (found bool) {
	first, firstErr := r.readMeta(0)
	second, secondErr := r.readMeta(first.pageBytes)
	if firstErr != nil {
		for at := uint64(boltPageBytesMin); secondErr != nil && at <= boltPageBytesMax; at *= 2 {
			second, secondErr = r.readMeta(at)
		}
	}
	r.recordFault(0, firstErr)
	r.recordFault(1, secondErr)

	r.meta = first
	if firstErr != nil || second.transaction > first.transaction {
		r.meta = second
	}
	return firstErr == nil || secondErr == nil
}

func (r *boltReader) readMeta(offset uint64) (boltMeta, error) {
	b, err := r.readAt(offset+boltHeadBytes, boltMetaBytes)
	if err != nil {
		return boltMeta{}, err
	}
	sum := fnv.New64a()
	_, _ = sum.Write(b[:boltMetaBytes-8]) // never fails
	if sum.Sum64() != native64(b[boltMetaBytes-8:]) {
		return boltMeta{}, errors.New("it fails its checksum")
	}
	return boltMeta{pageBytes: native32(b[8:]), root: native64(b[16:]), pages: native64(b[40:]), transaction: native64(b[48:])}, nil
}

func (r *boltReader) readAt(offset, length uint64) ([]byte, error) {
	if offset+length > r.size {
		return nil, fmt.Errorf("the file ends after %d bytes", r.size)
	}
	b := make([]byte, length)
	_, err := r.file.ReadAt(b, int64(offset))
	return b, err
}

func native32(b []byte) uint64 { return uint64(binary.NativeEndian.Uint32(b)) }
func native64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }

// readPage returns a page together with its further pages. Each can be read only once, which also ends any cycle.
func (r *boltReader) readPage(number uint64) (boltPage, error) {
	if number < boltMetaPages || number >= r.meta.pages {
		return nil, errors.New("there is no such page")
	}
	b, err := r.readAt(number*r.meta.pageBytes, r.meta.pageBytes)
	if err != nil {
		return nil, err
	}
	further := native32(b[12:])
	if native64(b) != number || number+further >= r.meta.pages {
		return nil, errors.New("its header is invalid")
	}

	for n := number; n <= number+further; n++ {
		if r.used[n] {
			return nil, errors.New("it is used twice")
		}
		r.used[n] = true
	}
	if further == 0 {
		return b, nil
	}
	return r.readAt(number*r.meta.pageBytes, (1+further)*r.meta.pageBytes)
}

func (r *boltReader) readBuckets(visitors map[string]boltVisitor) {
	root := &boltTree{r: r, flags: boltBucketFlag}
	root.visit = func(name, value []byte) error {
		visit, known := visitors[string(name)]
		if !known || len(value) < boltHeadBytes {
			return errors.New("it has an invalid bucket")
		}

		bucket := &boltTree{r: r, visit: visit}
		if page := native64(value); page != 0 {
			bucket.readFrom(page)
			return nil
		}
		inline := boltPage(value[boltHeadBytes:])
		if len(inline) < boltHeadBytes || inline.kind() != boltLeaf {
			return errors.New("it has an invalid bucket")
		}
		return bucket.readElements(inline)
	}
	root.readFrom(r.meta.root)
}

// boltTree reads one bucket in the order of its keys.
type boltTree struct {
	r     *boltReader
	flags uint64 // of each leaf element
	visit boltVisitor

	last      []byte // key of the last leaf element
	separator []byte // key of the last branch element
}

func (t *boltTree) readFrom(number uint64) {
	page, err := t.r.readPage(number)
	if err == nil {
		err = t.readElements(page)
	}
	t.r.recordFault(number, err)
}

// readElements returns the page's own faults.
func (t *boltTree) readElements(page boltPage) error {
	elements, fault := page.elements()
	for _, e := range elements {
		isInOrder := bytes.Compare(e.key, t.last) > 0 && bytes.Compare(e.key, t.separator) >= 0
		if !isInOrder {
			fault = errors.New("its keys are out of order")
		}

		if page.kind() == boltBranch {
			t.separator = e.key
			t.readFrom(e.child)
			continue
		}
		t.last = e.key
		if e.flags != t.flags {
			fault = errors.New("an element has invalid flags")
		}
		if t.visit == nil {
			continue
		}
		if err := t.visit(e.key, e.value); err != nil {
			fault = err
		}
	}
	return fault
}

// boltPage has at least a header.
type boltPage []byte

type boltElement struct {
	key, value   []byte
	flags, child uint64
}

func (p boltPage) kind() uint16 { return binary.NativeEndian.Uint16(p[8:]) }

// elements returns the elements up to the first invalid one. bbolt leaves no gaps in a page, and fills the rest with
// zeros, which reveals a wrong count or length.
func (p boltPage) elements() (all []boltElement, _ error) {
	count := uint64(binary.NativeEndian.Uint16(p[10:]))
	next := (1 + count) * boltHeadBytes // where the next key begins
	isKnownKind := p.kind() == boltLeaf || p.kind() == boltBranch && count > 0
	if !isKnownKind || next > uint64(len(p)) {
		return nil, errors.New("its header is invalid")
	}
	if count == 0 && slices.ContainsFunc(p[next:min(len(p), 2*boltHeadBytes)], func(b byte) bool { return b != 0 }) {
		return nil, errors.New("it has lost the count of its elements")
	}

	for i := range count {
		at := (1 + i) * boltHeadBytes
		b := p[at:]
		e, offset, keyBytes, valueBytes := boltElement{child: native64(b[8:])}, native32(b), native32(b[4:]), uint64(0)
		if p.kind() == boltLeaf {
			e, offset, keyBytes, valueBytes = boltElement{flags: native32(b)}, native32(b[4:]), native32(b[8:]), native32(b[12:])
		}

		end := next + keyBytes + valueBytes
		if at+offset != next || end > uint64(len(p)) {
			return all, fmt.Errorf("element %d has an invalid position", i)
		}
		e.key, e.value = p[next:next+keyBytes], p[next+keyBytes:end]
		all = append(all, e)
		next = end
	}
	return all, nil
}
