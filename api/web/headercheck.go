package web

import (
	"encoding/base64"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// HeaderRule is a row of the table of request headers.
type HeaderRule struct {
	Names     []string   // one that ends with * is a prefix, for the headers that no other rule names
	Decisions []Decision // the first that fits a request counts; the last fits all
	Reads     bool       // S3 also checks it on reads
}

// Verdict is what a write does with a header.
type Verdict string

// The verdicts.
const (
	Applied  Verdict = "applied"
	Rejected Verdict = "rejected"
	Harmless Verdict = "harmless"
)

// Decision is the verdict on a header for some requests.
type Decision struct {
	On      []string // APIs, S3 operations, methods, route patterns, or "METHOD PATTERN"; empty: all
	When    string   // describes a further restriction; "": none
	Verdict Verdict
	Text    string // what the header does, why it is harmless, or what a client should do instead

	test func(w write, value string) bool
}

// write is a request, and where it goes.
type write struct {
	*http.Request

	api, route string
	name       string // of the header that is being decided
}

var rulesByName, rulesByPrefix = indexHeaderRules()

func indexHeaderRules() (byName, byPrefix map[string]HeaderRule) {
	byName, byPrefix = map[string]HeaderRule{}, map[string]HeaderRule{}
	for _, r := range HeaderRules() {
		for _, name := range r.Names {
			if prefix, ok := strings.CutSuffix(name, "*"); ok {
				byPrefix[http.CanonicalHeaderKey(prefix)] = r
			} else {
				byName[http.CanonicalHeaderKey(name)] = r
			}
		}
	}
	return byName, byPrefix
}

// findHeaderRule returns the rule for a header's canonical name, or one without decisions.
func findHeaderRule(name string) HeaderRule {
	if r, found := rulesByName[name]; found || !strings.HasPrefix(name, "X-") {
		return r
	}
	for prefix, r := range rulesByPrefix { // no prefix begins with another
		if strings.HasPrefix(name, prefix) {
			return r
		}
	}
	return HeaderRule{}
}

func isRead(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
}

// DecideHeader returns the decision on one of a request's headers. It is zero if the header is empty or the table has
// no rule for it. `route` is a route's pattern or the name of an S3 operation.
func DecideHeader(r *http.Request, api, route, name string) Decision {
	w := write{r, api, route, http.CanonicalHeaderKey(name)}
	found := findHeaderRule(w.name)
	if found.Decisions == nil || isRead(r) && (api != APIS3 || !found.Reads) {
		return Decision{}
	}
	values := r.Header[w.name]
	if w.name == "Trailer" { // net/http moves it
		values = slices.AppendSeq(slices.Clone(values), maps.Keys(r.Trailer))
	}
	if strings.Join(values, "") == "" {
		return Decision{}
	}
	for _, d := range found.Decisions {
		if (d.On == nil || slices.ContainsFunc(d.On, w.isIn)) && (d.test == nil || d.test(w, strings.Join(values, ","))) {
			return d
		}
	}
	return Decision{}
}

func (w write) isIn(scope string) bool {
	method, pattern, _ := strings.Cut(scope, " ")
	return scope == w.api || scope == w.route || method == w.Method && (pattern == "" || pattern == w.route)
}

// CheckHeaders returns KindInvalid (invalid_header) if the table rejects one of a request's headers. Otherwise it makes
// r.Body fail unless the body has the digests that the headers state. Every write must pass through it before any work.
func CheckHeaders(r *http.Request, api, route string) error {
	var first string // by name, so that the same request always gets the same error
	var advice string
	check := func(name string) {
		if d := DecideHeader(r, api, route, name); d.Verdict == Rejected && (first == "" || name < first) {
			first, advice = name, d.Text
		}
	}
	for name := range r.Header {
		check(name)
	}
	if r.Trailer != nil {
		check("Trailer")
	}
	switch {
	case first != "":
		return headerError(errcode.InvalidHeader, first, advice)
	case isRead(r):
		return nil
	}
	return verifyBody(write{Request: r, api: api, route: route})
}

func headerError(code, name, advice string) *storage.Error {
	if strings.HasPrefix(name, "X-Amz-") {
		name = strings.ToLower(name)
	}
	e := storage.Invalid("web.headerError", code, name, advice)
	e.Text = "Cannot accept the header " + name + ". " + advice
	return e
}

// The tests of [Decision.When].

func valueIs(accepted ...string) func(write, string) bool {
	return func(_ write, value string) bool { return slices.Contains(accepted, strings.ToLower(value)) }
}

func isOwnMethod(w write, value string) bool { return strings.EqualFold(value, w.Method) }

// isPageForm reports whether an upload to the dashboard comes from a form. The page's script names each object in the query.
func isPageForm(w write, _ string) bool { return !w.URL.Query().Has("key") }

func hasIfMatch(w write, _ string) bool { return w.Header.Get("If-Match") != "" }

// mayCreateItem reports whether the request makes a new item, or at least names no item to be changed.
func mayCreateItem(w write, _ string) bool {
	if w.Method == http.MethodPost {
		_, action, _ := strings.Cut(w.route, "_") // PasteWizard names the item in the body
		return !strings.Contains(w.route, "/:") && !slices.Contains([]string{"edit.php", "delete.php", "revoke.php"}, action)
	}
	return w.route == "CreateBucket" || w.api == "paste69" && w.Method == http.MethodPut && strings.Count(w.route, "/") == 1
}

func isNotStar(_ write, value string) bool { return value != "*" }

// requiresExistingItem is false for a PUT of the admin API, and of a bucket's configuration, which may create its item.
func requiresExistingItem(w write, value string) bool {
	upserts := w.Method == http.MethodPut && w.api != "jsonbin" && w.api != "paste69"
	return value == "*" && !upserts && !mayCreateItem(w, value)
}

func announcesDigest(_ write, value string) bool {
	return slices.ContainsFunc(strings.Split(value, ","), func(name string) bool {
		return slices.Contains(digestHeaders, http.CanonicalHeaderKey(strings.TrimSpace(name)))
	})
}

func isChecksumOfNoBody(w write, value string) bool {
	return slices.Contains([]string{"CopyObject", "UploadPartCopy", "CreateMultipartUpload"}, w.route) && IsChecksumOfNothing(w.name, value)
}

// IsChecksumOfNothing reports whether a header is an x-amz-checksum- header with the checksum of an empty body.
func IsChecksumOfNothing(name, value string) bool {
	algorithm, ok := strings.CutPrefix(strings.ToLower(name), "x-amz-checksum-")
	create := objects.Hashes[algorithm]
	return ok && create != nil && value == base64.StdEncoding.EncodeToString(create().Sum(nil))
}

// isWrapped reports whether the body holds the file in a form, or compressed, so that their sizes differ.
func (w write) isWrapped() bool {
	mediaType, _ := MediaType(w.Header.Get("Content-Type"))
	return w.route == RouteS3Form || w.api != APIS3 && (mediaType == "multipart/form-data" || strings.Contains(w.Header.Get("Content-Encoding"), "gzip"))
}

// size returns the size of the body without S3's framing, or -1 if it is not known in advance.
func (w write) size() int64 {
	if size, err := strconv.ParseInt(w.Header.Get("X-Amz-Decoded-Content-Length"), 10, 64); err == nil && w.api == APIS3 {
		return size
	}
	return w.ContentLength
}

func isBodySize(w write, value string) bool { return value == strconv.FormatInt(w.size(), 10) }

// isWholeRange reports whether a Content-Range covers a whole file, and the body can be that file.
func isWholeRange(w write, value string) bool {
	total, whole := parseWholeRange(value)
	return whole && (w.size() == total || w.size() < 0 || w.isWrapped())
}

// isPlaceOfPart reports whether a Content-Range has the size of the body, and begins where the part can begin in its
// object. Some uploaders send that. A resumed part begins within the part instead.
func isPlaceOfPart(w write, value string) bool {
	span, _ := cutContentRange(value)
	from, to, _ := strings.Cut(span, "-")
	first, hasFirst := ParseUint(from, 1<<62)
	last, hasLast := ParseUint(to, 1<<62)
	number, hasNumber := ParseUint(w.URL.Query().Get("partNumber"), 1<<20)
	return hasFirst && hasLast && hasNumber && last-first+1 == w.size() && (first == 0) == (number == 1) && first >= (number-1)*objects.PartBytesMin
}

// cutContentRange returns the two halves of "bytes FIRST-LAST/TOTAL".
func cutContentRange(value string) (span, total string) {
	span, total, _ = strings.Cut(strings.TrimLeft(strings.TrimPrefix(strings.ToLower(value), "bytes"), " ="), "/")
	return span, total
}

// parseWholeRange returns the total size in a Content-Range, and whether the range covers all of it.
func parseWholeRange(value string) (total int64, whole bool) {
	span, size := cutContentRange(value)
	total, ok := ParseUint(size, 1<<62)
	return total, ok && (span == "0-"+strconv.FormatInt(total-1, 10) || total == 0 && (span == "*" || span == "0-0"))
}
