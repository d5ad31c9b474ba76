package paste69

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringbin/api/paste69/internal/fetch"
	"ringbin/api/web"
	"ringbin/api/web/expiry"
	"ringbin/api/web/fields"
	"ringbin/api/web/naming"
	"ringbin/node/service/pastes"
	"ringbin/node/service/spool"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// framingMax is how many bytes an upload's body may have besides the content, for other fields and encoding.
const framingMax = 1 << 20

// jsonTestMax is the size of the largest body without a Content-Type that is checked to see if it
// is a JSON request. A larger body is always stored as a file.
const jsonTestMax = 1 << 20

var errNoForm = errors.New("too large to check whether it is JSON")

// createFields are the fields of an upload. The two that supply the content come first.
var createFields = []string{
	contentField, urlField, "filename", "extension", "ext", "expires_in", "expires", "expires_at", "private",
}

// The headers and all options that request a protection which this API supports.
var (
	appliedHeaders = []string{"X-Expires-In", "X-Expires-At", "X-Private"}
	appliedOptions = slices.Concat(expiryFields, []string{"private"}, appliedHeaders)
)

// contentAliases are alternative names of the content field, as sent by scripts written for other paste services.
// They count only in multipart forms. A body in any other format that uses them is stored verbatim as the paste.
var contentAliases = []string{"sprunge", "f:1", "clbin", "text"}

// numberedFile matches the fields in which scripts for ix.io send further files, also without a file name.
var numberedFile = regexp.MustCompile(`^f:\d+$`)

const (
	fileField    = "file"
	contentField = "content"
	urlField     = "url"
)

// createOptions configures how a request to create a paste is read.
type createOptions struct {
	Limit   int64                            // largest content in bytes: the upload limit of the caller
	Keep    func(io.Reader) *spool.TwiceRead // makes a body readable twice
	Typed   bool                             // the fields were typed into a form on a page
	Hours   bool                             // in the option "expires", a bare number means hours
	OwnForm bool                             // the form is ringbin's, and no part of the API
	Now     func() time.Time                 // the clock from which the expiry is computed

	Anonymous bool // the caller has no account, so a key in the body is an error
}

// upload parses a request to create a paste, and is an io.Reader for the paste's content. Form
// fields with options may come before or after the content.
type upload struct {
	o       createOptions
	options *options
	length  int64              // of the body in bytes; -1: unknown
	query   string             // content sent in the URL's query; used if the body has none
	src     fields.Reader      // fields of the body; nil for a raw body, and after the last field
	kept    []*spool.TwiceRead // copies of the body, one for each test that has read it

	source    string // name of the field with the content; "" for a raw body
	value     io.Reader
	declared  int64
	sourceURL string    // URL to fetch the content from
	fetch     io.Closer // closes the fetched content
	partName  string    // file name from the part or from the fetched URL
	charset   string    // that the content's own Content-Type declares

	hasOtherFile bool // the form has a file in a field that is not the content
	isBrokenJSON bool // the raw body begins like a JSON object, but is none

	read int64
	utf8 naming.UTF8
	tail *tail // nil unless the body is raw, and has a type that clients declare by default
}

// openUpload finds out the format of a body, and reads the body up to the content.
func openUpload(r *http.Request, o createOptions) (*upload, error) {
	if r.ContentLength > o.Limit+framingMax {
		return nil, tooLargeError(o.Limit)
	}
	if err := fields.RejectProtections(r, appliedOptions...); err != nil {
		return nil, err
	}
	decompressed, compressed, err := web.Decompress(r, o.Limit+framingMax)
	if err != nil {
		return nil, err
	}
	c := &upload{o: o, options: newOptions(r, createFields), declared: -1, length: r.ContentLength}
	if compressed {
		c.length = -1
	}
	if o.Hours {
		c.options.expires = expiry.ParseHours
	}
	if o.OwnForm {
		c.options.expires, c.options.expiresIn = expiry.ParseRetention, expiry.ParseRetention
	}
	if said := c.options.query[contentField]; said.text != "" {
		c.query = said.text
	}
	delete(c.options.query, contentField)
	delete(c.options.query, urlField)
	body := web.LimitReader(decompressed, o.Limit+framingMax, tooLargeError(o.Limit))
	if err := c.open(r, body); err != nil {
		c.close()
		if e, ok := errors.AsType[*storage.Error](err); ok && compressed && e.Code == errcode.InvalidBody && !fields.ExceedsLimit(err) {
			explained := *e // the compressed body may not have the declared type
			explained.Text += ": after decompression, it does not match its Content-Type"
			return nil, &explained
		}
		return nil, err
	}
	return c, nil
}

