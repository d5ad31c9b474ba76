package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"ringbin/testcluster/testenv"
)

// inline matches a command that is quoted in a sentence or a table.
var inline = regexp.MustCompile("`ringbin ([a-z][^`]*)`")

// docRoot is the directory of README.md and docs.
var docRoot = filepath.Join("..", "..")

// docPages returns the pages of the manual.
func docPages(t *testing.T) []string {
	t.Helper()
	pages := []string{filepath.Join(docRoot, "README.md")}
	err := filepath.WalkDir(filepath.Join(docRoot, "docs"), func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// TestDocsCommands: the commands that sentences and tables of the manual name are accepted. Those in
// blocks run in testcluster/manual.
func TestDocsCommands(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, page := range docPages(t) {
		b, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range inline.FindAllSubmatch(b, -1) {
			line := string(m[1])
			if strings.Contains(line, "...") || strings.ContainsAny(line, "[|") || strings.HasPrefix(line, "help ") {
				continue // a pattern for commands, or a command that only running programs have
			}
			called, err := parseLine(line)
			named := called != nil && pathOf(called) == line // without its arguments
			if err != nil && !named && !errors.Is(err, pflag.ErrHelp) {
				t.Errorf("%s: ringbin %s: %v", page, line, err)
			}
		}
	}
}
