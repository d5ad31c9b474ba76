package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// root is the directory of README.md and docs.
var root = filepath.Join("..", "..")

// block is a code block of a page.
type block struct {
	page     string // path from root
	line     int    // line of the page on which the text begins
	language string // of a fenced block; an indented one has none
	fenced   bool
	text     string
}

// step is a command in a block, with the output that the page shows for it.
type step struct {
	page    string
	line    int
	command string
	shown   string // empty: the page shows none
}

var (
	fence  = regexp.MustCompile("^ *```(\\w*)$")
	indent = regexp.MustCompile(`^ {4,}\S`)
	prompt = regexp.MustCompile(`(?m)^\$ `)

	commandStart = regexp.MustCompile(`(?m)^[^#\s]`) // a continued line is indented
)

// pages returns the paths of README.md and of the pages in docs. Those in docs/reference come from
// the program and have tests there.
func pages(t *testing.T) []string {
	t.Helper()
	all := []string{"README.md"}
	err := filepath.WalkDir(filepath.Join(root, "docs"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == "reference" {
			return fs.SkipDir
		}
		if strings.HasSuffix(path, ".md") {
			name, _ := filepath.Rel(root, path) // both begin with root
			all = append(all, filepath.ToSlash(name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// blocks returns the code blocks of a page in their order, after those of before.
func blocks(t *testing.T, page string) []block {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	return append(parse(page, before[page]), parse(page, string(b))...)
}

// section returns the code blocks between a heading and the next heading.
func section(t *testing.T, page, heading string) []block {
	t.Helper()
	above, below, _ := strings.Cut(string(read(t, page)), "# "+heading+"\n")
	text, _, _ := strings.Cut(below, "\n#")
	found := parse(page, strings.Repeat("\n", strings.Count(above, "\n")+1)+text) // keeps the numbers of the lines
	if len(found) == 0 {
		t.Fatalf("%s has no commands below the heading %q", page, heading)
	}
	return found
}

func parse(page, text string) []block {
	lines := strings.Split(text, "\n")
	var all []block
	blank := true
	for i := 0; i < len(lines); i++ {
		b := block{page: page, line: i + 1}
		end := i
		switch m := fence.FindStringSubmatch(lines[i]); {
		case m != nil:
			b.language, b.fenced, b.line = m[1], true, i+2
			for end = i + 1; end < len(lines) && !fence.MatchString(lines[end]); {
				end++
			}
			b.text = dedent(lines[i+1 : end])
		case blank && indent.MatchString(lines[i]):
			for end < len(lines) && (lines[end] == "" || indent.MatchString(lines[end])) {
				end++
			}
			b.text = dedent(lines[i:end])
			end-- // the line after the block is still to be read
		default:
			blank = lines[i] == ""
			continue
		}
		all = append(all, b)
		i, blank = end, true
	}
	return all
}

// dedent joins lines without the spaces that all of them begin with.
func dedent(lines []string) string {
	width := -1
	for _, l := range lines {
		if n := len(l) - len(strings.TrimLeft(l, " ")); l != "" && (width < 0 || n < width) {
			width = n
		}
	}
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l[min(len(l), max(width, 0)):] + "\n")
	}
	return strings.TrimRight(b.String(), "\n")
}

// steps returns the commands of a block. One that has prompts ("$ ") also has output. Any other one
// is a single script. Blocks with files lead to commands that check these. Fenced blocks without a
// language hold figures and drawings.
func (b block) steps() []step {
	switch {
	case b.fenced && slices.Contains([]string{"", "caddyfile", "go", "ini", "js", "json", "nginx", "python", "yaml"}, b.language):
		return nil
	case b.language == "toml":
		check := "cat >shown.toml <<'EOF'\n" + b.text + "\nEOF\nringbin version --config shown.toml"
		return []step{{page: b.page, line: b.line, command: check}}
	case !prompt.MatchString(b.text):
		return []step{{page: b.page, line: b.line, command: b.text}}
	}
	var all []step
	continued := false // the last line of the command ends in a backslash
	for i, l := range strings.Split(b.text, "\n") {
		last := len(all) - 1
		command, begins := strings.CutPrefix(l, "$ ")
		switch {
		case begins:
			all = append(all, step{page: b.page, line: b.line + i, command: command})
		case last < 0: // a comment above the first prompt
		case continued:
			all[last].command += "\n" + l
		default:
			all[last].shown += l + "\n"
		}
		continued = (begins || continued) && strings.HasSuffix(l, `\`)
	}
	return all
}

// commands is steps for a reader who looks at the result of each line of a script before typing the next.
func (b block) commands() []step {
	if b.fenced || prompt.MatchString(b.text) || strings.Contains(b.text, "<<") {
		return b.steps()
	}
	b.text = commandStart.ReplaceAllString(b.text, "$$ $0")
	return b.steps()
}

func TestBlocks(t *testing.T) {
	t.Parallel()
	const page = "# Title\n\ntext\n    no block: it goes on\n\n    make dev\n\n    # more\n\ntext\n\n" +
		"1. Item:\n\n       $ a \\\n         b\n       out\n\n       $ c\n\n```toml\nx = 1\n```\n"
	want := []block{
		{page: "p", line: 6, text: "make dev\n\n# more"},
		{page: "p", line: 14, text: "$ a \\\n  b\nout\n\n$ c"},
		{page: "p", line: 21, language: "toml", fenced: true, text: "x = 1"},
	}
	got := parse("p", page)
	if !slices.Equal(got, want) {
		t.Fatalf("got %+v\nwant %+v", got, want)
	}
	steps := []step{{page: "p", line: 14, command: "a \\\n  b", shown: "out\n\n"}, {page: "p", line: 18, command: "c"}}
	if s := got[1].steps(); !slices.Equal(s, steps) {
		t.Errorf("got %+v\nwant %+v", s, steps)
	}
}
