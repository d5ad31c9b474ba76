// Package expiry reads the lifetimes that clients ask for, as durations in words
// ("7 days 2 hours") or as points in time. It knows their grammar only: package
// node decides which lifetimes are allowed.
package expiry

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"ringbin/api/web/fields"
	"ringbin/node/service/pastes"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/quantity"
)

// yearMax is the last year in which an expiry may fall.
const yearMax = 9999

// InvalidError returns the error that a client gets for an expiry that can't be read.
// err is the cause, for operators.
func InvalidError(err error) error {
	text := "Invalid expiration format"
	switch {
	case errors.Is(err, quantity.ErrAmbiguousUnit):
		text += ": " + quantity.ErrAmbiguousUnit.Error()
	case errors.Is(err, quantity.ErrBareM):
		text += ": " + quantity.ErrBareM.Error()
	}
	return &storage.Error{Op: "paste69", Kind: storage.KindInvalid, Code: errcode.ExpiryInvalid, Text: text, Err: err}
}

// ParseDuration reads a duration, such as "1h30m", or "never". It uses now only to check that the duration
// ends before the year 10000. Package node decides when the duration starts.
func ParseDuration(text string, now time.Time) (pastes.Expiry, error) {
	if strings.EqualFold(strings.Trim(text, " \t\r\n\v\f"), "never") {
		return pastes.Expiry{Never: true}, nil
	}
	span, err := quantity.ParseSpan(text)
	e := pastes.Expiry{Months: 12*span.Years + span.Months, Seconds: span.Seconds}
	if err == nil {
		_, err = e.Resolve(now.UnixMilli())
	}
	if err != nil {
		return pastes.Expiry{}, InvalidError(err)
	}
	return e, nil
}

// ParseRetention is [ParseDuration] for ringbin's own forms. Unlike Paste69's API, they refuse an m that could mean months.
func ParseRetention(text string, now time.Time) (pastes.Expiry, error) {
	if err := quantity.CheckRetention(text); err != nil {
		return pastes.Expiry{}, InvalidError(err)
	}
	return ParseDuration(text, now)
}

// ParseHours parses a lifetime as scripts for 0x0.st send it. A number below 10^12 is a count of hours. Any larger
// number is the expiry time in Unix milliseconds. Other text is parsed by [ParseDuration].
func ParseHours(text string, now time.Time) (pastes.Expiry, error) {
	const millisMin = 1_000_000_000_000
	n, err := strconv.ParseUint(text, 10, 63)
	switch {
	case err != nil:
		return ParseDuration(text, now)
	case n < millisMin:
		return ParseDuration(text+"h", now)
	}
	return expiryAt(time.UnixMilli(int64(n)).Add(time.Second-time.Millisecond).UTC(), now)
}

// ParseTime reads a point in time after now, in the forms of [fields.ParseTime].
func ParseTime(text string, now time.Time) (pastes.Expiry, error) {
	at, err := fields.ParseTime(text)
	if err != nil {
		return pastes.Expiry{}, InvalidError(err)
	}
	return expiryAt(at, now)
}

// expiryAt returns an Expiry that ends at the given time, truncated to a second. That time must be in the future.
func expiryAt(at, now time.Time) (pastes.Expiry, error) {
	if at.Year() > yearMax {
		return pastes.Expiry{}, InvalidError(errors.New("beyond the year 9999"))
	}
	if !at.After(now) {
		return pastes.Expiry{}, &storage.Error{
			Op: "paste69", Kind: storage.KindInvalid, Code: errcode.ExpiryNotFuture, Text: "Expiration time must be in the future",
		}
	}
	return pastes.Expiry{At: at.Unix()}, nil
}
