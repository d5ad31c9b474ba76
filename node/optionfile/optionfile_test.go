package optionfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ file, text, fault string }{
		"plain":                {file: "pä\r\n", text: "pä\r\n"},
		"empty":                {},
		"byte order mark":      {file: "\ufeffpä", text: "pä"},
		"UTF-16":               {file: "\xff\xfep\x00\xe4\x00", text: "pä"},
		"UTF-16, big-endian":   {file: "\xfe\xff\x00p\x00\xe4", text: "pä"},
		"bytes without a mark": {file: "p\xe4", text: "p\xe4"},
		"too large":            {file: strings.Repeat("x", sizeMax+1), fault: "larger than 1 MiB"},
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		text, err := Read(path)
		if text != c.text || (err != nil) != (c.fault != "") || err != nil && !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%s: got %q, %v; want %q, %q", name, text, err, c.text, c.fault)
		}
	}
}
