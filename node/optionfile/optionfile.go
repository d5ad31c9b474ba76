// Package optionfile reads small text files whose paths are given in options: passwords, keys, credentials.
package optionfile

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// sizeMax is the largest file size that Read accepts, in bytes. A bundle of all public certificate authorities fits.
const sizeMax = 1 << 20

// Read returns the text of a file as UTF-8. The file may begin with a byte order mark, and may then be in
// UTF-16. Errors name the file, and contain nothing of its text.
func Read(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }() // it was only read
	raw, err := io.ReadAll(io.LimitReader(f, sizeMax+1))
	if err != nil {
		return "", err
	}
	if len(raw) > sizeMax {
		return "", fmt.Errorf("%s is larger than 1 MiB, so it is probably the wrong file", path)
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(text), nil
}
