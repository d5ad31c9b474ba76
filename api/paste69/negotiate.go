package paste69

import (
	"net/http"
	"slices"

	"ringbin/api/site"
	"ringbin/api/web"
)

// form is the kind of answer to a request for a paste.
type form uint8

const (
	formBytes form = iota
	formMetadata
	formContent // metadata and the text
	formView
)

// contentType is the media type that a client puts in Accept to get a paste's metadata and text together as JSON.
const contentType = "application/vnd.0x45.paste+json"

// negotiateFormat returns the representation of a paste that a request asks for. The first rule that matches
// decides. If no rule matches, the response is the paste's bytes.
func negotiateFormat(r *http.Request) form {
	accepted := web.ParseAccept(r.Header)
	switch {
	case r.URL.Query().Has("raw"):
		return formBytes
	case acceptsType(accepted, contentType):
		return formContent
	case isBrowser(r):
		return formView
	case prefersJSON(accepted):
		return formMetadata
	}
	return formBytes
}

// wantsPreview reports whether to send a paste's HTML page to a chat app's link preview bot. Such bots accept any type,
// so they would normally get the raw content. But they can preview raw content only if it is an image, audio or video.
func wantsPreview(r *http.Request, mediaType string) bool {
	_, media := site.MediaKind(mediaType)
	return !media && isPreviewBot(r) && !r.URL.Query().Has("raw")
}

// wantsPlainLink reports whether the response to an upload is the link alone: Accept names text/plain, and
// neither JSON nor HTML.
func wantsPlainLink(r *http.Request) bool {
	accepted := web.ParseAccept(r.Header)
	return acceptsType(accepted, "text/plain") && !acceptsType(accepted, "application/json") && !isBrowser(r)
}

// isBrowser reports whether the Accept header names HTML explicitly, not only by a wildcard.
func isBrowser(r *http.Request) bool { return web.AcceptsHTML(r.Header) }

func acceptsType(accepted []web.MediaRange, mediaType string) bool {
	return slices.ContainsFunc(accepted, func(m web.MediaRange) bool { return m.Type == mediaType && m.Q > 0 })
}

// prefersJSON reports whether application/json alone has the highest q-value in Accept. A tie does
// not count, because some HTTP libraries list JSON beside other types in every request.
func prefersJSON(accepted []web.MediaRange) bool {
	best, count, isJSON := 0, 0, false
	for _, m := range accepted {
		switch {
		case m.Q > best:
			best, count, isJSON = m.Q, 1, m.Type == "application/json"
		case m.Q == best:
			count++
		}
	}
	return best > 0 && count == 1 && isJSON
}