// open finds out the format of the body and reads up to the start of the content.
func (c *upload) open(r *http.Request, body io.Reader) error {
	c.options.addHeaders(r.Header, createFields...)
	src, body, err := c.detectFormat(r, body)
	if err != nil {
		return err
	}
	if src != nil {
		c.src = src
		c.options.addHeaders(r.Header, "expires_in", "expires_at", "private") // a protection is never ignored
		return c.advanceToContent()
	}
	c.value, c.declared, c.charset = body, c.length, c.options.charset
	if err := c.handleQueryContent(); err != nil {
		return err
	}
	_, err = c.validateOptions(nil) // no fields follow a raw body, so the options can be checked now
	return err
}

// detectFormat detects the body's format. It returns a reader of the fields if the body has fields, or else the raw
// body.
func (c *upload) detectFormat(r *http.Request, body io.Reader) (fields.Reader, io.Reader, error) {
	contentType := r.Header.Get("Content-Type")
	mediaType, _ := web.MediaType(contentType)
	switch {
	case strings.HasPrefix(mediaType, "multipart/form-data"): // also if no semicolon follows: stored as a file, a form would lose its options
		src, err := fields.NewMultipartReader(body, contentType)
		if err != nil {
			return nil, nil, err
		}
		return src, nil, nil
	case mediaType == "application/json":
		open := func(r io.Reader) fields.Reader { return fields.NewJSONReader(r, contentType) }
		if !c.namesJSONFile() {
			return open(body), nil, nil
		}
		return c.splitFormFromRaw(body, func(r io.Reader) (bool, error) { return c.isJSONForm(r, contentType) }, open)
	case mediaType == "application/x-www-form-urlencoded":
		return c.detectURLEncoded(body)
	case mediaType == "text/plain":
		c.tail = new(tail)
		raw, _, err := c.rejectUndeclaredJSON(body)
		return nil, raw, err
	case mediaType == "application/xml", mediaType == "text/xml":
		return c.detectXML(r.Context(), body)
	case strings.TrimSpace(contentType) == "" && !specifiesFilename(r):
		return c.detectUntyped(r.Method, body)
	}
	return nil, body, nil
}

// detectURLEncoded is detectFormat for the type that curl declares for every body.
func (c *upload) detectURLEncoded(body io.Reader) (src fields.Reader, raw io.Reader, err error) {
	raw, isJSON, err := c.rejectUndeclaredJSON(body)
	if err == nil && !isJSON {
		src, raw, err = c.detectFormOrRaw(raw, formDetectionRules(createFields), func(r io.Reader) fields.Reader { return fields.NewFormReader(r) })
	}
	if raw != nil {
		c.tail = new(tail)
		raw, err = rejectProtectedForm(raw)
	}
	return src, raw, err
}

// detectUntyped is detectFormat for a body with neither a type nor a name. A PUT is a file unless it is plainly fields.
func (c *upload) detectUntyped(method string, body io.Reader) (src fields.Reader, raw io.Reader, err error) {
	src, raw, err = c.detectFormOrRaw(body, createJSONTest, func(r io.Reader) fields.Reader {
		return fields.NewJSONReader(web.LimitReader(r, jsonTestMax, errNoForm), "")
	})
	if raw != nil && method == http.MethodPost {
		c.tail = new(tail)
		raw, _, err = c.rejectUndeclaredJSON(raw)
	}
	return src, raw, err
}

var createJSONTest = fields.Test{
	Names:  createFields,
	Enough: func(_, filled fields.Set) bool { return filled[contentField] || filled[urlField] },
}

