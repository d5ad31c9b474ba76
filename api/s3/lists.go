package s3

import (
	"encoding/base64"
	"encoding/xml"
	"strconv"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// pageMax is the largest number of entries in a page of any list.
const pageMax = 1000

// pageLimit returns the number of entries that a client wants in a page.
func (c *call) pageLimit(parameter string) (int, error) {
	text := c.query.Get(parameter)
	if text == "" {
		return pageMax, nil
	}
	n, ok := web.ParseUint(text, 1<<31-1)
	if !ok {
		return 0, invalidArgumentError(parameter, "must be a number from 0 to 2147483647")
	}
	return int(min(n, pageMax)), nil
}

// parseContinuation decodes the request's continuation token. It returns the name after which the page begins, or
// "" for the first page.
func (c *call) parseContinuation() (last string, err error) {
	const name = "continuation-token"
	b, err := base64.RawURLEncoding.DecodeString(c.query.Get(name))
	if err != nil {
		return "", invalidArgumentError(name, "must be a value from a previous response")
	}
	return string(b), nil
}

// newContinuationToken returns the token for the page that begins after the name `last`.
func newContinuationToken(last string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(last))
}

// keyEncoder returns the function that encodes keys and prefixes for a listing. With encoding-type=url they are
// percent-encoded, because XML can't represent some characters.
func (c *call) keyEncoder() (encoding string, text func(string) string, err error) {
	switch encoding = c.query.Get("encoding-type"); encoding {
	case "":
		return "", func(s string) string { return s }, nil
	case "url":
		return encoding, func(s string) string { return uriEncode(s, "/") }, nil
	}
	return "", nil, invalidArgumentError("encoding-type", "must be url, or omitted")
}

// fetchObjectPage returns a page of the objects that the query selects.
func (c *call) fetchObjectPage(after string) (limit int, page objects.Listing, err error) {
	if limit, err = c.pageLimit("max-keys"); err != nil {
		return 0, page, err
	}
	c.r = c.r.WithContext(state.WithOneBarrier(c.r.Context()))
	prefix, _, err := c.recoverXMLSanitizedKey(c.query.Get("prefix"))
	if err == nil {
		after, _, err = c.recoverXMLSanitizedKey(after)
	}
	if err != nil {
		return 0, page, err
	}
	page, err = c.s.Objects.List(c.r.Context(), c.caller, objects.List{
		Bucket: c.bucket, Prefix: prefix, Delimiter: c.query.Get("delimiter"), After: after, Limit: limit, Brief: !c.listsMetadata(),
		SkipsMax: meta.ExpiredSkipsMax,
	})
	return limit, page, err
}

type listedPrefix struct{ Prefix string }

func listedPrefixes(all []string, text func(string) string) []listedPrefix {
	out := make([]listedPrefix, 0, len(all))
	for _, p := range all {
		out = append(out, listedPrefix{text(p)})
	}
	return out
}

type listedObject struct {
	Key          string
	LastModified string
	ETag         string
	Size         int64
	StorageClass string
	Owner        *owner
	listedMetadata
}

// objectList is the response of both versions of ListObjects. Some elements belong to only one of them.
type objectList struct {
	XMLName               xml.Name `xml:"ListBucketResult"`
	Namespace             string   `xml:"xmlns,attr"`
	Name                  string
	Prefix                string
	Marker                *string // version 1
	NextMarker            string  `xml:",omitempty"` // version 1
	StartAfter            string  `xml:",omitempty"`
	ContinuationToken     *string // version 2, as the request has it
	NextContinuationToken string  `xml:",omitempty"`
	KeyCount              *int    // version 2
	MaxKeys               int
	Delimiter             string `xml:",omitempty"`
	EncodingType          string `xml:",omitempty"`
	IsTruncated           bool
	Contents              []listedObject
	CommonPrefixes        []listedPrefix
}

func (c *call) listObjects() error {
	q := c.query
	if kind := q.Get("list-type"); kind != "" && kind != "2" {
		return invalidArgumentError("list-type", "must be 2, or omitted")
	}
	second := q.Get("list-type") == "2"
	after := q.Get("marker")
	if second {
		last, err := c.parseContinuation()
		if err != nil {
			return err
		}
		if after = last; last == "" {
			after = q.Get("start-after")
		}
	}
	encoding, text, err := c.keyEncoder()
	if err != nil {
		return err
	}
	limit, page, err := c.fetchObjectPage(after)
	if err != nil {
		return err
	}
	out := objectList{
		Namespace: namespace, Name: c.bucket, Prefix: text(q.Get("prefix")), MaxKeys: limit, Delimiter: text(q.Get("delimiter")),
		EncodingType: encoding, IsTruncated: page.More, CommonPrefixes: listedPrefixes(page.Prefixes, text),
	}
	for _, o := range page.Objects {
		one := listedObject{text(o.Key), formatTime(o.Modified), quoteETag(o.ETag), o.Size, storageClass, nil, c.listedMetadata(o)}
		if c.caller.Account != "" && (!second || q.Get("fetch-owner") == "true") { // not for anonymous callers
			one.Owner = &owner{page.Owner, page.Owner}
		}
		out.Contents = append(out.Contents, one)
	}
	if second {
		out.StartAfter = text(q.Get("start-after"))
		if token, ok := q["continuation-token"]; ok {
			out.ContinuationToken = &token[0]
		}
		out.KeyCount = new(len(page.Objects) + len(page.Prefixes))
		if page.More {
			out.NextContinuationToken = newContinuationToken(page.Last)
		}
		return c.respond(out)
	}
	out.Marker = new(text(after))
	if page.More {
		out.NextMarker = text(page.Last)
	}
	return c.respond(out)
}

