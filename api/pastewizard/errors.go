package pastewizard

import (
	"errors"
	"net/http"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Error messages for clients, worded as in the original PasteWizard API, and the error codes that this package
// checks for. Messages about invalid fields are not listed here: the function explain builds them.
const (
	missingHash       = "Missing hash"
	contentRequired   = "Content is required"
	contentNotUTF8    = "Content is not valid UTF-8"
	titleTooLong      = "Title is too long"
	passwordTooLong   = "Password is too long"
	invalidJSON       = "Invalid JSON"
	invalidRequest    = "Invalid request"
	unsupportedType   = "Unsupported content type"
	missingToken      = "Missing API token" //nolint:gosec // a message
	invalidToken      = "Invalid API token" //nolint:gosec // a message
	insufficientScope = "Insufficient scope"
	needsScope        = insufficientScope + ": this request needs a token with the scope "
	noPaste           = "Paste not found"
	tooLarge          = "Content is too large"
	rateLimited       = "Rate limit exceeded"
	internalError     = "Internal error"
	tryAgain          = "Try again later"
)

// Codes of the limits whose messages the contract fixes.
const (
	codeLongTitle    = "long_title"
	codeLongPassword = "long_password"
	codeManyFields   = "many_fields"
)

// messages are the API's texts for errors.
var messages = web.Messages{Codes: map[string]string{
	errcode.AuthMissing:      missingToken,
	errcode.NotOwner:         "You do not own this paste",
	errcode.PasswordRequired: "Password required",
	errcode.PasswordInvalid:  "Invalid password",
	errcode.PasswordAttempts: "Too many password attempts",
	errcode.TokenNotFound:    "Token not found",
	errcode.UserNotFound:     "User not found",
	errcode.NotAuthorized:    insufficientScope,
	errcode.ScopeMissing:     insufficientScope,
	codeLongTitle:            titleTooLong,
	codeLongPassword:         passwordTooLong,
	codeManyFields:           tooLarge,
	errcode.NoteExpired:      "Paste has expired",
	errcode.NoteBurned:       "Paste has already been burned",
	errcode.EndpointNotFound: "Unknown endpoint",
}, Kinds: map[storage.Kind]string{
	storage.KindInvalid:         invalidRequest,
	storage.KindUnauthenticated: invalidToken,
	storage.KindForbidden:       insufficientScope,
	storage.KindNotFound:        noPaste,
	storage.KindTooLarge:        tooLarge,
	storage.KindRateLimited:     rateLimited,
}}

// errorBody is the JSON body of an error. LimitPerMinute is set only with status 429. PasswordRequired is set
// if the password of a note is missing or wrong.
type errorBody struct {
	OK               bool   `json:"ok"`
	Error            string `json:"error"`
	Code             string `json:"code,omitempty"`
	LimitPerMinute   int64  `json:"limit_per_minute,omitempty"`
	PasswordRequired bool   `json:"password_required,omitempty"`
}

// clientError returns an error with a message for the client.
func clientError(kind storage.Kind, message string) error {
	return &storage.Error{Op: "pastewizard.clientError", Kind: kind, Text: message}
}

// badRequestError returns an error of KindInvalid with a message for the client.
func badRequestError(message string) error { return clientError(storage.KindInvalid, message) }

// invalidFieldError returns the error for a field with an invalid value.
func invalidFieldError(field string) error {
	return &storage.Error{Op: "pastewizard.invalidFieldError", Kind: storage.KindInvalid, Field: field}
}

// fieldLimitError returns the error for a field that exceeds a limit. `want` describes a valid value.
func fieldLimitError(code string, field fieldName, want string) *storage.Error {
	return storage.Invalid("pastewizard.fieldLimitError", code, string(field), want)
}

// contentTooLargeError returns the error for content of more than limit bytes.
func contentTooLargeError(limit int64) error {
	return &storage.Error{
		Op: "pastewizard.contentTooLargeError", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Details: map[string]any{"max_bytes": limit},
	}
}

// WriteError writes an error in the API's format.
func (d *Dialect) WriteError(w http.ResponseWriter, _ *http.Request, err error) {
	w.Header().Set("Cache-Control", "no-store")
	writeErrorBody(w, err)
}

// writeErrorBody is WriteError without Cache-Control.
func writeErrorBody(w http.ResponseWriter, err error) {
	h := w.Header()
	status, message := errorResponse(err)
	body := errorBody{Error: message, Code: web.QuotaCode(err)}
	web.SetErrorDetail(h, message, err)
	e, _ := errors.AsType[*storage.Error](err)
	switch status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer")
	case http.StatusForbidden:
		body.PasswordRequired = e.Code == errcode.PasswordRequired || e.Code == errcode.PasswordInvalid
	case http.StatusRequestEntityTooLarge:
		h.Set("Connection", "close")
	case http.StatusTooManyRequests:
		web.SetRetryAfter(h, err)
		body.LimitPerMinute, _ = e.Details["limit_per_minute"].(int64)
	case http.StatusServiceUnavailable:
		web.SetRetryAfter(h, err)
	}
	writeJSON(w, status, body)
}

// errorResponse returns the status and the message for an error. Internal errors give
// clients no details.
func errorResponse(err error) (status int, message string) {
	if errors.Is(err, web.ErrMethodNotAllowed) {
		return http.StatusMethodNotAllowed, "Method not allowed"
	}
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return http.StatusInternalServerError, internalError
	}
	if storage.IsQuotaFull(e) {
		return http.StatusForbidden, e.Text
	}
	if scope, ok := e.Details[accounts.DetailMissingScope].(string); ok {
		return http.StatusForbidden, needsScope + scope
	}
	if e.Code == errcode.ContentBlocked {
		return http.StatusBadRequest, "Invalid content"
	}
	switch status = web.StatusForKind(e.Kind); status {
	case http.StatusInternalServerError:
		return status, internalError
	case http.StatusServiceUnavailable, http.StatusInsufficientStorage, http.StatusConflict:
		return http.StatusServiceUnavailable, tryAgain // PasteWizard has neither 507 nor 409; a retry may succeed
	case http.StatusBadRequest:
		if e.Text == "" && e.Field != "" && messages.Codes[e.Code] == "" {
			return status, "Invalid " + e.Field
		}
	}
	if text := messages.MessageFor(e); text != "" {
		return status, text
	}
	return http.StatusInternalServerError, internalError // other kinds do not occur here
}
