package web

import (
	"net/http"
	"strings"
)

// Place is where users' content is served. It decides how much a browser may load for an HTML page.
type Place uint8

// The places of users' content.
const (
	// OnSite is the host of the site's own pages. Uploaded pages get no styles there, so they can't look like the site's.
	OnSite Place = iota
	// InPaste is like OnSite, but pages keep their inline styles. Paste69 sends HTML only if the operator allows it.
	InPaste
	// OnS3Port is the port that serves only S3. Pages may load styles, images, fonts and media from it. They still run
	// no scripts, because all ports of a host share its cookies.
	OnS3Port
	// OnWebsite is a bucket's own host below the S3 domain. It is a separate origin, so its owner's pages need no policy.
	OnWebsite
)

// The policies of users' content. None allows scripts or forms. All responses share these values, which saves an
// allocation for each of them, so they must not be modified.
var (
	plainPolicy  = []string{"default-src 'none'; sandbox"}
	styledPolicy = []string{"default-src 'none'; img-src data:; style-src 'unsafe-inline'; sandbox"}
	pagePolicy   = []string{"default-src 'none'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; font-src 'self' data:; media-src 'self'; sandbox"}
	// A browser's player requests the file again with CORS, which fails from the opaque origin of a full sandbox.
	mediaPolicy = []string{"default-src 'none'; media-src 'self'; sandbox allow-same-origin"}
)

// SetContentPolicy sets the Content-Security-Policy of a response with users' content. It chooses the policy by the
// Content-Type in h, so call it after that header has its final value. No other code writes such a policy.
func SetContentPolicy(h http.Header, at Place) {
	mediaType, known := sentMediaType(h)
	isPage := mediaType == "text/html" || mediaType == "application/xhtml+xml" || mediaType == svgType
	policy := plainPolicy
	switch {
	case at == OnWebsite && !isTypeList(h):
		return
	case known && isPlayable(mediaType):
		policy = mediaPolicy
	case known && isPage && at == OnS3Port:
		policy = pagePolicy
	case at == InPaste, known && (mediaType == svgType || mediaType == "application/pdf"): // PDF viewers use inline styles
		policy = styledPolicy
	}
	h["Content-Security-Policy"] = policy
}

const svgType = "image/svg+xml"

// IsImageOrMedia reports whether the Content-Type in h is that of a raster image, audio or video. Browsers show such
// content without any text or links of its own.
func IsImageOrMedia(h http.Header) bool {
	mediaType, known := sentMediaType(h)
	return known && (isPlayable(mediaType) || strings.HasPrefix(mediaType, "image/") && !isXML(mediaType))
}

// sentMediaType returns the media type that browsers take from a response's headers. `known` is false if it is missing,
// malformed or ambiguous.
func sentMediaType(h http.Header) (mediaType string, known bool) {
	mediaType, known = MediaType(h.Get("Content-Type"))
	return mediaType, known && !isTypeList(h)
}

// isTypeList reports whether a response names several types, as in "image/png,text/html". Browsers use the last one,
// but an upload may have been checked by the first. A comma alone makes no list: "video/webm;codecs=vp8,opus" is common.
func isTypeList(h http.Header) bool {
	_, rest, _ := strings.Cut(h.Get("Content-Type"), ",")
	return len(h["Content-Type"]) > 1 || strings.Contains(rest, "/")
}

// isPlayable reports whether browsers open a media type in their player.
func isPlayable(mediaType string) bool {
	switch mediaType {
	case "application/ogg", "application/vnd.apple.mpegurl", "application/x-mpegurl":
		return true
	}
	return (strings.HasPrefix(mediaType, "audio/") || strings.HasPrefix(mediaType, "video/")) && !isXML(mediaType)
}

// isXML reports whether a browser may render a media type as an XML document, whatever precedes the slash.
func isXML(mediaType string) bool { return strings.HasSuffix(mediaType, "+xml") }
