package fetch

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"ringbin/api/internal/syntax"
	"ringbin/api/web/fields"
	"ringbin/api/web/naming"
)

// Limits of FetchTitle.
const (
	titleTotalMax = 5 * time.Second
	titleBodyMax  = 1 << 20
)

// FetchTitle fetches an HTML page and returns its title. It returns "" if the page has no title or the
// fetch fails.
func (f *Fetcher) FetchTitle(ctx context.Context, rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	resp, err := f.requestFinalResponse(ctx, u, titleTotalMax)
	if err != nil {
		return ""
	}
	defer func() { _ = resp.Body.Close() }() // a close after reading can't lose data

	contentType := resp.Header.Get("Content-Type")
	mediaType, _ := syntax.MediaType(contentType)
	if mediaType != "text/html" && mediaType != "application/xhtml+xml" {
		return ""
	}

	declared := fields.Charset(contentType)
	if fields.IsUnknownCharset(declared) {
		declared = "" // as in browsers, the page's meta element then counts
	}

	// Tags can be found without decoding the page, unless it is in UTF-16.
	var decoder transform.Transformer = transform.Nop
	if named, name := charset.Lookup(declared); strings.HasPrefix(name, "utf-16") {
		declared = "utf-8"
		decoder = named.NewDecoder()
	}
	page := transform.NewReader(io.LimitReader(resp.Body, titleBodyMax), unicode.BOMOverride(decoder))

	raw, declared := findTitle(page, declared)
	if !needsCharset(raw) {
		declared = "" // valid UTF-8 overrules the declaration
	}
	title := html.UnescapeString(string(naming.ToUTF8([]byte(raw), declared)))
	return naming.CleanTitle(strings.Join(strings.Fields(title), " "))
}

// findTitle returns the undecoded text of the first title element, and its charset: `declared`, or else that of a meta
// element, which may follow the title.
func findTitle(page io.Reader, declared string) (title, label string) {
	tokens := html.NewTokenizer(page)
	tokens.SetMaxBuf(titleBodyMax)

	found := false
	lacksCharset := func() bool { return declared == "" && needsCharset(title) }
	for !found || lacksCharset() {
		kind := tokens.Next()
		if kind == html.ErrorToken {
			break
		}
		if kind != html.StartTagToken && kind != html.SelfClosingTagToken {
			continue
		}

		name, _ := tokens.TagName()
		switch {
		case string(name) == "meta" && declared == "":
			declared = metaCharset(tokens.Raw())
		case string(name) == "title" && kind == html.StartTagToken && !found:
			title = readTitleText(tokens)
			found = true
		}
	}
	return title, declared
}

// readTitleText returns the text after the start tag of a title, or "" if the transfer fails in the middle of it.
func readTitleText(tokens *html.Tokenizer) string {
	if kind := tokens.Next(); kind != html.TextToken {
		return ""
	}
	text := string(tokens.Raw())

	next := tokens.Next()
	reachedEnd := errors.Is(tokens.Err(), io.EOF) || errors.Is(tokens.Err(), html.ErrBufferExceeded)
	if next == html.ErrorToken && !reachedEnd {
		return ""
	}
	return text
}

// needsCharset reports whether a title is neither UTF-8 nor plain ASCII. ISO-2022-JP is ASCII with escape sequences.
func needsCharset(title string) bool {
	return !utf8.ValidString(title) || strings.Contains(title, "\x1b")
}

// metaCharset returns the charset that a meta element declares, or "". The library alone would search only the first
// 1,024 bytes of a page.
func metaCharset(element []byte) string {
	if !bytes.Contains(bytes.ToLower(element), []byte("charset")) {
		return ""
	}
	_, name, _ := charset.DetermineEncoding(element, "")
	return name
}
