package web

import "testing"

func TestMatchesETag(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]bool{
		`"a-2"`: true, `a-2`: true, `W/"a-2"`: true, `*`: true, `"b", "a-2"`: true, `b,a-2`: true, `W/"b", W/"a-2"`: true, `"a-2-gzip"`: true, `W/"a-2-zstd"`: true,
		``: false, `""`: false, `"*"`: false, `"a"`: false, `"a-gzip"`: false, `"a-2-other"`: false, `"a-22"`: false,
	} {
		if got := MatchesETag([]string{list}, `"a-2"`); got != want {
			t.Errorf("%s: %t, want %t", list, got, want)
		}
	}
	if !MatchesETag([]string{`"b"`, `"a-br"`}, "a-br") {
		t.Error("an ETag that ends like a compressed one does not match itself in a second header")
	}
}
