package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
	"sync/atomic"
)

// A framed stream carries a range of a blob between nodes. It consists of pieces and an end.
//
//	piece: its length, 4 bytes; the bytes; 4 bytes of CRC-32C
//	end:   a piece without bytes
//
// The CRC covers the CID, the piece's offset in the content, and its bytes. All pieces but the last
// have PieceBytes. So the receiver notices wrong or misplaced bytes, and a stream that stops before
// its end.
const (
	// PieceBytes is the size in bytes of a piece. It equals the size of a stored
	// chunk, so that each piece is read from one chunk and written to one.
	PieceBytes = 256 << 10

	pieceHead     = 4
	pieceFoot     = 4
	pieceOverhead = pieceHead + pieceFoot

	// FrameBytes is the size of a whole piece in the stream.
	FrameBytes = pieceOverhead + PieceBytes
)

// FramedSize returns the size in bytes of a framed stream that carries length bytes of content.
func FramedSize(length int64) int64 {
	return length + pieceOverhead*((length+PieceBytes-1)/PieceBytes+1)
}

// crcOfCID returns the CRC of a CID. The CRC of each piece continues from it.
func crcOfCID(cid CID) uint32 {
	var b [CIDBinaryMax]byte
	return crc32.Checksum(cid.AppendKey(b[:0]), crcTable)
}

// crcWithOffset updates cidCRC, the CRC of a CID, with the eight bytes of a piece's offset.
func crcWithOffset(cidCRC uint32, offset int64) uint32 {
	var at [8]byte
	binary.BigEndian.PutUint64(at[:], uint64(offset))
	return crc32.Update(cidCRC, crcTable, at[:])
}

// crcOfPiece returns the CRC that is sent after a piece with the bytes p.
func crcOfPiece(cidCRC uint32, offset int64, p []byte) uint32 {
	return crc32.Update(crcWithOffset(cidCRC, offset), crcTable, p)
}

// Piece is one piece of a framed stream. Its memory is shared and reused, so each reference must be
// released exactly once. A piece that is never released is left to the garbage collector.
type Piece struct {
	buf    []byte // length, content, checksum
	n      int    // size of the content
	cidCRC uint32
	at     int64
	refs   atomic.Int32
}

// pooledMin is the smallest content size in bytes for which NewPiece takes memory from the pool.
const pooledMin = PieceBytes / 4

var pieceBuffers = sync.Pool{New: func() any { return new([pieceOverhead + PieceBytes]byte) }}

// NewPiece returns a piece with room for the given number of bytes, up to PieceBytes. Its reference
// count starts at 1, and the caller must release it.
func NewPiece(room int64) *Piece {
	p := &Piece{}
	if room < pooledMin {
		p.buf = make([]byte, pieceOverhead+room)
	} else {
		pooled, _ := pieceBuffers.Get().(*[pieceOverhead + PieceBytes]byte)
		p.buf = pooled[:pieceOverhead+room]
	}
	p.refs.Store(1)
	return p
}

// PieceMemory returns how many bytes of memory NewPiece(room) uses.
func PieceMemory(room int64) int64 {
	if room < pooledMin {
		return room
	}
	return PieceBytes
}

// Retain adds a reference.
func (p *Piece) Retain() { p.refs.Add(1) }

// Release drops a reference. After the last one the memory is reused.
func (p *Piece) Release() {
	switch left := p.refs.Add(-1); {
	case left < 0:
		panic("storage: a piece is released too often") // two users of one buffer would corrupt data
	case left > 0:
	default:
		if b := p.buf[:cap(p.buf)]; len(b) == pieceOverhead+PieceBytes {
			pieceBuffers.Put((*[pieceOverhead + PieceBytes]byte)(b))
		}
		p.buf = nil
	}
}

// Buffer returns the memory for the piece's content. Fill it before calling Framer.Frame.
func (p *Piece) Buffer() []byte { return p.buf[pieceHead : len(p.buf)-pieceFoot] }

// Bytes returns the content of the piece.
func (p *Piece) Bytes() []byte { return p.buf[pieceHead : pieceHead+p.n] }

