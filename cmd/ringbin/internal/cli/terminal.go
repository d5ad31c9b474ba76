package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
)

// terminalWriter writes to a terminal, and escapes the characters that the terminal would act on instead of showing
// them. All output passes through it, so no text from a user, a file or a server can move the cursor, set the clipboard
// or reverse a line.
//
// It cannot tell a user's line break from the program's, so text that must stay on its line also needs
// [SanitizeForTerminal].
type terminalWriter struct{ file *os.File }

// EscapeIfTerminal returns a writer that is safe for any text. Pipes and files get the exact bytes.
func EscapeIfTerminal(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok && IsTerminal(f) {
		return terminalWriter{f}
	}
	return w
}

// Write implements io.Writer. A character that is split between two calls appears as escaped bytes.
func (w terminalWriter) Write(p []byte) (int, error) {
	if _, err := w.file.Write(escapeControls(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// escapeControls escapes control characters and bytes that are not UTF-8, but keeps tabs and line breaks. It uses the
// notation of JSON, so that a JSON document keeps its meaning.
func escapeControls(text []byte) []byte {
	escaped := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		isLayout := r == '\t' || r == '\n' || bytes.HasPrefix(text, []byte("\r\n"))
		switch {
		case r == utf8.RuneError && size == 1:
			escaped = fmt.Appendf(escaped, `\x%02x`, text[0])
		case !isLayout && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		default:
			escaped = append(escaped, text[:size]...)
		}
		text = text[size:]
	}
	return escaped
}

// CharacterWriter passes a stream on to a [terminalWriter] without splitting a character or a CRLF. The caller must
// call Flush at the end.
type CharacterWriter struct {
	Terminal io.Writer
	held     []byte
}

// Write implements io.Writer.
func (w *CharacterWriter) Write(p []byte) (int, error) {
	w.held = append(w.held, p...)
	complete := len(w.held) - incompleteSuffix(w.held)
	if _, err := w.Terminal.Write(w.held[:complete]); err != nil {
		return 0, err
	}

	w.held = append(w.held[:0], w.held[complete:]...)
	return len(p), nil
}

// Flush writes the bytes that were held back.
func (w *CharacterWriter) Flush() error {
	if len(w.held) == 0 {
		return nil
	}
	_, err := w.Terminal.Write(w.held)
	return err
}

// incompleteSuffix returns the number of final bytes whose meaning depends on those that follow.
func incompleteSuffix(text []byte) int {
	if bytes.HasSuffix(text, []byte("\r")) {
		return 1
	}
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if !utf8.FullRune(text[len(text)-n:]) {
			return n
		}
	}
	return 0
}

// FileOf returns the file behind a stream, or nil. Writing to it bypasses [terminalWriter].
func FileOf(stream any) *os.File {
	switch s := stream.(type) {
	case *ResultWriter:
		return FileOf(s.Writer)
	case terminalWriter:
		return s.file
	case *os.File:
		return s
	}
	return nil
}

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(stream any) bool {
	f := FileOf(stream)
	return f != nil && term.IsTerminal(int(f.Fd()))
}
