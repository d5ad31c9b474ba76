package transfer

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRespelledFiles(t *testing.T) {
	t.Parallel()
	const composed, decomposed = "Caf\u00e9/men\u00fc", "Cafe\u0301/menu\u0308"
	for name, c := range map[string]struct {
		exported string
		onDisk   map[string]string
		fault    string
	}{
		"decomposed":       {composed, map[string]string{decomposed: "right"}, ""},
		"composed":         {decomposed, map[string]string{composed: "right"}, ""},
		"only the folder":  {composed, map[string]string{"Cafe\u0301/men\u00fc": "right"}, ""},
		"only the file":    {composed, map[string]string{"Caf\u00e9/menu\u0308": "right"}, ""},
		"other case":       {composed, map[string]string{"CAF\u00c9/Men\u00fc": "right"}, ""},
		"two spellings":    {composed, map[string]string{decomposed: "wrong", "Caf\u00e9/menu\u0308": "right"}, ""},
		"edited":           {composed, map[string]string{decomposed: "wrong"}, "has changed since the export"},
		"an unrelated one": {composed, map[string]string{"Caf\u00e9/MEN\u00dc": "wrong"}, "no such file"},
	} {
		dir := t.TempDir()
		exportOf(t, dir, map[string]string{c.exported: "right"})
		replaceFiles(t, dir, c.onDisk)
		if _, err := os.Stat(filepath.Join(dir, "files", c.exported)); err == nil {
			continue // this file system ignores the spelling
		}
		d, err := openExportDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := d.verifyFile(d.sortedEntries()[0]); (err == nil) != (c.fault == "") || err != nil && !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%s: got %v, want %q", name, err, c.fault)
		}
		d.close()
	}
}

// A later export updates a respelled file, instead of putting a second one that looks the same beside it.
func TestLaterExportFindsRespelledFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	exportOf(t, dir, map[string]string{"men\u00fc": "old"})
	replaceFiles(t, dir, map[string]string{"menu\u0308": "old"})
	exportOf(t, dir, map[string]string{"men\u00fc": "new"})
	names, err := fs.Glob(os.DirFS(dir), "files/*")
	if text, _ := os.ReadFile(filepath.Join(dir, "files", "menu\u0308")); err != nil || len(names) != 1 || string(text) != "new" {
		t.Errorf("files %+q, content %q: %v", names, text, err)
	}
}

func TestIndexAsEditorsSaveIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	exportOf(t, dir, map[string]string{"a": "1", "b": "2"})
	for name, between := range map[string]string{headerFile: "\r\n", indexFile: "\r\n\r\n\ufeff"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), []byte("\ufeff"+strings.ReplaceAll(string(text), "\n", between)), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	d, err := openExportDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer d.close()
	if len(d.entries) != 2 {
		t.Errorf("%d entries, want 2", len(d.entries))
	}
}

// replaceFiles replaces the exported files in dir, and leaves the index as it is.
func replaceFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(dir, "files")); err != nil {
		t.Fatal(err)
	}
	for name, content := range files {
		name = filepath.Join(dir, "files", name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
