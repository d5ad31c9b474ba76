package site

import "strings"

// DraftMax is the size in bytes of the largest text that the form for new pastes is pre-filled with.
const DraftMax = 1 << 20

// Language is a choice in the form for new pastes.
type Language struct{ Extension, Name string }

// Languages are the choices in the form for new pastes. The extension selects the syntax highlighting.
var Languages = []Language{
	{"txt", "Plain text"},
	{"md", "Markdown"},
	{"c", "C"},
	{"cpp", "C++"},
	{"cs", "C#"},
	{"css", "CSS"},
	{"diff", "Diff"},
	{"go", "Go"},
	{"html", "HTML"},
	{"ini", "INI"},
	{"java", "Java"},
	{"js", "JavaScript"},
	{"json", "JSON"},
	{"kt", "Kotlin"},
	{"lua", "Lua"},
	{"php", "PHP"},
	{"pl", "Perl"},
	{"py", "Python"},
	{"rb", "Ruby"},
	{"rs", "Rust"},
	{"sh", "Shell"},
	{"sql", "SQL"},
	{"swift", "Swift"},
	{"toml", "TOML"},
	{"ts", "TypeScript"},
	{"xml", "XML"},
	{"yaml", "YAML"},
}

// LanguageOf returns the lower-case name of the language that uses the given file extension. It
// returns "" if the form for new pastes offers no such language.
func LanguageOf(extension string) string {
	for _, l := range Languages {
		if l.Extension == extension {
			return strings.ToLower(l.Name)
		}
	}
	return ""
}
