package site

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"
)

// Outcome says what a form has done. The page that follows the form shows it once.
type Outcome struct {
	Message   string
	Unchanged bool // the form had no effect
}

// outcomeMax is the length of the longest message in bytes. Browsers drop a cookie above 4 KiB.
const outcomeMax = 2500

// The first byte of an outcome's cookie.
const (
	markDone      = "+"
	markUnchanged = "="
)

// SetOutcome makes the page at `route` show an outcome after a redirect. It ignores any query in `route`.
func (c Cookies) SetOutcome(route string, o Outcome) {
	if len(o.Message) > outcomeMax {
		o.Message = strings.ToValidUTF8(o.Message[:outcomeMax], "") + "…"
	}
	mark := markDone
	if o.Unchanged {
		mark = markUnchanged
	}

	target, err := url.Parse(route)
	if err != nil {
		return // no browser would follow the redirect
	}

	// Lax, because a login at the OpenID Connect provider returns from another site.
	c.setOnce(outcomeCookieFor(target.Path), mark+base64.RawURLEncoding.EncodeToString([]byte(o.Message)), http.SameSiteLaxMode)
}

// takeOutcome returns the outcome that [Cookies.SetOutcome] stored for the requested page, and deletes its cookie.
func takeOutcome(w http.ResponseWriter, r *http.Request) Outcome {
	if r.Method != http.MethodGet || r.Header.Get("Cookie") == "" {
		return Outcome{}
	}

	value := CookiesFor(w, r).takeOnce(outcomeCookieFor(r.URL.Path))
	if value == "" {
		return Outcome{}
	}

	message, err := base64.RawURLEncoding.DecodeString(value[1:])
	if err != nil {
		return Outcome{}
	}
	return Outcome{Message: string(message), Unchanged: value[:1] == markUnchanged}
}

// outcomeCookieFor names one cookie for each page, so that no other tab takes the outcome.
func outcomeCookieFor(path string) string { return outcomeCookie + Fingerprint(path) }
