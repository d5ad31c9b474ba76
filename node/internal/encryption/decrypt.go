package encryption

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/minio/sio"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// chunkMax is how many bytes a Reader with a large buffer decrypts at a time. Smaller writes to a connection cost more CPU.
const chunkMax = 8 * meta.PackageBytes

// largeBuffer has room for a chunk, and for one more byte.
type largeBuffer [chunkMax + 1]byte

var largeBuffers = sync.Pool{New: func() any { return new(largeBuffer) }}

// LargeBufferBytes is the memory of the buffer that [Reader.UseLargeBuffer] adds.
const LargeBufferBytes = chunkMax + 1

// UseLargeBuffer lets the Reader decrypt several packages at a time. Call it before the first read.
func (r *Reader) UseLargeBuffer() {
	b, _ := largeBuffers.Get().(*largeBuffer)
	r.buffer = b[:]
}

// encrypted stands for both modes, whose sizes are the same.
const encrypted = meta.WithClusterKey

// Blob is one of the blobs of an object.
type Blob struct {
	Part int   // the number with which it was encrypted
	Size int64 // of the ciphertext
}

// span is the place of a blob in its object.
type span struct {
	Blob

	stored     int64 // offset in the ciphertext
	begin, end int64 // offsets in the plaintext
}

// Reader reads the plaintext of an object. It returns only authenticated bytes. If the ciphertext is damaged, cut or
// reordered, it returns KindCorrupt.
type Reader struct {
	key        *DataKey
	ciphertext io.ReadSeeker
	spans      []span
	size       int64

	offset int64
	wanted int64 // see ExpectEnd
	buffer []byte
	rest   []byte // decrypted bytes from offset on

	stream io.Reader // of the blob `in`, continuing after rest; nil: none is open
	source *strictReader
	in     span
	chunk  int64
	end    int64 // of the stream in the plaintext: the end of a package

	unchecked bool // the stream is from an uncheckedSource
	distrusts bool // such a stream has failed
}

// uncheckedSource is ciphertext that can skip its own checksums. Their chunks are larger than packages and not aligned with
// them, so they would cost up to eight times the bytes of a package, which has a stronger check anyway.
type uncheckedSource interface {
	// ReadUnchecked returns a range of one blob, or nil.
	ReadUnchecked(offset, length int64) []byte
}

// uncheckedPackagesMax is the size of the largest range that is read from an uncheckedSource.
const uncheckedPackagesMax = 2

// ExpectEnd implements [storage.RangeReader].
func (r *Reader) ExpectEnd(offset int64) { r.wanted = offset }

// NewReader returns a reader of the concatenated blobs in `ciphertext`. The caller closes both.
func (k *DataKey) NewReader(ciphertext io.ReadSeeker, blobs []Blob) *Reader {
	r := &Reader{key: k, ciphertext: ciphertext, spans: make([]span, len(blobs))}
	stored := int64(0)
	for i, b := range blobs {
		r.spans[i] = span{Blob: b, stored: stored, begin: r.size, end: r.size + encrypted.PlainSize(b.Size)}
		stored, r.size = stored+b.Size, r.spans[i].end
	}
	return r
}

// Size returns the size of the plaintext.
func (r *Reader) Size() int64 { return r.size }

// Part returns the offset and length of a blob's plaintext. Blobs are counted from 1.
func (r *Reader) Part(number int) (offset, length int64, found bool) {
	if number < 1 || number > len(r.spans) {
		return 0, 0, false
	}
	s := r.spans[number-1]
	return s.begin, s.end - s.begin, true
}

