package fields

import (
	"errors"
	"net/http"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// The APIs ignore unknown options, except those that restrict who can read content, or for how long. A client that
// sends one to an API without that feature gets an error, because it would otherwise publish what it meant to protect.

// ErrUnsupportedProtection is wrapped by the errors from [UnsupportedProtectionError].
var ErrUnsupportedProtection = errors.New("unsupported protection")

// UnsupportedProtectionError returns the error for a protection that the request can't apply.
func UnsupportedProtectionError(name string) error {
	return &storage.Error{
		Op: "fields.UnsupportedProtectionError", Kind: storage.KindInvalid, Code: errcode.InvalidParameter, Err: ErrUnsupportedProtection,
		Text: "This request cannot apply the protection " + name + ", so nothing was stored. Check its name and whether it belongs in the query or the body, or use an endpoint that supports it",
	}
}

// IsProtection reports whether a field or query parameter requests a protection with some value.
func IsProtection(name string) bool { return fieldMeaning(name).isProtection() }

// RequestsProtection reports whether a field or query parameter with the given value requests a protection.
func RequestsProtection(name, value string) bool { return fieldMeaning(name).requestsProtection(value) }

// RejectProtection returns an error if a field that the caller is about to ignore requests a protection.
func (f *Field) RejectProtection() error {
	m := fieldMeaning(f.Name)
	if !m.isProtection() || f.HoldsFile() {
		return nil
	}
	text, err := f.Text()
	if f.Kind == Other {
		text = f.literal
	}
	if err == nil && m.requestsProtection(text) {
		return UnsupportedProtectionError(f.Name)
	}
	return err
}

// RejectFieldProtections reads the remaining fields of a body, and returns an error if one that is not listed in
// `applied` requests a protection. It stops at malformed input, which is for the caller's own parser to report.
func RejectFieldProtections(body Reader, applied ...string) error {
	for {
		f, err := body.Next()
		if err != nil {
			return nil //nolint:nilerr // the end of the body, or malformed input
		}
		if slices.Contains(applied, f.Name) {
			continue
		}
		if err := f.RejectProtection(); errors.Is(err, ErrUnsupportedProtection) {
			return err
		}
	}
}

// RejectQueryProtections returns an error if a query or a URL-encoded form requests a protection that is not listed in
// `applied`.
func RejectQueryProtections(query string, applied ...string) error {
	for name, value := range ParseQuery(query) {
		if m := fieldMeaning(name); m.isProtection() && !slices.Contains(applied, name) && m.requestsProtection(value()) {
			return UnsupportedProtectionError(name)
		}
	}
	return nil
}

// RejectProtections returns an error if the query or a header requests a protection. `applied` lists the query
// parameters and canonical header names that the caller handles.
func RejectProtections(r *http.Request, applied ...string) error {
	if err := RejectQueryProtections(r.URL.RawQuery, applied...); err != nil {
		return err
	}
	for name, values := range r.Header {
		if m := headerMeaning(name); m.isProtection() && !slices.Contains(applied, name) && slices.ContainsFunc(values, m.requestsProtection) {
			return UnsupportedProtectionError(name)
		}
	}
	return nil
}
