// Package site provides the shared layout ("frame") of all web pages: header and footer, one style sheet, one
// script, the error page, and the logged-in user. It handles templates, assets, headers and compression. Other
// packages supply the templates of their own pages, and ParseTemplates embeds them in the frame.
//
// The package decides nothing about access. Package node does.
package site

import (
	"bufio"
	"compress/gzip"
	"embed"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"

	"ringbin/api/web"
	"ringbin/storage"
)

//go:embed templates assets
var files embed.FS

// Site holds the data that the templates of all pages need.
type Site struct {
	// Base is the absolute URL of the node's root, with a path prefix if there is one,
	// and without a slash at its end.
	Base string
	// Now is the node's clock in Unix milliseconds. Pages show ages relative to it.
	Now int64
	// Reports is true if the page links to the form for reports of abuse.
	Reports bool
	// Contact is the operator's email address or URL; "": pages show none.
	Contact string
	// Offer is shown in the footer.
	Offer Offer
	// Visitor describes the logged-in user, if any.
	Visitor Visitor
}

// URL returns the absolute URL of a path, for links that people copy.
func (s Site) URL(route string) string { return s.Base + route }

// Operator returns the link for contacting the operator, or "".
func (s Site) Operator() string {
	if strings.Contains(s.Contact, "://") || s.Contact == "" {
		return s.Contact
	}
	return "mailto:" + s.Contact
}

// Path adds the path prefix to a path, for links and forms of a page.
func (s Site) Path(route string) string {
	u, err := url.Parse(s.Base)
	if err != nil {
		return route
	}
	return strings.TrimSuffix(u.EscapedPath(), "/") + route
}

// Page holds everything that is needed to render one web page inside the shared layout.
type Page struct {
	Site
	Name  string // of the template
	Title string // before the site's name; may be empty
	Wide  bool   // the page uses the whole width
	Tabs  []Tab  // the row of links below the head; nil: there is none
	// Waiting is the number of problems that need the visitor's attention. If it is not 0, the page title begins
	// with it.
	Waiting int64
	Numbers map[string]int64 // beside the links in Tabs, by their paths
	Status  int              // 0: 200
	// Open is true if the page is the same for all anonymous visitors, so that shared caches may store it. If
	// Index is true as well, search engines may list the page.
	Open, Index bool
	// Secret marks a page that has a key or password, and also text that an attacker may have chosen. It is not
	// compressed, because the compressed length would leak the secret bit by bit (the BREACH attack).
	Secret bool
	Sends  bool   // the page's script sends requests
	Script string // asset that the page runs after the script of all pages; may be empty
	About  string // absolute URL of the page's content, for reports of abuse; may be empty
	Body   any    // data of the page's template
	// Preview is the link preview for chat apps; nil: none.
	Preview *Preview
	// Text writes the content that replaces the placeholder [Mark] in the page. It may be nil.
	Text func(io.Writer) error
}

// Mark is the placeholder in a template for the output of [Page.Text]. No other text of a page can contain it,
// because it has NUL bytes, which html/template replaces in all data.
const Mark template.HTML = "\x00text\x00"

// ReportURL returns the link to the form for reports of abuse, or "".
func (p Page) ReportURL() string {
	if !p.Reports {
		return ""
	}
	link := p.Path("/report")
	if p.About != "" {
		link += "?" + url.Values{"link": {p.About}}.Encode()
	}
	return link
}

// Values of Cache-Control. Without no-transform, CDNs rewrite what looks like an email address, even in a paste, and the
// pages' policy blocks the script that would restore it.
const (
	CacheCheck  = "public, no-cache, no-transform"
	CacheOwn    = "private, no-cache, no-transform" // lets browsers restore text typed into forms
	CacheSecret = "private, no-store, no-transform"
	cacheKeep   = "public, max-age=31536000, immutable" // assets whose URL has the hash of their bytes
)

// policyFormat is the Content-Security-Policy of pages. A page may run its own scripts, load styles, images and
// media from its host, and send forms there. User content appears in pages as text or as sanitised HTML. If the
// sanitiser fails, this policy still blocks the scripts and styles in that content.
//
// Each script is allowed by its hash: uploads have the same host, so 'self' would allow an uploaded
// script. The style sheet has no such rule, so [styleSheetPolicy] narrows style-src.
const policyFormat = "default-src 'none'; style-src 'self'; script-src %s; img-src 'self' data:; " +
	"media-src 'self'; frame-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// Pages holds the parsed HTML templates for the pages of one package.
type Pages struct {
	// sheets parse their page on first use. Each has a copy of the layout, which many nodes never need.
	sheets map[string]func() (*template.Template, error)
}

