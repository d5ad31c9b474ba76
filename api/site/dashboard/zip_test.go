package dashboard

import "testing"

func TestZipNames(t *testing.T) {
	t.Parallel()
	z := zipNames{map[string]string{}, map[string]bool{}}
	for _, tt := range [][2]string{
		{"Größe & 100%.txt", "Größe & 100%.txt"},
		{"a/b.txt", "a/b.txt"},
		{"a/B.txt", "a/B (2).txt"}, // the same file on Windows and macOS
		{"a", "a (2)"},             // a folder has the name
		{"x", "x"},
		{"x/y", "x (2)/y"}, // a file has the name
		{"x/z/", "x (2)/z/"},
		{"../../etc/passwd", "_/_/etc/passwd"},
		{"/root", "_ (2)/root"},
		{`C:\windows`, "C__windows"},
		{"two\nlines", "two_lines"},
		{"two_lines", "two_lines (2)"},
		{"a//", "a/_/"},
		{"...", "_ (3)"},
	} {
		if got := z.of(tt[0]); got != tt[1] {
			t.Errorf("%q becomes %q, want %q", tt[0], got, tt[1])
		}
	}
}
