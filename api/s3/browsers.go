package s3

import (
	"net/http"
	"path"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node/httpserver"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// Anonymous clients read public objects at HOST/BUCKET/KEY, and at BUCKET.DOMAIN/KEY if the S3 API has its own
// domain (--s3-domain). At BUCKET.DOMAIN each bucket is a separate browser origin, so HTML pages in it work as on
// any web server. At all other hosts, objects are sandboxed, so that browsers run no scripts in them.

// setBrowserHeaders sets the headers that decide what a browser does with an object. h must have the object's final
// Content-Type and Content-Disposition.
func (c *call) setBrowserHeaders(h http.Header) {
	at := c.place()
	web.SetContentPolicy(h, at)
	switch {
	case at == web.OnS3Port && c.sign == nil && isFont(h, c.key):
		// Browsers request fonts with CORS, and a sandboxed page has the origin "null".
		h.Add("Vary", "Origin")
		if c.r.Header.Get("Origin") == "null" {
			h.Set("Access-Control-Allow-Origin", "null")
		}
	case c.couldPassForSite():
		// No cache may give a browser the response to a signed request, or give an object to a page that asks for
		// the site's style sheet.
		h.Add("Vary", "Authorization, Accept")
		if c.sign == nil || c.sign.presigned { // a link can't set Authorization, and S3 clients need the stored headers
			preventRendering(h, c.r)
		}
	}
}

// place returns where the request's object is served.
func (c *call) place() web.Place {
	switch {
	case c.ownHost && !c.hasForeignOverrides():
		return web.OnWebsite
	case !c.ownHost && httpserver.OnS3Port(c.r.Context()):
		return web.OnS3Port
	}
	return web.OnSite
}

// hasForeignOverrides reports whether another account than the bucket's owner chose the response's headers. Any
// account can sign such a link to a public object.
func (c *call) hasForeignOverrides() bool {
	for name := range c.query {
		if strings.HasPrefix(name, "response-") {
			owner, err := c.s.Objects.Owner(c.r.Context(), c.caller, c.bucket)
			return err != nil || owner != c.caller.Account
		}
	}
	return false
}

// isAtSiteAddress reports whether the request came to the port and host of the site's own pages.
func (c *call) isAtSiteAddress() bool {
	_, atDomain := objects.BucketFromHost(c.r.Host, c.s.Config().S3Domain)
	return !atDomain && !httpserver.OnS3Port(c.r.Context())
}

// couldPassForSite reports whether a visitor could take the request's URL for one of the site's own pages. An
// operator who confines public objects wants no uploaded page at the site's address, not even behind a presigned URL.
func (c *call) couldPassForSite() bool {
	return c.isAtSiteAddress() && (c.s.Settings().S3.ConfinePublicObjects || c.s.IsSiteSegment != nil && c.s.IsSiteSegment(c.bucket))
}

// checkConfinement refuses an anonymous request at the site's address, if the operator has confined public objects.
func (c *call) checkConfinement() error {
	if !c.s.Settings().S3.ConfinePublicObjects || !c.isAtSiteAddress() {
		return nil
	}
	next := "use one of them, or sign the request"
	if cfg := c.s.Config(); cfg.S3 == "" && cfg.S3Domain == "" {
		next = "this node has neither, so sign the request, or ask the operator to start it with --s3 or --s3-domain"
	}
	return authError(storage.KindForbidden, codeUnsigned,
		"The setting s3.confine_public_objects allows anonymous access only on the S3 port and at the S3 domain: "+next)
}

// preventRendering makes browsers save an object instead of showing it, unless it is an image or media. The object
// keeps its type, so other pages can still embed it.
func preventRendering(h http.Header, r *http.Request) {
	kind, params, hasParams := strings.Cut(h.Get("Content-Disposition"), ";")
	switch {
	case web.IsImageOrMedia(h):
		// A 304 updates a cached response's disposition, but not its type, which may have been text/html then.
		conditional := r.Header.Get("If-None-Match") != "" || r.Header.Get("If-Modified-Since") != ""
		if conditional && !strings.EqualFold(strings.TrimSpace(kind), "attachment") {
			h.Del("Content-Disposition")
		}
	case hasParams && !strings.Contains(params, ","): // keep the file name; a comma could begin a second disposition
		h.Set("Content-Disposition", "attachment;"+params)
	default:
		h.Set("Content-Disposition", "attachment")
	}
}

// isFont reports whether an object is a font. Many clients upload fonts without their type, so the name counts too.
func isFont(h http.Header, key string) bool {
	mediaType, _ := web.MediaType(h.Get("Content-Type"))
	return hasAnyPrefix(mediaType, []string{"font/", "application/font-", "application/x-font-"}) ||
		slices.Contains([]string{".woff", ".woff2", ".ttf", ".otf"}, strings.ToLower(path.Ext(key)))
}

// forbidSharedCaches keeps a proxy from serving a response to clients that do not meet the conditions of a policy. S3
// clients get the stored header, which they copy with the object; their responses vary by Authorization.
func (c *call) forbidSharedCaches(h http.Header) {
	if c.r.Header["Authorization"] != nil {
		return
	}
	directives := []string{"private"}
	for directive := range strings.SplitSeq(h.Get("Cache-Control"), ",") {
		directive = strings.ToLower(strings.TrimSpace(directive))
		if directive != "" && !hasAnyPrefix(directive, []string{"public", "private", "s-maxage"}) {
			directives = append(directives, directive)
		}
	}
	h.Set("Cache-Control", strings.Join(directives, ", "))
}