// rejectProtectedForm checks a URL-encoded body that is about to be stored as a file, because it has an unknown or
// repeated field. If it has content and a protection or a key, it is a form all the same, and storing it would publish both.
// The returned reader yields the whole body.
func rejectProtectedForm(body io.Reader) (io.Reader, error) {
	buffered := bufio.NewReaderSize(body, smallMax)
	head, err := buffered.Peek(smallMax)
	if err != nil && err != io.EOF {
		return nil, fields.ClientError(err)
	}
	form := "&" + string(head)
	hasField := func(name string) bool { return strings.Contains(form, "&"+name+"=") }
	hasContent := hasField(contentField) || slices.ContainsFunc(contentAliases, hasField)
	if strings.ContainsAny(form, "\r\n") || !hasContent {
		return buffered, nil
	}
	if err := fields.RejectQueryProtections(form, appliedOptions...); err != nil {
		return nil, err
	}
	if fields.RejectQueryProtections(form) != nil {
		return nil, badRequestError(errcode.InvalidBody, textUnknownField, nil)
	}
	return buffered, rejectKeyInQuery(form)
}

const textUnknownField = "The form has an unknown, repeated or badly escaped field, so it would be stored as a file, without its privacy or expiry. " +
	"Correct that field, or send a file as application/octet-stream"

// specifiesFilename reports whether the query or the headers specify a file name or extension. If they do,
// a body without a Content-Type is stored as a file instead of being parsed for fields.
func specifiesFilename(r *http.Request) bool {
	for name, text := range fields.ParseQuery(r.URL.RawQuery) {
		if slices.Contains([]string{"filename", "extension", "ext"}, name) && text() != "" {
			return true
		}
	}
	return r.Header.Get("X-Filename") != "" || r.Header.Get("X-Extension") != ""
}

// detectFormOrRaw reads a body to its end, to find out whether it is a form (upload fields) or raw content. It then
// rewinds, and returns a reader of the fields if the body is a form, or else a reader of the raw body.
func (c *upload) detectFormOrRaw(body io.Reader, test fields.Test, open func(io.Reader) fields.Reader) (fields.Reader, io.Reader, error) {
	return c.splitFormFromRaw(body, func(r io.Reader) (bool, error) { return test.IsForm(open(r)), nil }, open)
}

// splitFormFromRaw is detectFormOrRaw with a test that may also refuse the body.
func (c *upload) splitFormFromRaw(body io.Reader, test func(io.Reader) (bool, error), open func(io.Reader) fields.Reader) (fields.Reader, io.Reader, error) {
	kept := c.o.Keep(body)
	c.kept = append(c.kept, kept)
	isForm, refusal := test(kept)
	if err := kept.Err(); err != nil {
		return nil, nil, fields.ClientError(err)
	}
	if refusal != nil {
		return nil, nil, refusal
	}
	again, err := kept.Again()
	if err != nil {
		return nil, nil, err
	}
	if isForm {
		return open(again), nil, nil
	}
	return nil, again, nil
}

// handleQueryContent handles content that was sent in the URL's query, in a request whose body is not a
// form. If the body is empty, the query's content is used. If both have content, it returns an error.
func (c *upload) handleQueryContent() error {
	if c.query == "" {
		return nil
	}
	value, some, err := fields.PeekNonEmpty(c.value)
	switch {
	case err != nil:
		return err
	case some:
		c.value = value
		return tooManySourcesError()
	}
	c.useQueryAsContent()
	return nil
}

func (c *upload) useQueryAsContent() {
	c.source, c.value, c.declared = contentField, strings.NewReader(c.query), int64(len(c.query))
}

func tooManySourcesError() error { return badRequestError(errcode.TooManySources, textOneSource, nil) }

// advanceToContent reads the fields before the content and stops at the content.
func (c *upload) advanceToContent() error {
	for c.value == nil && c.src != nil {
		if err := c.nextField(); err != nil {
			return err
		}
	}
	if c.value != nil {
		return nil
	}
	return c.handleMissingContent()
}

// nextField reads the next field. After the last one it sets c.src to nil.
func (c *upload) nextField() error {
	f, err := c.src.Next()
	if err == io.EOF { //nolint:errorlint // never wrapped
		c.src = nil
		return nil
	}
	if err != nil {
		return fields.ClientError(err)
	}
	return c.readField(f)
}

