package hashbin

import (
	"cmp"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// retentionMax is the longest retention in days. A retention must also be a multiple
// of 30, so 36,480 is the longest that clients can ask for.
const retentionMax = 36_500

// rawType is the media type of content whose type is unknown.
const rawType = "application/octet-stream"

// upload stores content. It accepts two request formats: the one in HashBin's documentation, and the one that clients
// of the original HashBin service really send. A multipart form, or retention_months in the query, selects the second
// format. So does the lack of both X-Content-Hash and X-Retention-Days, if the setting hashbin.plain_uploads is on.
func (d *dialect) upload(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	if err := fields.RejectProtections(r); err != nil {
		return err
	}
	if r.URL.Query().Has(reuseName) {
		return d.reuse(w, r, c)
	}
	mediaType, _ := web.MediaType(r.Header.Get("Content-Type"))
	if r.URL.Query().Has("retention_months") || mediaType == formType {
		return d.uploadLegacyFormat(w, r, c, mediaType)
	}
	u, err := parseUploadHeaders(r)
	if err != nil && d.isPlainUpload(r) {
		plain := r.WithContext(r.Context()) // a copy, because the HTTP server still uses r
		plain.Body = &plainBody{ReadCloser: r.Body, empty: err}
		return d.uploadLegacyFormat(w, plain, c, mediaType)
	}
	if err != nil {
		return err
	}
	got, again, err := d.s.Content.Put(r.Context(), c, u, r.Body, "")
	if err != nil {
		return err
	}
	rest.MarkReplayed(w, again)
	return rest.RespondJSON(w, http.StatusOK, renderUpload(got))
}

// uploadJSON is the result of an upload in the documented format.
type uploadJSON struct {
	CID        string `json:"cid"`
	Size       int64  `json:"size"`
	Cost       int64  `json:"cost_cents"`
	Expiration string `json:"expiration"`
	Balance    int64  `json:"new_balance_cents"`
	Existing   bool   `json:"existing"`

	namedJSON
}

func renderUpload(got meta.UploadResult) uploadJSON {
	return uploadJSON{got.CID.String(), got.CID.Size(), got.CostCents, rest.FormatTime(got.Expires), got.BalanceCents, got.Existing, newNamedJSON(got)}
}

const reuseName = "reuse"

// reuse repeats an upload of the account without its body. The client must ask for that, because a request with
// "Expect: 100-continue" may be about to send bytes that differ from its CID, and must then fail.
func (d *dialect) reuse(w http.ResponseWriter, r *http.Request, c accounts.Caller) error {
	query := r.URL.Query()
	if !slices.Equal(query[reuseName], []string{"true"}) || r.ContentLength != 0 || query.Has("retention_months") {
		return storage.Invalid("hashbin.reuse", errcode.InvalidParameter, reuseName, "true, in a request without a body and without retention_months")
	}
	u, err := parseUploadHeaders(r)
	if err != nil {
		return err
	}
	got, again, err := d.s.Content.Reuse(r.Context(), c, u)
	if err != nil {
		return err
	}
	rest.MarkReplayed(w, again)
	return rest.RespondJSON(w, http.StatusOK, renderUpload(got))
}

// isPlainUpload reports whether a request has a body but neither X-Content-Hash nor X-Retention-Days. It
// is always false if the setting hashbin.plain_uploads is off.
func (d *dialect) isPlainUpload(r *http.Request) bool {
	return r.ContentLength != 0 && r.Header.Get("X-Content-Hash") == "" && r.Header.Get("X-Retention-Days") == "" &&
		d.s.Settings().HashBin.PlainUploads
}

// plainBody wraps the body of an upload that lacks the headers X-Content-Hash and X-Retention-Days. If the body turns
// out to be empty too, the request is probably a mistake, so Read fails with the error for the missing headers.
type plainBody struct {
	io.ReadCloser

	empty error // nil once something was read
}

func (b *plainBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	switch {
	case n > 0:
		b.empty = nil
	case errors.Is(err, io.EOF) && b.empty != nil:
		return 0, b.empty
	}
	return n, err
}

// headerFaults collects the validation errors in an upload's headers and query, to report them as one
// error. That error takes its code from the first problem found, and omits problems with a different code.
type headerFaults struct {
	code   string
	faults []web.Fault
}

func (f *headerFaults) add(code, header, want string) {
	if f.code == "" {
		f.code = code
	}
	if f.code == code {
		f.faults = append(f.faults, web.Fault{Field: header, Want: want})
	}
}

func (f *headerFaults) err() error {
	return web.InvalidFieldsError("hashbin.upload", f.code, f.faults...)
}

// parseUploadHeaders reads the headers and query of an upload in the format that HashBin's documentation describes.
func parseUploadHeaders(r *http.Request) (content.Upload, error) {
	var f headerFaults
	if t := r.Header.Values("Content-Type"); len(t) > 0 {
		if mediaType, ok := web.MediaType(t[0]); !ok || len(t) > 1 || mediaType != rawType {
			f.add(errcode.InvalidHeader, "Content-Type", "must be application/octet-stream")
		}
	}
	u := content.Upload{ContentLength: r.ContentLength}
	u.CID = parseContentHash(r.Header, true, &f)
	u.Days = parseRetentionDays(r.Header, true, &f)
	rejectCompressed(r.Header, &f)
	u.Idem = parseIdempotencyKey(r, "raw", &f)
	u.CostMax = parseCostMax(r.URL.Query()[costMaxName], &f)
	u.Filename = parseFilename(r, &f)
	return u, f.err()
}

// parseContentHash reads X-Content-Hash. It returns nil if the header is missing or invalid.
func parseContentHash(h http.Header, required bool, f *headerFaults) *storage.CID {
	const name = "X-Content-Hash"
	value := h.Get(name)
	if value == "" {
		if required {
			f.add("missing_header", name, "required: the 256t CID of the body")
		}
		return nil
	}
	cid, err := storage.ParseCID(value)
	if err != nil || len(h.Values(name)) > 1 {
		f.add(errcode.InvalidHeader, name, "must be one 256t CID, without quotes")
		return nil
	}
	return &cid
}

// parseRetentionDays reads X-Retention-Days. It returns 0 if the header is missing or invalid.
func parseRetentionDays(h http.Header, required bool, f *headerFaults) int {
	const name = "X-Retention-Days"
	value := h.Get(name)
	if value == "" {
		if required {
			f.add("missing_header", name, "required: a positive multiple of 30")
		}
		return 0
	}
	days, ok := web.ParseUint(value, retentionMax)
	if !ok || days == 0 || days%daysOfMonth != 0 || len(h.Values(name)) > 1 {
		f.add(errcode.InvalidHeader, name, "must be a positive multiple of 30, at most 36480")
		return 0
	}
	return int(days)
}

const costMaxName = "max_cost_cents"

// parseCostMax reads the values that a query or a form has for max_cost_cents. It returns nil if there is none, or a fault.
func parseCostMax(values []string, f *headerFaults) *int64 {
	if len(values) == 0 {
		return nil
	}
	cents, ok := web.ParseUint(values[0], math.MaxInt64)
	if !ok || len(values) > 1 {
		f.add(errcode.InvalidParameter, costMaxName, "a non-negative integer: the maximum cost in cents")
		return nil
	}
	return &cents
}

// parseFilename reads filename from the query. It returns "" if the parameter is missing or invalid.
func parseFilename(r *http.Request, f *headerFaults) string {
	name, _, err := queryParameter(r, "filename")
	if err != nil {
		f.add(errcode.InvalidParameter, "filename", web.OneEscapedValue)
	}
	return name
}

// rejectCompressed refuses compressed bodies, since the CID is computed from the bytes as
// sent.
func rejectCompressed(h http.Header, f *headerFaults) {
	for _, v := range h.Values("Content-Encoding") {
		if !strings.EqualFold(v, "identity") {
			f.add(errcode.InvalidHeader, "Content-Encoding", "must be absent or identity, because the CID is computed from the bytes as sent")
			return
		}
	}
}

// parseIdempotencyKey reads the Idempotency-Key header, and returns nil if there is none. An upload
// with a known key is a retry only if its method, path, query, CID, retention and request format
// all match the first upload. The argument `form` identifies the request format.
func parseIdempotencyKey(r *http.Request, form string, f *headerFaults) *state.Idempotency {
	idem, err := rest.ParseIdempotency(r, form)
	if err != nil {
		f.add(errcode.InvalidHeader, "Idempotency-Key", "1 to 255 printable ASCII characters")
	}
	return idem
}

// uploadLegacyFormat handles an upload in the undocumented format that clients of the original
// HashBin service send. The content may have any media type, and is either the whole body or a part
// of a multipart form. The retention may be given in months, and X-Content-Hash is optional.
func (d *dialect) uploadLegacyFormat(w http.ResponseWriter, r *http.Request, c accounts.Caller, mediaType string) error {
	var f headerFaults
	u := content.Upload{ContentLength: r.ContentLength}
	u.CID = parseContentHash(r.Header, false, &f)
	keep := retentionChoice{inDays: cmp.Or(r.URL.Query().Get("retention_days"), r.URL.Query().Get("days"))}
	keep.add(parseRetentionDays(r.Header, false, &f))
	rejectCompressed(r.Header, &f)
	form := "second " + mediaType
	if mediaType == formType {
		form = "second" // a retry has another multipart boundary; uploadFromForm adds the content's type
	}
	u.Idem = parseIdempotencyKey(r, form, &f)
	u.CostMax = parseCostMax(r.URL.Query()[costMaxName], &f)
	u.Filename = parseFilename(r, &f)
	if err := f.err(); err != nil {
		return err
	}
	for _, months := range r.URL.Query()["retention_months"] {
		if err := keep.addMonths(months); err != nil {
			return err
		}
	}
	if err := fields.CheckContentType(r.Header.Get("Content-Type")); err != nil {
		return malformedFormError(err)
	}
	var got meta.UploadResult
	var again bool
	var err error
	if mediaType == formType {
		got, again, err = d.uploadFromForm(w.Header(), r, c, u, &keep)
	} else if u.Days, err = keep.days(); err == nil {
		got, again, err = d.s.Content.Put(r.Context(), c, u, r.Body, web.UploadType(r.Header.Get("Content-Type")))
	}
	if err != nil {
		return err
	}
	rest.MarkReplayed(w, again)
	status := http.StatusCreated
	if got.Existing {
		status = http.StatusOK
	}
	expires := rest.FormatTime(got.Expires)
	return rest.RespondJSON(w, status, struct {
		CID        string `json:"cid"`
		Size       int64  `json:"size"`
		SizeBytes  int64  `json:"size_bytes"`
		Cost       int64  `json:"cost_cents"`
		Balance    int64  `json:"new_balance_cents"`
		Existing   bool   `json:"existing"`
		Expiration string `json:"expiration"`
		ExpiresAt  string `json:"expires_at"`
		URL        string `json:"url"`

		namedJSON
	}{
		got.CID.String(), got.CID.Size(), got.CID.Size(), got.CostCents, got.BalanceCents, got.Existing,
		expires, expires, d.contentURL(r, got.CID), newNamedJSON(got),
	})
}

// contentURL returns the URL of content. If the operator set ContentBaseURL, the URL begins with
// it. Otherwise the URL has the host of the request.
func (d *dialect) contentURL(r *http.Request, cid storage.CID) string {
	cfg := d.s.Config()
	base := strings.TrimRight(cfg.ContentBaseURL, "/")
	if base == "" {
		base = web.BaseURL(r, cfg.TrustedProxies, cfg.BehindTLS)
	}
	return base + "/" + cid.String()
}

// retentionChoice collects the retention of an upload. A client may set it in a header, in the
// query and in fields of a form. All values must be equal.
type retentionChoice struct {
	chosen  int // days; 0: none yet
	differs bool
	// inDays is the value of retention_days or days, the names in a price query and an extension. Releases ignored both, so it
	// never conflicts with another value, and is rounded up rather than refused.
	inDays string
}

// add records a retention that the client sent, in days, and notes if it differs from an earlier
// one. It ignores 0, which means that none was sent.
func (k *retentionChoice) add(days int) {
	if days == 0 {
		return
	}
	k.differs = k.differs || k.chosen != 0 && k.chosen != days
	k.chosen = days
}

// addMonths parses a retention that the client sent in months, and records it at 30 days per month.
func (k *retentionChoice) addMonths(text string) error {
	months, err := strconv.Atoi(text)
	if err != nil || months < 1 || months > monthsMax {
		return storage.Invalid("hashbin.upload", errcode.InvalidParameter, "retention_months", "integer from 1 to 1216")
	}
	k.add(months * daysOfMonth)
	return nil
}

// days returns the retention that the client asked for, in days, or 30 by default. It returns an
// error if the request contained conflicting values.
func (k *retentionChoice) days() (int, error) {
	switch {
	case k.differs:
		return 0, storage.Invalid("hashbin.upload", errcode.InvalidParameter, "retention_months", "repeated with different values")
	case k.chosen != 0:
		return k.chosen, nil
	case k.inDays == "":
		return daysOfMonth, nil
	}

	days, ok := web.ParseUint(k.inDays, monthsMax*daysOfMonth)
	if !ok || days == 0 {
		return 0, storage.Invalid("hashbin.upload", errcode.InvalidParameter, "retention_days", "integer from 1 to 36480")
	}
	months := (int(days) + daysOfMonth - 1) / daysOfMonth
	return months * daysOfMonth, nil
}
