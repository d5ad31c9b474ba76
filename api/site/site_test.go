package site

import (
	"io/fs"
	"os"
	"path"
	"testing"
	"text/template/parse"
)

// Pages are parsed on first use, so a syntax error in one that no test renders would reach users.
func TestAllPagesParse(t *testing.T) {
	t.Parallel()
	apis, pages := os.DirFS(".."), 0
	err := fs.WalkDir(apis, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Base(path.Dir(name)) != "templates" || path.Ext(name) != ".html" {
			return err
		}
		text, err := fs.ReadFile(apis, name)
		if err != nil {
			return err
		}
		pages++
		tree := parse.New(name)
		tree.Mode = parse.SkipFuncCheck // each package adds its own functions
		_, err = tree.Parse(string(text), "", "", map[string]*parse.Tree{})
		return err
	})
	if err != nil || pages == 0 {
		t.Errorf("%d pages: %v", pages, err)
	}
}
