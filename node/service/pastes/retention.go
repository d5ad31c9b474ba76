package pastes

import (
	"math/bits"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of expiry.
const (
	yearMax    = 9999
	secondsMax = yearMax * 366 * 24 * 3600 // limit of Expiry.Seconds, so that adding it to a time can't overflow
	hourMillis = 3_600_000
)

// Expiry is the lifetime that a client asked for. The zero value means that it asked
// for none.
type Expiry struct {
	Never   bool
	At      int64 // Unix seconds; 0: use Months and Seconds, counted from now
	Months  int64 // calendar months in UTC; the day is clamped to the end of a shorter month
	Seconds int64 // added after Months
}

// isSet reports whether the client asked for a lifetime.
func (e Expiry) isSet() bool { return e != Expiry{} }

// Resolve returns the time of expiry in Unix milliseconds. The argument `now` has the same unit, and
// must be a whole second. Resolve must not be called if Never is set. Resolve returns KindInvalid if the
// fields are not valid (expiry_invalid) or if the time is not in the future (expiry_not_future).
func (e Expiry) Resolve(now int64) (int64, error) {
	const op = "pastes.Resolve"
	if e.At != 0 {
		if e.At > unixMax {
			return 0, invalidExpiryError(op)
		}
		if e.At*1000 <= now {
			return 0, &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.ExpiryNotFuture}
		}
		return e.At * 1000, nil
	}
	if e.Months < 0 || e.Months > yearMax*12 || e.Seconds < 0 || e.Seconds > secondsMax || e.Months+e.Seconds == 0 {
		return 0, invalidExpiryError(op)
	}
	expires := addMonths(time.UnixMilli(now).UTC(), e.Months).Unix() + e.Seconds
	if expires > unixMax {
		return 0, invalidExpiryError(op)
	}
	return expires * 1000, nil
}

// unixMax is the last second of the year 9999 in Unix seconds.
const unixMax = 253_402_300_799

func invalidExpiryError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.ExpiryInvalid}
}

// addMonths adds calendar months. If the resulting month is too short for t's day, the result is
// that month's last day.
func addMonths(t time.Time, months int64) time.Time {
	year, month, day := t.Date()
	first := time.Date(year, month+time.Month(months), 1, t.Hour(), t.Minute(), t.Second(), 0, time.UTC)
	last := first.AddDate(0, 1, -1).Day()
	return first.AddDate(0, 0, min(day, last)-1)
}

// maxRetentionHours returns how many hours a paste may be kept; larger pastes get fewer. With min and max in
// days, that is floor(24 * (min + (max-min) * (1 - min(1, size/reference)))). The result is exact,
// since the product is computed with 128 bits.
func maxRetentionHours(p meta.Paste69Settings, withKey bool, size int64) int64 {
	daysMin, daysMax := retentionBoundsDays(p, withKey)
	reference := max(p.RetentionReference, 1)
	left := reference - min(max(size, 0), reference)
	hi, lo := bits.Mul64(uint64(24*max(daysMax-daysMin, 0)), uint64(left))
	more, _ := bits.Div64(hi, lo, uint64(reference)) // left is at most reference: no overflow
	return 24*daysMin + int64(more)
}

// retentionBoundsDays returns the bounds of how long pastes are kept, in days. Retention shrinks with size: the
// smallest pastes get daysMax, and the largest get daysMin.
func retentionBoundsDays(p meta.Paste69Settings, withKey bool) (daysMin, daysMax int64) {
	if withKey {
		return p.KeyMinDays, p.KeyMaxDays
	}
	return p.AnonymousMinDays, p.AnonymousMaxDays
}

// pasteExpiry returns when a paste expires, in Unix milliseconds; 0: never. If the client
// asked for no lifetime, the paste is kept for the full retention, counted from now.
// pasteExpiry returns KindInvalid (expiry_too_long; Details max_hours) if the client asked
// for a longer time.
func pasteExpiry(p meta.Paste69Settings, withKey bool, size int64, e Expiry, now int64) (int64, error) {
	const op = "pastes.pasteExpiry"
	hours := maxRetentionHours(p, withKey, size)
	switch {
	case !e.isSet():
		return now + hours*hourMillis, nil
	case e.Never:
		return 0, checkMayNeverExpire(op, p, withKey)
	}
	expires, err := e.Resolve(now)
	if err != nil {
		return 0, err
	}
	if expires-now > hours*hourMillis {
		return 0, &storage.Error{
			Op: op, Kind: storage.KindInvalid, Code: errcode.ExpiryTooLong, Details: map[string]any{"max_hours": hours},
		}
	}
	return expires, nil
}

// checkMayNeverExpire returns KindUnauthenticated (never_needs_key) unless the setting
// retention_never lets the caller keep a paste for ever.
func checkMayNeverExpire(op string, p meta.Paste69Settings, withKey bool) error {
	if p.RetentionNever == "anyone" || p.RetentionNever == "key" && withKey {
		return nil
	}
	return accounts.UnauthenticatedError(op, errcode.NeverNeedsKey)
}

// linkExpiry returns when a short link expires, in Unix milliseconds. It is 0 (never)
// unless the client asked for a lifetime.
func linkExpiry(e Expiry, now int64) (int64, error) {
	if !e.isSet() || e.Never {
		return 0, nil
	}
	return e.Resolve(now)
}
