package paste69

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/api/web/expiry"
	"ringbin/api/web/fields"
	"ringbin/node/service/pastes"
)

// option is the value of an option in the body, the query or a header.
type option struct {
	text string
	kind fields.Kind

	charset string // that its part of a multipart form declares
}

// options holds the options of a request by their source. The body has priority over the query, and
// the query over headers. If a name is repeated, the first value counts. An empty value counts as
// absent. The only exception is an empty value of the option "private", which is an error.
// Otherwise a paste could become public because a client lost the value.
type options struct {
	body, query, header map[string]option

	charset string // of the form in the body; "": none was declared

	expires   readExpires // parses the option "expires", the old name of "expires_in"
	expiresIn readExpires
}

type readExpires func(text string, now time.Time) (pastes.Expiry, error)

func newOptions(r *http.Request, names []string) *options {
	w := &options{body: map[string]option{}, query: map[string]option{}, expires: expiry.ParseDuration, expiresIn: expiry.ParseDuration}
	w.charset = fields.Charset(r.Header.Get("Content-Type"))
	for name, text := range fields.ParseQuery(r.URL.RawQuery) { // not url.ParseQuery, which drops malformed pairs
		if slices.Contains(names, name) {
			setOptionOnce(w.query, name, option{text: text()})
		}
	}
	return w
}

func setOptionOnce(into map[string]option, name string, v option) {
	if _, given := into[name]; given || v.kind == fields.Text && v.text == "" && name != "private" {
		return
	}
	into[name] = v
}

// addField adds an option from the body, or the charset of the form.
func (w *options) addField(f *fields.Field) error {
	text, err := f.Text()
	if err != nil {
		return err
	}
	if f.Name == fields.CharsetField {
		w.charset = cmp.Or(fields.CharsetLabel(text), w.charset)
		return nil
	}
	setOptionOnce(w.body, f.Name, option{text, f.Kind, fields.Charset(f.ContentType)})
	return nil
}

// optionHeaders maps each option to the header that can set it.
var optionHeaders = map[string]string{
	"filename": "X-Filename", "extension": "X-Extension",
	"expires_in": "X-Expires-In", "expires_at": "X-Expires-At", "private": "X-Private",
}

// addHeaders adds the named options from the headers.
func (w *options) addHeaders(h http.Header, names ...string) {
	w.header = map[string]option{}
	for _, name := range names {
		for _, text := range h.Values(optionHeaders[name]) {
			setOptionOnce(w.header, name, option{text: web.HeaderToUTF8(text)})
		}
	}
}

// values returns every value that the request gives for an option, in order of priority: body, query, headers. The
// arguments are the option's alternative names. Earlier names have priority, so pass an outdated name last.
func (w *options) values(names ...string) []option {
	var found []option
	for _, source := range []map[string]option{w.body, w.query, w.header} {
		for _, name := range names {
			if v, given := source[name]; given {
				found = append(found, v)
			}
		}
	}
	return found
}

// textValues returns every value of an option, in order of priority. It returns an error if a value is not a string.
func (w *options) textValues(names ...string) ([]string, error) {
	var texts []string
	for _, v := range w.values(names...) {
		if v.kind != fields.Text {
			return nil, fields.MalformedBodyError(errors.New(names[0] + " is not a string"))
		}
		text, err := fields.DecodeName(v.text, cmp.Or(v.charset, w.charset))
		if err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	return texts, nil
}

// text returns the value of an option from the source with the highest priority, or "" if there is none.
func (w *options) text(names ...string) (string, error) {
	texts, err := w.textValues(names...)
	if err != nil || len(texts) == 0 {
		return "", err
	}
	return texts[0], nil
}

// wantsPrivate reports whether the request asks for a private paste. The default is false.
func (w *options) wantsPrivate() (bool, error) {
	said := w.values("private")
	if len(said) == 0 {
		return false, nil
	}
	if said[0].kind != fields.Other {
		switch strings.ToLower(said[0].text) {
		case "true", "1", "on", "yes":
			return true, nil
		case "false", "0", "off", "no":
			return false, nil
		}
	}
	return false, badRequestError("invalid_private", textPrivate, nil)
}

// expiry returns the requested lifetime, or the zero Expiry if there is none. It is an error to
// send both a duration and a point in time, even in different parts of the request. If a request
// has both the option "expires" and its newer name "expires_in", the two values must be equal.
func (w *options) expiry(now time.Time) (pastes.Expiry, error) {
	in, alias, at := w.values("expires_in"), w.values("expires"), w.values("expires_at")
	if len(at) > 0 && len(in)+len(alias) > 0 {
		return pastes.Expiry{}, badRequestError("expiry_twice", textTwoExpiries, nil)
	}
	if len(at) > 0 {
		return parseOption(at[0], now, expiry.ParseTime)
	}
	var said pastes.Expiry
	for i, list := range [][]option{alias, in} {
		if len(list) == 0 {
			continue
		}
		e, err := parseOption(list[0], now, []readExpires{w.expires, w.expiresIn}[i])
		if err != nil {
			return pastes.Expiry{}, err
		}
		if i > 0 && len(alias) > 0 && e != said {
			return pastes.Expiry{}, badRequestError("expiry_twice", textTwoExpiries, nil)
		}
		said = e
	}
	return said, nil
}

func parseOption(v option, now time.Time, parse readExpires) (pastes.Expiry, error) {
	if v.kind != fields.Text {
		return pastes.Expiry{}, expiry.InvalidError(errors.New("not a string"))
	}
	return parse(v.text, now)
}
