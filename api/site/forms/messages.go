package forms

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/explain"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// messages are the error texts that pages show to users, for errors that carry no text of their own.
var messages = web.Messages{Codes: map[string]string{
	errcode.ScopeMissing:        "The key that you logged in with does not have permission for this. Log in with a full-access key, or by email if the login page offers it. Otherwise, ask the operator for full access",
	errcode.AuthMissing:         "The key that you logged in with does not have permission for this. Log in with a full-access key, or by email if the login page offers it. Otherwise, ask the operator for full access",
	errcode.InsufficientBalance: "Your balance is too low",
	errcode.ExpiryInvalid:       "Invalid expiry: enter a duration such as 7 days or 12h",
	errcode.NeverNeedsKey:       "This server requires an expiry",
	errcode.EmailTaken:          "Another account already uses this email address",
	errcode.IdempotencyConflict: "This reference was already used for a different amount or account. A reference is used only once, even after a reversal",
	errcode.MaxCostExceeded:     "The price has increased, so nothing was charged. Reload the page to see the new price",
	errcode.BucketExists:        "This bucket name is taken by another account. Choose a different name",
	errcode.BucketOwned:         "You already own a bucket with this name",
	errcode.BucketNotEmpty:      "The bucket is not empty. Delete its objects and their old versions first",
	errcode.BucketState:         "Object lock requires versioning: enable versioning first, and do not suspend it afterwards",
	errcode.PublicBlocked:       "The bucket's public access block does not allow this",
	errcode.UpgradeUnfinished:   "This feature is not available until all nodes have been upgraded",
	errcode.HandedOver:          "This cluster was handed over to its standby",
	errcode.NoLeader:            "The cluster has no quorum",
}, Kinds: map[storage.Kind]string{
	storage.KindInvalid:         "The form contains an invalid value",
	storage.KindUnauthenticated: "Your session has expired. Please log in again",
	storage.KindPayment:         "Your balance is too low",
	storage.KindForbidden:       "You do not have permission to do this",
	storage.KindNotFound:        "This page or item does not exist. It may have expired or been deleted",
	storage.KindGone:            "This item has expired or been deleted",
	storage.KindConflict:        "This item was changed by another request. Review it and try again",
	storage.KindPrecondition:    "This item was changed by another request. Review it and try again",
	storage.KindTooLarge:        "The content is too large",
	storage.KindRateLimited:     "Too many requests",
	storage.KindUnavailable:     "The node is temporarily unavailable",
	storage.KindUnknown:         "The change may have been applied. Check before you try again",
	storage.KindFull:            "There is not enough storage space",
}}

// ExplainFormError returns the HTTP status and the user-facing message for a form that failed with err. After a
// temporary failure, the message also states whether the form may have taken effect.
func ExplainFormError(err error) (status int, message string) {
	status, message = ExplainError(err)
	if storage.KindOf(err) == storage.KindUnavailable {
		message += ". Nothing was changed. Try again in a moment"
	}
	return status, message
}

// ExplainError returns the HTTP status and the user-facing message for an error. It hides the details of internal
// errors.
func ExplainError(err error) (status int, message string) {
	if errors.Is(err, web.ErrMethodNotAllowed) {
		return http.StatusMethodNotAllowed, "This page does not accept this request method"
	}
	e, ok := errors.AsType[*storage.Error](err)
	if status = web.StatusForError(err); !ok || status == http.StatusInternalServerError {
		return http.StatusInternalServerError, "The request failed. The node's log has the details"
	}
	if status == http.StatusUnauthorized {
		status = http.StatusForbidden // 401 needs WWW-Authenticate, but pages take credentials from a form
	}
	if maximum, _ := e.Details["max_bytes"].(int64); maximum > 0 && e.Kind == storage.KindTooLarge {
		return status, "Too large: " + site.FormatSize(maximum) + " is the limit"
	}
	if hours, _ := e.Details["max_hours"].(int64); e.Code == errcode.ExpiryTooLong {
		return status, "A paste of this size is kept for at most " + site.FormatDuration(hours*time.Hour.Milliseconds()) + ". Choose a shorter period"
	}
	if want, _ := e.Details[e.Field].(string); e.Field != "" && want != "" && e.Text == "" {
		return status, strings.ReplaceAll(e.Field, "_", " ") + " must be " + want
	}
	return status, cmp.Or(explain.Limit(e), messages.MessageFor(e), http.StatusText(status))
}
