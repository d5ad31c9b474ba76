package s3

import (
	"encoding/xml"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// This file implements CORS. A browser lets a page read another host's responses only if that host allows it,
// and usually asks first with a preflight (OPTIONS). The bucket's CORS rules decide what is allowed. For a
// bucket without rules, the setting cors_origins decides.

// codePageRefused is the code of the error for a preflight that no rule allows.
const codePageRefused = "page_refused"

// Limits of the rules of a bucket.
const (
	corsRulesMax = 100
	corsBytesMax = 16 << 10
)

// preflightHeadersMax is the number of request headers that a preflight may ask for. Each is compared with
// every pattern of the bucket's rules.
const preflightHeadersMax = 100

// corsRules are the CORS rules of a bucket. PUT and GET use the same XML.
type corsRules struct {
	XMLName   xml.Name   `xml:"CORSConfiguration"`
	Namespace string     `xml:"xmlns,attr,omitempty"`
	Rules     []CORSRule `xml:"CORSRule"`
}

// CORSRule defines which origins may send which cross-origin requests. Each origin and header may contain one
// wildcard (*), which matches any text.
type CORSRule struct {
	ID      string   `xml:",omitempty"`
	Origins []string `xml:"AllowedOrigin"`
	Methods []string `xml:"AllowedMethod"`
	Headers []string `xml:"AllowedHeader"`
	Exposed []string `xml:"ExposeHeader"` // headers of answers that the page can read
	MaxAge  string   `xml:"MaxAgeSeconds,omitempty"`
}

// CORSMethods are the methods that a rule can allow.
var CORSMethods = []string{get, put, post, del, head}

func (r *CORSRule) validate() error {
	twice := func(pattern string) bool { return strings.Count(pattern, "*") > 1 }
	_, badAge := strconv.ParseUint(r.MaxAge, 10, 31)
	switch {
	case len(r.ID) > ruleIDMax:
		return invalidArgumentError("ID", "must not exceed 255 bytes")
	case len(r.Origins) == 0 || slices.Contains(r.Origins, "") || slices.ContainsFunc(r.Origins, twice):
		return invalidArgumentError("AllowedOrigin", "must be there, as https://app.example, with at most one *")
	case len(r.Methods) == 0 || slices.ContainsFunc(r.Methods, func(m string) bool { return !slices.Contains(CORSMethods, m) }):
		return invalidArgumentError("AllowedMethod", "must be there, and be GET, PUT, POST, DELETE or HEAD")
	case slices.ContainsFunc(r.Headers, twice):
		return invalidArgumentError("AllowedHeader", "must have at most one *")
	case slices.ContainsFunc(r.Exposed, func(name string) bool { return !httpguts.ValidHeaderFieldName(name) || name == "*" }):
		return invalidArgumentError("ExposeHeader", "must be the name of a header")
	case r.MaxAge != "" && badAge != nil:
		return invalidArgumentError("MaxAgeSeconds", "must be a number of seconds")
	}
	return nil
}

// EncodeCORS validates a bucket's CORS rules, and returns the document that stores them.
func EncodeCORS(rules []CORSRule) ([]byte, error) {
	for _, r := range rules {
		if err := r.validate(); err != nil {
			return nil, err
		}
	}
	text, err := xml.Marshal(corsRules{Namespace: namespace, Rules: rules})
	if err != nil || len(rules) == 0 || len(rules) > corsRulesMax || len(text) > corsBytesMax {
		return nil, &storage.Error{Op: "s3.EncodeCORS", Kind: storage.KindInvalid, Code: errcode.InvalidXML, Text: "A bucket has 1 to 100 CORS rules, with at most 16 KiB", Err: err}
	}
	return text, nil
}

// DecodeCORS returns the rules in a document from [EncodeCORS]. An empty document has none.
func DecodeCORS(text []byte) ([]CORSRule, error) {
	if len(text) == 0 {
		return nil, nil
	}
	var all corsRules
	if err := xml.Unmarshal(text, &all); err != nil { //nolint:gosec // EncodeCORS wrote it, and it fills only this type
		return nil, storage.E("s3.DecodeCORS", storage.KindInternal, err)
	}
	return all.Rules, nil
}

func (c *call) putCORS() error {
	var in corsRules
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	text, err := EncodeCORS(in.Rules)
	if err != nil {
		return err
	}
	if err := c.s.Objects.SetText(c.r.Context(), c.caller, c.bucket, meta.TextCORS, text); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
}

func (c *call) getCORS() error {
	text, err := c.s.Objects.Text(c.r.Context(), c.caller, c.bucket, meta.TextCORS)
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return notConfiguredError("NoSuchCORSConfiguration")
	}
	sendXML(c.w, http.StatusOK, text)
	return nil
}

func (c *call) deleteCORS() error {
	if err := c.s.Objects.SetText(c.r.Context(), c.caller, c.bucket, meta.TextCORS, nil); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}

// findCORSRule returns the first rule that allows a request, or nil. `text` is the bucket's CORS configuration,
// and `headers` are the request headers that the page sets itself.
func findCORSRule(text []byte, origin, method string, headers []string) *CORSRule {
	rules, _ := DecodeCORS(text) // a damaged document allows nothing
	for _, r := range rules {
		allowed := slices.ContainsFunc(r.Origins, func(pattern string) bool { return matchesWildcard(pattern, origin) }) && slices.Contains(r.Methods, method)
		for i, pattern := range r.Headers {
			r.Headers[i] = strings.ToLower(pattern)
		}
		for _, name := range headers {
			allowed = allowed && slices.ContainsFunc(r.Headers, func(pattern string) bool { return matchesWildcard(pattern, name) })
		}
		if allowed && origin != "" {
			return &r
		}
	}
	return nil
}

