package pastewizard

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"

	"ringbin/api/web"
	formfields "ringbin/api/web/fields"
	"ringbin/api/web/rawjson"
	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// parsedCopies is how many copies of a paste's text are in memory in addition to the body. A burn-after-read paste
// reserves one more when it is encrypted.
const parsedCopies = 2

// readBody reads a body of at most limit bytes, and reserves memory for it and for parsing a text
// of at most contentMax bytes. release is never nil and frees all of it.
func readBody(r *http.Request, limit, contentMax int64) ([]byte, func(), error) {
	read := web.ReadBody
	if t, _ := web.MediaType(r.Header.Get("Content-Type")); t == typeJSON {
		read = web.ReadJSON
	}
	fairshare.Expect(r.Context(), (1+parsedCopies+1)*min(r.ContentLength, limit))
	body, freeBody, err := read(r, limit, func(size int64) int64 { return max(size, parsedCopies*min(size, contentMax)) })
	switch {
	case storage.CodeOf(err) == errcode.ExceedsMemory:
		return nil, freeBody, err
	case storage.KindOf(err) == storage.KindTooLarge:
		return nil, freeBody, contentTooLargeError(contentMax)
	case storage.CodeOf(err) == errcode.IncompleteBody:
		return nil, freeBody, unparsableBodyError(r.Header.Get("Content-Type"), err)
	case err != nil:
		return nil, freeBody, err
	}
	if hasTooManyFields(r.Header.Get("Content-Type"), body) {
		return nil, freeBody, tooManyFieldsError()
	}
	return formfields.StripBOM(body), freeBody, nil
}

// Types of bodies that are accepted.
const (
	typeJSON  = "application/json"
	typeForm  = "application/x-www-form-urlencoded"
	typeParts = "multipart/form-data"
)

// unparsableBodyError returns the error for a body that can't be parsed as its Content-Type. Only malformed JSON has a
// specific message in PasteWizard; all other bodies get "Unsupported content type".
func unparsableBodyError(contentType string, err error) error {
	if formfields.ExceedsLimit(err) {
		return err
	}
	message := unsupportedType
	if t, _ := web.MediaType(contentType); t == typeJSON {
		message = invalidJSON + ": the request body is incomplete"
	}
	return &storage.Error{Op: "pastewizard.readBody", Kind: storage.KindInvalid, Text: formfields.WithAdvice(message, err), Err: err}
}

// parseBody reads the fields of a body.
func parseBody(contentType string, body []byte) (fields, error) {
	if contentType == "" && len(body) == 0 {
		return fields{}, nil
	}
	mediaType, _ := web.MediaType(contentType)
	var all fields
	var err error
	switch mediaType {
	case typeJSON:
		if all, err = parseJSON(body); err != nil {
			return nil, badRequestError(invalidJSON + ": " + rawjson.ExplainObject(body))
		}
	case typeForm:
		form := string(body)
		all = parseForm(form)
		charset := formfields.Charset(contentType)
		for name, value := range formfields.ParseQuery(form) {
			if name == formfields.CharsetField {
				charset = value()
			}
		}
		err = all.decode(charset)
	case typeParts:
		all, err = parseMultipart(contentType, body)
	default:
		err = errors.New("unknown type")
	}
	if err != nil {
		return nil, unparsableBodyError(contentType, err)
	}
	return all, nil
}

var errNoObject = errors.New("not an object")

// parseJSON reads a JSON object. A member that is null counts as absent. If a name occurs twice, the last value wins.
func parseJSON(body []byte) (fields, error) {
	var all fields
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, err
	}
	if all == nil {
		return nil, errNoObject
	}
	return all, nil
}

// parseForm reads a URL-encoded form or a query.
func parseForm(form string) fields {
	all := fields{}
	for name, value := range formfields.ParseQuery(form) {
		all.add(name, value)
	}
	return all
}

// parseMultipart reads a multipart form. File names and types of parts are ignored.
func parseMultipart(contentType string, body []byte) (fields, error) {
	parts, err := formfields.NewMultipartReader(bytes.NewReader(body), contentType)
	if err != nil {
		return nil, err
	}
	all, charset := fields{}, formfields.Charset(contentType)
	for {
		part, err := parts.Next()
		if err == io.EOF { //nolint:errorlint // never wrapped
			return all, all.decode(charset)
		}
		if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(part.Value)
		if err != nil {
			return nil, err
		}
		if part.Name == formfields.CharsetField {
			charset = string(content)
		}
		all.add(part.Name, func() (text string) {
			text, err = formfields.DecodeName(string(content), formfields.Charset(part.ContentType))
			return text
		})
		if err != nil {
			return nil, err
		}
	}
}

// reportIgnoredFiles names the files of a multipart body that are in an unknown or a repeated field.
func reportIgnoredFiles(h http.Header, contentType string, body []byte) {
	if mediaType, _ := web.MediaType(contentType); mediaType != typeParts {
		return
	}
	parts, err := formfields.NewMultipartReader(bytes.NewReader(body), contentType)
	if err != nil {
		return // parseBody reports it
	}

	var used []*formfields.Field
	for {
		part, err := parts.Next()
		if err != nil {
			break
		}
		isRepeated := slices.ContainsFunc(used, func(f *formfields.Field) bool { return f.Name == part.Name })
		if slices.Contains(fieldNames, part.Name) && !isRepeated {
			used = append(used, part)
		}
	}
	parts.ReportIgnoredFiles(h, used...)
}

// decode converts the values that are not UTF-8 from the form's charset. It fails if they need one that is unknown.
func (f fields) decode(charset string) error {
	for name, v := range f {
		if !v.bad {
			continue
		}
		text, err := formfields.DecodeName(v.text, charset)
		if err != nil {
			return err
		}
		f[name] = textValue(text)
	}
	return nil
}

// rejectBodyProtections returns an error if a body requests a protection that is not listed in `applied`. It reads the
// body again, because parseBody does not keep unknown fields.
func rejectBodyProtections(contentType string, body []byte, applied []string) error {
	switch mediaType, _ := web.MediaType(contentType); mediaType {
	case typeJSON:
		return formfields.RejectFieldProtections(formfields.NewJSONReader(bytes.NewReader(body), ""), applied...)
	case typeParts:
		parts, err := formfields.NewMultipartReader(bytes.NewReader(body), contentType)
		if err != nil {
			return err
		}
		return formfields.RejectFieldProtections(parts, applied...)
	}
	return formfields.RejectQueryProtections(string(body), applied...)
}
