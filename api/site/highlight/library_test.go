package highlight

import (
	"slices"
	"strings"
	"testing"

	"github.com/go-enry/go-enry/v2"
	"github.com/go-enry/go-enry/v2/data"
)

// TestResultsOfLibrary checks that names and extensions have the languages that the library gives them.
func TestResultsOfLibrary(t *testing.T) {
	t.Parallel()
	extensions := []string{"", "tar.gz", "x.GO", "blade.php", "a.b.c"}
	for extension := range data.LanguagesByExtension {
		extensions = append(extensions, strings.TrimPrefix(extension, "."))
	}
	for _, extension := range extensions {
		if got, want := languagesByExtension(extension), enry.GetLanguagesByExtension("x."+extension, nil, nil); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", extension, got, want)
		}
		for _, text := range []string{"", "#include <a>\nclass b;\n", "use strict;\nmy $a;\n"} {
			if got, want := languagesByPatterns(extension, []byte(text)), enry.GetLanguagesByContent("x."+extension, []byte(text), nil); !slices.Equal(got, want) {
				t.Errorf("%s with %q: %q, want %q", extension, text, got, want)
			}
		}
	}
	for _, name := range []string{"", "Makefile", "a/Makefile", "makefile", "go.mod", "x"} {
		if got, want := languagesByFilename(name), enry.GetLanguagesByFilename(name, nil, nil); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
