package highlight

import (
	"path/filepath"
	"regexp"
	"strings"

	"github.com/go-enry/go-enry/v2/data"
)

// The functions in this file use only the data tables of go-enry. Its main package has a
// classifier, which would add 7 MB to the binary and use 17 MiB of memory.

// languagesByFilename returns the languages that a well-known file name, such as Makefile, implies.
func languagesByFilename(name string) []string {
	if name == "" {
		return nil
	}
	return data.LanguagesByFilename[filepath.Base(name)]
}

// languagesByExtension returns the languages that use the given file extension. For a compound
// extension such as "html.erb", it tries the whole extension first and then each shorter suffix.
func languagesByExtension(extension string) []string {
	for rest := strings.ToLower(extension); ; {
		if languages, ok := data.LanguagesByExtension["."+rest]; ok {
			return languages
		}
		var more bool
		if _, rest, more = strings.Cut(rest, "."); !more {
			return nil
		}
	}
}

// languagesByPatterns uses the start of a text to choose among the languages that share an extension.
func languagesByPatterns(extension string, head []byte) []string {
	patterns, ok := data.ContentHeuristics[strings.ToLower(filepath.Ext("."+extension))]
	if !ok {
		return nil
	}
	return patterns.Match(head)
}

// Patterns for lines that name the language of a text: a shebang, or a modeline for Emacs or Vim.
var (
	shebang   = regexp.MustCompile(`^#!\s*(?:\S*/)?(?:env(?:\s+(?:-\S*|\S+=\S*))*\s+(?:\S*/)?)?([a-z]+)`)
	emacsMode = regexp.MustCompile(`(?i)-\*-\s*(?:[^\n]*\bmode:\s*)?([^\s:;]+)\s*(?:;[^\n]*)?-\*-`)
	vimType   = regexp.MustCompile(`(?m)(?:^|\s)(?:vim?|ex):[^\n]*\b(?:filetype|ft|syntax)=(\w+)`)
)

// languagesByShebang returns the languages of the interpreter that the first line names.
func languagesByShebang(head []byte) []string {
	if mark := shebang.FindSubmatch(head); mark != nil {
		return data.LanguagesByInterpreter[string(mark[1])]
	}
	return nil
}

// languagesByModeline returns the language that an Emacs or Vim modeline names.
func languagesByModeline(head []byte) []string {
	for _, modeline := range []*regexp.Regexp{emacsMode, vimType} {
		if mark := modeline.FindSubmatch(head); mark != nil {
			if language, ok := data.LanguageByAlias(string(mark[1])); ok {
				return []string{language}
			}
		}
	}
	return nil
}
