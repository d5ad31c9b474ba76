package pattern

import (
	"regexp/syntax"
	"strings"
	"testing"

	"ringbin/api/web/rawjson"
)

func TestTranslate(t *testing.T) {
	t.Parallel()
	a := func(n int) string { return strings.Repeat("a", n) }
	for _, tt := range []struct{ pattern, flags, good, bad string }{
		{`^[\u4e00-\u9fa5]+$`, "", "中文", "abc"},
		{`^\uD83D\uDE00+$`, "", "😀😀", "😁"},
		{`^[\uD83D\uDE00-\u{1F64F}]$`, "", "🙏", "a"},
		{`^\s+$`, "", "\v\u00a0\u3000\ufeff", "\u0085"},
		{`^\S+$`, "", "a\u0085", "a\u00a0"},
		{`^[^\S\n]$`, "", "\u3000", "\n"},
		{`^[\s,]$`, "", "\u2028", "a"},
		{`^[^][a]$`, "", "\na", "\n"},
		{`^(a|[])$`, "", "a", "]"},
		{`^\cJ\0\/\x41[\b]$`, "", "\n\x00/A\b", "J0/Ab"},
		{`^.$`, "", "😀", "\r"},
		{`^.a$`, "is", "\rA", "a"},
		{`^(?<année>\d{4})+?$`, "", "2026", "٢٠٢٦"},
		{`^\p{Letter}\p{gc=Nd}\p{Script=Greek}\P{sc=Latn}$`, "", "é1αя", "é1αz"},
		{`^[^\P{Alphabetic}]\p{White_Space}$`, "", "Ⅷ ", "8 "},
		{`^[\p{L} ]{1,1000}$`, "", "é é", "1"},
		{`^[\w-.][.-\w]\-\_{a}]$`, "", "---_{a}]", "/--_{a}]"},
		{`^.{1,2048}$`, "", a(2048), a(2049)},
		{`^a{0,3000}$`, "", a(1000), "b"},
		{`^a{02000}$`, "", a(2000), "a{02000}"},
		{`^a{1001,}$`, "", a(1500), a(1000)},
		{`^(a{1,63}\.){2,127}$`, "", strings.Repeat("aa.", 127), strings.Repeat("a.", 128)},

		// The syntax of RE2, which released versions accept.
		{`(?i)\Aé\pL\z`, "", "Éa", "É1"},
		{`^[[:alpha:]]$`, "", "z", "a]"},
		{`^[]a]$`, "", "]", "a]"},
		{`^[^]a]$`, "", "b", "ba]"},
		{`^[^][]$`, "", "a", "["},
		{`^\Q.\E\x{e9}\101(?P<n>b)$`, "", ".éAb", "aéAb"},
		{`^a{0300000}$`, "i", "A{0300000}", "a"},
		{`^a{010000000}$`, "", "a{010000000}", "a"},
	} {
		p, err := Translate(tt.pattern, tt.flags).Compile(1 << 18)
		if err != nil {
			t.Errorf("%s: %v", tt.pattern, err)
			continue
		}
		m := rawjson.NewMeter(t.Context())
		if good, bad := p.Match(tt.good, &m), p.Match(tt.bad, &m); !good || bad {
			t.Errorf("%s matches %.20q: %t, and %.20q: %t", tt.pattern, tt.good, good, tt.bad, bad)
		}
	}
}

func TestRefusalsNameTheirCause(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`^(?!0000)\d{4}$`:         "lookahead and lookbehind, such as (?!...)",
		`(?<=a)b`:                 "such as (?<=...)",
		`(a)\1`:                   `backreferences and octal escapes, such as \1`,
		`\p{Emoji}`:               `\p{Emoji} is not supported`,
		`\u12`:                    `the escape \u is unknown or incomplete`,
		`\u{110000}`:              `the escape \u`,
		`[z-a]`:                   "from 'z' to 'a'",
		`a{2,1}`:                  "{2,1} are out of order",
		`*.txt`:                   "* has nothing to repeat",
		`[a-`:                     "[ is not closed",
		`(a`:                      "( is not closed",
		`a)`:                      ") has no matching",
		`a\`:                      `ends in \`,
		`a{99999999999999999999}`: "too large",
		`a{300000}`:               "too large",
		`((a{999}){999}){999}`:    "too large",
	} {
		if _, err := Translate(text, "").Compile(1 << 18); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// releasedSize returns the size by which versions up to 1.1.0 limited the patterns of the schemas that they stored.
func releasedSize(re *syntax.Regexp) int {
	n := 1 + len(re.Rune)
	for _, sub := range re.Sub {
		n += releasedSize(sub)
	}
	return n * copiesOf(re)
}

// Stored schemas must keep loading, so no pattern that released versions accept may be refused.
func FuzzReleasedPatternsCompile(f *testing.F) {
	for _, seed := range []string{`^.{1,1000}$`, `[^]a[b]`, `(\S{10}){100}`, `a{01}`, `a{0300000}`, `0{00{0000010000000}`, `^*`, `[\s-a]`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		tree, err := syntax.Parse(text, syntax.Perl)
		if err != nil {
			return
		}
		released := releasedSize(tree)
		if size, err := Translate(text, "").EstimateSize(released); err != nil || size > released {
			t.Errorf("%q: size %d, released size %d, error %v", text, size, released, err)
		}
	})
}
