package transfer

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
)

// confirmedPrivacy returns the privacy with which a PasteWizard paste is saved, and lists the paste if that is not its own.
func (r *run) confirmedPrivacy(ctx context.Context, c *client.Client, e entry, text string) (string, error) {
	if e.Privacy == transfer.Private {
		return e.Privacy, nil
	}
	if e.Burn { // it has no page anymore, and a failed request would lose its only copy
		r.addRemark("note %s becomes private: it may have had a password, which cannot be checked without burning it", e.ID)
		return transfer.Private, nil
	}

	page, err := readNotePage(ctx, c, e.ID)
	if err != nil {
		return "", err
	}
	if showsText(page, text) {
		return e.Privacy, nil
	}
	r.addRemark("note %s becomes private: the old host does not show its text to visitors, so it may have a password, which can't be fetched", e.ID)
	return transfer.Private, nil
}

// readNotePage returns the page that visitors get for a paste, or nil if the host refuses them.
func readNotePage(ctx context.Context, c *client.Client, hash string) ([]byte, error) {
	anonymous := c.Clone()
	anonymous.Key = ""
	page, _, err := call(ctx, anonymous, client.Request{Path: "/p/" + url.PathEscape(hash), Header: map[string]string{"Accept": "text/html"}})

	status := httpStatusOf(err)
	isRefusal := status != 0 && status != http.StatusTooManyRequests && status < http.StatusInternalServerError
	if isRefusal {
		return nil, nil
	}
	return page, err
}

// showsText reports whether a page has all lines of a text, and does not ask for a password. Markup and white space may
// be anywhere, and line numbers between the lines.
func showsText(page []byte, text string) bool {
	if withoutSpace(text) == "" {
		return false
	}
	if withoutSpace(string(page)) == withoutSpace(text) { // it is served as plain text
		return true
	}

	shown, asksForPassword := readHTML(page)
	if asksForPassword {
		return false
	}
	rest := withoutSpace(shown)
	for line := range strings.Lines(text) {
		var found bool
		if _, rest, found = strings.Cut(rest, withoutSpace(line)); !found {
			return false
		}
	}
	return true
}

// readHTML returns the text of a page without its markup, and whether it has a password field.
func readHTML(page []byte) (text string, asksForPassword bool) {
	isPassword := func(a html.Attribute) bool { return a.Key == "type" && strings.EqualFold(a.Val, "password") }
	var shown strings.Builder
	tokens := html.NewTokenizer(bytes.NewReader(page))
	for tokens.Next() != html.ErrorToken {
		token := tokens.Token()
		if token.Type == html.TextToken {
			shown.WriteString(token.Data)
		}
		if slices.ContainsFunc(token.Attr, isPassword) {
			asksForPassword = true
		}
	}
	return shown.String(), asksForPassword
}

func withoutSpace(text string) string { return strings.Join(strings.Fields(text), "") }