// storageClass is the class of all objects.
const storageClass = "STANDARD"

// listMultipartUploads lists the uploads in a bucket that are not completed. Keys that contain the delimiter after the
// prefix are grouped into common prefixes, as in ListObjects.
func (c *call) listMultipartUploads() error {
	type upload struct {
		Key          string
		UploadID     string `xml:"UploadId"`
		Initiator    owner
		Owner        owner
		StorageClass string
		Initiated    string
		uploadChecksum
		listedOrigin
	}
	encoding, text, err := c.keyEncoder()
	if err != nil {
		return err
	}
	limit, err := c.pageLimit("max-uploads")
	if err != nil {
		return err
	}
	q := c.query
	prefix, delimiter, after := q.Get("prefix"), q.Get("delimiter"), q.Get("key-marker")
	all, more, err := c.s.Objects.ListUploads(c.r.Context(), c.caller, meta.UploadList{
		Bucket: c.bucket, Prefix: prefix, AfterKey: after, AfterID: q.Get("upload-id-marker"), Limit: max(limit, 1), Detail: meta.DetailBrief,
	})
	if err != nil {
		return err
	}
	if limit == 0 {
		all, more = nil, false
	}
	out := struct {
		XMLName            xml.Name `xml:"ListMultipartUploadsResult"`
		Namespace          string   `xml:"xmlns,attr"`
		Bucket             string
		KeyMarker          string
		UploadIDMarker     string `xml:"UploadIdMarker"`
		NextKeyMarker      string `xml:",omitempty"`
		NextUploadIDMarker string `xml:"NextUploadIdMarker,omitempty"`
		Prefix             string
		Delimiter          string `xml:",omitempty"`
		EncodingType       string `xml:",omitempty"`
		MaxUploads         int
		IsTruncated        bool
		Upload             []upload
		CommonPrefixes     []listedPrefix
	}{
		Namespace: namespace, Bucket: c.bucket, KeyMarker: text(after), UploadIDMarker: q.Get("upload-id-marker"), Prefix: text(prefix),
		Delimiter: text(delimiter), EncodingType: encoding, MaxUploads: limit, IsTruncated: more,
	}
	listed := commonPrefix(after, prefix, delimiter) // the common prefix that the previous page has listed
	for _, u := range all {
		common := commonPrefix(u.Key, prefix, delimiter)
		if common == "" {
			own := owner{u.Account, u.Account}
			out.Upload = append(out.Upload, upload{
				text(u.Key), u.ID, own, own, storageClass, formatTime(u.Begun), newUploadChecksum(u.Sums), c.listedOrigin(u.Account, meta.ObjectOrigin{ID: u.Origin}),
			})
		} else if common != listed {
			out.CommonPrefixes, listed = append(out.CommonPrefixes, listedPrefix{text(common)}), common
		}
	}
	if more {
		last := all[len(all)-1]
		out.NextKeyMarker, out.NextUploadIDMarker = text(last.Key), last.ID
	}
	return c.respond(out)
}

// commonPrefix returns the common prefix under which a listing groups `key`, or "" if the key is listed individually.
func commonPrefix(key, prefix, delimiter string) string {
	rest, ok := strings.CutPrefix(key, prefix)
	if !ok || delimiter == "" {
		return ""
	}
	before, _, found := strings.Cut(rest, delimiter)
	if !found {
		return ""
	}
	return prefix + before + delimiter
}

func (c *call) listParts() error {
	type part struct {
		PartNumber   int
		LastModified string
		ETag         string
		Size         int64
		checksumElements
	}
	limit, err := c.pageLimit("max-parts")
	if err != nil {
		return err
	}
	after := 0
	if text := c.query.Get("part-number-marker"); text != "" {
		n, ok := web.ParseUint(text, partNumberMax)
		if !ok {
			return invalidArgumentError("part-number-marker", "must be a number from 0 to "+strconv.Itoa(partNumberMax))
		}
		after = int(n)
	}
	u, all, more, err := c.s.Objects.ListParts(c.r.Context(), c.caller, c.uploadName(), after, max(limit, 1))
	if err != nil {
		return err
	}
	if limit == 0 {
		all, more = nil, false
	}
	own := owner{u.Account, u.Account}
	out := struct {
		XMLName              xml.Name `xml:"ListPartsResult"`
		Namespace            string   `xml:"xmlns,attr"`
		Bucket               string
		Key                  string
		UploadID             string `xml:"UploadId"`
		Initiator            owner
		Owner                owner
		StorageClass         string
		PartNumberMarker     int
		NextPartNumberMarker int
		MaxParts             int
		IsTruncated          bool
		Part                 []part
		uploadChecksum
	}{
		Namespace: namespace, Bucket: c.bucket, Key: c.key, UploadID: u.ID, Initiator: own, Owner: own, StorageClass: storageClass,
		PartNumberMarker: after, MaxParts: limit, IsTruncated: more,
		uploadChecksum: newUploadChecksum(u.Sums),
	}
	for _, p := range all {
		out.Part = append(out.Part, part{p.Number, formatTime(p.Modified), quoteETag(p.ETag), p.Size, newPartChecksum(p.Checksum)})
		out.NextPartNumberMarker = p.Number
	}
	return c.respond(out)
}