// Frame returns the piece as it is sent: length, content, checksum.
func (p *Piece) Frame() []byte { return p.buf[:pieceOverhead+p.n] }

// VerifyCRC returns KindCorrupt if the bytes have changed since Framer.Frame.
func (p *Piece) VerifyCRC() error {
	if crcOfPiece(p.cidCRC, p.at, p.Bytes()) != binary.BigEndian.Uint32(p.buf[pieceHead+p.n:]) {
		return E("storage.VerifyCRC", KindCorrupt, errBadCRC)
	}
	return nil
}

// Framer divides content, or a range of it, into the pieces of a framed stream.
type Framer struct {
	cidCRC uint32
	offset int64
}

// NewFramer returns a Framer for the content of cid from offset on.
func NewFramer(cid CID, offset int64) *Framer {
	return &Framer{cidCRC: crcOfCID(cid), offset: offset}
}

// Frame prepares p for sending as the next piece of the stream. The content is the first n bytes of
// p.Buffer; Frame writes the length before it and the checksum after it.
func (s *Framer) Frame(p *Piece, n int) {
	p.n, p.cidCRC, p.at = n, s.cidCRC, s.offset
	binary.BigEndian.PutUint32(p.buf, uint32(n))
	binary.BigEndian.PutUint32(p.buf[pieceHead+n:], crcOfPiece(s.cidCRC, s.offset, p.buf[pieceHead:pieceHead+n]))
	s.offset += int64(n)
}

// Trailer returns the bytes that end the stream.
func (s *Framer) Trailer() []byte {
	return binary.BigEndian.AppendUint32(make([]byte, pieceHead, pieceOverhead), crcOfPiece(s.cidCRC, s.offset, nil))
}

// FramedReader encodes a range of a blob as a framed stream: checksummed pieces and an end marker. If the
// underlying reader fails or ends early, the end marker is left out, and receivers reject the stream.
type FramedReader struct {
	*Pieces

	r     io.ReadCloser
	s     *Framer
	left  int64
	piece *Piece // holds the bytes that frame returned last
	ended bool
}

// NewFramedReader encodes `length` bytes of r as a framed stream. The argument `offset` is the
// position of the first byte within the blob cid. Close closes r, too.
func NewFramedReader(cid CID, offset, length int64, r io.ReadCloser) *FramedReader {
	s := &FramedReader{r: r, s: NewFramer(cid, offset), left: length}
	s.Pieces = NewPieces(s.nextFrame)
	return s
}

// nextFrame returns the next piece in wire format. After the last piece it returns the end marker, then io.EOF.
func (s *FramedReader) nextFrame() ([]byte, error) {
	if s.ended {
		return nil, io.EOF
	}
	if s.left == 0 {
		s.ended = true
		return s.s.Trailer(), nil
	}
	n := int(min(s.left, PieceBytes))
	if s.piece == nil {
		s.piece = NewPiece(int64(n))
	}
	if err := readFull(s.r, s.piece.Buffer()[:n]); err != nil {
		return nil, err
	}
	s.s.Frame(s.piece, n)
	s.left -= int64(n)
	return s.piece.Frame(), nil
}

// Close implements io.Closer.
func (s *FramedReader) Close() error {
	if s.piece != nil {
		s.piece.Release()
		s.piece = nil
	}
	s.rest, s.ended = nil, true
	return s.r.Close()
}

// Unframer decodes a framed stream: checksummed pieces and an end marker. It returns only bytes
// that passed their checks, and holds back the last piece until the end marker has arrived. A read
// returns an error if the stream is cut short or does not match the range.
type Unframer struct {
	*Pieces

	r      io.Reader
	cidCRC uint32
	offset int64  // of the next piece
	left   int64  // bytes that are still to come
	piece  *Piece // holds the bytes that frame returned last
	err    error  // returned once all verified bytes have been read

	sum    uint32 // CRC of the last piece's content
	summed int    // number of bytes that sum covers, if one read returned them all; otherwise 0
}

