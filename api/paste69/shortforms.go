package paste69

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/api/web/naming"
	"ringbin/api/web/weburl"
	"ringbin/node/mailbox"
	"ringbin/node/service/pastes"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// smallMax is the largest body of the routes in this file.
const smallMax = 64 << 10

// Field names that the routes with small bodies accept. These routes create or edit a short link, change an
// expiry, request an API key, or redeem a token.
var (
	shortenFields = []string{urlField, "title", "ending", "expires_in", "expires", "expires_at", "private"}
	linkFields    = []string{urlField, "title"}
	expiryFields  = []string{"expires_in", "expires", "expires_at"}
	keyFields     = []string{"name", "email"}
	tokenFields   = []string{"token"}
)

// shortenForm is the input of POST /u, which creates a short link. CustomID is the id that the client chose for the link, or ""
// for a random one. Title is already sanitised, and may be empty.
type shortenForm struct {
	URL, Title, CustomID string
	Expiry               pastes.Expiry
}

// readShortenRequest reads the input of POST /u and validates the destination URL. The caller must also check that the
// target is not a short link of this server (weburl.RejectOwnShortLink).
func readShortenRequest(r *http.Request, now time.Time) (shortenForm, error) {
	var form shortenForm
	w, err := readSmallBody(r, shortenFields)
	if err != nil {
		return form, err
	}
	destination, err := w.text(urlField)
	if err != nil {
		return form, err
	}
	if form.URL, err = weburl.Normalize(destination); err != nil {
		return form, err
	}
	if form.Title, err = w.text("title"); err != nil {
		return form, err
	}
	form.Title = naming.CleanTitle(form.Title)
	w.addHeaders(r.Header, "expires_in", "expires_at", "private")
	private, err := w.wantsPrivate()
	if err != nil {
		return form, err
	}
	if private { // everybody can follow a short link
		return form, fields.UnsupportedProtectionError("private")
	}
	if form.CustomID, err = w.text("ending"); err != nil {
		return form, err
	}
	form.Expiry, err = w.expiry(now)
	return form, err
}

// readLinkUpdate reads the new destination and title of a short link. An empty field gives nil, which changes nothing.
func readLinkUpdate(r *http.Request) (destination, title *string, err error) {
	w, err := readSmallBody(r, linkFields)
	if err != nil {
		return nil, nil, err
	}
	wanted, err := w.text(urlField)
	if err != nil {
		return nil, nil, err
	}
	name, err := w.text("title")
	if err != nil {
		return nil, nil, err
	}
	if wanted != "" {
		if wanted, err = weburl.Normalize(wanted); err != nil {
			return nil, nil, err
		}
		destination = &wanted
	}
	if name = naming.CleanTitle(name); name != "" {
		title = &name
	}
	if destination == nil && title == nil {
		_, err = weburl.Normalize("") // the error for a missing URL
	}
	return destination, title, err
}

// readExpiry reads the new expiry of a paste or short link.
func readExpiry(r *http.Request, now time.Time) (pastes.Expiry, error) {
	w, err := readSmallBody(r, expiryFields)
	if err != nil {
		return pastes.Expiry{}, err
	}
	e, err := w.expiry(now)
	if err == nil && e == (pastes.Expiry{}) {
		err = badRequestError("expiry_missing", textNoExpiry, nil)
	}
	return e, err
}

// personMax is the maximum length in bytes of the name of a person who requests an API key.
const personMax = 100

// readKeyRequest reads the name and e-mail address of a key request. The address stays as it was typed.
func readKeyRequest(r *http.Request) (name, email string, err error) {
	w, err := readSmallBody(r, keyFields)
	if err != nil {
		return "", "", err
	}
	if email, err = w.text("email"); err != nil {
		return "", "", err
	}
	if name, err = w.text("name"); err != nil {
		return "", "", err
	}
	bare := mailbox.Address(email)
	if bare == "" {
		return "", "", badRequestError("email_missing", textNoEmail, nil)
	}
	if err := mailbox.CheckSingle(email); err != nil {
		return "", "", err
	}
	if !isPlainEmailAddress(mailbox.WithASCIIDomain(bare)) {
		return "", "", badRequestError("email_invalid", textEmail, nil)
	}
	if name = strings.TrimSpace(naming.CleanText(name)); len(name) > personMax {
		return "", "", storage.Invalid("paste69", codeInvalidName, "name", fmt.Sprintf("at most %d bytes", personMax))
	}
	return name, strings.TrimSpace(email), nil
}

// readToken reads the token from the body or the query. It returns "" if there is
// none.
func readToken(r *http.Request) (string, error) {
	w, err := readSmallBody(r, tokenFields)
	if err != nil {
		return "", err
	}
	return w.text("token")
}

