package chaos

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"path"
	"regexp"
	"strings"

	"ringbin/node/service/transfer"
	"ringbin/storage"
)

// route describes the requests that make one kind of write. At most one of creates, updates and pays is set.
type route struct {
	request *regexp.Regexp // matches the method, a space and the path
	creates transfer.Kind
	updates transfer.Kind
	pays    string // the type of the ledger entry
	resumes bool   // all requests for one path belong to one resumable upload
}

// routes are the writes whose effect the journal records.
var routes = []route{
	{request: regexp.MustCompile(`^POST /api/content$`), pays: UploadPayment},
	{request: regexp.MustCompile(`^POST /api/content/[^/]+/extend$`), pays: Extension},
	{request: regexp.MustCompile(`^(PATCH|POST|GET|HEAD) /api/uploads/[^/]+$`), pays: UploadPayment, resumes: true},
	{request: regexp.MustCompile(`^(POST /(p|upload|documents)?|PUT /[^/]*)$`), creates: transfer.Paste},
	{request: regexp.MustCompile(`^POST /(u|url|shorten)$`), creates: transfer.Link},
	{request: regexp.MustCompile(`^POST /api/v1/paste_create\.php$`), creates: transfer.Note},
	{request: regexp.MustCompile(`^POST /v3/(xl/)?b$`), creates: transfer.Bin},
	{request: regexp.MustCompile(`^(PUT|PATCH) /v3/b/[^/]+$`), updates: transfer.Bin},
}

// removal matches the requests that delete what they name, or change its expiry.
var removal = regexp.MustCompile(`^(DELETE /|POST /(delete|p|u)/[^/]+/|POST /delete/|PUT /.*/expir[ey]$|POST /api/v1/paste_delete\.php$)`)

// describe returns a request's method and path, without a trailing slash.
func describe(r *http.Request) string { return r.Method + " " + path.Clean("/"+r.URL.Path) }

func findRoute(request string) (route, bool) {
	for _, rt := range routes {
		if rt.request.MatchString(request) {
			return rt, true
		}
	}
	return route{}, false
}

func isRead(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
}

// isRetriable reports whether a request is a write that its client can repeat until it has a result.
func isRetriable(r *http.Request) bool { return !isRead(r) && r.Header.Get("Idempotency-Key") != "" }

// isDecidedBy reports whether a client that has received a response need not continue. A resumable upload continues after
// a successful piece, and after a 409 for a wrong offset.
func (rt route) isDecidedBy(status int, body []byte, result effect) bool {
	if !rt.resumes {
		return IsFinal(status, body)
	}
	isRefused := status >= http.StatusBadRequest && status != http.StatusConflict && IsFinal(status, body)
	return isRefused || result != effect{}
}

// item identifies a paste, link, note or bin.
type item struct {
	kind transfer.Kind
	id   string
}

func (it item) String() string {
	if it.kind == transfer.Note {
		return "PasteWizard paste " + it.id
	}
	return string(it.kind) + " " + it.id
}

// effect is what a successful response reports. Its route determines which field is set.
type effect struct {
	created, updated item
	paid             Charge
}

// parseEffect returns the zero effect for a response that names nothing, such as that of an S3 request with a similar path.
func (rt route) parseEffect(header http.Header, body []byte) effect {
	var fields struct {
		Data, Metadata struct{ ID, ParentID string }
		Hash, Key      string
		CID            storage.CID
		Cents          int64 `json:"cost_cents"`
	}
	_ = json.Unmarshal(body, &fields) // Paste69 also responds with plain text

	id := cmp.Or(fields.Data.ID, fields.Metadata.ID, fields.Metadata.ParentID, fields.Hash, fields.Key)
	if header.Get("X-Url-Delete") != "" && id == "" { // the body is the paste's URL
		id, _, _ = strings.Cut(path.Base(string(bytes.TrimSpace(body))), ".")
	}

	switch finished := header.Get("X-Content-Hash"); {
	case rt.resumes && finished != "": // tus clients never learn the cost
		return effect{paid: Charge{Type: rt.pays, CID: finished}}
	case rt.resumes:
	case rt.pays != "" && fields.CID != storage.CID{}:
		return effect{paid: Charge{Type: rt.pays, CID: fields.CID.String(), Cents: fields.Cents}}
	case rt.creates != "" && id != "":
		return effect{created: item{rt.creates, id}}
	case rt.updates != "" && id != "":
		return effect{updated: item{rt.updates, id}}
	}
	return effect{}
}

// IsFinal reports whether a response decides its request. Three kinds do not: 5xx, 429, and a 409 because an attempt with
// the same Idempotency-Key is still running.
func IsFinal(status int, body []byte) bool {
	busy := status == http.StatusConflict && inProgress.Match(body)
	return status < http.StatusInternalServerError && status != http.StatusTooManyRequests && !busy
}

var inProgress = regexp.MustCompile(`in[_ ]progress`)
