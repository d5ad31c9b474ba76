package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestManualBeside(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, page, want string }{
		{"installed", "share/doc/ringbin/docs/operate/troubleshooting.md", "share/doc/ringbin/docs"},
		{"a clone", "docs/operate/troubleshooting.md", "docs"},
		{"documents of something else", "docs/letter.txt", ""},
	} {
		prefix := t.TempDir()
		page := filepath.Join(prefix, c.page)
		if err := os.MkdirAll(filepath.Dir(page), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(page, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := findManualDir(filepath.Join(prefix, "bin", "ringbin")); strings.TrimPrefix(got, prefix+"/") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
