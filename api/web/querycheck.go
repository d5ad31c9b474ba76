package web

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// URL.Query silently drops a parameter that it cannot decode. A write would then lose its limit, condition or key.

// OneEscapedValue describes a valid query parameter in an error.
const OneEscapedValue = "one value, with %25 for a percent sign"

// queryParametersMax is the limit of url.ParseQuery, which does not export it.
const queryParametersMax = 10_000

// checkQuery returns KindInvalid (invalid_parameter) for a write whose query URL.Query would not return whole. Paste69
// and PasteWizard define a stray % in a value as an ordinary character, so for them checkQuery escapes it instead.
func checkQuery(r *http.Request, api string) error {
	const op = "web.checkQuery"
	if isRead(r) || r.URL.RawQuery == "" {
		return nil
	}

	allowsStrayPercent := api == accounts.APIPaste69 || api == accounts.APIPasteWizard
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		escapedName, value, _ := strings.Cut(pair, "=")
		name, err := url.QueryUnescape(escapedName)
		if err != nil {
			return malformedQueryError(op, "The name of a query parameter is badly escaped, so nothing was changed: write %25 for a percent sign")
		}
		if _, err := url.QueryUnescape(value); err != nil && !allowsStrayPercent {
			return badlyEscapedValueError(op, name)
		}
	}

	whole := *r.URL
	whole.RawQuery = escapeStrayCharacters(whole.RawQuery)
	if _, err := url.ParseQuery(whole.RawQuery); err != nil {
		return malformedQueryError(op, fmt.Sprintf("The query has more than %d parameters, so nothing was changed: send only those that the request needs", queryParametersMax))
	}
	r.URL = &whole
	return nil
}

// escapeStrayCharacters escapes each semicolon, and each % that does not begin an escape sequence.
func escapeStrayCharacters(query string) string {
	var escaped strings.Builder
	for i := range len(query) {
		switch c := query[i]; {
		case c == ';':
			escaped.WriteString("%3B")
		case c == '%' && !beginsWithEscape(query[i:]):
			escaped.WriteString("%25")
		default:
			escaped.WriteByte(c)
		}
	}
	return escaped.String()
}

func beginsWithEscape(text string) bool {
	_, err := url.QueryUnescape(text[:min(len(text), len("%25"))])
	return err == nil
}

// parameterNameMax is the length of the longest name of a parameter that an error repeats.
const parameterNameMax = 64

func badlyEscapedValueError(op, name string) error {
	isPlainName := name != "" && len(name) <= parameterNameMax && strings.Trim(name, Alphanumeric+"_-.") == ""
	if !isPlainName {
		return malformedQueryError(op, "A query parameter is badly escaped, so nothing was changed: write %25 for a percent sign")
	}
	e := storage.Invalid(op, errcode.InvalidParameter, name, OneEscapedValue)
	e.Text = "The query parameter " + name + " is badly escaped, so nothing was changed: write %25 for a percent sign"
	return e
}

func malformedQueryError(op, text string) error {
	e := storage.Invalid(op, errcode.InvalidParameter, "query", "percent-encoded parameters")
	e.Text = text
	return e
}
