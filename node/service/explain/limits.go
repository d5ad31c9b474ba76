package explain

import (
	"cmp"
	"fmt"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limit names the limit that an error reports, with its value and the next step. It returns "" for other errors, and
// for those with a text, whose details may mean something else.
func Limit(e *storage.Error) string {
	describe := limits[e.Code]
	if describe == nil || e.Text != "" {
		return ""
	}
	return describe(e)
}

var limits = map[string]func(*storage.Error) string{
	errcode.AccessKeyLimit:    withDetail("limit", "The account has reached its limit of %v JSONBin access keys. Revoke one first"),
	errcode.Busy:              withValue(meta.LeavingCollectionsMax, "The account has %d deleted collections that are still being emptied. Try again in a moment"),
	errcode.ExpiryTooLong:     withDetail("max_hours", "A paste of this size is kept for at most %v hours. Choose a shorter period"),
	errcode.GroupFull:         withValue(meta.GroupAccountsMax, "The group has reached its limit of %d accounts. Ask the operator to remove one"),
	errcode.KeyLimitReached:   withDetail("limit", "The account has reached its limit of %v active keys for this API. Revoke one first"),
	errcode.OwnedLimitReached: ownedLimit,
	errcode.PasswordAttempts:  withDetail("attempts", "Too many wrong passwords: the limit is %v per minute. Wait a minute"),
	errcode.PayloadTooLarge:   withDetail("max_bytes", "Content is too large: the limit is %v bytes. Send less"),
	errcode.QuotaExhausted:    withDetail("quota", "The account has used its %v requests of this month. Wait for the next month, or ask the operator for more"),
	errcode.RateLimited:       rateLimit,
	errcode.ReportsFull:       withValue(meta.ReportedMax, "The server has reached its limit of %d reported items. Contact the operator"),
	errcode.RetainUntil:       withDetail("days", "The retain-until date must be in the future, and at most %v days ahead (s3.lock_days)"),
	errcode.RetentionDays:     withDetail("days", "The default retention must be between 1 and %v days (s3.lock_days)"),
	errcode.SessionLimit:      withDetail("limit", "This key has reached its limit of %v sessions. Log out of one first"),
	errcode.TooManyBuckets:    withValue(meta.BucketsMax, "The account has reached its limit of %d buckets. Delete one first"),
	errcode.TooManyUploads:    withValue(meta.UploadsMax, "The account has reached its limit of %d unfinished uploads. Complete or abort some"),
}

// withValue describes a limit that is the same for all errors.
func withValue(limit int, format string) func(*storage.Error) string {
	return func(*storage.Error) string { return fmt.Sprintf(format, limit) }
}

// withDetail describes a limit whose value is a detail of the error.
func withDetail(name, format string) func(*storage.Error) string {
	return func(e *storage.Error) string {
		if e.Details[name] == nil {
			return ""
		}
		return fmt.Sprintf(format, e.Details[name])
	}
}

// ownedItems names what each command creates. The names of commands never change.
var ownedItems = map[string]string{
	"meta.CreatePaste":      "pastes",
	"meta.CreateLink":       "short links",
	"meta.CreateNote":       "PasteWizard pastes",
	"meta.CreateBin":        "bins",
	"meta.CreateCollection": "collections",
	"meta.CreateSchemaDoc":  "schema docs",
}

func ownedLimit(e *storage.Error) string {
	items := cmp.Or(ownedItems[e.Op], "items of this kind")
	return withDetail("limit", "The account has reached its limit of %v "+items+". Delete some first")(e)
}

// countedClients names whose requests a limit counts, by the detail "scope".
var countedClients = map[string]string{"key": "this key", "ip": "this IP address", "email": "this email address"}

func rateLimit(e *storage.Error) string {
	scope, _ := e.Details["scope"].(string)
	wait := max(e.RetryAfter.Round(time.Second), time.Second)
	switch {
	case e.Details["max_pending_links"] != nil:
		return fmt.Sprintf("The server has reached its limit of %v unconfirmed key requests and login links. Try again later, or ask the operator", e.Details["max_pending_links"])
	case e.Details["reason"] != nil:
		return fmt.Sprintf("Too many requests: the limit is %v concurrent requests. Send fewer at a time", e.Details["limit"])
	case e.Details["limit_per_minute"] != nil:
		return fmt.Sprintf("Too many requests: the limit is %v per minute. Try again in %s", e.Details["limit_per_minute"], wait)
	case e.Details["limit"] != nil:
		return fmt.Sprintf("Too many requests: %s has used its allowance of %v. Try again in %s", countedClients[scope], e.Details["limit"], wait)
	}
	return ""
}