// readSmallBody reads the fields of a small body and of the query.
func readSmallBody(r *http.Request, names []string) (*options, error) {
	if r.ContentLength > smallMax {
		return nil, tooLargeError(smallMax)
	}
	if err := fields.RejectProtections(r, slices.Concat(names, appliedHeaders)...); err != nil {
		return nil, err
	}
	decompressed, _, err := web.Decompress(r, smallMax)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(web.LimitReader(decompressed, smallMax, tooLargeError(smallMax)))
	if err != nil {
		return nil, fields.ClientError(err)
	}
	w := newOptions(r, names)
	if len(bytes.TrimSpace(body)) == 0 {
		return w, nil
	}
	src, err := smallBodyReader(body, r.Header.Get("Content-Type"), names)
	if err != nil {
		return nil, err
	}
	if src == nil { // the body is just a URL
		setOptionOnce(w.body, urlField, option{text: string(bytes.TrimSpace(body))})
		return w, nil
	}
	return w, w.addBodyFields(src, names)
}

// addBodyFields reads all fields of a body, and adds those that are listed in `names` to w.
func (w *options) addBodyFields(src fields.Reader, names []string) error {
	// A client may edit an item by sending back its response, in which the protections only describe the item.
	isResponse, unapplied := false, error(nil)
	for {
		f, err := src.Next()
		switch {
		case err == io.EOF && isResponse: //nolint:errorlint // never wrapped
			return nil
		case err == io.EOF: //nolint:errorlint // never wrapped
			return unapplied
		case err != nil:
			return fields.ClientError(err)
		case f.Name == apiKeyField:
			return badRequestError("invalid_api_key_place", textAPIKey, nil)
		case slices.Contains(names, f.Name), f.Name == fields.CharsetField:
			err = w.addField(f)
		case f.HoldsFile():
			return badRequestError(errcode.InvalidBody, textUnwantedFile, nil)
		case f.Name == "created_at":
			isResponse = true
		case f.Name == "private", f.Name == "expires_at":
			rejected := f.RejectProtection() // also after a refusal, because it reads the field
			unapplied = cmp.Or(unapplied, rejected)
		default:
			err = f.RejectProtection()
		}
		if err != nil {
			return err
		}
	}
}

var errForeignBody = errors.New("no form of the route's")

// smallBodyReader detects the format of a small body and returns a reader of its fields. It returns nil for a body
// that is just a URL.
func smallBodyReader(body []byte, contentType string, names []string) (fields.Reader, error) {
	mediaType, _ := web.MediaType(contentType)
	if mediaType == "multipart/form-data" {
		return fields.NewMultipartReader(bytes.NewReader(body), contentType)
	}
	body = fields.StripBOM(body)
	switch mediaType {
	case "application/json":
		return fields.NewJSONReader(bytes.NewReader(body), contentType), nil
	case "application/xml", "text/xml":
		return parseXMLForm(body, names)
	case "", "application/x-www-form-urlencoded", "text/plain":
	default:
		return nil, fields.MalformedBodyError(errForeignBody)
	}
	switch {
	case bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")):
		return fields.NewJSONReader(bytes.NewReader(body), contentType), nil
	case formDetectionRules(names).IsForm(fields.NewFormReader(bytes.NewReader(body))):
		return fields.NewFormReader(bytes.NewReader(body)), nil
	case slices.Contains(names, urlField) && isURL(string(body)):
		return nil, nil // nil stands for a URL without a form
	}
	return nil, fields.MalformedBodyError(errForeignBody)
}

// isURL reports whether a body is a URL. A URL that is too long also counts, so that the client gets the
// error that states the limit.
func isURL(body string) bool {
	_, err := weburl.Normalize(body)
	return err == nil || storage.CodeOf(err) == errcode.URLTooLong
}

func parseXMLForm(body []byte, names []string) (fields.Reader, error) {
	test := fields.Test{Names: names, Once: true, Enough: func(_, _ fields.Set) bool { return true }}
	src, err := test.ParseXML(body)
	if src == nil && err == nil {
		return nil, fields.MalformedBodyError(errForeignBody)
	}
	return src, err
}

const apiKeyField = "api_key"

// formDetectionRules returns the rules that decide whether a body labelled as URL-encoded is really a form or a raw
// file. By default, curl sends files with that Content-Type too. A file hardly ever satisfies the rules by chance.
func formDetectionRules(names []string) fields.Test {
	own := append(slices.Clone(names), apiKeyField)
	return fields.Test{
		Names: append(slices.Clip(own), fields.CharsetField), Once: true,
		Enough: func(seen, _ fields.Set) bool {
			return slices.ContainsFunc(own, func(name string) bool { return seen[name] })
		},
	}
}
