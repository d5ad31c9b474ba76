package pastewizard

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"strings"

	"ringbin/api/web"
	formfields "ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
)

// authenticate sets c.caller from the token, and counts the request against the
// token's rate limit.
func (c *call) authenticate() error {
	if key := web.AccountKey(c.r); key != "" {
		return c.authenticateOwner(key)
	}
	token, err := c.token()
	if err != nil {
		return err
	}
	if c.caller, err = c.service().Accounts.Authenticate(c.r.Context(), accounts.APIPasteWizard, token); err != nil {
		c.caller = accounts.Caller{}
		return accounts.ExplainWrongKind(err, invalidToken, accounts.KindToken, token)
	}
	web.RecordOf(c.r).Counted = true
	return c.service().Limits.AdmitToken(c.r.Context(), c.caller)
}

// authenticateOwner sets c.caller from a full-access key. The request is rate-limited like the dashboard's form for
// new pastes, because the key has no token's limit.
func (c *call) authenticateOwner(key string) (err error) {
	if c.caller, err = c.service().Accounts.AuthenticateOwner(c.r.Context(), key); err != nil {
		return accounts.ExplainWrongKind(err, invalidToken, accounts.KindHashBinKey, key)
	}
	web.RecordOf(c.r).Counted = true
	return c.service().Limits.Admit(c.r.Context(), limits.RateWrites, c.caller, web.ClientAddr(c.r, c.service().Config().TrustedProxies))
}

// token returns the first token that is not empty: from the Authorization header, the query, or the
// body of a POST. It returns "" if the request has no token. It reads the body only if the header
// and the query have no token. It reads the whole body only if the first 64 KiB have no token.
func (c *call) token() (string, error) {
	if scheme, token, ok := strings.Cut(c.r.Header.Get("Authorization"), " "); ok && strings.EqualFold(scheme, "bearer") {
		if token = strings.TrimSpace(token); token != "" {
			return token, nil
		}
	}
	if token := c.query["token"].text; token != "" || c.r.Method != http.MethodPost {
		return token, nil
	}
	if token := c.peekBodyToken(); token != "" {
		return token, nil
	}
	body, err := c.bodyFields()
	if err != nil && storage.KindOf(err) != storage.KindInvalid {
		return "", err
	}
	return body["token"].text, nil // body is nil if it could not be parsed
}

// peekBodyToken returns the token in the first 64 KiB of the body, or "". If that token is invalid,
// the node can refuse a large body without reading the rest.
func (c *call) peekBodyToken() string {
	if c.r.Body == nil || c.r.Header.Get("Content-Encoding") != "" {
		return ""
	}
	ahead := bufio.NewReaderSize(c.r.Body, web.BodyStep)
	head, _ := ahead.Peek(web.BodyStep) // readBody will return the same error
	c.r.Body = body{ahead, c.r.Body}
	if len(head) < web.BodyStep {
		return "" // the caller parses a short body in full, and uses its token only if the body is valid
	}
	contentType := c.r.Header.Get("Content-Type")
	var src formfields.Reader
	switch mediaType, _ := web.MediaType(contentType); mediaType {
	case typeJSON:
		src = formfields.NewJSONReader(bytes.NewReader(head), contentType)
	case typeForm:
		return parseForm(string(head[:bytes.LastIndexByte(head, '&')+1]))["token"].text // the last field may be cut
	case typeParts:
		parts, err := formfields.NewMultipartReader(bytes.NewReader(head), contentType)
		if err != nil {
			return ""
		}
		src = parts
	default:
		return ""
	}
	for {
		f, err := src.Next()
		if err != nil {
			return "" // no token in the part that was read
		}
		if f.Name == "token" && f.Kind == formfields.Text {
			token, _ := f.Text() // "" if the value is cut off
			return token
		}
	}
}

// body is a request's body of which some bytes were read ahead.
type body struct {
	io.Reader
	io.Closer
}
