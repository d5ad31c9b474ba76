package portable

import (
	"strings"
	"testing"
)

func TestNames(t *testing.T) {
	t.Parallel()
	n := New()
	for _, c := range [][2]string{
		{"f/a.txt", "f/a.txt"},
		{"f/A.TXT", "f/A (2).TXT"},
		{"f/a.txt", "f/a (3).txt"},
		{"f/a.txt/below", "f/a.txt (2)/below"},
		{"f/a.txt/beside", "f/a.txt (2)/beside"},
		{"f/d/x", "f/d/x"},
		{"f/d", "f/d (2)"},
		{"f/D/x", "f/D (3)/x"},
		{"f/../../up", "f/.._/.._/up"},
		{"f//", "f/_/_"},
		{"f/c:\\a\n?", "f/c__a__"},
		{"top", "top"},
		{"src.tar.gz", "src.tar.gz"},
		{"SRC.tar.gz", "SRC (2).tar.gz"},
		{"/root", "_/root"},
		{"Ltd./drafts /aux .txt", "Ltd._/drafts _/_aux .txt"},
		{"f/nul.txt", "f/_nul.txt"},
		{"f/\u00e9", "f/\u00e9"},
		{"f/e\u0301", "f/e\u0301 (2)"},
		{"f/" + strings.Repeat("ü", 200) + ".jpg", "f/" + strings.Repeat("ü", 118) + ".jpg"},
	} {
		if got := n.AllocateFile(c[0]); got != c[1] {
			t.Errorf("%q becomes %q, want %q", c[0], got, c[1])
		}
	}
}

// A second export finds the folders that the first one numbered, in any order.
func TestExistingPaths(t *testing.T) {
	t.Parallel()
	n := New()
	n.Reserve("f/ab/x")
	n.ReserveFolder("f/Ab (2)")
	n.Reserve("f/AB (3)/x")
	n.Reserve("f/ab/failed")
	n.Release("f/ab/failed")
	for _, c := range [][2]string{
		{"f/aB/x", "f/aB (4)/x"},
		{"f/AB/x", "f/AB (3)/x (2)"},
		{"f/Ab/x", "f/Ab (2)/x"},
		{"f/ab/failed", "f/ab/failed"},
	} {
		if got := n.AllocateFile(c[0]); got != c[1] {
			t.Errorf("%q becomes %q, want %q", c[0], got, c[1])
		}
	}
}
