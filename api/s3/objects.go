package s3

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// deletionsMax is the largest number of keys in one DeleteObjects.
const deletionsMax = 1000

// parseWriteHeaders parses the headers of a write request: the object's ACL, metadata, lock and tags, and the precondition.
func (c *call) parseWriteHeaders() (objects.Write, error) {
	w := objects.Write{Bucket: c.bucket, Key: c.key, Protection: c.protection}
	if public := c.initialACL(access.PutACL); public != nil && *public {
		w.Properties.Access, w.Properties.AnyHost = meta.AccessPublic, true
	} else if public != nil {
		w.Properties.Access = meta.AccessPrivate
	}
	var err error
	if w.Header, err = storedHeaders(c.r.Header); err != nil {
		return w, err
	}
	if w.Properties.Lock, err = parseLockHeaders(c.r.Header); err != nil {
		return w, err
	}
	if w.Properties.Tags, err = parseTaggingHeader(c.r.Header); err != nil {
		return w, err
	}
	w.Condition, err = parsePrecondition(c.r.Header)
	return w, err
}

func (c *call) putObject() error {
	to, err := c.parseWriteHeaders()
	if err != nil {
		return err
	}
	b, err := c.openBodyOfKnownSize()
	if err != nil {
		return err
	}
	if err := c.s.Objects.Check(c.r.Context(), c.caller, to, b.size); err != nil {
		return err
	}
	o, err := c.s.Objects.Put(c.r.Context(), c.caller, to, b.size, b, b.verify)
	if err != nil {
		return b.explainStoreError(err)
	}
	c.setNewObjectHeaders(o)
	return c.respondEmpty(http.StatusOK)
}

// setNewObjectHeaders sets the headers that describe a new object, whichever operation has written it. Amazon has the ETag
// and the checksum of a copy or a multipart upload only in the body, but MinIO's clients look for them here.
func (c *call) setNewObjectHeaders(o objects.Object) {
	c.setChecksumHeaders(o.ETag, o.Checksum)
	c.setEncryptionHeaders(o.Encryption)
	c.setVersionHeader(o.Version)
	c.setSourceVersionHeader(o.SourceVersion)
	c.setExpirationHeader(o)
}

// setSourceVersionHeader names the version that was copied. If the source's bucket never had versions, it does so only
// if the request named one.
func (c *call) setSourceVersionHeader(id string) {
	_, named, _ := strings.Cut(c.r.Header.Get("X-Amz-Copy-Source"), "?versionId=")
	if id = cmp.Or(id, named); id != "" {
		c.w.Header().Set(sourceHeader, id)
	}
}

// openBodyOfKnownSize returns the body of an upload, whose size must be known.
func (c *call) openBodyOfKnownSize() (*body, error) {
	b, err := newBody(c.r, c.sign, true)
	if err == nil && b.size < 0 {
		return nil, codedError(codeNoLength)
	}
	return b, err
}

// setChecksumHeaders sets the headers with the checksums of stored content.
func (c *call) setChecksumHeaders(etag string, sum meta.ObjectChecksum) {
	h := c.w.Header()
	h.Set("ETag", quoteETag(etag))
	if sum.Algorithm != "" {
		h.Set(checksumHeader+sum.Algorithm, sum.Value)
		h.Set(checksumHeader+"Type", checksumType(sum))
	}
}

// setExpirationHeader sets the header X-Amz-Expiration if a lifecycle rule will delete the object.
func (c *call) setExpirationHeader(o objects.Object) {
	if o.Expires != 0 {
		at := time.UnixMilli(o.Expires).UTC().Format(http.TimeFormat)
		c.w.Header().Set("X-Amz-Expiration", fmt.Sprintf(`expiry-date="%s", rule-id="%s"`, at, url.QueryEscape(o.Rule)))
	}
}

// WithheldHeader is in the response for an object if a Deny hides its tags or its lock, so that an export can report that.
const WithheldHeader = "X-Ringbin-Withheld"

