package transfer

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // the checksum of S3
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/api/web"
	"ringbin/node/service/objects"
)

// A multipart object is copied in the parts that it has at the source. Its ETag and a composite checksum then come out
// the same, which both preserves and verifies them. Only if the source does not reveal its parts is it copied in ranges.

// partsAtOnce is how many parts of one object are copied concurrently.
const partsAtOnce = 4

// A range has partBytes, unless the object would then have more than partsMax parts.
const (
	partBytes = 16 << 20
	partsMax  = 10_000
)

var errNoParts = errors.New("the source does not serve the object in its parts")

// upload is a multipart upload in ringbin.
type upload struct {
	key, id string
	digest  string             // of the headers with which it began; see description.digest
	parts   map[int]copiedPart // those that it has
}

// copiedPart is a part of an upload.
type copiedPart struct {
	PartNumber int
	ETag       string
	Size       int64 `xml:",omitempty"`
}

// uploadID identifies the upload of a version.
type uploadID struct{ key, origin string }

func (b *bucketImport) uploadRequest(method string, u upload, more url.Values) client.Request {
	query := url.Values{"uploadId": {u.id}}
	maps.Copy(query, more)
	return b.to.keyRequest(method, u.key, query)
}

// findUploads finds the uploads that killed runs have left, with their parts. An account has at most 1,000.
func (b *bucketImport) findUploads(ctx context.Context) error {
	query := url.Values{"uploads": {""}, "encoding-type": {"url"}, s3api.OriginsParameter: {"true"}}
	for more := true; more; {
		var page struct {
			IsTruncated   bool
			NextKeyMarker string
			NextID        string `xml:"NextUploadIdMarker"`
			Upload        []struct {
				Key, Origin string
				ID          string `xml:"UploadId"`
			}
		}
		if err := b.to.callXML(ctx, client.Request{Path: b.to.path() + "?" + s3utils.QueryEncode(query)}, &page); err != nil {
			return err
		}
		for _, u := range page.Upload {
			if key, _ := url.QueryUnescape(u.Key); u.Origin != "" {
				origin, digest, _ := strings.Cut(u.Origin, " ")
				id := uploadID{key, origin}
				b.uploads[id] = append(b.uploads[id], upload{key: key, id: u.ID, digest: digest})
			}
		}
		marker, _ := url.QueryUnescape(page.NextKeyMarker)
		more, query["key-marker"], query["upload-id-marker"] = page.IsTruncated, []string{marker}, []string{page.NextID}
	}
	return nil
}

// readParts fills in the parts that an upload has.
func (b *bucketImport) readParts(ctx context.Context, u *upload) error {
	u.parts = map[int]copiedPart{}
	for marker, more := "0", true; more; {
		var page struct {
			IsTruncated          bool
			NextPartNumberMarker string
			Part                 []copiedPart
		}
		if err := b.to.callXML(ctx, b.uploadRequest(http.MethodGet, *u, url.Values{"part-number-marker": {marker}}), &page); err != nil {
			return explainWriteError(err)
		}
		for _, p := range page.Part {
			u.parts[p.PartNumber] = p
		}
		marker, more = page.NextPartNumberMarker, page.IsTruncated
	}
	return nil
}

// takeUpload removes a killed run's upload of a version from b.uploads, and returns it. Its id is "" if there is none.
func (b *bucketImport) takeUpload(v version) upload {
	b.mu.Lock()
	defer b.mu.Unlock()
	id := uploadID{v.Key, v.origin()}
	all := b.uploads[id]
	if len(all) == 0 {
		return upload{}
	}
	b.uploads[id] = all[1:]
	return all[0]
}

// abort removes an upload. If that fails, the next run does it, or the upload expires.
func (b *bucketImport) abort(ctx context.Context, u upload) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revokeWithin+b.pace.gap)
	defer cancel()
	if u.id != "" {
		_, _, _ = b.to.call(ctx, b.uploadRequest(http.MethodDelete, u, nil))
	}
}

// abortUnlessResumable removes an upload that has failed with err, unless the next run will find it by its origin.
func (b *bucketImport) abortUnlessResumable(ctx context.Context, u upload, err error) {
	if err != nil && (b.appends || isItemError(err) || errors.Is(err, errNoParts)) {
		b.abort(ctx, u)
	}
}

// digest identifies the headers with which an upload begins. If the tags or the lock have changed since, it cannot be continued.
func (d *description) digest() string {
	return shortDigest(fmt.Sprintf("%q %s %t", d.headers, d.checksum.Algorithm, d.whole))
}

