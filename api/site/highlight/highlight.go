// Package highlight renders text for web pages: rows of HTML with line numbers,
// in the colours of its language, at a bounded cost. It has no style sheet. Rows and tokens carry
// class names. The class names of tokens are the ones that the library chroma defines.
package highlight

import (
	"bytes"
	"context"
	"html/template"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/lexers"

	"ringbin/api/site/internal/direction"
)

// Limits of highlighting. A text that exceeds them is still shown, but without colours or line numbers.
const (
	BytesMax  = 1 << 20   // a larger text gets no colours
	LinesMax  = 50_000    // a text with more lines gets no line numbers and anchors
	colourMax = 256 << 10 // only this many bytes at the start of a text get colours
	lineMax   = 10 << 10  // in bytes; a longer line and all text after it get no colours
	tokensMax = 100_000   // coloured tokens; the rest is plain
	// TimeMax is the timeout that stops a stuck lexer. It is far longer than texts within the size
	// limits need, so that highlighting does not time out merely because the node is busy.
	TimeMax = 5 * time.Second
)

// Highlighter runs syntax highlighting and Markdown rendering with limits on concurrency and time.
// Content that is crafted to be slow can therefore occupy at most half of the processors.
type Highlighter struct {
	slots  chan struct{}
	budget time.Duration
	cache  *tokenCache
}

// New returns a Highlighter that spends at most the duration `budget` on one text.
func New(budget time.Duration) *Highlighter {
	slots := max(1, runtime.GOMAXPROCS(0)/2)
	return &Highlighter{slots: make(chan struct{}, slots), budget: budget, cache: newTokenCache()}
}

// RunWithBudget calls the function `work` with a context that ends when the time budget is used up. It
// first waits until fewer than the allowed number of calls are running. If this wait takes the
// whole time budget, RunWithBudget returns without calling work.
func (h *Highlighter) RunWithBudget(ctx context.Context, work func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, h.budget)
	defer cancel()
	select {
	case h.slots <- struct{}{}:
		defer func() { <-h.slots }()
		work(ctx)
	case <-ctx.Done():
	}
}

// Listing is a text rendered for a page.
type Listing struct {
	Code     template.HTML // its lines
	Language string        // the language of the colours; "" for plain text
	Lines    int64
	Numbered bool // each line is a row with its number
	// RightToLeft is true for prose, but not code, that may have a right-to-left script. Each line then has its own direction.
	RightToLeft bool
}

// proseLanguages are the values of [Listing].Language whose lines are sentences.
var proseLanguages = []string{"", "plaintext", "markdown", "reStructuredText", "Org Mode"}

// LineNumberDigits returns how many digits the largest line number has.
func (l Listing) LineNumberDigits() int { return len(strconv.FormatInt(l.Lines, 10)) }

// RenderListing renders a text in the colours of its language, which it detects from hint and text. The text
// must have been normalized by [NormalizeText].
func (h *Highlighter) RenderListing(ctx context.Context, text string, hint Hint) Listing {
	l := Listing{Lines: int64(strings.Count(strings.TrimSuffix(text, "\n"), "\n")) + 1}
	l.Numbered = l.Lines <= LinesMax
	tokens := plainTokens(text)
	if l.Numbered && len(text) <= BytesMax {
		if lexer := chooseLexer(hint, text); lexer != nil {
			l.Language = lexer.Config().Name
			coloured := highlightablePrefix(text)
			tokens = h.tokenize(ctx, lexer, coloured, hint.Source)
			if rest := text[len(coloured):]; rest != "" {
				tokens = append(tokens, plainTokens(rest)...)
			}
		}
	}
	l.Code = renderRows(tokens, l.Numbered)
	l.RightToLeft = slices.Contains(proseLanguages, l.Language) && direction.HasRightToLeft(text)
	return l
}

