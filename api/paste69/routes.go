package paste69

import (
	"net/http"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/limits"
)

// who is a route's authentication mode: it defines how the route treats API keys.
type who uint8

const (
	nobody  who = iota // keys are ignored
	reader             // an invalid key counts as absent
	anyone             // a key is optional, and an invalid one is refused
	keyOnly            // a valid key is required
)

// route is one method of one path.
type route struct {
	method, pattern string
	body            web.BodyLimit
	who             who
	rate            limits.RateClass
	do              func(*call) error
	alias           bool   // a second path for an endpoint; there, URLs in the field "data" are absolute, too
	html            bool   // browsers get pages, also for errors
	page            string // path of the web page with the same data, for browsers; "": there is none
}

// PasteLimit returns the limit of a request that creates a paste, with or without a key.
func PasteLimit(s *node.Service) web.BodyLimit {
	return web.BodyLimit{Framing: framingMax, Content: func() int64 {
		settings := s.Settings().Paste69
		return max(settings.MaxUpload, settings.MaxUploadKey)
	}}
}

// routes returns all routes. Their order does not matter: the router always prefers a literal path segment to a
// parameter such as :id.
func routes(s *node.Service) []route {
	paste := PasteLimit(s)
	all := mainRoutes(paste)
	for _, rt := range aliasRoutes(paste) {
		rt.alias = true
		all = append(all, rt)
	}
	return append(all, pageRoutes()...)
}

func mainRoutes(paste web.BodyLimit) []route {
	none, small := web.NoBody, web.FixedLimit(smallMax)
	const get, post, put, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete
	const reads, writes, asks = limits.RateReads, limits.RateWrites, limits.RateKeyRequests
	return []route{
		{method: post, pattern: "/p", body: paste, who: anyone, rate: writes, do: (*call).createPaste, html: true},
		{method: get, pattern: "/p/list", body: none, who: keyOnly, rate: reads, do: (*call).listPastes, page: "/dashboard/files"},
		{method: get, pattern: "/p/:id", body: none, who: reader, rate: reads, do: (*call).readPaste, html: true},
		{method: get, pattern: "/:id", body: none, who: reader, rate: reads, do: (*call).readPaste, html: true},
		{method: get, pattern: "/p/:id/raw", body: none, who: reader, rate: reads, do: (*call).serveRawPaste},
		{method: get, pattern: "/p/:id/raw.:ext", body: none, who: reader, rate: reads, do: (*call).serveRawPaste},
		{method: get, pattern: "/raw/:id", body: none, who: reader, rate: reads, do: (*call).serveRawPaste},
		{method: get, pattern: "/p/:id/download", body: none, who: reader, rate: reads, do: (*call).downloadPaste},
		{method: get, pattern: "/p/:id/download.:ext", body: none, who: reader, rate: reads, do: (*call).downloadPaste},
		{method: get, pattern: "/download/:id", body: none, who: reader, rate: reads, do: (*call).downloadPaste},
		{method: put, pattern: "/p/:id/expire", body: small, who: anyone, rate: writes, do: (*call).setPasteExpiry},
		{method: put, pattern: "/p/:id/expiry", body: small, who: anyone, rate: writes, do: (*call).setPasteExpiry},
		{method: del, pattern: "/p/:id", body: none, who: anyone, rate: writes, do: (*call).deletePaste},
		{method: get, pattern: "/p/:id/:key", body: none, who: anyone, rate: reads, do: (*call).confirmPasteDeletion, html: true},
		{method: del, pattern: "/p/:id/:key", body: none, who: anyone, rate: writes, do: (*call).deletePaste},
		{method: post, pattern: "/p/:id/:key", body: none, who: anyone, rate: writes, do: (*call).deletePaste, html: true},
		{method: get, pattern: "/delete/:id/:key", body: none, who: anyone, rate: reads, do: (*call).serveDeleteConfirmation, html: true},
		{method: del, pattern: "/delete/:id/:key", body: none, who: anyone, rate: writes, do: (*call).deletePasteOrLink},
		{method: post, pattern: "/delete/:id/:key", body: none, who: anyone, rate: writes, do: (*call).deletePasteOrLink, html: true},
		{method: post, pattern: "/u", body: small, who: keyOnly, rate: writes, do: (*call).shorten},
		{method: get, pattern: "/u/list", body: none, who: keyOnly, rate: reads, do: (*call).listLinks, page: "/dashboard/links"},
		{method: get, pattern: "/u/:id", body: none, who: reader, rate: reads, do: (*call).followLink, html: true},
		{method: get, pattern: "/u/:id/stats", body: none, who: keyOnly, rate: reads, do: (*call).serveLinkStats, html: true},
		{method: put, pattern: "/u/:id", body: small, who: anyone, rate: writes, do: (*call).updateLink},
		{method: put, pattern: "/u/:id/expire", body: small, who: anyone, rate: writes, do: (*call).setLinkExpiry},
		{method: put, pattern: "/u/:id/expiry", body: small, who: anyone, rate: writes, do: (*call).setLinkExpiry},
		{method: del, pattern: "/u/:id", body: none, who: anyone, rate: writes, do: (*call).deleteLink},
		{method: post, pattern: "/keys/request", body: small, who: nobody, rate: asks, do: (*call).requestKey, html: true},
		{method: get, pattern: "/keys/verify", body: none, who: reader, rate: reads, do: (*call).serveKeyVerification, html: true},
		{method: post, pattern: "/keys/verify", body: small, who: nobody, rate: reads, do: (*call).redeemToken, html: true},
	}
}

