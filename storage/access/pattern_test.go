package access

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// TestPatternsMatchLikeRegexps compares the matcher with package regexp on random patterns and keys.
func TestPatternsMatchLikeRegexps(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(symbols ...string) string {
		var b strings.Builder
		for range random.IntN(7) {
			b.WriteString(symbols[random.IntN(len(symbols))])
		}
		return b.String()
	}
	for range 2000 {
		pattern := draw("a", "é", "/", "*", "*", "?") + draw("a", "*", "?", "?", literalAsterisk, literalQuestion)
		want := regexp.MustCompile("^" + strings.NewReplacer("*", ".*", "?", ".", literalAsterisk, `\*`, literalQuestion, `\?`).Replace(pattern) + "$")
		var shared matcher
		for range 20 {
			key := strings.Repeat("/", 60*random.IntN(2)) + draw("a", "é", "è", "/", "\xff") + draw("a", "a", "*", "?")
			if shared.matches(pattern, key) != want.MatchString(key) {
				t.Fatalf("pattern %q and key %q: want %t", pattern, key, want.MatchString(key))
			}
		}
	}
}

func TestMayMatchBelow(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		pattern, prefix string
		want            bool
	}{
		{"b/kept/*", "b/tmp/", false},
		{"b/kept/*", "b/kept/a", true},
		{"b/kept/*", "b/ke", true},
		{"b/kept", "b/kept", true},
		{"b/kept", "b/kept/", false},
		{"b/k?pt/*", "b/képt/a", true},
		{"b/*.pdf", "b/tmp/", true},
		{"b/" + Quote("*") + "/*", "b/a/", false},
	} {
		if mayMatchBelow(row.pattern, row.prefix) != row.want {
			t.Errorf("%+v", row)
		}
	}
}
