package pastewizard

import (
	"path"
	"strings"

	"ringbin/api/site/highlight"
	"ringbin/api/web"
)

// plainText is the language of notes without syntax highlighting.
const plainText = "plaintext"

// languageMax is the longest name of a language, in bytes.
const languageMax = 32

// isLanguageName reports whether s has the form of a language's name. There is no list
// of languages: names are stored as clients send them.
func isLanguageName(s string) bool {
	return s != "" && len(s) <= languageMax && strings.Trim(s, web.Alphanumeric+"+#._-") == ""
}

// guessLanguage returns the probable programming language of content. If the title has no spaces or slashes, it
// is taken as a file name and serves as a hint.
func guessLanguage(title string, content []byte) string {
	var hint highlight.Hint
	if !strings.ContainsAny(title, " \t\r\n/") {
		hint.Filename, hint.Extension = title, strings.ToLower(strings.TrimPrefix(path.Ext(title), "."))
	}
	if name := strings.ToLower(highlight.GuessLanguage(hint, content)); isLanguageName(name) {
		return name
	}
	return plainText
}