// matchesWildcard reports whether a text fits a pattern with at most one asterisk.
func matchesWildcard(pattern, text string) bool {
	before, after, open := strings.Cut(pattern, "*")
	if !open {
		return pattern == text
	}
	return len(text) >= len(before)+len(after) && strings.HasPrefix(text, before) && strings.HasSuffix(text, after)
}

// setHeaders sets the CORS headers that let a web page from `origin` read the response. It never allows credentials
// that browsers add themselves, such as cookies.
func (r *CORSRule) setHeaders(h http.Header, origin string) {
	if slices.Contains(r.Origins, "*") {
		origin = "*"
	}
	h.Set("Access-Control-Allow-Origin", origin)
	if len(r.Exposed) > 0 {
		h.Set("Access-Control-Expose-Headers", strings.Join(r.Exposed, ", "))
	}
}

// requestedHeaders returns the names of the headers that a preflight asks for, in lower case.
func requestedHeaders(h http.Header) (names []string, err error) {
	for name := range strings.SplitSeq(strings.Join(h.Values("Access-Control-Request-Headers"), ","), ",") {
		if name = strings.ToLower(strings.TrimSpace(name)); name != "" {
			names = append(names, name)
		}
		if len(names) > preflightHeadersMax {
			return nil, invalidArgumentError("Access-Control-Request-Headers", "must name at most "+strconv.Itoa(preflightHeadersMax)+" headers")
		}
	}
	return names, nil
}

// servePreflight answers OPTIONS.
func (c *call) servePreflight() error {
	if err := c.rateLimitAnonymous(); err != nil {
		return err
	}
	headers, err := requestedHeaders(c.r.Header)
	if err != nil {
		return err
	}
	origin := c.r.Header.Get("Origin")
	if origin == "" {
		return invalidArgumentError("Origin", "must be the origin of the requesting page")
	}
	var text []byte
	if isBucketName(c.bucket) {
		if text, err = c.s.Objects.LatestCORS(c.r.Context(), c.bucket); err != nil {
			return err
		}
	}
	h := c.w.Header()
	if len(text) == 0 {
		if allowListedOrigin(h, c.r, c.s.Settings().CORSOrigins) {
			h.Set("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, DELETE")
			h.Set("Access-Control-Max-Age", "300")
			vary := h["Vary"]
			web.AllowRequestedHeaders(h, c.r)
			h["Vary"] = append(vary, h["Vary"]...)
		}
		return c.respondEmpty(http.StatusNoContent)
	}
	h.Set("Vary", "Origin, Access-Control-Request-Method, Access-Control-Request-Headers")
	rule := findCORSRule(text, origin, c.r.Header.Get("Access-Control-Request-Method"), headers)
	if rule == nil {
		return &storage.Error{Op: "s3.servePreflight", Kind: storage.KindForbidden, Code: codePageRefused}
	}
	rule.setHeaders(h, origin)
	h.Set("Access-Control-Allow-Methods", strings.Join(rule.Methods, ", "))
	if len(headers) > 0 {
		h.Set("Access-Control-Allow-Headers", strings.Join(headers, ", "))
	}
	if rule.MaxAge != "" {
		h.Set("Access-Control-Max-Age", rule.MaxAge)
	}
	return c.respondEmpty(http.StatusOK)
}

// allowListedOrigin sets the CORS headers if the request's origin is in the operator's list, and reports whether it is.
func allowListedOrigin(h http.Header, r *http.Request, origins []string) bool {
	allowed := web.AllowOrigin(h, r, origins)
	if allowed {
		h.Set("Access-Control-Expose-Headers", "*") // requests are signed, so browsers add no credentials
	}
	return allowed
}

// pageWriter adds CORS headers to a response, including an error response, and respells header names.
// It delays looking up the bucket's
// CORS rules until the status is written. By then the handler has waited for this node's copy of the metadata to
// be up to date, so the rules are not stale.
type pageWriter struct {
	http.ResponseWriter

	s      Services
	r      *http.Request // as the client sent it
	bucket string
	begun  bool
}

// WriteHeader implements http.ResponseWriter.
func (w *pageWriter) WriteHeader(status int) {
	if !w.begun && status >= http.StatusOK {
		w.begun = true
		w.setCORSHeaders()
		applyMinIOHeaderCase(w.Header())
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *pageWriter) Write(p []byte) (int, error) {
	if !w.begun {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap is for http.ResponseController.
func (w *pageWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *pageWriter) setCORSHeaders() {
	var text []byte
	if isBucketName(w.bucket) {
		text, _ = w.s.Objects.CORS(w.bucket) // the operation itself reports a broken disk
	}
	if len(text) == 0 {
		allowListedOrigin(w.Header(), w.r, w.s.Settings().CORSOrigins)
		return
	}
	w.Header().Add("Vary", "Origin") // even without Origin: a script may later fetch an image that the browser cached
	origin := w.r.Header.Get("Origin")
	if origin == "" {
		return
	}
	if rule := findCORSRule(text, origin, w.r.Method, nil); rule != nil {
		rule.setHeaders(w.Header(), origin)
	}
}
