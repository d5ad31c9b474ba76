package fields

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"ringbin/storage"
)

// The APIs ignore unknown options, except those that restrict who can read content, or for how long. A client that
// sends one to an API without that feature gets an error, because it would otherwise publish what it meant to protect.

// ErrUnsupportedProtection is wrapped by the errors from [UnsupportedProtection].
var ErrUnsupportedProtection = errors.New("unsupported protection")

var falseWords = []string{"0", "false", "off", "no"}

// protections maps the options that request a protection to the values that request none.
var protections = map[string][]string{
	"password": nil, "paste_password": nil,
	"burn": falseWords, "burn_after_read": falseWords, "burn_after_reading": falseWords,
	"encrypt": falseWords,
	"private": falseWords, "bin_private": falseWords, "privacy": {"public", "unlisted"},
	"expiry": {"never", "keep"}, "expires": {"never"}, "expires_in": {"never"}, "expires_at": {"never"},
}

// Protections returns the names of the options that request a protection in any API.
func Protections() []string { return slices.Sorted(maps.Keys(protections)) }

// optionName converts the name of a field or header to its form in protections: X-Expires-In becomes expires_in.
func optionName(name string) string {
	return strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(name), "-", "_"), "x_")
}

// Protects reports whether an option with the given value requests a protection.
func Protects(name, value string) bool {
	none, known := protections[optionName(name)]
	return known && value != "" && !slices.Contains(none, strings.ToLower(value))
}

// UnsupportedProtection returns the error for a protection that the request can't apply.
func UnsupportedProtection(name string) error {
	return &storage.Error{
		Op: "fields.UnsupportedProtection", Kind: storage.KindInvalid, Code: "invalid_parameter", Err: ErrUnsupportedProtection,
		Text: "This request cannot apply the protection " + name + ", so nothing was stored. Remove it, or send it to an endpoint that supports it",
	}
}

// RejectProtection returns an error if a field that the caller is about to ignore requests a protection.
func (f *Field) RejectProtection() error {
	if _, known := protections[optionName(f.Name)]; !known {
		return nil
	}
	text, err := f.Text()
	if err == nil && (f.Kind == Other || Protects(f.Name, text)) {
		return UnsupportedProtection(f.Name)
	}
	return err
}

// RejectProtections returns an error if the query or an X- header requests a protection. `applied` lists the query
// parameters and canonical header names that the caller handles.
func RejectProtections(r *http.Request, applied ...string) error {
	for name, value := range Query(r.URL.RawQuery) {
		if _, known := protections[optionName(name)]; known && !slices.Contains(applied, name) && Protects(name, value()) {
			return UnsupportedProtection(name)
		}
	}
	for name, values := range r.Header {
		protects := func(value string) bool { return Protects(name, value) }
		if strings.HasPrefix(name, "X-") && !slices.Contains(applied, name) && slices.ContainsFunc(values, protects) {
			return UnsupportedProtection(name)
		}
	}
	return nil
}
