package pastewizard

import (
	"embed"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/highlight"
	"ringbin/api/site/markdown"
	"ringbin/api/web/encrypted"
	"ringbin/node/service/requestlog"
	"ringbin/storage/meta"
)

//go:embed templates
var pageFiles embed.FS

// pages renders the HTML pages. It does not check permissions; callers must do that first.
type pages struct {
	frame *site.Pages
	code  *highlight.Highlighter
	prose *markdown.Renderer
}

// passwordPage asks for the password of a note.
type passwordPage struct {
	Warning string // about the connection
	Hash    string
	Wrong   bool // the password that was sent is wrong
}

// warningPage asks for confirmation before a burn-after-reading paste is shown, which deletes it.
type warningPage struct {
	Hash      string
	Encrypted bool        // the reader's browser needs the key in the link
	Expires   int64       // Unix milliseconds; 0: never
	Ready     *site.Ready // for the author; nil: the visitor is a reader
}

// notePage shows the content of a note.
type notePage struct {
	highlight.Listing

	Hash             string
	Now              int64 // Unix milliseconds
	Size             int64
	Encrypted        bool          // the page's script decrypts the content
	Markdown         bool          // the content can be rendered, so the page shows the tabs
	Prose            template.HTML // rendered Markdown; empty: the page shows the source
	Burned           bool          // this view has burned the note
	Editable         bool          // the visitor is the author, and may change it
	Privacy          string        // "" for a public note
	Language         string
	Owner            string // display name; "" if the account is gone
	Created, Expires int64  // Unix milliseconds; Expires 0: never
	Views            int64
	Ready            *site.Ready // for the author of a note with a password; otherwise nil
}

// loginPage asks for a key.
type loginPage struct {
	To      string // route of the page that follows
	Wrong   string // why the last key was refused; "" at first
	Warning string // about the connection

	KeyRequests bool // visitors may request a key
}

// Onward returns the query with which the other ways to log in lead to the same page, or "" for their own default.
func (p loginPage) Onward() string {
	if p.To == site.DashboardPath {
		return ""
	}
	return "?" + url.Values{"to": {p.To}}.Encode()
}

// scopeBoxes are checkboxes, one for each scope in All.
type scopeBoxes struct{ All, ticked []string }

// Has reports whether the box of a scope is ticked.
func (b scopeBoxes) Has(scope string) bool { return slices.Contains(b.ticked, scope) }

// tokenRow is a token in a list.
type tokenRow struct {
	meta.Key

	User     int64 // number of the account; 0 if it is gone
	UserName string
	Creator  string // the key that created it, in words; "" if that is not known
}

// Scopes returns the token's scopes as text.
func (t tokenRow) Scopes() string { return strings.Join(t.Key.Scopes, ", ") }

// RateLimitText returns the token's limit of requests per minute as text.
func (t tokenRow) RateLimitText() string {
	if t.RatePerMinute == 0 {
		return "unlimited"
	}
	return strconv.FormatInt(t.RatePerMinute, 10)
}

// ScopeBoxes returns the checkboxes with which an administrator edits the token's scopes.
func (t tokenRow) ScopeBoxes() scopeBoxes { return scopeBoxes{adminScopes, t.Key.Scopes} }

// Scopes that users and administrators can give to tokens.
var (
	userScopes  = []string{meta.TokenRead, meta.TokenWrite}
	adminScopes = []string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin}
)

// tokensPage lists the user's own tokens or, for administrators, those of any
// account.
type tokensPage struct {
	NewSecret    string // a token that was just created; no other page ever shows it
	Tokens       []tokenRow
	Revoked      bool   // the list includes revoked tokens
	Next         string // route of the next page; "" on the last one
	Other        string // route of the same list with Revoked toggled
	User         string // number of the account that the list is limited to; "" for all
	Back         string // URL query of this page, so that a form can redirect back to it
	DefaultLimit int64  // requests per minute
	New          scopeBoxes
}

// revokedPage is shown after an API token is revoked. It lists the still valid tokens that were created with it.
type revokedPage struct {
	Number int64 // of the revoked token
	Left   []tokenRow
	Back   string // route of the token list, where tokens can be revoked
}

// logsPage lists requests of the API.
type logsPage struct {
	Wrong   string // why the filters were refused; "": they were not
	Filters []filter
	Logs    []requestlog.Found
	Missing []string // names of nodes that did not answer
	Next    string   // route of the next page; "" on the last one
}

// filter is one field of the search form above the logs.
type filter struct{ Name, Label, Value, Example string }

// newPages parses the templates.
func newPages(code *highlight.Highlighter) (*pages, error) {
	parsed, err := site.ParseTemplates(pageFiles, "shared.html", template.FuncMap{
		"day": func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateOnly) },
	})
	if err != nil {
		return nil, err
	}
	return &pages{frame: parsed, code: code, prose: markdown.New(code)}, nil
}

// show renders and sends a page. This package's templates expect the whole site.Page as their data, so show
// wraps the page in a copy of itself.
func (p *pages) show(w http.ResponseWriter, r *http.Request, page site.Page) error {
	framed := page
	framed.Body = page
	return p.frame.Show(w, r, framed)
}

// showNote sends the page that shows a paste. It never truncates the content, because a burn-after-reading paste
// can't be read again. Content above highlight.BytesMax is not highlighted but escaped while it is sent, to
// avoid a copy in memory. If `rendered` is true, Markdown is shown as HTML instead of as source.
func (p *pages) showNote(w http.ResponseWriter, r *http.Request, f site.Page, page notePage, content []byte, rendered bool) error {
	page.Encrypted = encrypted.IsEncrypted(content)
	plain := len(content) > highlight.BytesMax || page.Encrypted
	page.Markdown = page.Language == "markdown" && !plain && !page.Burned
	if page.Markdown && rendered {
		page.Prose, _ = p.prose.Render(r.Context(), highlight.NormalizeText(content))
	}
	if plain { // too long to look for right-to-left text, and the style does no harm to other prose
		page.RightToLeft = page.Language == plainText || page.Language == "markdown"
	}
	if !plain && page.Prose == "" {
		page.Listing = p.code.RenderListing(r.Context(), highlight.NormalizeText(content), highlight.Hint{Language: page.Language})
	}
	f.Name, f.Wide, f.Body = "note", true, page
	f.Text = func(out io.Writer) error {
		if plain {
			template.HTMLEscape(out, content)
			return nil
		}
		_, err := io.WriteString(out, string(page.Code))
		return err
	}
	return p.show(w, r, f)
}
