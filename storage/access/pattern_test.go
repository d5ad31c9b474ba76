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
		pattern := draw("a", "é", "/", "*", "*", "?")
		want := regexp.MustCompile("^" + strings.NewReplacer("*", ".*", "?", ".").Replace(pattern) + "$")
		for range 20 {
			if key := draw("a", "é", "è", "/"); matchPattern(pattern, key) != want.MatchString(key) {
				t.Fatalf("pattern %q and key %q: want %t", pattern, key, want.MatchString(key))
			}
		}
	}
}