func (b *bucketImport) begin(ctx context.Context, v version, d description) (upload, error) {
	request := b.to.keyRequest(http.MethodPost, v.Key, url.Values{"uploads": {""}})
	maps.Copy(request.Header, d.headers)
	if !b.appends {
		request.Header[s3api.OriginHeader] = v.origin() + " " + d.digest()
	}
	if d.checksum.Algorithm != "" {
		request.Header[checksumPrefix+"Algorithm"], request.Header[checksumPrefix+"Type"] = strings.ToUpper(d.checksum.Algorithm), "COMPOSITE"
		if d.whole {
			request.Header[checksumPrefix+"Type"] = "FULL_OBJECT"
		}
	}
	var begun struct {
		ID string `xml:"UploadId"`
	}
	err := b.to.callXML(ctx, request, &begun)
	return upload{key: v.Key, id: begun.ID, parts: map[int]copiedPart{}}, err
}

// copyInParts copies a version as a multipart upload. If the run is interrupted, the upload stays for the next one.
func (b *bucketImport) copyInParts(ctx context.Context, v version, d description, after string) ([]string, error) {
	d.whole = d.whole || partCount(v.ETag) == 0
	if d.checksum.Algorithm != "" && d.whole && !objects.CanCombineChecksums(d.checksum.Algorithm) {
		d.dropChecksum()
	}
	// Only the ETag can show that the parts of another run belong to this content.
	u := b.takeUpload(v)
	if partCount(v.ETag) == 0 || b.etagDigest(v, d) == nil || u.digest != d.digest() {
		b.abort(ctx, u)
		u = upload{}
	}
	err := errNoParts
	if partCount(v.ETag) > 0 {
		err = b.copySourceParts(ctx, v, &d, u, after)
	}
	if errors.Is(err, errNoParts) {
		if d.checksum.Algorithm != "" && !d.whole {
			d.dropChecksum()
		}
		err = b.copyRanges(ctx, v, &d, after)
	}
	return d.losses, err
}

func (d *description) dropChecksum() {
	d.checksum.Algorithm, d.checksum.Value, d.losses = "", "", append(d.losses, lossChecksum)
}

// copySourceParts continues the upload u, or begins one if its id is "".
func (b *bucketImport) copySourceParts(ctx context.Context, v version, d *description, u upload, after string) (err error) {
	if u.id != "" {
		err = b.readParts(ctx, &u)
	} else {
		u, err = b.begin(ctx, v, *d)
	}
	defer func() { b.abortUnlessResumable(ctx, u, err) }()
	if err != nil {
		return err
	}
	parts, err := b.copyEachPart(ctx, v, u)
	if err != nil {
		return err
	}
	if b.etagDigest(v, *d) != nil && !strings.EqualFold(v.ETag, etagOfParts(parts)) {
		if b.server == nil { // the source has verified the bytes, so the ETag is that of other parts
			return errNoParts
		}
		return errMismatch
	}
	err = b.complete(ctx, v, d, u, parts, after)
	if errors.Is(err, errMismatch) && v.ETag == etagOfParts(parts) { // the bytes are right, so the source computes its checksum differently
		d.dropChecksum()
		err = b.complete(ctx, v, d, u, parts, after)
	}
	if v.ETag != etagOfParts(parts) && d.checksum.Value == "" {
		d.losses = append(d.losses, lossUnverified)
	}
	return err
}

