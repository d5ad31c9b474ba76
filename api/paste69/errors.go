package paste69

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"ringbin/api/paste69/internal/fetch"
	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

const codeInvalidName = "name_invalid"

const textUnavailable = "The service is temporarily unavailable, please try again later"

// errorTexts are the messages for clients.
var errorTexts = web.Messages{Codes: map[string]string{
	errcode.AuthMissing:       "API key required",
	errcode.AuthInvalid:       "Invalid API key",
	errcode.AuthExpired:       "Invalid API key",
	errcode.AuthRevoked:       "Invalid API key",
	errcode.AccountDisabled:   "Invalid API key",
	errcode.AnonymousDisabled: "API key required",
	errcode.DeleteKeyInvalid:  "Invalid deletion key",
	errcode.NotAuthorized:     "Not authorized",
	errcode.PrivateNeedsKey:   "Private pastes can only be created with an API key",
	errcode.NeverNeedsKey:     "Permanent pastes require an API key",
	errcode.ExpiryNotFuture:   "Expiration time must be in the future",
	errcode.ExpiryInvalid:     "Invalid expiration format",
	codeInvalidName:           textName,
	errcode.ScopeMissing:      "Not authorized",
	errcode.IDTaken:           textUnavailable,
	errcode.ContentBlocked:    "This content is refused",
	errcode.KeyRequestsClosed: "API key requests are closed on this server. Ask its operator for a key",
	errcode.MailFailed:        "Failed to send verification email",
	errcode.FetchFailed:       fetch.TextFailed,
	errcode.NoLeader:          textUnavailable,
	errcode.IncompleteBody:    "Invalid request body",
	errcode.EndpointNotFound:  "Not found",
}, Kinds: map[storage.Kind]string{
	storage.KindInvalid:         "Invalid request",
	storage.KindUnauthenticated: "Invalid API key",
	storage.KindForbidden:       "Not authorized",
	storage.KindNotFound:        "Not found",
	storage.KindConflict:        textUnavailable,
	storage.KindPrecondition:    "Precondition Failed",
	storage.KindTooLarge:        textTooLarge,
	storage.KindRange:           "Requested Range Not Satisfiable",
	storage.KindRateLimited:     "Rate limit exceeded, please try again later",
	storage.KindUnavailable:     textUnavailable,
	storage.KindUnknown:         "The outcome of the request is unknown, please check before trying again",
	storage.KindFull:            "There is not enough free space for the content",
}}

type errorBody struct {
	Success bool   `json:"success"`
	Error   string `json:"error"`
	Code    string `json:"code,omitempty"`
}

// WriteError responds with an error, as JSON. A browser gets an HTML error page instead, if the
// route serves HTML, no route matched, or it has followed a dead link.
func (d *Dialect) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	status, message := errorResponse(err)
	h := w.Header()
	for _, name := range []string{"Content-Disposition", "Content-Type", "ETag", "Last-Modified"} {
		h.Del(name) // these headers were set for content that could not be sent
	}
	h.Set("Cache-Control", "no-store")
	switch status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer")
	case http.StatusRequestEntityTooLarge:
		h.Set("Connection", "close")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		if code := storage.CodeOf(err); code != errcode.KeyRequestsClosed && code != errcode.MailFailed {
			web.SetRetryAfter(h, err)
		}
	}

	route := web.RecordOf(r).Route
	hasPages := route == "" || d.htmlForm[route]
	wantsPage := hasPages && isBrowser(r) || status == http.StatusNotFound && web.IsFollowedLink(r)
	if wantsPage && d.pages.ShowError(w, r, d.siteData(r), status, userMessage(err, message), err) == nil {
		return
	}

	if hasPages {
		h.Add("Vary", "Accept")
	}
	if wantsPlainLink(r) { // a person at a command line
		message = userMessage(err, message)
	} else {
		web.SetErrorDetail(h, message, err)
	}
	_ = web.WriteJSON(w, status, errorBody{Error: message, Code: web.QuotaCode(err)}) // can't fail: only strings and a bool
}

// userMessage returns the error message to show to a person. It names the limit that the API's message omits.
func userMessage(err error, message string) string {
	e, _ := errors.AsType[*storage.Error](err)
	if e == nil {
		return message
	}
	if maximum, _ := e.Details["max_bytes"].(int64); e.Kind == storage.KindTooLarge && maximum > 0 {
		return "The paste is larger than " + site.FormatSize(maximum) + ", which is the limit here"
	}
	return web.WithDetail(message, err)
}

// errorResponse returns the status and the message for an error. Internal errors give clients no
// details.
func errorResponse(err error) (status int, message string) {
	e, ok := errors.AsType[*storage.Error](err)
	if errors.Is(err, web.ErrMethodNotAllowed) {
		if ok && e.Text != "" {
			return http.StatusMethodNotAllowed, e.Text
		}
		return http.StatusMethodNotAllowed, "Method Not Allowed"
	}
	status = web.StatusForError(err)
	switch {
	case !ok || status == http.StatusInternalServerError:
		return http.StatusInternalServerError, "Internal Server Error"
	case storage.IsQuotaFull(e):
		status = http.StatusForbidden
	case e.Kind == storage.KindFull, e.Kind == storage.KindConflict && e.Text == "":
		status = http.StatusServiceUnavailable // a retry may succeed
	}
	if e.Code == errcode.ExpiryTooLong {
		hours, _ := e.Details["max_hours"].(int64)
		return status, lifetimeTooLongMessage(hours)
	}
	return status, cmp.Or(errorTexts.MessageFor(e), http.StatusText(status))
}

// lifetimeTooLongMessage returns the error message for a requested lifetime that exceeds the maximum, which is
// given in hours. The message states the maximum in days, truncated to one decimal.
func lifetimeTooLongMessage(hours int64) string {
	tenths := hours * 10 / 24
	days := strconv.FormatInt(tenths/10, 10)
	if tenths%10 != 0 {
		days += "." + strconv.FormatInt(tenths%10, 10)
	}
	return fmt.Sprintf("Maximum allowed expiry for this file size is %s days", days)
}
