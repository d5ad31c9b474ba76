package s3

import (
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// partNumber is the query parameter that selects one part of a multipart upload.
const partNumber = "partNumber"

// partNumberMax is the highest number of a part. So it also limits the parts of an upload.
const partNumberMax = 10_000

func (c *call) createMultipartUpload() error {
	to, err := c.parseWriteHeaders()
	if err != nil {
		return err
	}
	if to.Sums, err = requestedChecksumOptions(c.r.Header); err != nil {
		return err
	}
	u, err := c.s.Objects.Begin(c.r.Context(), c.caller, to)
	if err != nil {
		return err
	}
	c.setEncryptionHeaders(u.Encryption.Mode)
	if u.Sums.Algorithm != "" {
		c.w.Header().Set(checksumHeader+"Algorithm", strings.ToUpper(u.Sums.Algorithm))
		c.w.Header().Set(checksumHeader+"Type", uploadChecksumType(u.Sums))
	}
	return c.respond(struct {
		XMLName   xml.Name `xml:"InitiateMultipartUploadResult"`
		Namespace string   `xml:"xmlns,attr"`
		Bucket    string
		Key       string
		UploadID  string `xml:"UploadId"`
	}{Namespace: namespace, Bucket: c.bucket, Key: c.key, UploadID: u.ID})
}

func (c *call) uploadName() objects.UploadName {
	return objects.UploadName{Bucket: c.bucket, Key: c.key, ID: c.query.Get("uploadId"), Protection: c.protection}
}

// parsePartQuery returns the upload id and the part number from the request's query.
func (c *call) parsePartQuery() (upload string, number int, err error) {
	n, ok := web.ParseUint(c.query.Get(partNumber), partNumberMax)
	if !ok || n < 1 {
		return "", 0, invalidArgumentError(partNumber, "must be a number from 1 to "+strconv.Itoa(partNumberMax))
	}
	return c.query.Get("uploadId"), int(n), nil
}

func (c *call) uploadPart() error {
	upload, number, err := c.parsePartQuery()
	if err != nil {
		return err
	}
	b, err := c.openBodyOfKnownSize()
	if err != nil {
		return err
	}
	if b.checksum == nil { // the object's checksum needs a checksum of every part
		sums, err := c.s.Objects.Sums(c.r.Context(), c.caller, c.bucket, c.key, upload)
		if err != nil {
			return err
		}
		b.enableChecksum(sums.Algorithm)
	}
	p, err := c.s.Objects.UploadPart(c.r.Context(), c.caller, c.uploadName(), number, b.size, b, b.verify)
	if err != nil {
		return b.explainStoreError(err)
	}
	c.setChecksumHeaders(p.ETag, p.Checksum)
	c.setEncryptionHeaders(p.Encryption)
	return c.respondEmpty(http.StatusOK)
}

func (c *call) copyPart() error {
	_, number, err := c.parsePartQuery()
	if err != nil {
		return err
	}
	from, err := parseCopySource(c.r.Header)
	if err != nil {
		return err
	}
	if text := c.r.Header.Get("X-Amz-Copy-Source-Range"); text != "" {
		if from.Offset, from.Length, err = parseRange(text); err != nil {
			return err
		}
	}
	from.ClientKey = c.sourceKey
	ctx, stop := c.keepAlive(silenceMax)
	defer stop()
	p, err := c.s.Objects.UploadPartCopy(ctx, c.caller, c.uploadName(), number, from)
	stop()
	if err != nil {
		return err
	}
	c.setEncryptionHeaders(p.Encryption)
	c.setSourceVersionHeader(p.SourceVersion)
	return c.respond(newCopyResult("CopyPartResult", p.Modified, p.ETag, p.Checksum))
}

// parseRange reads a range of the form bytes=FIRST-LAST.
func parseRange(text string) (offset, length int64, err error) {
	const largest = 1 << 62
	bytes, ok := strings.CutPrefix(text, "bytes=")
	first, last, _ := strings.Cut(bytes, "-")
	from, valid := web.ParseUint(first, largest)
	to, also := web.ParseUint(last, largest)
	if !ok || !valid || !also || to < from {
		return 0, 0, invalidArgumentError("x-amz-copy-source-range", "must be bytes=FIRST-LAST")
	}
	return from, to - from + 1, nil
}

// partList is the list of parts in a CompleteMultipartUpload request. Decoding stops with an error as soon as
// the list exceeds partNumberMax.
type partList []completedPart

// completedPart is an entry of CompleteMultipartUpload.
type completedPart struct {
	checksumElements

	PartNumber int
	ETag       string

	Size, LastModified string // ignored: some clients send back the entries of ListParts
}

func (all *partList) parts() []objects.Part {
	parts := make([]objects.Part, len(*all))
	for i, one := range *all {
		parts[i] = objects.Part{Number: one.PartNumber, ETag: partETag(one.ETag), Checksum: one.checksum()}
	}
	return parts
}

// UnmarshalXML implements xml.Unmarshaler. The decoder calls it once for each part, which it appends to the list.
func (all *partList) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	if len(*all) == partNumberMax {
		return &storage.Error{Op: "s3.UnmarshalXML", Kind: storage.KindInvalid, Code: errcode.InvalidXML, Text: "An upload has at most 10000 parts"}
	}
	var one completedPart
	if err := d.DecodeElement(&one, &start); err != nil {
		return err
	}
	*all = append(*all, one)
	return nil
}

func (c *call) completeMultipartUpload() error {
	cond, err := parsePrecondition(c.r.Header)
	if err != nil {
		return err
	}
	var in struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    partList
	}
	if err := c.readXML(&in, false); err != nil { // the checksum headers are about the object
		return err
	}
	if len(in.Part) == 0 {
		return codedError(errcode.InvalidXML)
	}
	if cond.Size, err = headerField(c.r.Header, "x-amz-mp-object-size").parseSize(); err != nil {
		return err
	}
	if kind := c.r.Header.Get(checksumHeader + "Type"); kind != "" {
		cond.WholeChecksum = new(strings.EqualFold(kind, typeWhole))
	}
	cond.Checksum = parseFullObjectChecksum(c.r.Header)
	o, err := c.s.Objects.CompleteUpload(c.r.Context(), c.caller, c.uploadName(), in.Part.parts(), cond)
	if err != nil {
		return err
	}
	c.setNewObjectHeaders(o)
	return c.respond(struct {
		XMLName   xml.Name `xml:"CompleteMultipartUploadResult"`
		Namespace string   `xml:"xmlns,attr"`
		Location  string
		Bucket    string
		Key       string
		ETag      string
		checksumElements
	}{Namespace: namespace, Location: c.objectURL(), Bucket: c.bucket, Key: c.key, ETag: quoteETag(o.ETag), checksumElements: newChecksum(o.Checksum)})
}

// objectURL returns the URL of the object that a request is about.
func (c *call) objectURL() string {
	cfg, path := c.s.Config(), c.prefix+"/"+c.bucket
	if c.ownHost {
		path = ""
	}
	return web.BaseURL(c.r, cfg.TrustedProxies, cfg.BehindTLS) + path + "/" + uriEncode(c.key, "/")
}

func (c *call) abortMultipartUpload() error {
	begun, err := headerField(c.r.Header, initiatedHeader).parseDate()
	if err != nil {
		return err
	}
	err = c.s.Objects.Abort(c.r.Context(), c.caller, c.bucket, c.key, c.query.Get("uploadId"), begun)
	if gone := begun != nil && storage.CodeOf(err) == errcode.NoSuchUpload; err != nil && !gone { // as on Amazon, so that a retry succeeds
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}