// handleMissingContent handles a body without content: the content must come from a URL or from the query.
func (c *upload) handleMissingContent() error {
	switch {
	case c.sourceURL != "" && c.query != "":
		return tooManySourcesError()
	case c.sourceURL != "":
		return nil
	case c.query == "":
		return badRequestError("no_file", textNoFile, nil)
	}
	c.useQueryAsContent()
	return nil
}

// readField handles one field. If the field is the content, it sets c.value.
func (c *upload) readField(f *fields.Field) error {
	switch {
	case f.Name == apiKeyField:
		return badRequestError("invalid_api_key_place", textAPIKey, nil)
	case isBucketField(f.Name):
		return bucketFormError()
	case f.Name == fileField && c.isMultipart():
		return c.readFile(f)
	case f.Name == contentField, c.isMultipart() && slices.Contains(contentAliases, f.Name):
		return c.readContent(f)
	case f.Name == urlField:
		return c.readURL(f)
	case slices.Contains(createFields, f.Name), f.Name == fields.CharsetField:
		return c.options.addField(f)
	case f.HoldsFile(), c.isMultipart() && numberedFile.MatchString(f.Name):
		return c.skipOtherFile(f)
	case c.o.Anonymous:
		if err := rejectKeyInField(f); err != nil {
			return err
		}
	}
	return f.RejectProtection() // other unknown fields are ignored
}

// skipOtherFile leaves the refusal to the end of the form, because a form without any content gets another message.
func (c *upload) skipOtherFile(f *fields.Field) error {
	_, some, err := fields.PeekNonEmpty(f.Value)
	if some || f.HoldsFile() {
		c.hasOtherFile = true
	}
	return err
}

func tooManyFilesError() error { return badRequestError("too_many_files", textOneFile, nil) }

func (c *upload) isMultipart() bool {
	_, parts := c.src.(*fields.Parts)
	return parts
}

// readFile handles the multipart field named "file". An empty part without a file name means that the
// user chose no file in the browser's form.
func (c *upload) readFile(f *fields.Field) error {
	value, some, err := fields.PeekNonEmpty(f.Value)
	switch {
	case err != nil:
		return err
	case !some && f.IsFile && f.Filename == "":
		return nil
	case c.source == fileField:
		return tooManyFilesError()
	case c.source != "" || c.sourceURL != "" || c.query != "":
		return tooManySourcesError()
	case !some:
		value = strings.NewReader("")
	}
	c.source, c.value, c.partName, c.charset = fileField, value, f.Filename, fields.Charset(f.ContentType)
	return nil
}

func (c *upload) readContent(f *fields.Field) error {
	if f.Kind != fields.Text {
		return fields.MalformedBodyError(errors.New("content is not a string"))
	}
	value, some, err := fields.PeekNonEmpty(f.Value)
	switch {
	case err != nil:
		return err
	case some && c.source == contentField && (f.HoldsFile() || numberedFile.MatchString(f.Name)):
		return tooManyFilesError()
	case !some || c.source == contentField: // of several content fields, the first one counts
		return nil
	case c.source != "" || c.sourceURL != "":
		return tooManySourcesError()
	}
	if c.o.Typed {
		value = &typedText{bufio.NewReader(value)}
	}
	c.source, c.value, c.charset = contentField, value, fields.Charset(f.ContentType)
	return nil
}

// typedText reads text from a form on a page and turns CRLF into LF. Browsers send each line end
// as CRLF, whatever the user typed or pasted.
type typedText struct{ r *bufio.Reader }

// Read implements io.Reader.
func (t *typedText) Read(p []byte) (int, error) {
	for {
		n, err := t.r.Read(p)
		kept := 0
		for i, b := range p[:n] {
			if b == '\r' && t.isLineFeed(p[i+1:n]) {
				continue
			}
			p[kept] = b
			kept++
		}
		if kept > 0 || err != nil || len(p) == 0 {
			return kept, err
		}
	}
}

// isLineFeed reports whether the next byte is a line feed. It takes that byte from the slice `read`
// or, if the slice is empty, peeks at t.r.
func (t *typedText) isLineFeed(read []byte) bool {
	if len(read) > 0 {
		return read[0] == '\n'
	}
	next, _ := t.r.Peek(1) // Read returns the error later
	return len(next) > 0 && next[0] == '\n'
}

