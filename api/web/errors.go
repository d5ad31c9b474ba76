package web

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"ringbin/node/service/explain"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// ErrMethodNotAllowed means that the path is known, but not with this method.
// The Allow header is already set when an ErrorFunc gets it.
var ErrMethodNotAllowed = errors.New("method not allowed")

// StatusForError returns the HTTP status of an error.
func StatusForError(err error) int {
	if errors.Is(err, ErrMethodNotAllowed) {
		return http.StatusMethodNotAllowed
	}
	return StatusForKind(storage.KindOf(err))
}

// StatusForKind returns the HTTP status for a kind of error. No other code maps kinds to statuses.
func StatusForKind(k storage.Kind) int {
	switch k {
	case storage.KindInvalid:
		return http.StatusBadRequest
	case storage.KindUnauthenticated:
		return http.StatusUnauthorized
	case storage.KindPayment:
		return http.StatusPaymentRequired
	case storage.KindForbidden:
		return http.StatusForbidden
	case storage.KindNotFound:
		return http.StatusNotFound
	case storage.KindGone:
		return http.StatusGone
	case storage.KindConflict:
		return http.StatusConflict
	case storage.KindPrecondition:
		return http.StatusPreconditionFailed
	case storage.KindTooLarge:
		return http.StatusRequestEntityTooLarge
	case storage.KindRange:
		return http.StatusRequestedRangeNotSatisfiable
	case storage.KindMismatch:
		return http.StatusUnprocessableEntity
	case storage.KindRateLimited:
		return http.StatusTooManyRequests
	case storage.KindUnavailable, storage.KindUnknown:
		return http.StatusServiceUnavailable
	case storage.KindFull:
		return http.StatusInsufficientStorage
	case storage.KindInternal, storage.KindCorrupt:
		return http.StatusInternalServerError
	}
	return http.StatusInternalServerError
}

// OutcomeOfError returns the effect of a request that failed with err: "unknown" if it may have changed something, and
// "none" otherwise.
func OutcomeOfError(err error) string {
	if storage.KindOf(err) == storage.KindUnknown {
		return "unknown"
	}
	return "none"
}

// setOutcomeHeader sets the header X-Outcome on 503 and 507 answers, so that clients can see before a retry whether
// the request may have had an effect.
func setOutcomeHeader(h http.Header, status int, err error) {
	if status == http.StatusServiceUnavailable || status == http.StatusInsufficientStorage {
		h.Set("X-Outcome", OutcomeOfError(err))
	}
}

// Values of the Retry-After header, in seconds.
const (
	retryAfterMin  = 1   // the smallest value, which errors that state no time use as well
	retryAfterFull = 120 // default for a full disk, which does not clear by itself
)

// RetryAfterSeconds returns how many whole seconds a client should wait before it retries.
func RetryAfterSeconds(err error) int64 {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return retryAfterMin
	}
	if e.Kind == storage.KindFull && e.RetryAfter == 0 {
		return retryAfterFull
	}
	return max(retryAfterMin, int64(math.Ceil(e.RetryAfter.Seconds())))
}

// SetRetryAfter sets the Retry-After header for an error, unless that is a full quota.
func SetRetryAfter(h http.Header, err error) {
	if storage.IsQuotaFull(err) {
		return
	}
	h.Set("Retry-After", strconv.FormatInt(RetryAfterSeconds(err), 10))
}

// Messages holds an API's error texts. They are looked up by error code first, and then by the error's kind.
type Messages struct {
	Codes map[string]string
	Kinds map[storage.Kind]string
}

// MessageFor returns the error's own text, or else the text for its code, or else that of [explain.ErrorOr]. If there is
// no text, it returns "".
func (m Messages) MessageFor(e *storage.Error) string {
	return cmp.Or(e.Text, m.Codes[e.Code], explain.ErrorOr(e, m.Kinds[e.Kind]))
}

// WithDetail completes a message that the contract of an emulated API fixes, if it omits a limit or the valid values
// of a field.
func WithDetail(message string, err error) string {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || slices.Contains(kindsWithoutDetail, e.Kind) {
		return message
	}

	detail := cmp.Or(e.Text, explain.Limit(e), explain.Field(e))
	switch {
	case strings.Contains(message, detail):
		return message
	case strings.HasPrefix(detail, message):
		return detail
	}
	return strings.TrimSuffix(message, ".") + ". " + detail
}

// kindsWithoutDetail are those whose reason an API may hide on purpose.
var kindsWithoutDetail = []storage.Kind{storage.KindInternal, storage.KindCorrupt, storage.KindUnauthenticated, storage.KindNotFound}

// SetErrorDetail sends [WithDetail] in the header X-Error-Detail if it adds to the message, because the same contracts
// allow no further members in the body.
func SetErrorDetail(h http.Header, message string, err error) {
	if complete := WithDetail(message, err); complete != message {
		h.Set("X-Error-Detail", complete)
	}
}

// codeInvalidEncoding is the error code for a body whose Content-Encoding cannot be decoded.
const codeInvalidEncoding = "invalid_encoding"

// Fault describes one invalid input field: Field is its name, and Want describes a valid value.
type Fault struct {
	Field, Want string
}

// InvalidFieldsError combines the invalid input fields into one error, or returns nil if there are none. The error's
// Field names the first of them, and its Details list them all.
func InvalidFieldsError(op, code string, faults ...Fault) error {
	if len(faults) == 0 {
		return nil
	}
	e := storage.Invalid(op, code, faults[0].Field, faults[0].Want)
	for _, f := range faults[1:] {
		if _, named := e.Details[f.Field]; !named {
			e.Details[f.Field] = f.Want
		}
	}
	return e
}

// QuotaCode returns the error code for a full quota if that is the cause of err, and otherwise "". The paste APIs have no
// codes and no status 507, so they add this one to a 403, which would otherwise look like a rejected key.
func QuotaCode(err error) string {
	if storage.IsQuotaFull(err) {
		return errcode.InsufficientStorage
	}
	return ""
}
