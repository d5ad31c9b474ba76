package highlight

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/lexers"
)

// findLexer returns the lexer of the language that has `word` in the given list, or nil.
func findLexer(word string, list func(language) string) chroma.Lexer {
	for _, l := range languages {
		if words := list(l); strings.Contains(words, word) && slices.Contains(strings.Fields(words), word) {
			return lexerByName(l.lexer)
		}
	}
	return nil
}

// lexerByFilename returns the lexer that a well-known file name, such as Makefile, implies.
func lexerByFilename(name string) chroma.Lexer {
	return findLexer(filepath.Base(name), func(l language) string { return l.filenames })
}

// lexerByExtension returns the lexer for an extension. If several languages share the extension, the content decides.
// It ignores the extensions of plain text, since text that is pasted without a name gets such an extension by default.
func lexerByExtension(extension string, head []byte) chroma.Lexer {
	if slices.Contains([]string{"", "txt", "text", "log"}, extension) {
		return nil
	}
	lower := strings.ToLower(extension)
	// For a compound extension such as "html.erb", try the whole and then each shorter suffix.
	for rest := lower; rest != ""; _, rest, _ = strings.Cut(rest, ".") {
		for _, rule := range contentRules[rest] {
			if rule.appliesTo(head) {
				return lexerByName(rule.lexer)
			}
		}
		if lexer := findLexer(rest, func(l language) string { return l.extensions }); lexer != nil {
			return lexer
		}
	}
	for _, spelling := range slices.Compact([]string{lower, extension}) {
		if lexer := lexers.Match("x." + spelling); lexer != nil {
			return lexerByName(lexer.Config().Name)
		}
	}
	return nil
}

// appliesTo compiles the rule's patterns at each call. Few texts need them, and every command would pay for compiling
// them at its start.
func (r contentRule) appliesTo(head []byte) bool {
	matches := func(pattern string) bool { return regexp.MustCompile("(?m)" + pattern).Match(head) }
	return matches(r.match) && matches(r.also) && (r.unless == "" || !matches(r.unless))
}

// Patterns for lines that name the language of a text: a shebang, or a modeline for Emacs or Vim.
var (
	shebang   = regexp.MustCompile(`^#!\s*(?:\S*/)?(?:env(?:\s+(?:-\S*|\S+=\S*))*\s+(?:\S*/)?)?([a-z]+)`)
	emacsMode = regexp.MustCompile(`(?i)-\*-\s*(?:[^\n]*\bmode:\s*)?([^\s:;]+)\s*(?:;[^\n]*)?-\*-`)
	vimType   = regexp.MustCompile(`(?m)(?:^|\s)(?:vim?|ex):[^\n]*\b(?:filetype|ft|syntax)=(\w+)`)
)

// lexerByShebang returns the lexer for the interpreter that the first line names.
func lexerByShebang(head []byte) chroma.Lexer {
	if mark := shebang.FindSubmatch(head); mark != nil {
		return findLexer(string(mark[1]), func(l language) string { return l.interpreters })
	}
	return nil
}

// lexerByModeline returns the lexer for the language that an Emacs or Vim modeline names.
func lexerByModeline(head []byte) chroma.Lexer {
	for _, modeline := range []*regexp.Regexp{emacsMode, vimType} {
		if mark := modeline.FindSubmatch(head); mark != nil {
			mode, _, _ := strings.Cut(strings.ToLower(string(mark[1])), ",")
			if lexer := findLexer(mode, func(l language) string { return l.modes }); lexer != nil {
				return lexer
			}
		}
	}
	return nil
}
