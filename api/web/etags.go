package web

import (
	"net/http"
	"slices"
	"strings"
)

// ETag is one entry of a header such as If-Match.
type ETag struct {
	Text string // without quotes and W/; empty if the entry was
	Star bool   // the entry is * without quotes
}

// ParseETags splits the values of a header into its entries. It accepts ETags without quotes, which S3 clients send. Unlike
// RFC 9110, it does not tell weak ETags from strong ones: proxies that compress a response weaken its ETag, although it
// still names exactly one state of the item.
func ParseETags(values ...string) (tags []ETag) {
	list := strings.Join(values, ",")
	if list == "" {
		return nil
	}
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		tags = append(tags, ETag{Text: strings.Trim(strings.TrimPrefix(entry, "W/"), `"`), Star: entry == "*"})
	}
	return tags
}

// compressionSuffixes are what Apache and Caddy append to the ETag of a response that they compress.
var compressionSuffixes = []string{"-gzip", "-br", "-zstd", "-deflate"}

// Originals returns the ETags that the server may have sent for t. A suffix may also be a part of the original.
func (t ETag) Originals() []string {
	for _, suffix := range compressionSuffixes {
		if original, found := strings.CutSuffix(t.Text, suffix); found && original != "" {
			return []string{t.Text, original}
		}
	}
	return []string{t.Text}
}

// MatchesETag reports whether the values of a header have * or an item's own ETag, which may be given with or without quotes.
func MatchesETag(values []string, own string) bool {
	own = strings.Trim(strings.TrimPrefix(own, "W/"), `"`)
	return slices.ContainsFunc(ParseETags(values...), func(t ETag) bool { return t.Star || own != "" && slices.Contains(t.Originals(), own) })
}

// withResolvedETags returns r with lists of ETags that http.ServeContent decides as [MatchesETag] does. If-Range stays as
// it is, because a range of compressed bytes does not continue with uncompressed ones.
func withResolvedETags(r *http.Request, own string) *http.Request {
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if MatchesETag(r.Header[name], own) {
			r = r.Clone(r.Context())
			r.Header.Set(name, "*")
		}
	}
	return r
}
