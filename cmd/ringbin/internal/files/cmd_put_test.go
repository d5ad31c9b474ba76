package files

import "testing"

func TestLinkExtension(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"site.tar.gz": ".tar.gz",
		"SITE.TAR.XZ": ".TAR.XZ",
		"site.old.gz": ".gz",
		"notes.txt":   ".txt",
		"notes.c++":   "",
		"Makefile":    "",
	} {
		if got := linkExtension(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
