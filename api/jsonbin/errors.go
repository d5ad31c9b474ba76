package jsonbin

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// codeMismatch is the code for a record that does not match its schema doc. The error's
// Details have the doc's id and name.
const codeMismatch = "schema_mismatch"

// codeTooCostly is the code for a validation that has exceeded its limits.
const codeTooCostly = "schema_too_costly"

type errorBody struct {
	Message       string `json:"message"`
	SchemaDocID   string `json:"schemaDocID,omitempty"`
	SchemaDocName string `json:"schemaDocName,omitempty"`
}

// explainedError returns the error for a bad request with one of JSONBin's messages, followed by the reason that
// the message lacks.
func explainedError(message, reason string) error { return badRequestError(message + ": " + reason) }

// respondWithError answers a request with an error. If no key was accepted, the request counts against the rate
// limit of its client's address.
func (d *Dialect) respondWithError(w http.ResponseWriter, r *http.Request, err error) {
	if limited := web.RateLimitAnonymous(r, d.s.Limits, d.s.Config().TrustedProxies); limited != nil {
		err = limited
		web.RecordOf(r).Err = err
	}
	d.WriteError(w, r, err)
}

// WriteError writes an error in JSONBin's format.
func (d *Dialect) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	status, message := d.errorResponse(err)
	body := errorBody{Message: message}
	h := w.Header()
	h.Del("Allow") // JSONBin has no 405: an unknown method gives 404
	e, _ := errors.AsType[*storage.Error](err)
	switch status {
	case http.StatusBadRequest:
		if e != nil && e.Code == codeMismatch {
			body.SchemaDocID, _ = e.Details["schemaDocID"].(string)
			body.SchemaDocName, _ = e.Details["schemaDocName"].(string)
		}
	case http.StatusPreconditionFailed:
		if e != nil && e.Details["revision"] != nil {
			h.Set("ETag", fmt.Sprintf(`"%v"`, e.Details["revision"]))
		}
		if matchesOlderRecord(r) {
			body.Message = olderRecord
		}
	case http.StatusRequestEntityTooLarge:
		h.Set("Connection", "close")
	case http.StatusForbidden:
		web.SetErrorDetail(h, message, err)
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		web.SetErrorDetail(h, message, err)
		web.SetRetryAfter(h, err)
	}
	writeJSON(w, status, body)
}

// errorResponse returns the status and the message for an error. Internal errors give clients
// no details.
func (d *Dialect) errorResponse(err error) (status int, message string) {
	e, ok := errors.AsType[*storage.Error](err)
	switch {
	case errors.Is(err, web.ErrMethodNotAllowed), ok && e.Code == errcode.EndpointNotFound:
		return http.StatusNotFound, noRoute
	case !ok:
		return http.StatusInternalServerError, internal
	case storage.IsQuotaFull(e):
		return http.StatusForbidden, e.Text
	case e.Code == codeTooCostly:
		return http.StatusServiceUnavailable, unavailable + ": validating the record is too costly; simplify the Schema Doc or send a smaller record"
	}
	switch status = web.StatusForKind(e.Kind); status {
	case http.StatusInternalServerError:
		return status, internal
	case http.StatusServiceUnavailable, http.StatusInsufficientStorage: // JSONBin has no 507
		return http.StatusServiceUnavailable, unavailable
	case http.StatusTooManyRequests:
		return status, tooMany
	case http.StatusRequestEntityTooLarge:
		if limit := e.Details["max_bytes"]; limit != nil {
			return status, fmt.Sprintf("%s cannot be larger than %v bytes", cmp.Or(e.Field, "The request body"), limit)
		}
	}
	return status, cmp.Or(messagesFor(d.s.Settings().JSONBin).MessageFor(e), http.StatusText(status))
}
