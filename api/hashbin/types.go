package hashbin

import (
	"cmp"
	"strings"

	"ringbin/api/web"
	"ringbin/api/web/fields"
)

// extensionMax is the maximum length in bytes of the file extension in a content URL, /<CID>.<extension>.
const extensionMax = 16

// typeLists lists the known file extensions. Each string is a media type followed by its extensions.
var typeLists = []string{
	"text/plain txt log", "text/html html htm", "text/css css", "text/csv csv", "text/markdown md", "text/javascript js mjs",
	"application/json json map", "application/xml xml", "application/yaml yaml yml", "application/toml toml",
	"application/wasm wasm", "application/pdf pdf", "application/epub+zip epub", "application/rtf rtf",
	"application/octet-stream bin",
	"application/zip zip", "application/gzip gz tgz", "application/zstd zst", "application/x-tar tar",
	"application/x-xz xz", "application/x-bzip2 bz2", "application/x-7z-compressed 7z",
	"image/png png", "image/jpeg jpg jpeg", "image/gif gif", "image/webp webp", "image/avif avif",
	"image/svg+xml svg", "image/bmp bmp", "image/tiff tif tiff", "image/vnd.microsoft.icon ico",
	"audio/mpeg mp3", "audio/wav wav", "audio/ogg ogg oga opus", "audio/flac flac", "audio/mp4 m4a",
	"video/mp4 mp4 m4v", "video/webm webm", "video/ogg ogv", "video/quicktime mov", "video/x-matroska mkv",
	"font/woff woff", "font/woff2 woff2", "font/ttf ttf", "font/otf otf",
}

var typesByExtension = func() map[string]string {
	m := map[string]string{}
	for _, list := range typeLists {
		words := strings.Fields(list)
		for _, ext := range words[1:] {
			m[ext] = words[0]
		}
	}
	return m
}()

// contentTypeForExtension returns the content type for an extension, whose case is ignored, and rawType for an unknown
// one. An extension says nothing about the charset, so text keeps that of its stored type, and is otherwise UTF-8.
func contentTypeForExtension(ext, stored string) string {
	mediaType := cmp.Or(typesByExtension[strings.ToLower(ext)], rawType)
	if !strings.HasPrefix(mediaType, "text/") {
		return mediaType
	}
	return mediaType + "; charset=" + cmp.Or(fields.Charset(stored), "utf-8")
}

// isExtension reports whether s has the form of an extension: 1 to 16 letters and
// digits.
func isExtension(s string) bool {
	return s != "" && len(s) <= extensionMax && strings.Trim(s, web.Alphanumeric) == ""
}
