package places

import (
	"slices"
	"strings"
	"testing"
)

func exists(folder string) (bool, error) {
	return slices.Contains([]string{"docs/", "docs/web/", "docs/web-private/", "docs/Re\u0301sume\u0301/", "docs/ padded /", "B\u00fcro/"}, folder), nil
}

func TestParse(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"web/":              "docs/web/",
		" web ":             "docs/web/ or the file docs/web",
		"we":                "new docs/we/ or the file docs/we",
		"/web/":             "new web/",
		" / ":               "",
		"../":               "",
		"..":                "",
		"./web/../web/ ":    "docs/web/",
		"new/../web/":       "docs/web/",
		"new/web":           "new docs/new/web/ or the file new docs/new/web",
		"R\u00e9sum\u00e9/": "docs/Re\u0301sume\u0301/",
		"../Bu\u0308ro/a b": "new B\u00fcro/a b/ or the file B\u00fcro/a b",
		" padded /":         "docs/ padded /",
		"a / b/":            "new docs/a/b/",
	} {
		p, err := Parse(text, "docs/", exists)
		mark := map[bool]string{false: "new "}
		got := mark[p.Exists] + p.Folder
		if p.Name != "" {
			got += " or the file " + mark[p.ParentExists] + p.Parent + p.Name
		}
		if err != nil || got != want {
			t.Errorf("%q is %q, want %q: %v", text, got, want, err)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "   ", "a/ /b", "a//b", "\u200b\u00a0", "\u3164", "../../", "/..", "a\nb", "a\x00", "\xff", strings.Repeat("a/", 600)} {
		if p, err := Parse(text, "docs/", exists); err == nil {
			t.Errorf("%q is accepted as %+v", text, p)
		}
	}
}
