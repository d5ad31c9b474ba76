package transfer

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // the checksum of S3
	"crypto/rand"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"hash"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
)

// Objects of more than partBytes are uploaded in parts, at most partsMax of them.
const (
	partBytes = 16 << 20
	partsMax  = 10_000
)

// partSums computes the MD5 of each part of an object.
type partSums struct {
	size int64 // of all parts but the last
	left int64 // bytes until the current part is full
	sums []hash.Hash
}

func newPartSums(objectSize int64) *partSums {
	p := &partSums{size: max(partBytes, objectSize/partsMax+1)}
	p.beginPart()
	return p
}

func (p *partSums) beginPart() { p.left, p.sums = p.size, append(p.sums, md5.New()) } //nolint:gosec // the checksum of S3

// Write implements io.Writer.
func (p *partSums) Write(all []byte) (int, error) {
	for rest := all; len(rest) > 0; {
		if p.left == 0 {
			p.beginPart()
		}
		n := min(int64(len(rest)), p.left)
		_, _ = p.sums[len(p.sums)-1].Write(rest[:n]) // never fails
		rest, p.left = rest[n:], p.left-n
	}
	return len(all), nil
}

// etag returns the ETag that the object has after an import.
func (p *partSums) etag() string {
	if len(p.sums) == 1 {
		return etagOf(p.sums[0].Sum(nil))
	}
	all := md5.New() //nolint:gosec // the checksum of S3
	for _, part := range p.sums {
		_, _ = all.Write(part.Sum(nil)) // never fails
	}
	return fmt.Sprintf(`"%x-%d"`, all.Sum(nil), len(p.sums))
}

// importBucket creates a bucket and uploads its objects. It applies most of the bucket's settings last, so that
// lifecycle rules and default object locks do not act on a partial import. If the bucket can't be created, its
// objects are skipped.
func (im *importer) importBucket(ctx context.Context, s3 *client.Client, bucket task, objects []task) error {
	b := bucket.entries[0]
	d, err := im.prepareBucket(ctx, s3, b, len(bucket.had) > 0)
	if err != nil {
		for _, t := range objects {
			im.reportSkipped(t.entries, "its bucket was left out")
		}
		return im.recordOutcome(b, false, err)
	}
	var imported atomic.Int64 // versions in the bucket that equal the export's
	err = forEachParallel(ctx, im.run, s3, objects, func(ctx context.Context, s3 *client.Client, t task) error {
		if !strings.Contains(d.has["versioning"], "Enabled") {
			t = im.adaptToUnversionedBucket(t)
		}
		return im.putVersions(t, func(e entry, had *entry) (bool, error) {
			if had == nil {
				return true, im.putObject(ctx, s3, e, d)
			}
			err := im.checkObjectMatches(e, *had)
			if err == nil {
				imported.Add(1)
			}
			return false, err
		})
	})
	if err == nil {
		err = im.publishOldVersions(ctx, s3, d, objects)
	}
	if err != nil {
		return err
	}
	d.configurable = d.configurable && int(imported.Load()) == im.listed[b.ID]
	return im.recordOutcome(b, len(bucket.had) == 0, d.applySettings(ctx, s3))
}

// adaptToUnversionedBucket adapts a task to a bucket without versioning, where a later version would destroy an earlier
// one.
func (im *importer) adaptToUnversionedBucket(t task) task {
	if len(t.had) >= len(t.entries) {
		return t
	}
	old := len(t.entries) - 1
	if t.entries[old].Deleted {
		old++
	}
	im.reportSkipped(t.entries[:old], "the bucket exists without versioning, so it keeps only current versions")
	return task{t.entries[old:], t.had[max(0, len(t.had)-1):]}
}

// putSetting replaces a setting of the bucket, or removes it if the text is "".
func (d destination) putSetting(ctx context.Context, s3 *client.Client, name, text string) error {
	put := client.Request{Method: http.MethodPut, Path: "/" + url.PathEscape(d.name) + "?" + name, Header: map[string]string{aclHeader: cmp.Or(text, "private")}}
	if name == "notification" {
		text = cmp.Or(text, "<NotificationConfiguration/>")
	}
	if name != "acl" && text == "" {
		put.Method, put.Header = http.MethodDelete, map[string]string{}
	} else if name != "acl" {
		sum := md5.Sum([]byte(text)) //nolint:gosec // the checksum of S3
		put.Header, put.Body = map[string]string{"Content-Md5": base64.StdEncoding.EncodeToString(sum[:])}, bodyOpener([]byte(text))
	}
	if name == "lifecycle" && text != "" && d.want[transitionSize] != "" {
		put.Header[transitionSize] = d.want[transitionSize]
	}
	_, _, err := call(ctx, s3, put)
	return err
}

var errOtherObject = itemError{error: errors.New("the bucket already has different content under this key, which was kept")}

// checkObjectMatches returns nil if `had`, a version in the bucket, has the same content as the entry e.
func (im *importer) checkObjectMatches(e, had entry) error {
	switch {
	case had.Deleted != e.Deleted || had.Size != e.Size:
		return errOtherObject
	case e.Deleted || had.ETag == e.ETag:
		return nil
	}
	sums := newPartSums(e.Size)
	if err := im.dir.verifyFile(e, sums); err != nil || had.ETag == sums.etag() {
		return err
	}
	return errOtherObject
}