// getObject answers GET and HEAD.
func (c *call) getObject() error {
	if err := c.restoreKeyControlChars(); err != nil {
		return err
	}
	o, content, err := c.openObject()
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // only read, and Read has already returned all errors that matter
	if o.Header.ContentType, err = c.contentTypeForLink(o, content); err != nil {
		return err
	}
	h := c.w.Header()
	if o.Size == 0 && c.isUnconditionalSingleRange() {
		h.Set("Content-Range", "bytes */0")
		return &storage.Error{Op: "s3.getObject", Kind: storage.KindRange, Code: errcode.RangeNotSatisfiable, Details: map[string]any{"size": int64(0)}}
	}
	before, size := maps.Clone(h), o.Size
	if c.query.Has(partNumber) {
		if size, err = c.convertPartToRange(o, content); err != nil {
			return err
		}
	}
	setStoredHeaders(h, o.Header)
	applyResponseOverrides(h, c.query)
	if o.Conditional || c.caller.Client().TestsFacts() {
		c.forbidSharedCaches(h)
	}
	c.setVersionHeader(o.Version)
	setLockHeaders(h, o.Properties.Lock)
	if o.Withheld && c.sign != nil {
		h.Set(WithheldHeader, "true")
	}
	c.setTagCountHeader(o)
	c.setExpirationHeader(o)
	h.Add("Vary", "Service-Worker")
	c.setBrowserHeaders(h)
	c.setETagAndChecksum(o)
	c.setEncryptionHeaders(o.Encryption)
	if strings.Contains(c.r.Header.Get("Range"), ",") { // S3 ignores several ranges
		c.r = c.r.Clone(c.r.Context())
		c.r.Header.Del("Range")
	}
	c.quoteIfRange()
	body := content
	if c.r.Method == http.MethodHead {
		body = unread{}
	}
	modified := time.UnixMilli(o.Modified)
	err = web.ServeContent(&objectWriter{c.w, size, modified, c.query.Has(partNumber)}, c.r, web.WithSize(body, size), modified)
	if err != nil {
		ranges := h["Content-Range"]
		clear(h)
		maps.Copy(h, before)
		if ranges != nil {
			h["Content-Range"] = ranges
		}
	}
	return err
}

// openObject returns the object of a GET or HEAD request, and its content if the response needs it.
func (c *call) openObject() (objects.Object, objects.Content, error) {
	if c.r.Method == http.MethodHead && !c.query.Has(partNumber) {
		o, err := c.s.Objects.Object(c.r.Context(), c.caller, c.objectName())
		if err != nil {
			return o, unread{}, c.s.Objects.NotFoundIfFolder(c.r.Context(), c.caller, c.objectName(), err)
		}
		return o, unread{}, c.requireClientKey(o)
	}
	o, content, err := c.s.Objects.Open(c.r.Context(), c.caller, c.objectName())
	if storage.CodeOf(err) != errcode.ClientKeyMissing {
		return o, content, err
	}
	_, number, _ := c.parsePartQuery() // 0 without a part
	if o, again := c.s.Objects.Object(c.r.Context(), c.caller, c.objectName()); again == nil && number > max(o.Parts, 1) {
		err = noPartError(o)
	}
	return objects.Object{}, nil, err
}

// noPartError returns the error for a part number that an object does not have. For SSE-C it is that of Ceph, whose test
// suite also expects it without the key. Other objects keep the released one, which is Amazon's.
func noPartError(o objects.Object) error {
	if o.Encryption == meta.WithClientKey {
		return &storage.Error{Op: "s3.noPartError", Kind: storage.KindInvalid, Code: errcode.InvalidPart, Text: errorResponses[codeNoPart].text}
	}
	return &storage.Error{Op: "s3.noPartError", Kind: storage.KindRange, Code: codeNoPart}
}

// convertPartToRange turns a request with partNumber into a range request for that part. Clients use this to read
// parts in parallel. An object that was not uploaded in parts counts as one part. The result is the size of what the
// range refers to. It is 0 for an empty part, which no range can describe.
func (c *call) convertPartToRange(o objects.Object, content objects.Content) (size int64, err error) {
	_, number, err := c.parsePartQuery()
	if err != nil {
		return 0, err
	}
	if c.r.Header.Get("Range") != "" {
		return 0, invalidArgumentError("Range", "can't be combined with partNumber")
	}
	offset, length, found := int64(0), o.Size, number == 1
	if parts, ok := content.(objects.Parted); ok {
		offset, length, found = parts.Part(number)
	}
	if !found {
		return 0, noPartError(o)
	}
	if o.Parts > 0 {
		c.w.Header().Set("X-Amz-Mp-Parts-Count", strconv.Itoa(o.Parts))
	}
	if length == 0 {
		return 0, nil
	}
	c.r = c.r.Clone(c.r.Context())
	c.r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+length-1))
	c.r.Header.Del("If-Range")
	return o.Size, nil
}

// isUnconditionalSingleRange reports whether a request asks for a single byte range and has no conditional headers. For
// an empty object, such a request must fail with 416 as on Amazon S3, because clients detect empty objects that way.
func (c *call) isUnconditionalSingleRange() bool {
	h := c.r.Header
	bytes, ok := strings.CutPrefix(h.Get("Range"), "bytes=")
	return ok && web.IsByteRange(h.Get("Range")) && !strings.Contains(bytes, ",") && h.Get("If-Match") == "" && h.Get("If-None-Match") == "" && h.Get("If-Range") == "" &&
		h.Get("If-Modified-Since") == "" && h.Get("If-Unmodified-Since") == ""
}

