package pastewizard

import (
	"embed"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/highlight"
	"ringbin/api/site/markdown"
	"ringbin/api/web/encrypted"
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
	Created, Expires int64 // Unix milliseconds; Expires 0: never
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

// newPages parses the templates.
func newPages(code *highlight.Highlighter) (*pages, error) {
	parsed, err := site.ParseTemplates(pageFiles, "shared.html", template.FuncMap{
		"day": func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateOnly) },
		"utc": formatTime,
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
		hint := highlight.Hint{Language: page.Language}
		if !page.Burned { // it has no later view
			hint.Source = page.Hash
		}
		page.Listing = p.code.RenderListing(r.Context(), highlight.NormalizeText(content), hint)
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