// highlightablePrefix returns the prefix of text that gets syntax highlighting: as many whole lines as the size limits
// allow.
func highlightablePrefix(text string) string {
	end := 0
	for line := range strings.Lines(text) {
		if len(line) > lineMax || end+len(line) > colourMax {
			break
		}
		end += len(line)
	}
	return text[:end]
}

// RenderBlock renders a code block inside a document (such as Markdown), without line numbers. It colours
// at most `limit` tokens. It must be called inside [Highlighter.RunWithBudget]. The result `coloured` is
// the number of coloured tokens, which is 0 if there is no lexer for the language.
func RenderBlock(ctx context.Context, language, code string, limit int) (block template.HTML, coloured int) {
	tokens := plainTokens(code)
	if lexer := lexers.Get(language); language != "" && lexer != nil && limit > 0 {
		tokens = lex(ctx, lexer, code, limit)
		coloured = len(tokens)
	}
	return renderRows(tokens, false), coloured
}

// NormalizeText normalizes raw bytes for display. It removes a byte order mark, and turns all line ends into \n, as
// browsers and lexers do. A character that is cut off at the end is dropped, and other invalid bytes become U+FFFD.
func NormalizeText(raw []byte) string {
	raw = bytes.TrimPrefix(raw, []byte("\uFEFF"))
	text := strings.ToValidUTF8(string(raw), "\uFFFD")
	if cut := len(raw); cut > 0 && !utf8.Valid(raw) {
		text = strings.TrimSuffix(text, "\uFFFD")
	}
	text = strings.ReplaceAll(text, "\r\n", "\n")
	text = strings.ReplaceAll(text, "\r", "\n")
	return strings.ReplaceAll(text, "\x00", "\uFFFD")
}

// tokenize splits text with a lexer, unless the cache has the result. If the server is too busy or no time is left,
// it returns the text as one plain token.
func (h *Highlighter) tokenize(ctx context.Context, lexer chroma.Lexer, text, source string) []chroma.Token {
	key := newTextKey(source, lexer, text)
	if cached, found := h.cache.get(key, text); found {
		return cached
	}

	tokens := plainTokens(text)
	h.RunWithBudget(ctx, func(ctx context.Context) {
		if cached, found := h.cache.get(key, text); found { // this request may have waited for another view of the text
			tokens = cached
			return
		}

		tokens = lex(ctx, lexer, text, tokensMax)
		if ctx.Err() == nil {
			h.cache.add(key, text, tokens)
		}
	})
	return tokens
}

func plainTokens(text string) []chroma.Token {
	return []chroma.Token{{Type: chroma.Text, Value: text}}
}

// lex splits text with a lexer. The tokens always add up to the whole text. After `limit` tokens,
// the rest is one plain token. Lexers are third-party code: if one panics, changes the text or is
// not done in time, the result is one plain token.
func lex(ctx context.Context, lexer chroma.Lexer, text string, limit int) (tokens []chroma.Token) {
	defer func() {
		if recover() != nil {
			tokens = plainTokens(text)
		}
	}()
	next, err := lexer.Tokenise(&chroma.TokeniseOptions{State: "root"}, text)
	if err != nil {
		return plainTokens(text)
	}
	begin, at := 0, 0 // start and end of the last token
	for token := next(); token != chroma.EOF && at < len(text) && len(tokens) < limit && ctx.Err() == nil; token = next() {
		value := token.Value[:min(len(token.Value), len(text)-at)] // a lexer may add a line end
		if !strings.HasPrefix(text[at:], value) {
			return plainTokens(text)
		}
		if n := len(tokens); n == 0 || tokens[n-1].Type != token.Type {
			begin = at
			tokens = append(tokens, chroma.Token{Type: token.Type})
		}
		at += len(value)
		tokens[len(tokens)-1].Value = text[begin:at]
	}
	if ctx.Err() != nil {
		return plainTokens(text)
	}
	if at < len(text) {
		tokens = append(tokens, chroma.Token{Type: chroma.Text, Value: text[at:]})
	}
	return tokens
}
