package hashbin

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"regexp"

	"ringbin/api/web"
	"ringbin/node/service/explain"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// messages has the default message of each error code that clients can get. Codes may be added, but
// never removed, because clients rely on them.
var messages = map[string]string{
	errcode.InvalidJSON:           "The request body is not a valid JSON object for this endpoint",
	errcode.InvalidParameter:      "Missing or invalid parameter",
	"missing_header":              "Required headers are missing",
	errcode.InvalidHeader:         "Invalid header",
	errcode.InvalidCID:            "Invalid CID in the path",
	errcode.HashMismatch:          "The request body does not match X-Content-Hash",
	errcode.IncompleteBody:        "The request body is incomplete",
	"missing_content":             "The form must have exactly one part named content",
	errcode.KeyLimitReached:       "The account has reached its limit of active keys: revoke one first",
	errcode.AuthMissing:           "Authentication is required",
	errcode.AuthInvalid:           "The credentials are not valid",
	errcode.AuthExpired:           "The API key has expired",
	errcode.AuthRevoked:           "The API key was revoked",
	errcode.AccountDisabled:       "The account is disabled",
	errcode.BackupsOnly:           "This token only reads backups: use the admin token",
	errcode.PaymentsOnly:          "This token only records and reverses deposits: use the admin token",
	errcode.DepositSpent:          "The balance does not cover the reversal",
	errcode.InsufficientBalance:   "Insufficient balance",
	errcode.ContentNotFound:       "Content not found",
	errcode.NotFound:              "The requested resource was not found",
	errcode.EndpointNotFound:      "Endpoint not found",
	errcode.MethodNotAllowed:      "Method not allowed for this endpoint",
	errcode.IdempotencyInProgress: "A request with this Idempotency-Key is still in progress",
	errcode.AccountUsesSSO:        "No login link opens an account that is managed by single sign-on",
	errcode.EmailUnverified:       "No login link opens an account that was created under an unverified address",
	errcode.EmailAmbiguous:        "The account's address differs from this one in a non-ASCII letter",
	errcode.NoMailServer:          "This node has no mail server: set the option smtp-host",
	errcode.NoSiteURL:             "Login links need the site's HTTPS address: set the option paste-base-url, or plain-http on a trusted network",
	errcode.MailFailed:            "The mail server did not accept the email",
	errcode.EmailTaken:            "Another account already uses this email address",
	errcode.AlreadyInitialized:    "The cluster already has or had accounts, so nothing was changed",
	errcode.MaxCostExceeded:       "The upload would cost more than max_cost_cents",
	errcode.ExpiryChanged:         "The upload's expiry differs from if_expires, so nothing was charged",
	errcode.FilenameTaken:         "Another file or folder has this name, and an upload-only key cannot replace it: choose another name",
	errcode.Conflict:              "The request conflicts with the current state",
	errcode.PreconditionFailed:    "A precondition of the request failed",
	errcode.PayloadTooLarge:       "The request body is too large",
	errcode.RangeNotSatisfiable:   "The requested range is outside the content",
	errcode.IdempotencyConflict:   "The Idempotency-Key or reference was already used for a different request",
	errcode.RateLimited:           "Too many requests",
	"internal_error":              "Internal server error",
	errcode.HandedOver:            "This cluster was handed over to its standby: retry, or use the new address",
	errcode.NoLeader:              "This node cannot reach a quorum of the cluster",
	errcode.OutcomeUnknown:        "The outcome of the request is unknown: retry with the same Idempotency-Key",
	errcode.NotEnoughReplicas:     "Too few nodes are available to store the content",
	errcode.ContentUnavailable:    "No replica of the content can be read at the moment",
	errcode.Overloaded:            "The node is busy",
	"shutting_down":               "The node is shutting down",
	errcode.UpgradeUnfinished:     "This feature is unavailable until all members of the cluster are upgraded",
	errcode.InsufficientStorage:   "There is not enough free space for the content",
}

// notFoundMessages names the object that a route looks up; the first match applies. The replicated state reports only
// the code not_found, and that result must stay the same in all versions, so the path has to supply the name.
var notFoundMessages = []struct {
	path *regexp.Regexp
	text string
}{
	{regexp.MustCompile(`^/api/admin/accounts/[^/]+/credentials/`), "Key not found"},
	{regexp.MustCompile(`^/api/admin/accounts/`), "Account not found"},
	{regexp.MustCompile(`^/api/admin/cluster/nodes/`), "Member not found"},
	{regexp.MustCompile(`^/api/admin/s3/targets/`), "Event target not found"},
	{regexp.MustCompile(`^/api/admin/reports`), "Item not found, or it has no open reports"},
	{regexp.MustCompile(`^/api/admin/takedowns`), "No paste, short link, bin or file was found at this link"},
	{regexp.MustCompile(`^/api/auth/(apikeys|credentials)/`), "Key not found"},
	{regexp.MustCompile(`^/api/items/`), "Item not found"},
	{regexp.MustCompile(`^/api/content/`), "Upload not found in this account"},
}

