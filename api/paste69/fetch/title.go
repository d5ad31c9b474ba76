package fetch

import (
	"context"
	"io"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/html"
	"golang.org/x/net/html/charset"

	"ringbin/api/web"
	"ringbin/api/web/naming"
)

// Limits of FetchTitle.
const (
	titleTotalMax = 5 * time.Second
	titleBodyMax  = 256 << 10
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
	if mediaType, _ := web.MediaType(contentType); mediaType != "text/html" && mediaType != "application/xhtml+xml" {
		return ""
	}
	text, err := charset.NewReader(io.LimitReader(resp.Body, titleBodyMax), contentType)
	if err != nil {
		return ""
	}
	return naming.CleanTitle(extractTitle(text))
}

// extractTitle returns the text of the first title element, with white space collapsed as
// in a browser.
func extractTitle(page io.Reader) string {
	tokens := html.NewTokenizer(page)
	tokens.SetMaxBuf(titleBodyMax)
	inside := false
	for {
		kind := tokens.Next()
		switch {
		case kind == html.TextToken && inside:
			return strings.Join(strings.Fields(string(tokens.Text())), " ")
		case kind == html.ErrorToken, inside: // the end of the page, or an empty title
			return ""
		case kind == html.StartTagToken:
			name, _ := tokens.TagName()
			inside = string(name) == "title"
		}
	}
}