func (c *upload) readURL(f *fields.Field) error {
	if f.Kind != fields.Text {
		return fields.MalformedBodyError(errors.New("url is not a string"))
	}
	text, err := f.Text()
	switch {
	case err != nil:
		return err
	case text == "" || c.sourceURL != "":
		return nil
	case c.source != "":
		return tooManySourcesError()
	}
	c.sourceURL = text
	return nil
}

// Read reads the content.
func (c *upload) Read(p []byte) (int, error) {
	if c.value == nil {
		return 0, io.EOF
	}
	n, err := c.value.Read(p)
	c.read += int64(n)
	c.utf8.Write(p[:n])
	if c.tail != nil {
		c.tail.add(p[:n])
	}
	switch {
	case c.read > c.o.Limit:
		return n, tooLargeError(c.o.Limit)
	case err != nil && err != io.EOF: // at the regular end, err is io.EOF itself
		return n, fields.ClientError(err)
	}
	return n, err
}

// FetchURL returns the URL to fetch the content from, or "" if the request has its own content.
func (c *upload) FetchURL() string { return c.sourceURL }

// useFetchedContent sets the content of the upload to a file that was downloaded from a URL. c.close closes its body.
func (c *upload) useFetchedContent(file fetch.File) {
	c.source, c.value, c.fetch, c.partName, c.charset = urlField, file.Body, file.Body, file.Name, file.Charset
}

// declaredSize returns the declared size of the content, or -1 if it is unknown.
func (c *upload) declaredSize() int64 { return c.declared }

// readTrailingFields reads the fields after the content, and returns the paste to create. head is the
// beginning of the content.
func (c *upload) readTrailingFields(head []byte) (pastes.NewPaste, error) {
	for c.src != nil {
		if err := c.nextField(); err != nil {
			return pastes.NewPaste{}, err
		}
	}
	if c.hasOtherFile {
		return pastes.NewPaste{}, tooManyFilesError()
	}
	if c.read == 0 {
		return pastes.NewPaste{}, badRequestError("empty_file", textEmptyFile, nil)
	}
	if c.isBrokenJSON && isProtectedJSON(head, *c.tail) {
		return pastes.NewPaste{}, badRequestError(errcode.InvalidBody, textBrokenJSON, nil)
	}
	if c.tail != nil && c.source == "" {
		if err := rejectStrayOptions(head, *c.tail); err != nil {
			return pastes.NewPaste{}, err
		}
	}
	return c.validateOptions(head)
}

// validateOptions validates the upload's options, and returns the paste to create. head is the beginning of the
// content.
func (c *upload) validateOptions(head []byte) (p pastes.NewPaste, err error) {
	if p.Private, err = c.options.wantsPrivate(); err != nil {
		return p, err
	}
	if p.Expiry, err = c.options.expiry(c.o.Now()); err != nil {
		return p, err
	}
	names, err := c.options.textValues("filename")
	if err != nil {
		return p, err
	}
	extensions, err := c.options.textValues("extension", "ext")
	if err != nil {
		return p, err
	}
	partName, err := fields.DecodeName(c.partName, c.options.charset)
	if err != nil {
		return p, err
	}
	encoding := naming.DetectEncoding(&c.utf8, head, c.declaredCharset())
	described := naming.DeriveNameAndType(append(names, partName), extensions, head, encoding)
	p.Filename, p.Extension, p.MediaType = described.Name, described.Extension, described.MediaType
	p.UTF8, p.Charset = encoding.UTF8, encoding.Charset
	return p, nil
}

// declaredCharset returns the charset of the content, or else of the form that holds it. A form in UTF-8, which is the
// default of browsers and libraries, says nothing about its files.
func (c *upload) declaredCharset() string {
	if c.charset != "" || c.source == urlField || c.options.charset == "utf-8" {
		return c.charset
	}
	return c.options.charset
}

// close closes the fetched content and frees the copies of the body.
func (c *upload) close() {
	for _, kept := range c.kept {
		kept.Close()
	}
	if c.fetch != nil {
		_ = c.fetch.Close() // only read
	}
}
