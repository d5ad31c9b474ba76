package manual

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

var (
	noAnchor = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	codePath = regexp.MustCompile("`((?:api|cluster|cmd|internal|node|storage|testcluster)/[\\w/]*\\.go)`")
	// docsPath matches the path of a file of the manual, with an optional anchor.
	docsPath = regexp.MustCompile(`\b(docs/[\w/-]+\.(?:md|ya?ml|json))\b(?:#([\w-]+))?`)
	// testCommand matches a go test command that selects a test or a benchmark in one package.
	testCommand = regexp.MustCompile("go test [^`\n]*-(run|bench) (\\w+) [^`\n]*?\\./([\\w/]+)")
)

// sourceTree is the root of the repository.
var sourceTree = os.DirFS(root)

// sourceFiles returns the repository's files that have one of the suffixes, excluding test data and build output.
func sourceFiles(t *testing.T, suffixes ...string) []string {
	t.Helper()
	var found []string
	err := fs.WalkDir(sourceTree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || slices.Contains([]string{".git", "bin", "dev", "dist"}, name)):
			return fs.SkipDir
		case !d.IsDir() && slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) }):
			found = append(found, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// outline holds the link destinations and heading anchors of a Markdown file.
type outline struct{ links, anchors []string }

// parseOutline parses Markdown and derives the anchors as GitHub does.
func parseOutline(source []byte) outline {
	var o outline
	seen := map[string]int{}
	document := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	_ = ast.Walk(document, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // the visitor never fails
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Link:
			o.links = append(o.links, string(n.Destination))
		case *ast.Image:
			o.links = append(o.links, string(n.Destination))
		case *ast.Heading:
			title := noAnchor.ReplaceAllString(strings.ToLower(string(n.Lines().Value(source))), "")
			anchor := strings.ReplaceAll(title, " ", "-")
			if seen[title] > 0 {
				anchor = fmt.Sprintf("%s-%d", anchor, seen[title])
			}
			seen[title]++
			o.anchors = append(o.anchors, anchor)
		}
		return ast.WalkContinue, nil
	})
	return o
}

// outlines holds the outline of every Markdown file by its path.
type outlines map[string]outline

func readOutlines(t *testing.T) outlines {
	t.Helper()
	all := outlines{}
	for _, page := range sourceFiles(t, ".md") {
		all[page] = parseOutline(read(t, page))
	}
	return all
}

// resolve returns an error unless the file exists and has the anchor, which may be empty.
func (o outlines) resolve(file, anchor string) error {
	if _, err := fs.Stat(sourceTree, file); err != nil {
		return fmt.Errorf("%s does not exist", file)
	}
	if anchor != "" && !slices.Contains(o[file].anchors, anchor) {
		return fmt.Errorf("%s has no heading #%s", file, anchor)
	}
	return nil
}

func TestParseOutline(t *testing.T) {
	t.Parallel()
	const page = "# 1. The `put` command\n\n## Keys\n\n## Keys\n\n```\n# comment [a](code.md)\n```\n\n" +
		"| x |\n|---|\n| [two\twords](a.md#b) ![c](c.png) [d][e] |\n\n[e]: e.md\n"
	got := parseOutline([]byte(page))
	if want := []string{"1-the-put-command", "keys", "keys-1"}; !slices.Equal(got.anchors, want) {
		t.Errorf("anchors are %q, want %q", got.anchors, want)
	}
	if want := []string{"a.md#b", "c.png", "e.md"}; !slices.Equal(got.links, want) {
		t.Errorf("links are %q, want %q", got.links, want)
	}
}

// TestLinks checks every relative link and anchor in the Markdown files, and every Go file that they name.
func TestLinks(t *testing.T) {
	t.Parallel()
	all := readOutlines(t)
	for page, o := range all {
		for _, link := range o.links {
			u, err := url.Parse(link)
			switch {
			case err != nil || u.IsAbs():
			case u.Path == "":
				err = all.resolve(page, u.Fragment)
			default:
				err = all.resolve(path.Join(path.Dir(page), u.Path), u.Fragment)
			}
			if err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
		for _, m := range codePath.FindAllSubmatch(read(t, page), -1) {
			if err := all.resolve(string(m[1]), ""); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
}

// TestGoTestCommands checks that the go test commands in the Markdown files select something. One that names the wrong
// package would pass without running anything.
func TestGoTestCommands(t *testing.T) {
	t.Parallel()
	tests, commands := sourceFiles(t, "_test.go"), 0
	for _, page := range sourceFiles(t, ".md") {
		for _, m := range testCommand.FindAllStringSubmatch(string(read(t, page)), -1) {
			commands++
			declaration, dir := "func "+m[2], m[3]
			if m[1] == "bench" {
				declaration = "func Benchmark" + m[2]
			}
			declares := func(file string) bool {
				return path.Dir(file) == dir && strings.Contains(string(read(t, file)), declaration)
			}
			if !slices.ContainsFunc(tests, declares) {
				t.Errorf("%s: %q runs nothing", page, m[0])
			}
		}
	}
	if commands == 0 {
		t.Error("no go test command was found")
	}
}

// TestPathsInSource checks the paths and anchors of the manual that messages, comments and scripts refer to.
func TestPathsInSource(t *testing.T) {
	t.Parallel()
	all := readOutlines(t)
	for _, file := range sourceFiles(t, ".go", ".sh", ".toml", ".yaml", ".yml", ".html", ".js", ".service", "Makefile", "Dockerfile") {
		for _, m := range docsPath.FindAllSubmatch(read(t, file), -1) {
			if err := all.resolve(string(m[1]), string(m[2])); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
}
