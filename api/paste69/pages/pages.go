// Package pages renders the HTML pages of Paste69: the front page, pastes, statistics,
// the documentation and errors. A caller fills in one of the page types and passes it to
// Show, and need not know the templates. The package decides nothing about
// access: the caller did that.
package pages

import (
	"embed"
	"html/template"
	"net/http"
	"strconv"

	"ringbin/api/site"
	"ringbin/api/site/chart"
	"ringbin/api/site/forms"
	"ringbin/api/site/highlight"
	"ringbin/api/site/markdown"
)

// siteName is this site's name in the setup files for other programs, such as ShareX.
const siteName = "ringbin"

//go:embed templates
var pageFiles embed.FS

// Pages renders pages.
type Pages struct {
	frame *site.Pages
	code  *highlight.Highlighter
	prose *markdown.Renderer
}

// Site is what every page needs to know about the request.
type Site = site.Site

// Retention says how long pastes are kept.
type Retention = chart.Retention

// Front is the page for GET / and GET /submit, with the form for new pastes.
type Front struct {
	Site
	Retention               Retention
	MaxUpload, MaxUploadKey int64
	Anonymous               bool // uploads without a key are allowed
	User                    bool // somebody is logged in who may make pastes
	Never                   bool // the visitor may make pastes that never expire
	Billing                 bool // the server charges for HashBin uploads, so the page points out what is free
	Copies                  int64
	Paid                    *Paid  // nil: the visitor can't pay for uploads
	Draft                   *Draft // nil: the form is empty

	Terms        forms.Terms // of the form for new pastes
	AccountTerms forms.Terms // of the form for short links
}

// Paid holds the limit and price for files that are too large for a paste. They become HashBin uploads,
// which cost money.
type Paid struct {
	Max         int64 // bytes
	CentsPerGiB int64 // for 30 days
	Balance     int64 // cents
}

// Draft is the content that pre-fills the form when a visitor duplicates a paste, or after the form was refused.
type Draft struct {
	Filename, Text, Extension, ExpiresIn string
	Private, Burn                        bool
	IsCharsetGuessed                     bool   // as in [Paste]
	HasPassword                          bool   // the visitor must type it again
	Wrong                                string // why the form was refused, or ""
}

// Input returns what pre-fills the form.
func (page Front) Input() Draft {
	if page.Draft == nil {
		return Draft{}
	}
	return *page.Draft
}

// Periods returns the choices of "Expires after", without those that no paste of this visitor can have.
func (page Front) Periods() []forms.Option {
	all := []forms.Option{{Label: "Maximum"}, {Value: "1h", Label: "1 hour"}}
	for _, days := range []int64{1, 7, 30, 90} {
		if days <= page.MaxRetentionDays() {
			all = append(all, forms.Option{Value: strconv.FormatInt(days, 10) + "d", Label: site.Pluralize(days, "day", "days")})
		}
	}
	if page.Never {
		all = append(all, forms.Option{Value: "never", Label: "Never"})
	}

	for i := 1; i < len(all); i++ {
		all[i].Chosen = all[i].Value == page.Input().ExpiresIn
	}
	return all
}

// CanPaste reports whether the visitor may make pastes.
func (page Front) CanPaste() bool { return page.Anonymous || page.User }

// Max returns the size in bytes of the largest paste that the visitor may create.
func (page Front) Max() int64 {
	if page.User {
		return page.MaxUploadKey
	}
	return page.MaxUpload
}

// MinRetentionDays returns the shortest retention for this visitor in days. It applies to the largest pastes.
func (page Front) MinRetentionDays() int64 {
	if page.User {
		return page.Retention.KeyMinDays
	}
	return page.Retention.AnonymousMinDays
}

// MaxRetentionDays returns the longest retention for this visitor in days. It applies to the smallest pastes.
func (page Front) MaxRetentionDays() int64 {
	if page.User {
		return page.Retention.KeyMaxDays
	}
	return page.Retention.AnonymousMaxDays
}

// KeyRequest is the page at /keys/request. It shows the form for requesting an API key or, after
// the form was submitted, the outcome.
type KeyRequest struct {
	Site
	Mode string // "mail", "closed", "log" or "open"
	Sent string // what happened to the request; "": none was sent
}