// ErrorTexts returns the default message of each error code that clients can get.
func ErrorTexts() map[string]string { return maps.Clone(messages) }

// kindCodes has a fallback code for each error kind. It applies to errors whose own code is not in the map `messages`.
var kindCodes = map[storage.Kind]string{
	storage.KindInvalid:         errcode.InvalidParameter,
	storage.KindUnauthenticated: errcode.AuthInvalid,
	storage.KindPayment:         errcode.InsufficientBalance,
	storage.KindNotFound:        errcode.NotFound,
	storage.KindConflict:        errcode.Conflict,
	storage.KindPrecondition:    errcode.PreconditionFailed,
	storage.KindTooLarge:        errcode.PayloadTooLarge,
	storage.KindRange:           errcode.RangeNotSatisfiable,
	storage.KindMismatch:        errcode.IdempotencyConflict,
	storage.KindRateLimited:     errcode.RateLimited,
	storage.KindUnavailable:     errcode.Overloaded,
	storage.KindUnknown:         errcode.OutcomeUnknown,
	storage.KindFull:            errcode.InsufficientStorage,
}

// codeAliases replaces error codes that nodes use among themselves by codes that clients know.
var codeAliases = map[string]string{
	errcode.NotLeader: errcode.NoLeader, errcode.Unreachable: errcode.NoLeader, errcode.TooLate: errcode.NoLeader,
}

type errorBody struct {
	Error   string         `json:"error"`
	Code    string         `json:"code"`
	Details map[string]any `json:"details"`
}

// WriteError renders an error in HashBin's format.
func WriteError(w http.ResponseWriter, r *http.Request, err error) {
	status, body := errorResponse(r.URL.Path, err)
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	switch status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Bearer realm="hashbin"`)
	case http.StatusTooManyRequests:
		body.Details["retry_after_seconds"] = web.RetryAfterSeconds(err)
		web.SetRetryAfter(h, err)
	case http.StatusConflict:
		if body.Code == errcode.IdempotencyInProgress {
			web.SetRetryAfter(h, err)
		}
	case http.StatusServiceUnavailable, http.StatusInsufficientStorage:
		body.Details["outcome"] = web.OutcomeOfError(err) // also sent as X-Outcome
		web.SetRetryAfter(h, err)
	}
	_ = web.WriteJSON(w, status, body) // can't fail: strings and numbers only
}

// errorResponse returns the status and the body for an error. Internal errors give clients
// no details.
func errorResponse(path string, err error) (int, errorBody) {
	if errors.Is(err, web.ErrMethodNotAllowed) {
		return http.StatusMethodNotAllowed, newErrorBody(errcode.MethodNotAllowed, "", nil)
	}
	status := web.StatusForError(err)
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || status == http.StatusInternalServerError {
		return http.StatusInternalServerError, newErrorBody("internal_error", "", nil)
	}
	if e.Kind == storage.KindForbidden && e.Code != errcode.ContentBlocked { // the HashBin API never uses status 403
		return http.StatusBadRequest, newErrorBody(errcode.InvalidParameter, explain.Error(e), nil)
	}
	if e.Kind == storage.KindForbidden {
		// Report content that was taken down as a 400 for the header X-Content-Hash, which names the content.
		return http.StatusBadRequest, newErrorBody(errcode.InvalidHeader, "This content is refused", map[string]any{
			"field": "X-Content-Hash", "X-Content-Hash": "names content that was taken down",
		})
	}
	code := e.Code
	if alias, ok := codeAliases[code]; ok {
		code = alias
	}
	text := cmp.Or(e.Text, explain.Limit(e))
	if _, known := messages[code]; !known {
		code, text = kindCodes[e.Kind], explain.Error(e)
	}
	details := maps.Clone(e.Details)
	if details == nil {
		details = map[string]any{}
	}
	if e.Field != "" {
		details["field"] = e.Field
	}
	return status, newErrorBody(code, cmp.Or(text, specificMessage(code, e.Field, path)), details)
}

// specificMessage returns a message that names the invalid input or the kind of object that is missing. It returns ""
// if it has nothing to add to the code's default message.
func specificMessage(code, field, path string) string {
	switch {
	case field != "" && (code == errcode.InvalidHeader || code == errcode.InvalidParameter):
		return messages[code] + ": " + field
	case code == errcode.NotFound:
		for _, m := range notFoundMessages {
			if m.path.MatchString(path) {
				return m.text
			}
		}
	}
	return ""
}

// newErrorBody returns the body of an error. If text is "", the message is the default one for the code.
func newErrorBody(code, text string, details map[string]any) errorBody {
	if text == "" {
		text = messages[code]
	}
	if details == nil {
		details = map[string]any{}
	}
	return errorBody{Error: text, Code: code, Details: details}
}