// copyEachPart copies the parts that the upload lacks. It returns errNoParts unless they form the whole object without
// gaps, because servers answer wrongly for an object whose part numbers have gaps.
func (b *bucketImport) copyEachPart(ctx context.Context, v version, u upload) ([]copiedPart, error) {
	parts, offsets := make([]copiedPart, partCount(v.ETag)), make([]int64, partCount(v.ETag))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(partsAtOnce)
	for i := 0; i < len(parts) && groupCtx.Err() == nil; i++ {
		if had, found := u.parts[i+1]; found {
			parts[i], offsets[i] = had, -1
			b.progress.bytes.Add(had.Size)
			continue
		}
		group.Go(func() (err error) {
			parts[i], offsets[i], err = b.copyPart(groupCtx, v, u, i+1)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	var end int64
	for i, p := range parts {
		if offsets[i] >= 0 && offsets[i] != end {
			return nil, errNoParts
		}
		end += p.Size
	}
	if end != v.Size {
		return nil, errNoParts
	}
	return parts, nil
}

// copyPart copies the part with a number, and returns it with its offset in the object.
func (b *bucketImport) copyPart(ctx context.Context, v version, u upload, number int) (p copiedPart, offset int64, err error) {
	s, count := span{}, partCount(v.ETag)
	if count > 1 {
		s.part = number
	}
	content, err := b.openContent(ctx, v, s, v.Size/int64(count))
	if err != nil {
		return p, 0, err
	}
	defer content.close()
	if content.size > b.cluster.MaxUploadBytes {
		return p, 0, errNoParts
	}
	p, err = b.uploadPart(ctx, content, u, number, nil)
	return p, content.offset, err
}

func (b *bucketImport) uploadPart(ctx context.Context, content *sourceContent, u upload, number int, tee func() io.Writer) (copiedPart, error) {
	h, err := content.upload(ctx, b.uploadRequest(http.MethodPut, u, url.Values{"partNumber": {strconv.Itoa(number)}}), tee)
	return copiedPart{number, h.Get("Etag"), content.size}, err
}

func etagOfParts(parts []copiedPart) string {
	all := md5.New() //nolint:gosec // the checksum of S3
	for _, p := range parts {
		sum, _ := hex.DecodeString(unquoteETag(p.ETag)) // else the digest differs
		_, _ = all.Write(sum)                           // never fails
	}
	return fmt.Sprintf("%x-%d", all.Sum(nil), len(parts))
}

func (b *bucketImport) rangeSize(v version) int64 {
	return max(min(partBytes, b.cluster.MaxUploadBytes), v.Size/partsMax+1)
}

// copyRanges copies a version in consecutive ranges, so that it can compute the MD5 of the whole content.
func (b *bucketImport) copyRanges(ctx context.Context, v version, d *description, after string) (err error) {
	u, err := b.begin(ctx, v, *d)
	if err != nil {
		return err
	}
	defer func() { b.abortUnlessResumable(ctx, u, err) }()
	size := b.rangeSize(v)
	var parts []copiedPart
	sum := md5.New() //nolint:gosec // the checksum of S3
	for offset := int64(0); offset < v.Size || parts == nil; offset += size {
		var p copiedPart
		if p, sum, err = b.copyRange(ctx, v, u, copiedPart{PartNumber: len(parts) + 1, Size: min(size, v.Size-offset)}, offset, sum); err != nil {
			return err
		}
		parts = append(parts, p)
	}
	digest := b.etagDigest(v, *d)
	switch {
	case digest != nil && partCount(v.ETag) == 0 && !bytes.Equal(digest, sum.Sum(nil)):
		return errMismatch
	case (digest == nil || partCount(v.ETag) > 0) && d.checksum.Value == "" && b.server != nil:
		d.losses = append(d.losses, lossUnverified)
	}
	return b.complete(ctx, v, d, u, parts, after)
}

// copyRange copies one range as the part p. It returns the part, and a hash that continues `before` with its bytes.
func (b *bucketImport) copyRange(ctx context.Context, v version, u upload, p copiedPart, offset int64, before hash.Hash) (copiedPart, hash.Hash, error) {
	var s span
	if p.Size < v.Size {
		s = span{offset: offset, length: p.Size}
	}
	content, err := b.openContent(ctx, v, s, p.Size)
	if err != nil {
		return p, nil, err
	}
	defer content.close()
	if content.size != p.Size {
		return p, nil, skipItemError("the source returned %d bytes for a range of %d", content.size, p.Size)
	}
	sum, sent := before, md5.New() //nolint:gosec // the checksum of S3
	p, err = b.uploadPart(ctx, content, u, p.PartNumber, func() io.Writer {
		sum, _ = before.(hash.Cloner).Clone() //nolint:forcetypeassert,errcheck // MD5 can always be cloned
		sent = md5.New()                      //nolint:gosec // the checksum of S3
		return io.MultiWriter(sum, sent)
	})
	if err == nil && !web.MatchesETag([]string{p.ETag}, etagOf(sent.Sum(nil))) {
		err = itemError{error: fixableError{errors.New("a part was damaged on its way to ringbin: run the import again")}, again: true}
	}
	return p, sum, err
}

// complete turns an upload into the version. ringbin verifies the checksum, and stores nothing if it differs.
func (b *bucketImport) complete(ctx context.Context, v version, d *description, u upload, parts []copiedPart, after string) error {
	request := b.uploadRequest(http.MethodPost, u, nil)
	request.Header = b.importHeaders(v, after)
	if d.checksum.Value != "" {
		request.Header[checksumPrefix+d.checksum.Algorithm] = d.checksum.Value
	}
	differs := v.ETag != "" && v.ETag != etagOfParts(parts)
	keepable := b.backdates() && partCount(v.ETag) > 0 && strings.Trim(v.ETag, "0123456789abcdef-") == ""
	if differs && keepable {
		request.Header[s3api.ETagHeader] = v.ETag
	}
	text, _ := xml.Marshal(struct { // numbers and strings never fail
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []copiedPart
	}{Part: parts})
	request.Body = bodyOpener(text)
	var response struct{ Code, Message string }
	err := b.to.callXML(ctx, request, &response)
	if err == nil && response.Code != "" { // S3 can report an error with status 200
		err = fixableError{skipItemError("%s (%s)", response.Message, response.Code)}
	}
	if err == nil && differs && !keepable {
		d.losses = append(d.losses, lossETag)
	}
	return explainWriteError(err)
}