// Paste is the view of a paste.
type Paste struct {
	Site
	ID, Filename, Extension, MediaType string
	Size, Created, Expires, Views      int64 // times in Unix milliseconds; Expires 0: never
	Private                            bool
	// Text is the paste's content, truncated to TextMax bytes, if that content is text. If Text is
	// nil, the page shows no text.
	Text []byte
	// UnknownCharset is the declared charset of a text that can't be shown, or "".
	UnknownCharset string
	// IsCharsetGuessed is true if Text was converted from a charset that its sender did not declare.
	IsCharsetGuessed bool
	// Rendered is true if the URL has ?view=rendered. Markdown is then shown as HTML; other text is
	// still shown as source.
	Rendered bool
	// DeleteKey is set only for the paste's author, for some minutes after the upload. The page then shows a
	// card for sharing the paste, and must not be cached.
	DeleteKey string
	Owned     bool // it belongs to an account
	Mine      bool // it belongs to the account of the visitor's login
	// Unasked is true if the client did not ask for HTML but gets this page anyway, as link preview bots do.
	// Shared caches must not store the page, or they would serve it to clients that expect the raw content.
	Unasked bool
	// QueryKey is the API key from the request's ?api_key=. The page of a private paste appends it
	// to its own links, because the browser has no other credential to send when it follows them.
	QueryKey string
}

// Confirm is the page for GET on a delete URL. It has a form that deletes.
type Confirm struct {
	Site
	ID, DeleteKey    string
	Link             bool   // a short link, not a paste
	Name             string // file name, or target of a short link; may be empty
	Size             int64  // of a paste
	Created, Expires int64
}

// FormAction returns the path that the form posts to.
func (page Confirm) FormAction() string { return "/delete/" + page.ID + "/" + page.DeleteKey }

// Deleted is the page that a browser gets after it deleted a paste or short link.
type Deleted struct {
	Site
	ID   string
	Link bool
}

// Token is the page that the verification link for a new API key opens (GET /keys/verify?token=).
// Its button posts the token, which creates the key.
type Token struct {
	Site
	Token, Name, Email string
}

// Key is the page that shows a new API key after the user has confirmed the verification link. The
// key is shown only this one time.
type Key struct {
	Site
	Key, Name, Email string
}

// Tally is one row of a ranking in a short link's statistics: a referrer, country or browser, and its clicks.
type Tally struct {
	Name  string
	Count int64
}

// LinkStats is the page for GET /u/:id/stats.
type LinkStats struct {
	Site
	ID, Destination, Title              string
	Clicks, LastClick, Created, Expires int64 // of all time; LastClick is 0 if there was none
	Range                               chart.Range
	Views, Unique                       int64   // in the range
	Referrers, Countries, Browsers      []Tally // most first
	QueryKey                            string  // the request's ?api_key=; the date range form resends it
}

// ShortURL returns the short URL.
func (page LinkStats) ShortURL() string { return page.URL("/u/" + page.ID) }

// TopList is a ranking in a short link's statistics: the most frequent referrers, countries or browsers.
type TopList struct {
	Title string
	Rows  []Tally
	Empty string // why there are no rows
}

// TopLists returns the top lists of the page.
func (page LinkStats) TopLists() []TopList {
	all := []TopList{
		{"Top referrers", page.Referrers, "No click came with a referrer"},
		{"Top countries", page.Countries, "No country is known. The server needs a GeoIP database to record them"},
		{"Top browsers", page.Browsers, "No click named its browser"},
	}
	if page.Views == 0 {
		for i := range all {
			all[i].Empty = "No clicks in this period"
		}
	}
	return all
}

// Stats is the page for GET /stats. It is public, so it shows nothing that is counted after deduplication: such a
// number would tell an uploader whether the same content is already stored.
type Stats struct {
	Site
	Pastes, Links           int64 // current totals
	Nodes                   int64 // of the cluster; 0 if unknown
	Retention               Retention
	MaxUpload, MaxUploadKey int64
	Anonymous               bool // uploads without a key are allowed
}

