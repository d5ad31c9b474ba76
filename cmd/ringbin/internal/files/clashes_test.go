package files

import (
	"strings"
	"testing"
)

func TestCommonFolder(t *testing.T) {
	t.Parallel()
	for names, want := range map[string]string{"a/b/c a/b/d/e": "a/b", "a/b/c a/bb/c": "a", "a/b a": "", "a b": ""} {
		if got := commonFolder(strings.Fields(names)); got != want {
			t.Errorf("%q: got %q, want %q", names, got, want)
		}
	}
}