// Prepare decrypts the next bytes, so that a failure is known before a response begins.
func (r *Reader) Prepare() error {
	if err := r.fill(); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// Next implements [storage.PieceReader].
func (r *Reader) Next() ([]byte, error) {
	if err := r.fill(); err != nil {
		return nil, err
	}
	piece := r.rest
	r.offset, r.rest = r.offset+int64(len(piece)), nil
	return piece, nil
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	n := copy(p, r.rest)
	r.offset, r.rest = r.offset+int64(n), r.rest[n:]
	return n, nil
}

// Seek implements io.Seeker.
func (r *Reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.offset
	case io.SeekEnd:
		offset += r.size
	}
	if offset < 0 {
		return 0, errors.New("encryption.Seek: seek before the start")
	}
	if offset != r.offset {
		r.offset, r.rest, r.stream = offset, nil, nil
	}
	return offset, nil
}

// Close frees the buffer.
func (r *Reader) Close() error {
	if len(r.buffer) > chunkMax {
		largeBuffers.Put((*largeBuffer)(r.buffer))
	}
	r.buffer, r.rest, r.stream = nil, nil, nil
	return nil
}

// fill decrypts bytes at the offset, unless some are left. A stream begins with a single package, which is all that a
// small range needs.
func (r *Reader) fill() error {
	if len(r.rest) > 0 {
		return nil
	}
	if r.offset >= r.size {
		return io.EOF
	}
	if r.stream == nil || r.offset == r.end {
		if err := r.openBlob(); err != nil {
			return err
		}
	}
	if r.buffer == nil {
		r.buffer = make([]byte, min(r.size, meta.PackageBytes)+1)
	}
	skipped := (r.offset - r.in.begin) % meta.PackageBytes
	left := r.end - r.offset + skipped
	room := min(left, r.chunk)
	if left == room && r.end == r.in.end {
		room = left + 1 // reading past the end makes the library check that the last package is marked as such
	}
	n, err := storage.ReadUntilFull(r.stream, r.buffer[:room])
	if int64(n) != min(left, r.chunk) || err != nil && err != io.EOF { //nolint:errorlint // the library does not wrap it
		r.stream = nil
		if r.unchecked {
			r.distrusts = true
			return r.fill()
		}
		if r.source.failed != nil {
			return r.source.failed
		}
		return damagedError(storage.WithoutEOF(err))
	}
	r.rest, r.chunk = r.buffer[skipped:n], max(int64(len(r.buffer))-1, meta.PackageBytes)
	return nil
}

// openBlob starts a stream at the package that contains the offset.
func (r *Reader) openBlob() error {
	at, _ := slices.BinarySearchFunc(r.spans, r.offset+1, func(s span, end int64) int { return cmp.Compare(s.end, end) })
	r.in, r.stream, r.chunk = r.spans[at], nil, meta.PackageBytes
	end := r.in.end
	if r.wanted > r.offset {
		end = min(end, r.wanted)
	}
	const storedBytes = meta.PackageBytes + meta.PackageOverhead
	first, after := (r.offset-r.in.begin)/meta.PackageBytes, (end-1-r.in.begin)/meta.PackageBytes+1
	r.end = min(r.in.end, r.in.begin+after*meta.PackageBytes)
	offset, length := r.in.stored+first*storedBytes, min(r.in.Size, after*storedBytes)-first*storedBytes
	var packages []byte
	if source, ok := r.ciphertext.(uncheckedSource); ok && after-first <= uncheckedPackagesMax && length < r.in.Size && !r.distrusts {
		packages = source.ReadUnchecked(offset, length)
	}
	if r.unchecked = packages != nil; r.unchecked {
		r.source = &strictReader{r: bytes.NewReader(packages), size: length}
	} else {
		if _, err := r.ciphertext.Seek(offset, io.SeekStart); err != nil {
			return storage.E("encryption.openBlob", storage.KindInternal, err)
		}
		storage.ExpectEnd(r.ciphertext, offset+length)
		r.source = &strictReader{r: io.LimitReader(r.ciphertext, length), size: length}
	}
	r.stream = must(sio.DecryptReader(r.source, r.key.config(r.in.Part, first)))
	return nil
}

func damagedError(err error) error {
	return &storage.Error{Op: "encryption.damagedError", Kind: storage.KindCorrupt, Text: "an encrypted object is damaged", Err: err}
}
