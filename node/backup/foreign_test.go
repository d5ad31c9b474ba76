package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/storage"
)

func writeInto(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestForeignFilesAreRefused(t *testing.T) {
	t.Parallel()
	source := sourceAt(t, 10, 0)
	for _, c := range []struct{ name, text string }{
		{manifestFile, `{"name":"myapp"}`},
		{manifestFile, "not JSON"},
		{"LOCK", "4711"},
		{"tmp/drafts/letter.txt", "Hello"},
		{"tmp", "Hello"},
	} {
		for _, access := range []Access{{}, {KeyFile: fileWith(t, newKey(t))}} {
			dir := t.TempDir()
			file := writeInto(t, dir, c.name, c.text)

			_, err := Create(t.Context(), CreateOptions{Dir: dir, Source: source, Access: access})
			if storage.KindOf(err) != storage.KindConflict || !strings.Contains(ErrorMessage(err), c.name) {
				t.Errorf("%s: %v", c.name, err)
			}

			text, _ := os.ReadFile(file)
			entries, _ := os.ReadDir(dir)
			if string(text) != c.text || len(entries) != 1 {
				t.Errorf("%s has %q, and the target has %v", c.name, text, entries)
			}
		}
	}
}

func TestOwnFilesAreReplaced(t *testing.T) {
	t.Parallel()
	source := sourceAt(t, 10, 0)
	for _, access := range []Access{{}, {KeyFile: fileWith(t, newKey(t))}} {
		o := CreateOptions{Dir: t.TempDir(), Source: source, Access: access}
		notes := writeInto(t, o.Dir, "notes.txt", "Hello")
		writeInto(t, o.Dir, "tmp/"+strings.Repeat("A", 26), "an interrupted run")
		created(t, o)

		head := writeInto(t, o.Dir, manifestFile, "rotten")
		created(t, o)
		repaired, _ := os.ReadFile(head)
		kept, _ := os.ReadFile(notes)
		if !strings.Contains(string(repaired), `"format"`) || string(kept) != "Hello" {
			t.Errorf("the manifest has %q, and the other file %q", repaired, kept)
		}
	}
}

func TestLaterFilesInTmpAreKept(t *testing.T) {
	t.Parallel()
	o := CreateOptions{Dir: t.TempDir(), Source: sourceAt(t, 10, 0)}
	if _, err := Create(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	foreign := writeInto(t, o.Dir, "tmp/drafts/letter.txt", "Hello")
	unfinished := writeInto(t, o.Dir, "tmp/"+strings.Repeat("A", 26), "an interrupted run")

	if _, err := Create(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(foreign); err != nil {
		t.Errorf("the user's file: %v", err)
	}
	if _, err := os.Stat(unfinished); err == nil {
		t.Error("the unfinished file is left")
	}
}
