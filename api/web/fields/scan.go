package fields

import (
	"bufio"
	"bytes"
	"io"
	"unicode/utf8"
)

// scanner reads a text body. It reads syntax byte by byte, and copies the plain text between delimiters in bulk.
type scanner struct{ r *bufio.Reader }

const scanBuffer = 32 << 10

func newScanner(r io.Reader) scanner { return scanner{bufio.NewReaderSize(r, scanBuffer)} }

// copyUntilDelimiter copies input to p until it reaches one of the delimiters in `special`, which must be ASCII. It
// leaves the delimiter unread, and may copy zero bytes.
func (s *scanner) copyUntilDelimiter(p []byte, special string) (int, error) {
	b, err := s.r.Peek(1)
	if len(b) == 0 {
		return 0, err
	}
	b, _ = s.r.Peek(min(s.r.Buffered(), len(p)))
	if n := bytes.IndexAny(b, special); n >= 0 {
		b = b[:n]
	}
	copy(p, b)
	return s.r.Discard(len(b)) // never fails: the bytes are buffered
}

// textReader decodes the value of a field while it is read. Its callback `step` decodes the next
// bytes into p, which has room for at least utf8.UTFMax bytes.
type textReader struct {
	step func(p []byte) (int, error)
	kept []byte // decoded bytes that the last Read had no room for
	err  error
}

// Read implements io.Reader. It decodes until the value ends or p has no room for another whole character.
func (t *textReader) Read(p []byte) (int, error) {
	if len(t.kept) == 0 && len(p) < utf8.UTFMax && len(p) > 0 {
		var few [utf8.UTFMax]byte
		n := t.fill(few[:])
		t.kept = append(t.kept, few[:n]...)
	}
	if len(t.kept) > 0 {
		n := copy(p, t.kept)
		t.kept = t.kept[n:]
		return n, nil
	}
	if n := t.fill(p); n > 0 || len(p) == 0 {
		return n, nil
	}
	return 0, t.err
}

func (t *textReader) fill(p []byte) int {
	n := 0
	for t.err == nil && len(p)-n >= utf8.UTFMax {
		var more int
		more, t.err = t.step(p[n:])
		n += more
	}
	return n
}
