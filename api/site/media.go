package site

import (
	"slices"
	"strings"
)

// embedded lists the image, audio and video types that current browsers support natively. Other types, such as
// the HEIC photos of phones, would appear as a broken picture.
var embedded = []string{
	"image/apng", "image/avif", "image/bmp", "image/gif", "image/jpeg", "image/png", "image/svg+xml", "image/vnd.mozilla.apng", "image/webp", "image/x-icon",
	"audio/aac", "audio/flac", "audio/mp4", "audio/mpeg", "audio/ogg", "audio/wav", "audio/webm", "audio/x-m4a",
	"video/mp4", "video/ogg", "video/quicktime", "video/webm", "video/x-m4v", "video/x-matroska",
}

// MediaKind returns the top-level type of mediaType, such as "image", and reports whether pages can
// embed that media type as an image, audio or video. Some embeddable types, such as SVG, are also text.
func MediaKind(mediaType string) (kind string, media bool) {
	kind, _, _ = strings.Cut(mediaType, "/")
	return kind, slices.Contains(embedded, mediaType)
}
