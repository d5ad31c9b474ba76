package hashbin

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"regexp"

	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// messages has the default message of each error code that clients can get. Codes may be added, but
// never removed, because clients rely on them.
var messages = map[string]string{
	"invalid_json":            "The request body is not a valid JSON object for this endpoint",
	"invalid_parameter":       "Missing or invalid parameter",
	"missing_header":          "Required headers are missing",
	"invalid_header":          "Invalid header",
	"invalid_cid":             "Invalid CID in the path",
	"hash_mismatch":           "The request body does not match X-Content-Hash",
	"incomplete_body":         "The request body is incomplete",
	"missing_content":         "The form must have exactly one part named content",
	"key_limit_reached":       "The account has reached its limit of active keys: revoke one first",
	"auth_missing":            "Authentication is required",
	"auth_invalid":            "The credentials are not valid",
	"auth_expired":            "The API key has expired",
	"auth_revoked":            "The API key was revoked",
	"account_disabled":        "The account is disabled",
	"backups_only":            "This token only reads backups: use the admin token",
	"payments_only":           "This token only records and reverses deposits: use the admin token",
	"deposit_spent":           "The balance does not cover the reversal",
	"insufficient_balance":    "Insufficient balance",
	"content_not_found":       "Content not found",
	"not_found":               "The requested resource was not found",
	"endpoint_not_found":      "Endpoint not found",
	"method_not_allowed":      "Method not allowed for this endpoint",
	"idempotency_in_progress": "A request with this Idempotency-Key is still in progress",
	"account_uses_sso":        "No login link opens an account that is managed by single sign-on",
	"email_unverified":        "No login link opens an account that was created under an unverified address",
	"email_ambiguous":         "The account's address differs from this one in a non-ASCII letter",
	"no_mail_server":          "This node has no mail server: set the option smtp-host",
	"no_site_url":             "Login links need the site's HTTPS address: set the option paste-base-url, or plain-http on a trusted network",
	"mail_failed":             "The mail server did not accept the email",
	"email_taken":             "Another account already uses this email address",
	"already_initialized":     "The cluster already has or had accounts, so nothing was changed",
	"max_cost_exceeded":       "The upload would cost more than max_cost_cents",
	"expiry_changed":          "The upload's expiry differs from if_expires, so nothing was charged",
	"conflict":                "The request conflicts with the current state",
	"precondition_failed":     "A precondition of the request failed",
	"payload_too_large":       "The request body is too large",
	"range_not_satisfiable":   "The requested range is outside the content",
	"idempotency_conflict":    "The Idempotency-Key or reference was already used for a different request",
	"rate_limited":            "Too many requests",
	"internal_error":          "Internal server error",
	"handed_over":             "This cluster was handed over to its standby: retry, or use the new address",
	"no_leader":               "This node cannot reach a quorum of the cluster",
	"outcome_unknown":         "The outcome of the request is unknown: retry with the same Idempotency-Key",
	"not_enough_replicas":     "Too few nodes are available to store the content",
	"content_unavailable":     "No replica of the content can be read at the moment",
	"overloaded":              "The node is busy",
	"shutting_down":           "The node is shutting down",
	"upgrade_unfinished":      "This feature is unavailable until all members of the cluster are upgraded",
	"insufficient_storage":    "There is not enough free space for the content",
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
	storage.KindInvalid:         "invalid_parameter",
	storage.KindUnauthenticated: "auth_invalid",
	storage.KindPayment:         "insufficient_balance",
	storage.KindNotFound:        "not_found",
	storage.KindConflict:        "conflict",
	storage.KindPrecondition:    "precondition_failed",
	storage.KindTooLarge:        "payload_too_large",
	storage.KindRange:           "range_not_satisfiable",
	storage.KindMismatch:        "idempotency_conflict",
	storage.KindRateLimited:     "rate_limited",
	storage.KindUnavailable:     "overloaded",
	storage.KindUnknown:         "outcome_unknown",
	storage.KindFull:            "insufficient_storage",
}

// codeAliases replaces error codes that nodes use among themselves by codes that clients know.
var codeAliases = map[string]string{
	"not_leader": "no_leader", "unreachable": "no_leader", "too_late": "no_leader",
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
		return http.StatusMethodNotAllowed, newErrorBody("method_not_allowed", "", nil)
	}
	status := web.StatusForError(err)
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || status == http.StatusInternalServerError {
		return http.StatusInternalServerError, newErrorBody("internal_error", "", nil)
	}
	if e.Kind == storage.KindForbidden {
		// Here KindForbidden means that the operator has taken the content down. The HashBin API never uses
		// status 403, so report it as a 400 for the header X-Content-Hash, which names the content.
		return http.StatusBadRequest, newErrorBody("invalid_header", "This content is refused", map[string]any{
			"field": "X-Content-Hash", "X-Content-Hash": "names content that was taken down",
		})
	}
	code := e.Code
	if alias, ok := codeAliases[code]; ok {
		code = alias
	}
	if _, known := messages[code]; !known {
		code = kindCodes[e.Kind]
	}
	details := maps.Clone(e.Details)
	if details == nil {
		details = map[string]any{}
	}
	if e.Field != "" {
		details["field"] = e.Field
	}
	return status, newErrorBody(code, cmp.Or(e.Text, specificMessage(code, e.Field, path)), details)
}

// specificMessage returns a message that names the invalid input or the kind of object that is missing. It returns ""
// if it has nothing to add to the code's default message.
func specificMessage(code, field, path string) string {
	switch {
	case field != "" && (code == web.CodeInvalidHeader || code == web.CodeInvalidParameter):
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
