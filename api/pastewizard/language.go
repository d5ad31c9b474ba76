package pastewizard

import (
	"path"
	"strings"

	"ringbin/api/highlight"
	"ringbin/api/web"
)

// plainText is the language of notes without syntax highlighting.
const plainText = "plaintext"

// languageMax is the longest name of a language, in bytes.
const languageMax = 32

// isLanguage reports whether s has the form of a language's name. There is no list
// of languages: names are stored as clients send them.
func isLanguage(s string) bool {
	return s != "" && len(s) <= languageMax && strings.Trim(s, web.Alphanumeric+"+#._-") == ""
}

// guessLanguage returns the probable language of content. It uses a title without
// spaces and slashes as a file name.
func guessLanguage(title string, content []byte) string {
	var hint highlight.Hint
	if !strings.ContainsAny(title, " \t\r\n/") {
		hint.Filename, hint.Extension = title, strings.ToLower(strings.TrimPrefix(path.Ext(title), "."))
	}
	if name := strings.ToLower(highlight.Guess(hint, content)); isLanguage(name) {
		return name
	}
	return plainText
}
