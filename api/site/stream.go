package site

import (
	"bytes"
	"io"
	"unicode/utf8"
)

// pieceBytes is how much of a long text is escaped or copied at a time.
const pieceBytes = 16 << 10

// splitText cuts a text between characters. Templates print a long text in pieces, because html/template
// makes several escaped copies of each value.
func splitText[T ~string](text T) (pieces []T) {
	for text != "" {
		end := min(pieceBytes, len(text))
		for end < min(len(text), pieceBytes+utf8.UTFMax) && !utf8.RuneStart(text[end]) {
			end++
		}
		pieces, text = append(pieces, text[:end]), text[end:]
	}
	return pieces
}

// markWriter replaces [Mark] by the output of [Page.Text]. A template prints each value with one call of Write, so
// the mark is never split.
type markWriter struct {
	out  io.Writer
	text func(io.Writer) error
}

// Write implements io.Writer.
func (w markWriter) Write(p []byte) (int, error) {
	before, after, found := bytes.Cut(p, []byte(Mark))
	_, err := w.out.Write(before)
	if err == nil && found && w.text != nil {
		err = w.text(w.out)
	}
	if err == nil {
		_, err = w.out.Write(after)
	}
	return len(p), err
}
