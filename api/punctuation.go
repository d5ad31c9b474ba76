package api

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"ringbin/api/s3"
	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// linkParameters are the query parameters that end the links which people share. None has a value with punctuation,
// unlike a password.
var linkParameters = []string{"view", "raw", "download", "hash", "meta"}

// withoutPunctuation returns the request for a link without the punctuation that was copied from the sentence around it.
// It changes only reads of pastes, short links, notes, bins and content. The key of an S3 object may end in any character.
func (rt *root) withoutPunctuation(r *http.Request) *http.Request {
	if !isGetOrHead(r) || s3.IsSigned(r) {
		return r
	}
	path, query := web.TrimPunctuation(r.URL.Path), trimQueryPunctuation(r.URL.RawQuery)
	if path == r.URL.Path && query == r.URL.RawQuery || strings.Contains(strings.ToUpper(r.URL.RawPath), "%2F") {
		return r
	}
	trimmed, u := r.WithContext(r.Context()), *r.URL
	u.Path, u.RawPath, u.RawQuery = path, "", query
	trimmed.URL = &u
	if _, object := rt.kindsNamed(r); object {
		return r
	}
	if item, object := rt.kindsNamed(trimmed); !item || object {
		return r
	}
	return trimmed
}

// kindsNamed reports whether a request names an item, and whether it names an S3 object.
func (rt *root) kindsNamed(r *http.Request) (item, object bool) {
	d := rt.dialectFor(r)
	if d.names == nil {
		return false, false
	}
	named, _ := d.names(r)
	item = slices.ContainsFunc(named.Items, func(i meta.Item) bool {
		_, err := storage.ParseCID(i.ID)
		return i.Kind != meta.ItemContent || err == nil // the error for a malformed CID describes what the client sent
	})
	return item, len(named.Objects) > 0
}

// trimQueryPunctuation removes the punctuation after the last parameter of a query, if that is one of linkParameters.
func trimQueryPunctuation(query string) string {
	start := strings.LastIndexByte(query, '&') + 1
	last, err := url.QueryUnescape(query[start:])
	trimmed := web.TrimPunctuation(last)
	name, value, _ := strings.Cut(trimmed, "=")
	isWord := !strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	if err != nil || trimmed == last || !isWord || !slices.Contains(linkParameters, name) {
		return query
	}
	return query[:start] + trimmed
}
