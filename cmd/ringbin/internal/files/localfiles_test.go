package files

import "testing"

func TestNameOf(t *testing.T) {
	t.Parallel()
	for arg, want := range map[string]string{
		"a.txt": "a.txt", "./a//b/": "a/b", ".": "", "/": "", "/home/ann/photos/": "photos", "../up/a.txt": "a.txt", "..": "internal", "a/../b": "b",
	} {
		if got := remoteName(arg); got != want {
			t.Errorf("%q: got %q, want %q", arg, got, want)
		}
	}
}
