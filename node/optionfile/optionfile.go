// Package optionfile reads the files that options name: configuration, passwords, keys and certificates. No other
// package opens such a file, so that all of them accept the same encodings and line endings.
package optionfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// sizeMax is the largest file size that Read accepts, in bytes. A bundle of all public certificate authorities fits.
const sizeMax = 1 << 20

// Read returns the text of a file, converted by [Decode]. Errors name the file, and contain nothing of its text.
func Read(path string) (string, error) {
	raw, err := ReadBytes(path, sizeMax)
	if err != nil {
		return "", err
	}
	text, err := Decode(raw)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// CheckUTF8 returns an error if the text of a file is not UTF-8. [Read] does not, because a secret may be any bytes.
func CheckUTF8(path, text string) error {
	if !utf8.ValidString(text) {
		return fmt.Errorf("%s is in another encoding than UTF-8, such as Windows-1252: save it as UTF-8 text", path)
	}
	return nil
}

// ReadLine returns the only line of a file that is not blank, or "" if there is none. It keeps the line's spaces,
// because they may be part of a password.
func ReadLine(path string) (string, error) {
	text, err := Read(path)
	if err != nil {
		return "", err
	}
	var only string
	for line := range strings.SplitSeq(text, "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if only != "" {
			return "", fmt.Errorf("%s has several lines, but must contain only the secret, on a single line", path)
		}
		only = line
	}
	return only, nil
}

// ReadBytes returns the unconverted content of a file of at most `limit` bytes. Text must then go through [Decode].
func ReadBytes(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() <= limit { // a pipe has the size 0
		raw := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
		if n, err := raw.ReadFrom(io.LimitReader(f, limit+1)); err != nil || n <= limit {
			return raw.Bytes(), err
		}
	}
	return nil, fmt.Errorf("%s is larger than %s, so it is probably the wrong file", path, strings.Replace(humanize.IBytes(uint64(limit)), ".0", "", 1))
}

var (
	errNotText = errors.New("the file contains NUL bytes, so it is binary, in UTF-32, in UTF-16 without a byte order mark, " +
		"or joined from parts in UTF-8 and UTF-16: save it as UTF-8 text")
	errMixed = errors.New("the file begins in UTF-16, but is cut off or continues in another encoding: save all its parts as UTF-8 text")

	lineEnding = regexp.MustCompile(`\r+\n|\r`)
	// narrowSecret matches a key or a line of a certificate in UTF-8. In UTF-16, every other byte of it would be NUL.
	narrowSecret = regexp.MustCompile(`[\w+/-]{40}`)
)

// Decode converts text as editors and shells save it to UTF-8 with \n as the line ending. It accepts UTF-16 with a byte
// order mark, CRLF and CR, and removes all byte order marks, because concatenated files have one for each part.
func Decode(raw []byte) (string, error) {
	text, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(raw))
	if err != nil {
		return "", err
	}
	if isMixedUTF16(raw, text) {
		return "", errMixed
	}

	text = strings.TrimRight(text, "\x00\x1a") // C programs and "copy a+b" on Windows append these
	if strings.Contains(text, "\x00") {
		return "", errNotText
	}

	text = strings.ReplaceAll(text, "\ufeff", "")
	return lineEnding.ReplaceAllString(text, "\n"), nil
}

// isMixedUTF16 reports whether a file begins in UTF-16, but does not stay in it. The decoder turns any bytes into
// characters, so `text` would be another secret than the one that was meant.
func isMixedUTF16(raw []byte, text string) bool {
	isLittleEndian := bytes.HasPrefix(raw, []byte("\xff\xfe"))
	if !isLittleEndian && !bytes.HasPrefix(raw, []byte("\xfe\xff")) {
		return false
	}

	isCutOff := len(raw)%2 != 0
	endsInNarrowNewline := isLittleEndian && bytes.ContainsAny(raw[len(raw)-1:], "\r\n")
	changesByteOrder := strings.Contains(text, "\ufffe")
	return isCutOff || endsInNarrowNewline || changesByteOrder || narrowSecret.Match(raw)
}
