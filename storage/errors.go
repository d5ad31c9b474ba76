package storage

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Kind classifies errors by what a caller can do about them. Kinds are sent between nodes and
// stored in the replicated log. So new kinds are only added at the end, and a number never changes
// its meaning.
type Kind uint8

// The kinds. Package api/web maps each to its HTTP status.
const (
	KindInternal        Kind = iota // an error in ringbin or its environment, not in the request
	KindInvalid                     // an input is invalid; Error.Field names it
	KindUnauthenticated             // credentials are missing or invalid
	KindPayment                     // the account's balance is too low
	KindForbidden                   // authenticated, but not allowed
	KindNotFound                    // does not exist, or no longer exists
	KindConflict                    // not possible in the present state
	KindPrecondition                // a precondition of the request is false
	KindTooLarge                    // above a limit on size
	KindRange                       // a range outside the content
	KindMismatch                    // the request id was used for another request
	KindRateLimited                 // too many requests
	KindUnavailable                 // not possible now; nothing was done
	KindUnknown                     // it is unknown whether the request was or will be done
	KindFull                        // no room for the bytes; nothing was done
	KindCorrupt                     // stored bytes failed a check
	KindGone                        // existed once, and will never exist again
	kindEnd
)

var kindNames = [kindEnd]string{
	"internal fault", "invalid", "not authenticated", "payment required", "forbidden", "not found",
	"conflict", "precondition failed", "too large", "range not satisfiable", "id reused for another request",
	"rate limited", "unavailable", "outcome unknown", "no room", "corrupt", "gone",
}

// String returns the kind in words.
func (k Kind) String() string {
	if k >= kindEnd {
		return fmt.Sprintf("kind %d", uint8(k))
	}
	return kindNames[k]
}

// Error is the one error type that crosses package boundaries. Clients see Kind, Code, Text, Field
// and Details; operators see the causes as well, in the text that the method Error returns. No
// field may hold a secret.
type Error struct {
	// Op is the operation that failed, for example "meta.CommitUpload".
	Op string
	// Kind classifies the error by what a caller can do about it.
	Kind Kind
	// Code is a stable reason in snake_case, for a Kind that has several reasons. It is empty if
	// the Kind is specific enough. Codes are never changed or removed.
	Code string
	// Text is one English sentence for a client. It is empty if the Code or Kind has a fixed
	// sentence.
	Text string
	// Field names the invalid input, if there is one. It may be a header, a JSON member or a
	// parameter.
	Field string
	// Details are further facts for a client: numbers and short strings, by name.
	Details map[string]any
	// RetryAfter is the time after which a retry may succeed; 0 means unknown.
	RetryAfter time.Duration
	// Err is the cause, for operators only.
	Err error
}

// E returns an error of a kind with its cause, which may be nil.
func E(op string, kind Kind, err error) *Error {
	return &Error{Op: op, Kind: kind, Err: err}
}

// Wrap returns an error of a kind with the cause err. It returns nil if err is nil.
func Wrap(op string, kind Kind, err error) error {
	if err == nil {
		return nil
	}
	return E(op, kind, err)
}

// Invalid returns the error for one invalid input field. The argument `want` describes a valid value.
func Invalid(op, code, field, want string) *Error {
	return &Error{Op: op, Kind: KindInvalid, Code: code, Field: field, Details: map[string]any{field: want}}
}

// Error returns the error and all its causes as text for a log line.
func (e *Error) Error() string {
	var b strings.Builder
	if e.Op != "" {
		b.WriteString(e.Op)
		b.WriteString(": ")
	}
	switch {
	case e.Code != "":
		b.WriteString(e.Code)
	default:
		b.WriteString(e.Kind.String())
	}
	if e.Field != "" {
		fmt.Fprintf(&b, " (%s)", e.Field)
	}
	if e.Text != "" {
		b.WriteString(": ")
		b.WriteString(e.Text)
	}
	if e.Err != nil {
		b.WriteString(": ")
		b.WriteString(e.Err.Error())
	}
	return b.String()
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// IsQuotaFull reports whether err is due to a full quota, so that a retry would fail again.
func IsQuotaFull(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Kind == KindFull && e.Details["reason"] != nil && e.RetryAfter == 0
}

// KindOf returns the Kind of the outermost *Error in the chain of err. It returns KindInternal if
// the chain has no *Error.
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return KindInternal
}

// CodeOf returns the Code of the outermost *Error in the chain of err. It returns "" if the chain
// has no *Error.
func CodeOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}