// NewUnframer returns a reader that decodes the framed stream r. The stream must carry `length`
// bytes of the blob cid, starting at `offset`.
func NewUnframer(cid CID, offset, length int64, r io.Reader) *Unframer {
	u := &Unframer{r: r, cidCRC: crcOfCID(cid), offset: offset, left: length}
	u.Pieces = NewPieces(u.readFrame)
	return u
}

// Read implements io.Reader. It reads a whole piece directly into b if there is room.
func (u *Unframer) Read(b []byte) (int, error) {
	u.summed = 0
	if len(u.rest) == 0 && u.err == nil && len(b) > 0 && int64(len(b)) >= min(u.left, PieceBytes) {
		n, err := u.readPieceInto(b)
		u.summed = n
		return n, err
	}
	return u.Pieces.Read(b)
}

// readFrame reads the next piece into u.piece.
func (u *Unframer) readFrame() ([]byte, error) {
	if u.err != nil {
		return nil, u.err
	}
	if u.piece == nil {
		u.piece = NewPiece(min(u.left, PieceBytes))
	}
	n, err := u.readPieceInto(u.piece.Buffer())
	if err != nil {
		return nil, err
	}
	return u.piece.Buffer()[:n], nil
}

// readPieceInto reads the next piece into the given buffer, and returns the size of its content.
func (u *Unframer) readPieceInto(into []byte) (int, error) {
	n := min(u.left, PieceBytes)
	if n > 0 {
		if u.sum, u.err = u.readAndVerify(into[:n]); u.err != nil {
			return 0, u.err
		}
		u.offset, u.left = u.offset+n, u.left-n
	}
	if u.left == 0 {
		if u.err = u.readTrailer(); !errors.Is(u.err, io.EOF) || n == 0 {
			return 0, u.err
		}
	}
	return int(n), nil
}

// readAndVerify reads a piece with exactly len(b) bytes of content into b. It returns the CRC of the
// content.
func (u *Unframer) readAndVerify(b []byte) (uint32, error) {
	var head [pieceHead]byte
	if err := readFull(u.r, head[:]); err != nil {
		return 0, err
	}
	if n := binary.BigEndian.Uint32(head[:]); int64(n) != int64(len(b)) {
		return 0, E("storage.readAndVerify", KindCorrupt, fmt.Errorf("a piece of %d bytes in the place of %d", n, len(b)))
	}
	if err := readFull(u.r, b); err != nil {
		return 0, err
	}
	var foot [pieceFoot]byte
	if err := readFull(u.r, foot[:]); err != nil {
		return 0, err
	}
	sum := crc32.Checksum(b, crcTable)
	if CombineCRC(crcWithOffset(u.cidCRC, u.offset), sum, len(b)) != binary.BigEndian.Uint32(foot[:]) {
		return 0, E("storage.readAndVerify", KindCorrupt, errBadCRC)
	}
	return sum, nil
}

// LastCRC returns the CRC of the n bytes that the last read returned, which saves the caller from
// computing it again. The bool is false if these bytes were not a whole piece.
func (u *Unframer) LastCRC(n int) (uint32, bool) { return u.sum, n > 0 && n == u.summed }

// readTrailer reads the end of the stream. It returns io.EOF if nothing follows.
func (u *Unframer) readTrailer() error {
	if _, err := u.readAndVerify(nil); err != nil {
		return err
	}
	var one [1]byte
	for {
		switch n, err := u.r.Read(one[:]); {
		case n > 0:
			return E("storage.readTrailer", KindCorrupt, errors.New("bytes follow the end"))
		case err != nil:
			return err
		}
	}
}

// readFull is io.ReadFull, but returns io.ErrUnexpectedEOF even if r ends before the
// first byte.
func readFull(r io.Reader, b []byte) error {
	_, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// Close releases the memory. Later reads fail.
func (u *Unframer) Close() {
	if u.piece != nil {
		u.piece.Release()
		u.piece, u.rest = nil, nil
	}
	if u.err == nil {
		u.err = io.ErrClosedPipe
	}
}