// Docs is the page for GET /docs. It shows the five APIs by example, with recipes for ShareX and
// Flameshot.
type Docs struct {
	Site
	Retention               Retention
	MaxUpload, MaxUploadKey int64
	Anonymous               bool   // uploads without a key are allowed
	Never                   bool   // pastes with a key may be permanent
	Billing                 bool   // HashBin uploads are charged
	KeysMode                string // "mail", "closed", "log" or "open"
	FetchUploads            bool
}

// New parses the templates. The argument `code` does the syntax highlighting.
func New(code *highlight.Highlighter) (*Pages, error) {
	frame, err := site.ParseTemplates(pageFiles, "", template.FuncMap{
		"languages": func() []site.Language { return site.Languages },
		"len64":     func(b []byte) int64 { return int64(len(b)) },
		"day":       chart.FormatDay,
		"share":     barPercent,
		"lifetimes": chart.DrawRetention,
		"clicks":    chart.DrawClicks,
		"uploader":  shareXUploader,
		"shortener": shareXShortener,
		"flameshot": flameshotScript,
	})
	if err != nil {
		return nil, err
	}
	return &Pages{frame: frame, code: code, prose: markdown.New(code)}, nil
}

// barPercent returns n as a percentage of the largest count in rows. It sets the length of a bar in a bar chart.
func barPercent(rows []Tally, n int64) int64 {
	maximum := int64(1)
	for _, row := range rows {
		maximum = max(maximum, row.Count)
	}
	return 100 * n / maximum
}

// Page is one of the page types of this package.
type Page interface {
	sitePage() site.Page
}

// Show renders a page and sends it. It sets all headers except cookies, which the caller sets. It renders the
// whole page before it sends the first byte, so after an error the caller can still send an error page.
func (p *Pages) Show(w http.ResponseWriter, r *http.Request, page Page) error {
	framed := page.sitePage()
	if paste, ok := page.(Paste); ok {
		v := p.renderView(r.Context(), paste)
		framed.Body, framed.Sends = v, v.Kind == "encrypted" // the script loads the text
		framed.Preview = v.linkPreview()
	}
	return p.frame.Show(w, r, framed)
}

// ShowError responds with the page of an error.
func (p *Pages) ShowError(w http.ResponseWriter, r *http.Request, at Site, status int, message string, err error) error {
	return p.frame.ShowError(w, r, at, site.Problem{Status: status, Message: message}, err)
}

func (page Front) sitePage() site.Page {
	empty := page.Draft == nil // a draft may be private
	framed := site.Page{Name: "front", Open: empty, Index: empty, Script: "compose.js", Site: page.Site, Body: page}
	if page.Input().Wrong != "" {
		framed.Status = http.StatusConflict
	}
	return framed
}

func (page Paste) sitePage() site.Page {
	p := site.Page{Name: "paste", Title: page.Filename, Wide: true, Site: page.Site, Open: !page.Private && !page.Unasked, Secret: page.DeleteKey != "" || page.QueryKey != ""}
	if !page.Private {
		p.About = page.Link()
	}
	return p
}

func (page Confirm) sitePage() site.Page {
	return site.Page{Name: "confirm", Title: "Delete " + page.ID, Secret: true, Site: page.Site, Body: page}
}

func (page Deleted) sitePage() site.Page {
	return site.Page{Name: "deleted", Title: "Deleted", Site: page.Site, Body: page}
}

func (page KeyRequest) sitePage() site.Page {
	return site.Page{Name: "request", Title: "Get an API key", Site: page.Site, Body: page}
}

func (page Token) sitePage() site.Page {
	return site.Page{Name: "token", Title: "Your API key", Secret: true, Site: page.Site, Body: page}
}

func (page Key) sitePage() site.Page {
	return site.Page{Name: "key", Title: "Your API key", Secret: true, Site: page.Site, Body: page}
}

func (page LinkStats) sitePage() site.Page {
	return site.Page{Name: "linkstats", Title: "Clicks on " + page.ID, Secret: page.QueryKey != "", Site: page.Site, Body: page}
}

func (page Stats) sitePage() site.Page {
	return site.Page{Name: "stats", Title: "Statistics", Open: true, Index: true, Site: page.Site, Body: page}
}

func (page Docs) sitePage() site.Page {
	return site.Page{Name: "docs", Title: "API", Open: true, Index: true, Site: page.Site, Body: page}
}
