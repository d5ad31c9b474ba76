package paste69

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"ringbin/api/web/fields"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

const textUnknownMember = "The JSON has members that are not fields of an upload, so it would be stored as a file, without its privacy or expiry. " +
	"Remove those members, or send a file as application/octet-stream"

const textMalformedJSON = "Invalid request body: the JSON cannot be read as one object, and may have been meant as the fields of an upload. " +
	"Correct it, or send a file as application/octet-stream"

const textUndeclaredJSON = "The body looks like the JSON fields of an upload, but would be stored as a file, without its privacy or expiry. " +
	"Send fields with Content-Type: application/json, or a file as application/octet-stream"

// rejectUndeclaredJSON checks a body with the type that curl or fetch declare by default. It is about to be stored as a
// file, which would publish content that asks for a protection. The returned reader yields the whole body.
func (c *upload) rejectUndeclaredJSON(body io.Reader) (raw io.Reader, beginsLikeJSON bool, err error) {
	buffered := bufio.NewReader(body)
	head, err := buffered.Peek(jsonHeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return failingReader{err}, false, nil // it fails where any other broken body does
	}
	if !bytes.HasPrefix(bytes.TrimLeft(head, beforeText), []byte("{")) {
		return buffered, false, nil
	}

	_, raw, err = c.splitFormFromRaw(buffered, func(r io.Reader) (bool, error) { return false, c.rejectProtectedContent(r) }, nil)
	return raw, true, err
}

type failingReader struct{ err error }

// Read implements io.Reader.
func (r failingReader) Read([]byte) (int, error) { return 0, r.err }

// jsonHeadBytes is how far into a body its opening brace may be.
const jsonHeadBytes = 1 << 10

// beforeText has what may precede the first character of a body. U+FFFD matches the bytes of a byte order mark in UTF-16.
const beforeText = "\ufeff\ufffd\x00 \t\r\n"

const textBrokenJSON = "The body looks like the JSON fields of an upload, but is malformed, and would be stored as a file, without its privacy or expiry. " +
	"Escape its quotes and line breaks and send it in UTF-8 with Content-Type: application/json, or send a file as application/octet-stream"

var (
	firstMember  = regexp.MustCompile(`^\{\s*"(` + strings.Join(createFields, "|") + `)"\s*:`)
	simpleMember = regexp.MustCompile(`[{,]\s*"(\w+)"\s*:\s*"?([^",}]*)`)
)

// isProtectedJSON reports whether malformed JSON begins with a field of an upload, and has content and a protection or a
// key, judged by its two ends.
func isProtectedJSON(head, end []byte) bool {
	if !firstMember.Match(bytes.TrimLeft(head, beforeText)) {
		return false
	}

	hasContent, isProtected := false, false
	for _, member := range simpleMember.FindAllStringSubmatch(string(head)+string(end), -1) {
		name, value := member[1], member[2]
		hasContent = hasContent || name == contentField
		isProtected = isProtected || name == apiKeyField || fields.RequestsProtection(name, value)
	}
	return hasContent && isProtected
}

// rejectProtectedContent returns an error if a JSON object has content, and a key or a protection.
func (c *upload) rejectProtectedContent(body io.Reader) error {
	members := fields.NewJSONReader(body, "")
	hasContent, isProtected := false, false
	for !hasContent || !isProtected {
		f, err := members.Next()
		if err != nil {
			c.isBrokenJSON = err != io.EOF //nolint:errorlint // never wrapped
			return nil                     //nolint:nilerr // the end of the object, or a file that only begins like one
		}
		isContent := f.Name == contentField || slices.Contains(contentAliases, f.Name)
		hasContent = hasContent || isContent && f.Kind == fields.Text
		isProtected = isProtected || rejectPublishing(f) != nil
	}
	return badRequestError(errcode.InvalidBody, textUndeclaredJSON, nil)
}

// namesJSONFile reports whether the query or the headers give the body a file name, or a JSON extension. Another
// extension can only describe the member "content".
func (c *upload) namesJSONFile() bool {
	name, _ := c.options.text("filename") // only a value in the body can be invalid
	extension, _ := c.options.text("extension", "ext")
	return name != "" || strings.HasSuffix(strings.ToLower(extension), "json")
}

// isDeclaredJSON reports whether the file name or the extension is that of a JSON format. Under any other name, a body
// with content is a form, whose unknown options are ignored.
func (c *upload) isDeclaredJSON() bool {
	name, _ := c.options.text("filename")
	extension, _ := c.options.text("extension", "ext")
	return slices.ContainsFunc([]string{path.Ext(name), extension}, func(ext string) bool {
		ext = strings.ToLower(strings.TrimPrefix(ext, "."))
		return strings.Contains(ext, "json") || slices.Contains([]string{"har", "ipynb", "webmanifest"}, ext)
	})
}

// isJSONForm reports whether a JSON body that has a file name holds the fields of an upload, rather than the file itself.
// A malformed object is refused: it may have been meant to be private.
func (c *upload) isJSONForm(body io.Reader, contentType string) (bool, error) {
	text := bufio.NewReader(fields.JSONToUTF8(body, contentType))
	if !mayBeObject(text) {
		return false, nil
	}
	members := fields.NewJSONReaderWithNulls(text)
	seen, foreign, hasSource := fields.Set{}, false, c.query != ""
	var refusal error // applies if the body is a form with a mistake
	for {
		f, err := members.Next()
		switch {
		case err == io.EOF: //nolint:errorlint // never wrapped
			if hasSource && foreign && c.isDeclaredJSON() {
				return false, refusal
			}
			return hasSource, nil
		case err != nil && storage.CodeOf(fields.ClientError(err)) == errcode.InvalidBody:
			return false, badRequestError(errcode.InvalidBody, fields.WithAdvice(textMalformedJSON, fields.ClientError(err)), nil)
		case err != nil:
			return false, fields.ClientError(err)
		}
		known := slices.Contains(createFields, f.Name)
		foreign = foreign || !known || seen[f.Name]
		if known {
			seen[f.Name] = true
		}
		hasSource = hasSource || (f.Name == contentField || f.Name == urlField) && f.Kind == fields.Text
		rejected := rejectPublishing(f) // also after a refusal, because it may read the field
		refusal = cmp.Or(refusal, rejected)
	}
}

// mayBeObject skips white space, and returns false if a character other than an opening brace follows.
func mayBeObject(text *bufio.Reader) bool {
	for {
		next, err := text.Peek(1)
		if err != nil || next[0] == '{' {
			return true
		}
		if !strings.ContainsRune(" \t\r\n", rune(next[0])) {
			return false
		}
		_, _ = text.Discard(1) // never fails: the byte is buffered
	}
}

// rejectPublishing returns an error for a member that must not become part of a public file: a key or a protection.
func rejectPublishing(f *fields.Field) error {
	if f.Name == apiKeyField {
		return badRequestError("invalid_api_key_place", textAPIKey, nil)
	}
	if err := rejectKeyInField(f); err != nil {
		return err
	}
	if errors.Is(f.RejectProtection(), fields.ErrUnsupportedProtection) {
		return badRequestError(errcode.InvalidBody, textUnknownMember, nil)
	}
	return nil
}