// quoteIfRange puts quotes around an ETag in If-Range. Some S3 clients omit them, but http.ServeContent needs them.
func (c *call) quoteIfRange() {
	if tag := c.r.Header.Get("If-Range"); tag != "" && !strings.ContainsAny(tag, `" `) { // dates have spaces
		c.r = c.r.Clone(c.r.Context())
		c.r.Header.Set("If-Range", quoteETag(tag))
	}
}

// applyResponseOverrides overrides response headers with the values of query parameters such as
// response-content-type=text/plain.
func applyResponseOverrides(h http.Header, q map[string][]string) {
	if len(q) == 0 {
		return
	}
	for name := range storedHeaderFields(&meta.ObjectHeader{}) {
		if values := q["response-"+strings.ToLower(name)]; len(values) > 0 {
			h.Set(name, values[0])
		}
	}
}

// objectWriter corrects the headers that http.ServeContent sends with an object.
type objectWriter struct {
	http.ResponseWriter

	size     int64
	modified time.Time
	part     bool // the client asks for a part of an upload
}

// WriteHeader sets Content-Length for a whole object, since http.ServeContent omits it if there is a
// Content-Encoding. It removes the checksum headers from answers that have only a byte range or no content,
// because clients would compare the checksum with the bytes they received. S3 sends Last-Modified with 304, too.
func (w *objectWriter) WriteHeader(status int) {
	h := w.Header()
	if status == http.StatusNotModified {
		h.Set("Last-Modified", w.modified.UTC().Format(http.TimeFormat))
	}
	if status == http.StatusOK {
		h.Set("Content-Length", strconv.FormatInt(w.size, 10))
	} else if !w.part || status != http.StatusPartialContent {
		maps.DeleteFunc(h, func(name string, _ []string) bool { return strings.HasPrefix(name, checksumHeader) })
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (w *objectWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// unread is a placeholder for an object's content, for answers without a body.
type unread struct{}

func (unread) Read([]byte) (int, error)                { return 0, io.EOF }
func (unread) Seek(offset int64, _ int) (int64, error) { return offset, nil }
func (unread) Prepare() error                          { return nil }
func (unread) Close() error                            { return nil }

// copied is the XML response to CopyObject and UploadPartCopy.
type copied struct {
	XMLName      xml.Name
	Namespace    string `xml:"xmlns,attr"`
	LastModified string
	ETag         string
	checksumElements
}

func newCopyResult(element string, modified int64, etag string, sum meta.ObjectChecksum) copied {
	return copied{xml.Name{Local: element}, namespace, formatTime(modified), quoteETag(etag), newChecksum(sum)}
}

func (c *call) copyObject() error {
	from, err := parseCopySource(c.r.Header)
	if err != nil {
		return err
	}
	from.ClientKey = c.sourceKey
	to, err := c.parseWriteHeaders()
	if err != nil {
		return err
	}
	if to.Sums, err = requestedChecksumOptions(c.r.Header); err != nil {
		return err
	}
	if to.KeepTags, err = copiesSourceTags(c.r.Header); err != nil {
		return err
	}
	// Clients change an object's encryption or storage class by copying it onto itself with one of these headers.
	to.Renew = c.r.Header.Get(encryptionHeader) != "" || c.protection.ClientKey != nil || c.sourceKey != nil || c.r.Header.Get("X-Amz-Storage-Class") != ""
	replace := false
	switch directive := c.r.Header.Get("X-Amz-Metadata-Directive"); directive {
	case "", "COPY":
	case "REPLACE":
		replace = true
	default:
		return invalidArgumentError("x-amz-metadata-directive", "must be COPY or REPLACE")
	}
	ctx, stop := c.keepAlive(silenceMax)
	defer stop()
	o, err := c.s.Objects.Copy(ctx, c.caller, from, to, replace)
	stop()
	if err != nil {
		return err
	}
	c.setNewObjectHeaders(o)
	return c.respond(newCopyResult("CopyObjectResult", o.Modified, o.ETag, o.Checksum))
}

func (c *call) deleteObject() error {
	cond, err := parsePrecondition(c.r.Header)
	if err != nil {
		return err
	}
	if cond.Absent {
		return unsupportedError("If-None-Match: * with DELETE")
	}
	cond.Bypass = bypassesGovernance(c.r.Header)
	done, err := c.s.Objects.Delete(c.r.Context(), c.caller, c.objectName(), cond)
	if err != nil {
		return err
	}
	c.setDeletionHeaders(done)
	return c.respondEmpty(http.StatusNoContent)
}

// deletion is an entry of DeleteObjects.
type deletion struct {
	Key              string
	ETag             string
	VersionID        string `xml:"VersionId"`
	LastModifiedTime string
	Size             string
}

// deletions is the list of objects in a DeleteObjects request. Decoding stops with an error as soon as the list
// exceeds deletionsMax.
type deletions []deletion

// UnmarshalXML implements xml.Unmarshaler. The decoder calls it once for each object, which it appends to the list.
func (all *deletions) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	if len(*all) == deletionsMax {
		return &storage.Error{Op: "s3.UnmarshalXML", Kind: storage.KindInvalid, Code: errcode.InvalidXML, Text: "One request can delete at most 1000 objects"}
	}
	var one deletion
	if err := d.DecodeElement(&one, &start); err != nil {
		return err
	}
	*all = append(*all, one)
	return nil
}

// deletionResult is the response to DeleteObjects.
type deletionResult struct {
	XMLName   xml.Name `xml:"DeleteResult"`
	Namespace string   `xml:"xmlns,attr"`
	Deleted   []deletedObject
	Error     []keptObject
}

type deletedObject struct {
	Key       string
	VersionID string `xml:"VersionId,omitempty"` // as the client named it
	Marker    bool   `xml:"DeleteMarker,omitempty"`
	MarkerID  string `xml:"DeleteMarkerVersionId,omitempty"`
}

type keptObject struct {
	Key       string
	VersionID string `xml:"VersionId,omitempty"`
	Code      string
	Message   string
}

func (out *deletionResult) addError(key, version string, err error) {
	r := errorResponseFor(err)
	out.Error = append(out.Error, keptObject{key, version, r.code, r.text})
}

func (c *call) deleteObjects() error {
	var in struct {
		XMLName xml.Name `xml:"Delete"`
		Quiet   bool
		Object  deletions
	}
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	if len(in.Object) == 0 {
		return codedError(errcode.InvalidXML)
	}
	out := deletionResult{Namespace: namespace}
	var wanted []meta.ObjectDeletion
	for _, one := range in.Object {
		d, err := one.parse()
		if err != nil {
			out.addError(one.Key, one.VersionID, err)
			continue
		}
		wanted = append(wanted, d)
	}
	if len(wanted) == 0 {
		return c.respond(out)
	}
	cond := objects.Condition{Invocation: invocationID(c.r.Header), Bypass: bypassesGovernance(c.r.Header)}
	results, err := c.s.Objects.DeleteMany(c.r.Context(), c.caller, c.bucket, wanted, cond)
	if err != nil {
		return err
	}
	for i, one := range results {
		if named := wanted[i].Version; one.Err != nil {
			out.addError(one.Key, named, one.Err)
		} else if !in.Quiet {
			out.Deleted = append(out.Deleted, deletedEntry(named, one))
		}
	}
	return c.respond(out)
}

// parse validates one entry of a DeleteObjects request.
func (one deletion) parse() (meta.ObjectDeletion, error) {
	if one.VersionID != "" && !meta.IsVersionID(one.VersionID) {
		return meta.ObjectDeletion{}, codedError(codeInvalidVersion)
	}
	m, err := conditionFields{
		match: textField{"ETag", one.ETag}, size: textField{"Size", one.Size}, modified: textField{"LastModifiedTime", one.LastModifiedTime},
	}.parse()
	return meta.ObjectDeletion{Key: one.Key, Version: one.VersionID, ETag: m.ETag, If: m.If}, err
}

// deletedEntry returns the entry for one deleted object in the response. `named` is the version id that the
// client sent, or "".
func deletedEntry(named string, d objects.Deleted) deletedObject {
	out := deletedObject{Key: d.Key, Marker: d.Marker}
	if d.Version != "" || named != meta.VersionNull { // an unversioned bucket does not echo the version id "null"
		out.VersionID = named
	}
	if d.Marker {
		out.MarkerID = d.Version
	}
	return out
}

// initialACL is [parseCannedACL] for a new object or bucket. MinIO accepts a public ACL without any effect, and so does
// ringbin from its root user, and from an imported key unless the operator has given it a policy with the action to publish.
func (c *call) initialACL(publish access.Actions) *bool {
	public := parseCannedACL(c.r.Header)
	if public == nil || !*public {
		return public
	}

	if c.caller.KeepsUploadsPrivate() {
		return nil
	}
	client := c.caller.Client()
	if client.Imported != nil && !client.Decide(nil, access.To(publish, c.bucket, c.key)).Allowed {
		return nil
	}
	return public
}