// ParseTemplates parses a package's page templates and combines each with the shared layout. Each file must define a
// template named "main". `shared` optionally names a file of definitions for all pages, and `more` adds template
// functions. Only the layout is parsed at once. A mistake in a page is reported when [Pages.Show] first renders it.
func ParseTemplates(own fs.FS, shared string, more template.FuncMap) (*Pages, error) {
	layout, err := template.New("layout").Funcs(templateFuncs()).Funcs(more).ParseFS(files, "templates/*.html")
	if err != nil {
		return nil, fmt.Errorf("site: frame: %w", err)
	}
	names, err := fs.Glob(own, "templates/*.html")
	if err != nil {
		return nil, fmt.Errorf("site: templates: %w", err)
	}
	if shared != "" {
		if layout, err = layout.ParseFS(own, "templates/"+shared); err != nil {
			return nil, fmt.Errorf("site: %s: %w", shared, err)
		}
	}
	p := &Pages{sheets: map[string]func() (*template.Template, error){"problem": parseOnFirstUse(layout, own, "")}}
	for _, file := range names {
		if path.Base(file) == shared {
			continue
		}
		p.sheets[strings.TrimSuffix(path.Base(file), ".html")] = parseOnFirstUse(layout, own, file)
	}
	return p, nil
}

// parseOnFirstUse returns a function that combines a copy of the layout with a page's file, unless that is "".
func parseOnFirstUse(layout *template.Template, own fs.FS, file string) func() (*template.Template, error) {
	return sync.OnceValues(func() (*template.Template, error) {
		sheet, err := layout.Clone()
		if err != nil {
			return nil, fmt.Errorf("site: %s: %w", file, err)
		}
		if file != "" {
			if sheet, err = sheet.ParseFS(own, file); err != nil {
				return nil, err
			}
		}

		isolateValues(sheet)
		return sheet, nil
	})
}

// Show renders a page and sends it. It sets all headers except cookies, which the caller sets. It executes the
// template before it sends the first byte, so after an error the caller can still send an error page.
func (p *Pages) Show(w http.ResponseWriter, r *http.Request, page Page) error {
	var text *web.Rendered
	outcome := takeOutcome(w, r)
	page.Secret = page.Secret || outcome.Message != "" // no cache may show it again
	in := struct {
		Page
		Route, Login string
		Outcome      Outcome
	}{page, r.URL.Path, loginLink(r), outcome}
	sheet, err := p.sheets[page.Name]()
	if err == nil {
		text, err = web.Render(func(out io.Writer) error { return sheet.ExecuteTemplate(out, "layout", in) })
	}
	if err != nil {
		return &storage.Error{Op: "site.Show", Kind: storage.KindInternal, Err: err}
	}
	h := w.Header()
	SetPageHeaders(h)
	if web.RecordOf(r).PlainHTTP {
		h.Set("Referrer-Policy", "same-origin") // no-referrer would hide the Origin that Address.IsSameOrigin needs
	}

	policy := contentSecurityPolicy(page.Script)
	if page.Sends || page.Script != "" {
		policy += "; connect-src 'self'"
	}
	h.Set("Content-Security-Policy", policy+", "+styleSheetPolicy(page.Site))
	h.Set("Cache-Control", cacheControl(page))
	if page.Visitor.Name != "" { // a script of another origin, which sends no cookie, could read it from the browser's cache
		h.Del("Access-Control-Allow-Origin")
	}
	h.Add("Vary", "Accept") // other clients get JSON or bytes from the same URL
	if page.Index {
		h.Del("X-Robots-Tag")
	}
	return sendPage(w, r, page, text)
}

// SetPageHeaders sets the content type and security headers of a page, and forbids caching it.
func SetPageHeaders(h http.Header) {
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", contentSecurityPolicy(""))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", CacheSecret)
	h.Set("X-Robots-Tag", "noindex")
}

func cacheControl(page Page) string {
	switch {
	case page.Secret || !page.Open:
		return CacheSecret
	case page.Visitor.Name != "":
		return CacheOwn
	}
	return CacheCheck
}

// compressedMin is the minimum size in bytes of a page that is compressed. A smaller page fits into one network
// packet anyway.
const compressedMin = 1200

// sendPage sends a rendered page. Errors of writing mean that the client is gone.
func sendPage(w http.ResponseWriter, r *http.Request, page Page, text *web.Rendered) error {
	h := w.Header()
	status := max(page.Status, http.StatusOK)
	if page.Text == nil && (page.Secret || text.Size < compressedMin) {
		h.Set("Content-Length", strconv.FormatInt(text.Size, 10))
		w.WriteHeader(status)
		_ = text.Send(w)
		return nil
	}
	var out io.Writer = w
	if !page.Secret {
		h.Add("Vary", "Accept-Encoding")
		if web.AcceptsGzip(r.Header) {
			h.Set("Content-Encoding", "gzip")
			compressor := gzip.NewWriter(w)
			defer func() { _ = compressor.Close() }()
			out = compressor
		}
	}
	w.WriteHeader(status)
	if r.Method == http.MethodHead {
		return nil
	}
	buffered := bufio.NewWriterSize(out, pieceBytes) // it also spares Page.Text a copy of the strings that it writes
	_ = text.Send(markWriter{buffered, page.Text})
	_ = buffered.Flush()
	return nil
}

// Redirect responds with a redirect to another path of this site.
func Redirect(w http.ResponseWriter, status int, to string) error {
	h := w.Header()
	SetPageHeaders(h)
	h.Del("Content-Type")
	h.Set("Location", to)
	h.Set("Content-Length", "0")
	w.WriteHeader(status)
	return nil
}
