package web

import "testing"

func TestLoggedPathHasNoFragment(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{"/a.txt": "/a.txt", "/a.txt#key": "/a.txt#", "/a.txt%23key": "/a.txt%"} {
		if got := cutEscapedFragment(path); got != want {
			t.Errorf("%q is logged as %q, want %q", path, got, want)
		}
	}
}
