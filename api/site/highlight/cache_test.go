package highlight

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/lexers"
)

// countingLexer counts the texts that it splits.
type countingLexer struct {
	chroma.Lexer

	texts   int
	onBegin func() // may be nil
}

func (l *countingLexer) Tokenise(o *chroma.TokeniseOptions, text string) (chroma.Iterator, error) {
	l.texts++
	if l.onBegin != nil {
		l.onBegin()
	}
	return l.Lexer.Tokenise(o, text)
}

var longCode = strings.Repeat("x := \"é\" // one\n", cachedBytesMin/10)

func TestTextIsLexedOncePerSource(t *testing.T) {
	t.Parallel()
	h := New(TimeMax)
	edited := strings.Replace(longCode, "x :=", "// x", 1)
	for _, step := range []struct {
		name, source, language, text string
		lexed                        int
	}{
		{"first view", "a", "go", longCode, 1},
		{"second view", "a", "go", longCode, 0},
		{"another source", "b", "go", longCode, 1},
		{"another language", "a", "python", longCode, 1},
		{"edited text", "a", "go", edited, 1},
		{"no source", "", "go", longCode, 1},
		{"no source again", "", "go", longCode, 1},
	} {
		lexer := &countingLexer{Lexer: lexers.Get(step.language)}
		got := h.tokenize(t.Context(), lexer, step.text, step.source)

		if lexer.texts != step.lexed {
			t.Errorf("%s: it was lexed %d times, want %d", step.name, lexer.texts, step.lexed)
		}
		if !slices.Equal(got, lex(t.Context(), lexer, step.text, tokensMax)) {
			t.Errorf("%s: the tokens differ from the lexer's", step.name)
		}
	}
}

func TestInterruptedLexingIsNotRemembered(t *testing.T) {
	t.Parallel()
	h := New(TimeMax)
	ctx, cancel := context.WithCancel(t.Context())
	h.tokenize(ctx, &countingLexer{Lexer: lexers.Get("go"), onBegin: cancel}, longCode, "a")

	if tokens := h.tokenize(t.Context(), lexers.Get("go"), longCode, "a"); len(tokens) == 1 {
		t.Error("the next view has no colours")
	}
}

func TestTokenCacheIsBounded(t *testing.T) {
	t.Parallel()
	c := newTokenCache()
	for i, count := range slices.Concat(slices.Repeat([]int{1}, 2*cachedTextsMax), slices.Repeat([]int{tokensMax}, 5)) {
		key := textKey{source: strconv.Itoa(i)}
		tokens := make([]chroma.Token, count)
		c.add(key, longCode, tokens)
		c.add(key, longCode, tokens)

		kept := 0
		for _, spans := range c.recent.Values() {
			kept += len(spans)
		}
		if kept != c.spanCount || kept > cachedSpansMax || !c.recent.Contains(key) {
			t.Fatalf("after text %d, it keeps %d spans and counts %d", i, kept, c.spanCount)
		}
	}
}
