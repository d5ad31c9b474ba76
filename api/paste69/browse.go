package paste69

import (
	"net/http"
	"net/url"
	"strings"

	"ringbin/api/paste69/pages"
	"ringbin/api/site"
	"ringbin/api/site/highlight"
	"ringbin/api/web"
	"ringbin/api/web/encrypted"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// pageRoutes returns the routes of the web pages.
func pageRoutes() []route {
	const get, reads = http.MethodGet, limits.RateReads
	return []route{
		{method: get, pattern: "/", body: web.NoBody, who: nobody, rate: reads, do: (*call).serveFrontPage, html: true},
		{method: get, pattern: "/submit", body: web.NoBody, who: nobody, rate: reads, do: (*call).serveFrontPage, html: true},
		{method: get, pattern: "/docs", body: web.NoBody, who: nobody, rate: reads, do: (*call).serveDocsPage, html: true},
		{method: get, pattern: "/docs/:name", body: web.NoBody, who: nobody, rate: reads, do: (*call).serveToolConfig, html: true},
		{method: get, pattern: "/stats", body: web.NoBody, who: nobody, rate: reads, do: (*call).serveStatsPage, html: true},
		{method: get, pattern: "/keys/request", body: web.NoBody, who: nobody, rate: reads, do: (*call).serveKeyForm, html: true},
		{method: get, pattern: "/assets/:name", body: web.NoBody, who: nobody, rate: reads, do: (*call).serveAsset},
	}
}

// siteData returns the data about the request that every page needs.
func (d *Dialect) siteData(r *http.Request) pages.Site {
	user, _ := d.logins().CurrentUser(r.Context(), r) // on an error, a public page just lacks the user's name
	return d.siteDataFor(r, user)
}

func (d *Dialect) siteDataFor(r *http.Request, user accounts.Caller) pages.Site {
	return pages.Site{
		Base: d.baseURL(r), Now: d.s.Now(), Reports: true, Contact: d.s.Settings().Contact,
		Offer: site.OfferOf(d.s.Settings()), Visitor: d.logins().HeaderInfo(user),
	}
}

func (d *Dialect) logins() site.Logins { return site.Logins{Accounts: d.s.Accounts} }

func (c *call) siteData() pages.Site { return c.d.siteData(c.r) }

func retentionOf(p meta.Paste69Settings) pages.Retention {
	return pages.Retention{
		AnonymousMinDays: p.AnonymousMinDays, AnonymousMaxDays: p.AnonymousMaxDays,
		KeyMinDays: p.KeyMinDays, KeyMaxDays: p.KeyMaxDays, Reference: p.RetentionReference,
	}
}

// serveDuplicateForm shows the front page with the text of a paste in its form.
func (c *call) serveDuplicateForm(page pages.Front, user accounts.Caller, id string) error {
	p, err := c.service().Pastes.Paste(c.r.Context(), user, id)
	if err != nil {
		return c.withNotFoundMessage(err, noPaste)
	}
	refused := &storage.Error{
		Op: "paste69.serveDuplicateForm", Kind: storage.KindInvalid,
		Text: "Only unencrypted text of up to " + site.FormatSize(site.DraftMax) + " can be duplicated. Download this paste and upload it again",
	}
	if p.CID.Size() > site.DraftMax {
		return refused
	}
	release, err := c.reserveMemory(p, site.DraftMax)
	if err != nil {
		return err
	}
	defer release()
	text, isGuessed, err := c.readPasteText(p, site.DraftMax, true)
	if err != nil {
		return err
	}
	if text == nil || encrypted.IsEncrypted(text) {
		return refused
	}
	page.Draft = &pages.Draft{Filename: p.Filename, Text: highlight.NormalizeText(text), Private: p.Private, IsCharsetGuessed: isGuessed}
	return c.d.pages.Show(c.w, c.r, page)
}

func (c *call) serveDocsPage() error { return c.d.pages.Show(c.w, c.r, c.docsPage()) }

func (c *call) docsPage() pages.Docs {
	settings := c.service().Settings()
	p := settings.Paste69
	return pages.Docs{
		Site: c.siteData(), Retention: retentionOf(p), MaxUpload: p.MaxUpload, MaxUploadKey: p.MaxUploadKey, Anonymous: p.AnonymousUploads,
		KeysMode: c.service().Accounts.KeysMode(), FetchUploads: p.FetchUploads,
		Never: p.RetentionNever == "anyone" || p.RetentionNever == "key", Billing: settings.PriceCentsPerGiB > 0,
	}
}

func (c *call) serveStatsPage() error {
	p, n := c.service().Settings().Paste69, c.service().Pastes.Stats()
	return c.d.pages.Show(c.w, c.r, pages.Stats{
		Site: c.siteData(), Pastes: n.Pastes, Links: n.Links,
		Retention: retentionOf(p), MaxUpload: p.MaxUpload, MaxUploadKey: p.MaxUploadKey, Anonymous: p.AnonymousUploads,
	})
}

func (c *call) serveToolConfig() error {
	return pages.ServeToolConfig(c.w, c.docsPage(), c.params.ByName("name"))
}

// serveAsset answers 404 for assets that do not exist. Package api serves the existing ones.
func (c *call) serveAsset() error {
	return &storage.Error{Op: "paste69.serveAsset", Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}
}

// serveKeyForm answers GET /keys/request. Browsers get the form, and other clients get 405.
func (c *call) serveKeyForm() error {
	if !isBrowser(c.r) {
		c.w.Header().Set("Allow", "POST, OPTIONS")
		return web.ErrMethodNotAllowed
	}
	return c.d.pages.Show(c.w, c.r, pages.KeyRequest{Site: c.siteData(), Mode: c.service().Accounts.KeysMode()})
}

// isFormPost reports whether the Content-Type is one that browsers use for forms.
func isFormPost(r *http.Request) bool {
	mediaType, _ := web.MediaType(r.Header.Get("Content-Type"))
	return mediaType == "multipart/form-data" || mediaType == "application/x-www-form-urlencoded"
}

// After an upload by form, a cookie carries the delete URL to the page that shows the paste. It lasts some minutes,
// so that the author still sees the box with the paste's links after a reload. The cookie authenticates nothing.
const (
	cookieName    = "deletion_url"
	cookieSeconds = 5 * 60
)

// redirectToPaste redirects a browser that sent an upload form to the page of the new paste.
func (c *call) redirectToPaste(p meta.Paste, deleteKey string) error {
	at := c.baseURL() + "/" + pasteURLSuffix(p)
	c.setDeleteKeyCookie(p, deleteKey)
	c.setPrivateHeaders()
	h := c.w.Header()
	h.Set("Location", at)
	h.Set("Content-Length", "0")
	c.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// setDeleteKeyCookie stores the delete URL of a new paste in a short-lived cookie, so that the paste's page can show
// it.
func (c *call) setDeleteKeyCookie(p meta.Paste, deleteKey string) {
	path, secure := "/", false
	if u, err := url.Parse(c.baseURL()); err == nil {
		path, secure = strings.TrimRight(u.EscapedPath(), "/")+"/"+pasteURLSuffix(p), u.Scheme == "https"
	}
	http.SetCookie(c.w, &http.Cookie{ //nolint:gosec // Secure on https: on plain HTTP the browser would drop it
		Name: cookieName, Value: c.baseURL() + deletionURLPath(p.ID, deleteKey), Path: path, MaxAge: cookieSeconds, HttpOnly: true, Secure: secure, SameSite: http.SameSiteLaxMode,
	})
}

// deleteKeyFromCookie returns the delete key from this paste's cookie. It returns "" if the request has no
// such cookie.
func (c *call) deleteKeyFromCookie(p meta.Paste) string {
	cookie, err := c.r.Cookie(cookieName)
	if err != nil {
		return ""
	}
	key, ok := strings.CutPrefix(cookie.Value, c.baseURL()+deletionURLPath(p.ID, "")+"/")
	if !ok || strings.Trim(key, web.Alphanumeric) != "" {
		return ""
	}
	return key
}

// servePastePage responds with the page of a paste. For the paste's author, the page begins with a box
// that has the links to share and to delete it.
func (c *call) servePastePage(p meta.Paste) error {
	var text []byte
	var isGuessed bool
	if _, media := site.MediaKind(p.MediaType); !media {
		release, err := c.reserveMemory(p, pages.TextMax)
		if err != nil {
			return err
		}
		defer release()
		if text, isGuessed, err = c.readPasteText(p, pages.TextMax, true); err != nil {
			return err
		}
	}
	page := pages.Paste{
		Site: c.siteData(), ID: p.ID, Filename: p.Filename, Extension: p.Extension, MediaType: p.MediaType,
		Size: p.CID.Size(), Created: p.Created, Expires: p.Expires, Views: p.Views, Private: p.Private, Owned: p.Account != "", Text: text,
		Rendered: c.r.URL.Query().Get("view") == "rendered", QueryKey: c.r.URL.Query().Get("api_key"),
	}
	page.Mine = page.Owned && p.Account == c.caller.Account && c.apiKey() == ""
	page.Unasked = !isBrowser(c.r)
	if fields.IsUnknownCharset(p.Charset) {
		page.UnknownCharset = p.Charset
	}
	page.IsCharsetGuessed = isGuessed
	if c.r.Method == http.MethodGet {
		page.DeleteKey = c.deleteKeyFromCookie(p)
	}
	if err := c.d.pages.Show(c.w, c.r, page); err != nil {
		return err
	}
	c.countView(p)
	return nil
}