func aliasRoutes(paste web.BodyLimit) []route {
	none, small := web.NoBody, web.FixedLimit(smallMax)
	const get, post, put, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete
	const reads, writes, asks = limits.RateReads, limits.RateWrites, limits.RateKeyRequests
	return []route{
		{method: post, pattern: "/", body: paste, who: anyone, rate: writes, do: (*call).createAtRoot, html: true},
		{method: post, pattern: "/upload", body: paste, who: anyone, rate: writes, do: (*call).createPaste, html: true},
		{method: put, pattern: "/", body: paste, who: anyone, rate: writes, do: (*call).createPasteFromPut},
		{method: put, pattern: "/:id", body: paste, who: anyone, rate: writes, do: (*call).createPasteFromPut},
		{method: post, pattern: "/documents", body: paste, who: anyone, rate: writes, do: (*call).createHastebinDocument},
		{method: get, pattern: "/share/:id", body: none, who: reader, rate: reads, do: (*call).readPaste, html: true}, // the link that hastebin's client shows
		{method: get, pattern: "/pastes", body: none, who: keyOnly, rate: reads, do: (*call).listPastes, page: "/dashboard/files"},
		{method: del, pattern: "/delete/:id", body: none, who: anyone, rate: writes, do: (*call).deletePasteOrLink},
		{method: post, pattern: "/delete/:id", body: none, who: anyone, rate: writes, do: (*call).deletePasteOrLink, html: true},
		{method: del, pattern: "/:id", body: none, who: anyone, rate: writes, do: (*call).deletePasteOrLink},
		{method: get, pattern: "/u/:id/:key", body: none, who: anyone, rate: reads, do: (*call).serveDeleteConfirmation, html: true},
		{method: del, pattern: "/u/:id/:key", body: none, who: anyone, rate: writes, do: (*call).deletePasteOrLink},
		{method: post, pattern: "/u/:id/:key", body: none, who: anyone, rate: writes, do: (*call).deletePasteOrLink, html: true},
		{method: post, pattern: "/url", body: small, who: keyOnly, rate: writes, do: (*call).shorten},
		{method: post, pattern: "/shorten", body: small, who: keyOnly, rate: writes, do: (*call).shorten},
		{method: get, pattern: "/urls", body: none, who: keyOnly, rate: reads, do: (*call).listLinks, page: "/dashboard/links"},
		{method: get, pattern: "/url/:id/stats", body: none, who: keyOnly, rate: reads, do: (*call).serveLinkStats, html: true},
		{method: put, pattern: "/url/:id/expire", body: small, who: anyone, rate: writes, do: (*call).setLinkExpiry},
		{method: post, pattern: "/api-key", body: small, who: nobody, rate: asks, do: (*call).requestKey},
	}
}
