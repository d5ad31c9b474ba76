package optionfile

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// block is a PEM block with its position in the file.
type block struct {
	*pem.Block

	number, line int
}

func (b block) errorf(format string, args ...any) error {
	return fmt.Errorf("block %d (line %d) %w", b.number, b.line, fmt.Errorf(format, args...))
}

var (
	pemMarker  = regexp.MustCompile(`-----(BEGIN|END) ([^\n]*?)-----`)
	pemComment = regexp.MustCompile(`(?m)^[ \t]*#.*`)
	// pemRemnant matches what is left of a block whose markers are damaged or missing.
	pemRemnant = regexp.MustCompile(`(?m)--BEGIN|(BEGIN|END)\W[A-Z0-9 ]*(CERTIFICATE|PRIVATE KEY)|^[ \t]*MI[A-Za-z0-9+/]{60}`)
)

// readPEM returns the blocks of a PEM file. Errors begin with the file's name.
func readPEM(path string) ([]block, error) {
	raw, err := ReadBytes(path, sizeMax)
	var text string
	var blocks []block
	if err == nil {
		err = rejectDER(raw)
	}
	if err == nil {
		text, err = Decode(raw)
	}
	if err == nil {
		blocks, err = parsePEM(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return blocks, nil
}

// rejectDER returns an error that names the format if a file is in one of the binary counterparts of PEM.
func rejectDER(raw []byte) error {
	const sequence, pkcs12Version = "\x30", "\x02\x01\x03"
	switch {
	case !bytes.HasPrefix(raw, []byte(sequence)) || utf8.Valid(raw) || pemMarker.Match(raw):
		return nil
	case bytes.Contains(raw[:min(len(raw), 8)], []byte(pkcs12Version)):
		return errors.New(`the file is in PKCS#12 format (.p12 or .pfx): convert it to PEM with "openssl pkcs12 -nodes -in FILE"`)
	}
	return errors.New(`the file is in binary DER format: convert it to PEM with "openssl x509 -inform der -in FILE", or "openssl pkey -inform der -in FILE" for a key`)
}

// parsePEM returns all blocks of a text. Unlike pem.Decode, it returns an error for a damaged block instead of skipping
// it, and accepts blocks that are indented or that begin on the line where the previous one ends.
func parsePEM(text string) (blocks []block, err error) {
	text = pemComment.ReplaceAllString(text, "")
	for line := 1; ; {
		between, begin, rest := cutMarker(text)
		b := block{number: len(blocks) + 1, line: line + strings.Count(between, "\n")}
		if at := pemRemnant.FindStringIndex(between); at != nil {
			b.line = line + strings.Count(between[:at[0]], "\n")
			return nil, b.errorf("has a damaged or missing BEGIN line: copy it again")
		}
		if begin == "" {
			return blocks, nil
		}
		body, end, rest := cutMarker(rest)
		switch {
		case !strings.HasPrefix(begin, "-----BEGIN"):
			return nil, b.errorf("has a damaged or missing BEGIN line: copy it again")
		case end != strings.Replace(begin, "BEGIN", "END", 1):
			return nil, b.errorf("has no matching END line, so it is probably cut off: copy it again")
		}
		lines := []string{begin}
		for l := range strings.Lines(strings.TrimSpace(body)) {
			lines = append(lines, strings.TrimSpace(l))
		}
		if b.Block, _ = pem.Decode([]byte(strings.Join(append(lines, end), "\n"))); b.Block == nil {
			return nil, b.errorf("is not valid base64: copy it again")
		}
		blocks, text, line = append(blocks, b), rest, b.line+strings.Count(body, "\n")
	}
}

// cutMarker splits text around its first BEGIN or END marker. If there is none, it returns text, "", "".
func cutMarker(text string) (before, marker, after string) {
	at := pemMarker.FindStringIndex(text)
	if at == nil {
		return text, "", ""
	}
	return text[:at[0]], text[at[0]:at[1]], text[at[1]:]
}
