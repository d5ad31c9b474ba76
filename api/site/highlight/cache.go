package highlight

import (
	"crypto/sha256"
	"io"
	"sync"

	"github.com/alecthomas/chroma/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// Limits of a tokenCache.
const (
	cachedTextsMax = 256
	cachedSpansMax = 256 << 10 // of all texts together, at 8 bytes each
	cachedBytesMin = 2 << 10   // a shorter text takes less time than the rest of its page
)

// tokenCache remembers how recent texts were split, because a lexer takes ten times as long as the rest of a page. It
// keeps none of their bytes, so nothing has to leave it when a text is deleted.
type tokenCache struct {
	mu        sync.Mutex // protects the fields below
	recent    *simplelru.LRU[textKey, []span]
	spanCount int
}

// textKey identifies a text. Equal texts from different sources have different keys, because the time of a response
// would otherwise confirm a guess about a private one.
type textKey struct {
	source, language string
	sum              [sha256.Size]byte
}

// span is a token without its text.
type span struct {
	kind, length int32
}

func newTokenCache() *tokenCache {
	c := &tokenCache{}
	c.recent, _ = simplelru.NewLRU(cachedTextsMax, func(_ textKey, spans []span) { c.spanCount -= len(spans) }) // the size is valid
	return c
}

func newTextKey(source string, lexer chroma.Lexer, text string) textKey {
	hash := sha256.New()
	_, _ = io.WriteString(hash, text) // it never fails
	return textKey{source: source, language: lexer.Config().Name, sum: [sha256.Size]byte(hash.Sum(nil))}
}

// get returns the tokens of the text that has this key.
func (c *tokenCache) get(key textKey, text string) (tokens []chroma.Token, found bool) {
	c.mu.Lock()
	spans, found := c.recent.Get(key)
	c.mu.Unlock()

	tokens = make([]chroma.Token, len(spans))
	for i, s := range spans {
		tokens[i] = chroma.Token{Type: chroma.TokenType(s.kind), Value: text[:s.length]}
		text = text[s.length:]
	}
	return tokens, found
}

// add remembers the tokens of a text, unless it is short or has no source.
func (c *tokenCache) add(key textKey, text string, tokens []chroma.Token) {
	if key.source == "" || len(text) < cachedBytesMin {
		return
	}

	spans := make([]span, len(tokens))
	for i, token := range tokens {
		spans[i] = span{kind: int32(token.Type), length: int32(len(token.Value))}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent.Contains(key) {
		return
	}
	c.recent.Add(key, spans)
	c.spanCount += len(spans)
	for c.spanCount > cachedSpansMax {
		c.recent.RemoveOldest()
	}
}
