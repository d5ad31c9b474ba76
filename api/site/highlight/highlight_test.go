package highlight

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/lexers"

	"ringbin/testcluster/testenv"
)

func joined(tokens []chroma.Token) string {
	var b strings.Builder
	for _, token := range tokens {
		b.WriteString(token.Value)
	}
	return b.String()
}

// stubborn is a lexer that misbehaves.
type stubborn struct {
	chroma.Lexer
	next func() chroma.Token
}

func (s stubborn) Tokenise(*chroma.TokeniseOptions, string) (chroma.Iterator, error) {
	return s.next, nil
}

func TestLexKeepsTheText(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]func() chroma.Token{
		"panics":       func() chroma.Token { panic("no rule") },
		"other text":   func() chroma.Token { return chroma.Token{Type: chroma.Keyword, Value: "zzz"} },
		"says nothing": func() chroma.Token { return chroma.EOF },
	} {
		if got := joined(lex(t.Context(), stubborn{next: next}, "some text", 10)); got != "some text" {
			t.Errorf("%s: %q", name, got)
		}
	}
	endless := stubborn{next: func() chroma.Token { return chroma.Token{Type: chroma.Keyword} }}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if got := joined(lex(ctx, endless, "some text", 10)); got != "some text" {
		t.Errorf("endless: %q", got)
	}
	over, cancelled := context.WithCancel(t.Context())
	cancelled()
	own, err := os.ReadFile("highlight.go")
	if err != nil {
		t.Fatal(err)
	}
	for name, ctx := range map[string]context.Context{"in time": t.Context(), "too late": over} {
		for _, maximum := range []int{1, 7, tokensMax} {
			tokens := lex(ctx, lexers.Get("go"), string(own), maximum)
			if joined(tokens) != string(own) || len(tokens) > maximum+1 {
				t.Errorf("%s, %d tokens at most: %d tokens, the text changed", name, maximum, len(tokens))
			}
		}
	}
}

// Without a free slot in time, the text stays plain.
func TestHighlighterIsBusy(t *testing.T) {
	t.Parallel()
	h := New(10 * time.Millisecond)
	for range cap(h.slots) {
		h.slots <- struct{}{}
	}
	if got := h.tokenize(t.Context(), lexers.Get("go"), "package x", ""); len(got) != 1 || got[0].Value != "package x" {
		t.Errorf("%v", got)
	}
}

func TestCleanText(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"a\r\nb\rc\n": "a\nb\nc\n", "": "", "a\xe2\x82": "a", "\xffa": "\uFFFDa", "a\x00b": "a\uFFFDb", "ü": "ü", "\uFEFF# a": "# a",
	} {
		if got := NormalizeText([]byte(in)); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

// Colours depend on the text alone. Long lines and what follows them have none.
func TestColoursAreBoundedBySize(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	h := New(time.Minute)
	line := "var a = 1 // one\n"
	long := "var b = \"" + strings.Repeat("x", lineMax) + "\"\n"
	for name, c := range map[string]struct {
		text     string
		coloured int // bytes
	}{
		"short":          {line, len(line)},
		"no line end":    {"package a", len("package a")},
		"a long line":    {line + long + line, len(line)},
		"only long ones": {long, 0},
		"a long text":    {strings.Repeat(line, colourMax/len(line)+100), colourMax / len(line) * len(line)},
	} {
		if got := highlightablePrefix(c.text); len(got) != c.coloured {
			t.Errorf("%s: %d bytes have colours, want %d", name, len(got), c.coloured)
		}
		l := h.RenderListing(t.Context(), c.text, Hint{Language: "go"})
		if again := h.RenderListing(t.Context(), c.text, Hint{Language: "go"}); again.Code != l.Code {
			t.Errorf("%s: two pages differ", name)
		}
	}
}

// Characters that turn the direction of a text are visible, and copied with it.
func TestDirectionsAreVisible(t *testing.T) {
	t.Parallel()
	l := New(TimeMax).RenderListing(t.Context(), "if admin \u202e { // “é”\u2066", Hint{Language: "go"})
	for _, want := range []string{"<span class=\"turn\" title=\"U+202E\">\u202e</span>", "“é”", "<span class=\"turn\" title=\"U+2066\">\u2066</span>"} {
		if !strings.Contains(string(l.Code), want) {
			t.Errorf("%s lacks %s", l.Code, want)
		}
	}
	many := string(renderRows(plainTokens(strings.Repeat("\u202d", directionsMax+5)), false))
	if n := strings.Count(many, "turn"); n != directionsMax || !strings.HasSuffix(many, strings.Repeat("\uFFFD", 5)) {
		t.Errorf("%d of a crafted text are marked", n)
	}
}
