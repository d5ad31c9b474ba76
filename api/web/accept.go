package web

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// acceptMax limits how many ranges of an Accept header are read.
const acceptMax = 100

// MediaRange is one range of an Accept header: its type in lower case, without
// parameters, and its quality in thousandths.
type MediaRange struct {
	Type string
	Q    int
}

// ParseAccept returns the ranges of the Accept headers, in their order. It skips
// empty items.
func ParseAccept(h http.Header) []MediaRange {
	var all []MediaRange
	for item := range strings.SplitSeq(strings.Join(h.Values("Accept"), ","), ",") {
		mediaType, params, _ := strings.Cut(item, ";")
		mediaType = strings.ToLower(strings.TrimSpace(mediaType))
		if mediaType == "" {
			continue
		}
		if len(all) == acceptMax {
			break
		}
		all = append(all, MediaRange{mediaType, parseQValue(params)})
	}
	return all
}

// AcceptsHTML reports whether the client asks for a page, as a browser does when it follows a link.
func AcceptsHTML(h http.Header) bool {
	return slices.ContainsFunc(ParseAccept(h), func(m MediaRange) bool {
		return m.Q > 0 && (m.Type == "text/html" || m.Type == "application/xhtml+xml")
	})
}

// parseQValue returns the q parameter of an Accept entry, scaled to the range 0 to 1000. It returns 1000 if q is
// missing or not a number.
func parseQValue(params string) int {
	const whole = 1000
	for p := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(p, "=")
		if !strings.EqualFold(strings.TrimSpace(name), "q") {
			continue
		}
		q, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		if err != nil || q != q {
			return whole
		}
		return int(min(max(q, 0), 1)*whole + 0.5)
	}
	return whole
}

// AcceptsGzip reports whether the client accepts a response compressed with gzip.
func AcceptsGzip(h http.Header) bool {
	for item := range strings.SplitSeq(strings.Join(h.Values("Accept-Encoding"), ","), ",") {
		coding, params, _ := strings.Cut(item, ";")
		if strings.EqualFold(strings.TrimSpace(coding), "gzip") {
			return parseQValue(params) > 0
		}
	}
	return false
}