// prepareObject verifies the file of a version, and returns the digests and headers for its upload. It remarks on what the
// upload does not preserve.
func (im *importer) prepareObject(e entry) (*partSums, map[string]string, error) {
	sums := newPartSums(e.Size)
	if err := im.dir.verifyFile(e, sums); err != nil {
		return nil, nil, err
	}
	if etag := sums.etag(); etag != e.ETag && strings.Contains(etag+e.ETag, "-") { // otherwise the user has edited the file
		im.addRemarkOnce("bucket " + e.Bucket + " has objects that get another ETag, because the import divides them into other parts than their upload did")
	}
	header := map[string]string{}
	maps.Copy(header, e.Headers)
	if until, err := time.Parse(time.RFC3339, header[lockUntil]); err == nil && until.Before(time.Now()) {
		delete(header, lockMode)
		delete(header, lockUntil)
		im.addRemarkOnce("bucket " + e.Bucket + " has objects that lose their retention mode and date, because the date has passed")
	}
	return sums, header, nil
}

// putObject uploads one version of an object.
func (im *importer) putObject(ctx context.Context, s3 *client.Client, e entry, d destination) error {
	wasPublic, isPublic := d.want["acl"] == publicRead, d.has["acl"] == publicRead
	if ignoresACLs(d.want) { // the object's ACL had no effect at the source
		e.Privacy = transfer.Private
	}
	if d.denies && e.Privacy == transfer.Public && (isPublic || !wasPublic) {
		e.Privacy = transfer.Private
		im.addRemarkOnce("bucket " + e.Bucket + " has objects that lose their public ACL, because a Deny restricts it: check the imported policy, and then publish them again")
	}
	// This header makes the write idempotent: a retry gets the same response as the first attempt.
	once := map[string]string{"Amz-Sdk-Invocation-Id": rand.Text()}
	if e.Deleted {
		_, _, err := call(ctx, s3, client.Request{Method: http.MethodDelete, Path: objectPath(e, nil), Header: once})
		return err
	}
	if e.Version == 0 {
		once["If-None-Match"] = "*" // somebody may have created the object since the bucket was listed
	}
	sums, header, err := im.prepareObject(e)
	if err != nil {
		return err
	}
	if e.Privacy != transfer.Public && (wasPublic || isPublic) {
		header["X-Amz-Acl"] = "private"
	}
	err = im.uploadObjectContent(ctx, s3, e, sums, header, once)
	if err == nil && e.OldVersion == "" && d.needsPublicACL(e) {
		im.publishVersion(ctx, s3, e, "")
	}
	return err
}

// uploadObjectContent sends an object's content, in parts if it is large. The headers in `once` are added only to the
// last request, which creates the object version.
func (im *importer) uploadObjectContent(ctx context.Context, s3 *client.Client, e entry, sums *partSums, header, once map[string]string) error {
	putPart := func(n int, query url.Values, header map[string]string) error {
		offset := int64(n) * sums.size
		header["Content-Md5"] = base64.StdEncoding.EncodeToString(sums.sums[n].Sum(nil))
		_, _, err := call(ctx, s3, client.Request{
			Method: http.MethodPut, Path: objectPath(e, query), Header: header, Body: im.dir.requestBody(nil, e, offset, min(sums.size, e.Size-offset)),
		})
		return err
	}
	if len(sums.sums) == 1 {
		maps.Copy(header, once)
		return putPart(0, nil, header)
	}
	begun, err := callXML[struct {
		ID string `xml:"UploadId"`
	}](ctx, s3, client.Request{Method: http.MethodPost, Path: objectPath(e, url.Values{"uploads": {""}}), Header: header})
	if err != nil {
		return err
	}
	type part struct {
		PartNumber int
		ETag       string
	}
	var complete struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []part
	}
	for n := 0; n < len(sums.sums) && err == nil; n++ {
		complete.Part = append(complete.Part, part{n + 1, etagOf(sums.sums[n].Sum(nil))})
		err = putPart(n, url.Values{"uploadId": {begun.ID}, "partNumber": {strconv.Itoa(n + 1)}}, map[string]string{})
	}
	path := objectPath(e, url.Values{"uploadId": {begun.ID}})
	if err == nil {
		text, _ := xml.Marshal(complete) // numbers and strings never fail
		var response struct{ ETag, Message string }
		response, err = callXML[struct{ ETag, Message string }](ctx, s3, client.Request{Method: http.MethodPost, Path: path, Header: once, Body: bodyOpener(text)})
		if err == nil && response.ETag != sums.etag() { // S3 can report an error with status 200
			err = skipItemError("%s", cmp.Or(response.Message, "the upload completed with a different ETag"))
		}
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revokeWithin)
		defer cancel()
		_, _, _ = call(ctx, s3, client.Request{Method: http.MethodDelete, Path: path}) // else the parts use quota for s3.upload_days
	}
	return err
}

// importBuckets imports the buckets and objects among tasks.
func (im *importer) importBuckets(ctx context.Context, s3 *client.Client, tasks []task) error {
	objects := map[string][]task{}
	for _, t := range tasksOfKind(tasks, kindObject) {
		objects[t.entries[0].Bucket] = append(objects[t.entries[0].Bucket], t)
	}
	for _, b := range tasksOfKind(tasks, kindBucket) {
		if err := im.importBucket(ctx, s3, b, objects[b.entries[0].ID]); err != nil {
			return err
		}
		delete(objects, b.entries[0].ID)
	}
	for _, t := range slices.Concat(slices.Collect(maps.Values(objects))...) {
		im.reportSkipped(t.entries, indexFile+" has no line for its bucket")
	}
	return nil
}
