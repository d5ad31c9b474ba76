package hashbin

import (
	"errors"
	"maps"
	"net/http"

	"ringbin/api/web"
	"ringbin/storage"
)

// messages has the default message of each error code that clients can get. Codes may be added, but
// never removed, because clients rely on them.
var messages = map[string]string{
	"invalid_json":            "The request body is not a JSON object of the right form",
	"invalid_parameter":       "A parameter is missing or out of range",
	"missing_header":          "Required headers are missing",
	"invalid_header":          "A header is not as it must be",
	"invalid_cid":             "The CID in the path is not one",
	"hash_mismatch":           "The body is not the content that X-Content-Hash names",
	"incomplete_body":         "The request body ended too early",
	"missing_content":         "The form must have exactly one part named content",
	"key_limit_reached":       "The account has as many active keys as it may have",
	"auth_missing":            "Authentication is required",
	"auth_invalid":            "The credentials are not valid",
	"auth_expired":            "The API key has expired",
	"auth_revoked":            "The API key was revoked",
	"account_disabled":        "The account is disabled",
	"backups_only":            "This token only reads backups: use the admin token",
	"insufficient_balance":    "Insufficient balance",
	"content_not_found":       "Content not found",
	"not_found":               "Not found",
	"endpoint_not_found":      "There is no such endpoint",
	"method_not_allowed":      "The endpoint does not have this method",
	"idempotency_in_progress": "A request with this Idempotency-Key is being executed",
	"email_taken":             "Another account has this address",
	"already_initialized":     "The cluster already has or had accounts, so nothing was changed",
	"max_cost_exceeded":       "The upload would cost more than max_cost_cents",
	"conflict":                "The present state does not allow this",
	"precondition_failed":     "A condition of the request does not hold",
	"payload_too_large":       "The request body is too large",
	"range_not_satisfiable":   "The content does not have this range",
	"idempotency_conflict":    "The Idempotency-Key or reference was used for another request",
	"rate_limited":            "Too many requests",
	"internal_error":          "Internal server error",
	"no_leader":               "This node cannot reach a quorum of the cluster",
	"outcome_unknown":         "The outcome is not known: retry with the same Idempotency-Key",
	"not_enough_replicas":     "Too few nodes could take the content",
	"content_unavailable":     "No replica of the content can be read at the moment",
	"overloaded":              "The node is busy",
	"shutting_down":           "The node is shutting down",
	"upgrade_unfinished":      "This works once every member of the cluster runs the new version",
	"insufficient_storage":    "There is not enough free space for the content",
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
func WriteError(w http.ResponseWriter, _ *http.Request, err error) {
	status, body := errorResponse(err)
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	switch status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Bearer realm="hashbin"`)
	case http.StatusTooManyRequests:
		body.Details["retry_after_seconds"] = web.RetryAfterSeconds(err)
		web.SetRetryAfter(h, err)
	case http.StatusConflict:
		if body.Code == "idempotency_in_progress" {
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
func errorResponse(err error) (int, errorBody) {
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
	return status, newErrorBody(code, e.Text, details)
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
