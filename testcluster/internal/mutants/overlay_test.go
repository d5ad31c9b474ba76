package mutants

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlant(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "p.go")
	if err := os.WriteFile(path, []byte("package p\n\nvar ok = old && idle && idle\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	mutant := func(name, text string) Mutant { return Mutant{Name: name, Edits: []Edit{{"p.go", text}}} }

	overlay, err := Plant(root, []Mutant{mutant("a", "old && idle{+ && !BUG+}"), mutant("b", "{+(+}old{+ || BUG)+}")})
	const want = `var ok = (old || (plantedBug == "b")) && idle && !(plantedBug == "a") && idle`
	if err != nil || !strings.Contains(overlay[path], want) {
		t.Errorf("two mutants on one line: got %q, %v", overlay[path], err)
	}

	for text, want := range map[string]string{
		"young{+ || BUG+}": "occurs 0 times",
		"idle{+ || BUG+}":  "occurs 2 times",
		"old":              "inserts nothing",
		"old{+ else BUG+}": "with its mutants",
	} {
		_, err := Plant(root, []Mutant{mutant("a", text)})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
