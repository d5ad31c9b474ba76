package transfer

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

// bufferedMax is the size of the largest content that is read into memory before it is uploaded. Larger content is
// streamed from the source to ringbin.
const bufferedMax = 256 << 10

// Losses that depend on how a version is copied.
const (
	lossUnverified = "checked only by their size, because the source has no digest of them that can be reproduced. Use --verify"
	lossETag       = "with another ETag"
	lossChecksum   = "without their checksum, which cannot be reproduced"
)

var errMismatch = itemError{again: true, error: errors.New(
	"the bytes that the source returns do not match its ETag or checksum, so it may be damaged there. If the source's ETags are not MD5 digests, add --ignore-etags")}

// partCount returns the number of parts in the ETag of a multipart object, or 0.
func partCount(etag string) int {
	_, suffix, _ := strings.Cut(etag, "-")
	if n, err := strconv.Atoi(suffix); err == nil && n > 0 && n <= partsMax {
		return n
	}
	return 0
}

// etagDigest returns the MD5 in a version's ETag, or nil if it has none. For a multipart object, that is the MD5 of its
// parts' MD5s.
func (b *bucketImport) etagDigest(v version, d description) []byte {
	text, _, _ := strings.Cut(v.ETag, "-")
	sum, err := hex.DecodeString(text)
	if err != nil || len(sum) != 16 || d.kmsETag || b.IgnoreETags || text != v.ETag && partCount(v.ETag) == 0 {
		return nil
	}
	return sum
}

var errChangedInRingbin = itemError{error: fixableError{errors.New("it changed in ringbin while it was copied: run the import again")}, again: true}

// explainWriteError classifies the failure of an import's write in ringbin.
func explainWriteError(err error) error {
	e, _ := errors.AsType[*client.Error](err)
	switch {
	case e == nil || errors.Is(err, client.ErrTimeout):
		return err
	case e.Status == http.StatusPreconditionFailed, e.Code() == "NoSuchUpload": // or its own first attempt has succeeded
		return errChangedInRingbin
	case e.Code() == "BadDigest":
		return errMismatch
	case errors.Is(err, client.ErrChanged):
		return errChanged
	case e.Code() == "IncompleteBody" || e.Code() == "RequestTimeout": // the source was too slow
		return itemError{error: fixableError{err}, again: true}
	}
	return err
}

// importHeaders returns the headers that make a write the next version of its key, after the one with the origin `after`.
// An undo gives that version's ETag instead.
func (b *bucketImport) importHeaders(v version, after string) map[string]string {
	if b.replaces {
		return replaceHeaders(v, after)
	}
	if b.appends {
		return appendHeaders(v, after)
	}
	h := map[string]string{s3api.OriginHeader: v.origin()}
	if after != "" {
		h[s3api.IfOriginHeader] = after
	}
	if v.ID == meta.VersionNull && b.isVersioned() {
		h[s3api.NullHeader] = "true"
	}
	if b.backdates() && v.Modified > 0 {
		h[s3api.ModifiedHeader] = formatMillis(v.Modified)
	}
	return h
}

// copyVersion copies one version or delete marker, and returns what could not be carried over.
func (b *bucketImport) copyVersion(ctx context.Context, v version, after string) (losses []string, err error) {
	switch {
	case v.Marker && !b.writes():
		return nil, nil
	case v.Marker:
		request := b.to.keyRequest(http.MethodDelete, v.Key, nil)
		request.Header = b.importHeaders(v, after)
		_, _, err := b.to.call(ctx, request)
		return nil, explainWriteError(err)
	case !b.writes():
		return b.predictCopy(ctx, v)
	case partCount(v.ETag) == 0 && v.Size <= b.cluster.MaxUploadBytes:
		return b.copyWhole(ctx, v, after)
	}
	d, err := b.head(ctx, b.from, v)
	if err == nil {
		err = b.adaptObject(v, &d)
	}
	if err != nil {
		return nil, err
	}
	return b.copyInParts(ctx, v, d, after)
}

// predictCopy is copyVersion for a dry run.
func (b *bucketImport) predictCopy(ctx context.Context, v version) ([]string, error) {
	h, err := probe(ctx, b.from, v)
	if err != nil {
		return nil, err
	}
	d, err := b.describe(ctx, b.from, v, h)
	if err != nil {
		return nil, err
	}
	if !b.appends && !b.backdates() && !d.isRetained() && parsedSetting(b.has, "object-lock").Lock.Mode != meta.LockNone {
		return nil, fixableError{skipItemError("it lacks the bucket's default retention, so importing it requires the admin token")}
	}
	inRanges := partCount(v.ETag) == 0 && v.Size > b.cluster.MaxUploadBytes
	if b.server == nil && partCount(v.ETag) > 1 {
		part, err := b.from.read(ctx, v, span{part: 1})
		if inRanges = errors.Is(err, errNoParts); err == nil {
			_ = part.body.Close() // it is not needed
		}
	}
	if inRanges && v.ETag != "" {
		d.losses = append(d.losses, lossETag)
	}
	err = b.adaptObject(v, &d)
	return d.losses, err
}

// adaptObject removes the properties that a version can do without if the bucket refuses them, and returns an error if the
// upload would still be refused.
func (b *bucketImport) adaptObject(v version, d *description) error {
	if err := b.checkStaysEncrypted(v, d); err != nil {
		return err
	}
	if b.blocksACLs && d.headers[aclHeader] == publicRead {
		delete(d.headers, aclHeader)
		d.losses = append(d.losses, "private despite their public ACL, which the bucket's own settings refuse")
	}
	if b.appends && d.headers[lockUntil] != "" && !d.isRetained() {
		delete(d.headers, lockMode)
		delete(d.headers, lockUntil)
		d.losses = append(d.losses, "without their retention mode and date, because the date has passed")
	}
	if d.isLocked() && b.has["object-lock"] == "" {
		return skipItemError("it is locked, and the bucket has no object lock in ringbin")
	}
	h := http.Header{}
	for name, value := range d.headers {
		h.Set(name, value)
	}
	if err := b.cluster.CheckObject(v.Key, h); err != nil {
		return itemError{error: err}
	}
	return nil
}

// copyWhole copies a version with one download and one upload. ringbin verifies the digests, and stores nothing if they differ.
func (b *bucketImport) copyWhole(ctx context.Context, v version, after string) ([]string, error) {
	content, err := b.openContent(ctx, v, span{}, v.Size)
	if err != nil {
		return nil, err
	}
	defer content.close()
	d, err := b.describe(ctx, b.from, v, content.header)
	if err == nil {
		err = b.adaptObject(v, &d)
	}
	if err == nil && content.size != v.Size {
		err = errChanged
	}
	if err != nil {
		return nil, err
	}
	request := b.to.keyRequest(http.MethodPut, v.Key, nil)
	maps.Copy(request.Header, d.headers)
	maps.Copy(request.Header, b.importHeaders(v, after))
	sum := b.etagDigest(v, d)
	if sum != nil {
		request.Header["Content-Md5"] = base64.StdEncoding.EncodeToString(sum)
	}
	switch {
	case strings.Contains(d.checksum.Value, "-"): // the copy of a multipart object
		d.checksum, d.losses = meta.ObjectChecksum{}, append(d.losses, lossChecksum)
	case d.checksum.Value != "":
		request.Header[checksumPrefix+d.checksum.Algorithm] = d.checksum.Value
	}
	if sum == nil && d.checksum.Value == "" {
		d.losses = append(d.losses, lossUnverified)
	}
	h, err := content.upload(ctx, request, nil)
	if err == nil && v.ETag != "" && !v.hasETagOf(h) {
		d.losses = append(d.losses, lossETag)
	}
	return d.losses, err
}

// sourceContent is the response for a version or for one of its parts.
type sourceContent struct {
	extent // its body is nil once an upload has taken it

	b       *bucketImport
	version version
	span    span
	release func()
}

// openContent starts a download. Unless it is expected to be small, it first waits for its turn.
func (b *bucketImport) openContent(ctx context.Context, v version, s span, expected int64) (_ *sourceContent, err error) {
	c := &sourceContent{b: b, version: v, span: s, release: func() {}}
	if expected > bufferedMax {
		if err := b.streams.Acquire(ctx, 1); err != nil {
			return nil, err
		}
		c.release = func() { b.streams.Release(1) }
	}
	if c.extent, err = c.download(ctx); err != nil {
		c.release()
		return nil, err
	}
	if c.size < 0 { // a proxy sends it in chunks; the upload fails if it has another size
		c.size = expected
	}
	return c, nil
}

// download starts to read. It compares the ETag itself, because SeaweedFS applies If-Match to the current version.
func (c *sourceContent) download(ctx context.Context) (extent, error) {
	e, err := c.b.from.read(ctx, c.version, c.span)
	if err != nil {
		return extent{}, err
	}
	if c.version.wasOverwritten(e.header) {
		_ = e.body.Close() // it is not needed
		return extent{}, errChanged
	}
	e.body = c.b.meter(ctx, e.body)
	return e, nil
}

func (c *sourceContent) close() {
	if c.body != nil {
		_ = c.body.Close() // it was only read
	}
	c.release()
}

// upload sends the content to ringbin. If the request must be repeated, it downloads the content again. Each attempt also
// writes the content to a new result of `tee`, which may be nil.
func (c *sourceContent) upload(ctx context.Context, request client.Request, tee func() io.Writer) (http.Header, error) {
	next := func() (io.ReadCloser, error) { return c.nextBody(ctx) }
	if c.size <= bufferedMax {
		content, err := io.ReadAll(io.LimitReader(c.body, c.size+1))
		if err != nil {
			return nil, explainSourceError(err)
		}
		if int64(len(content)) != c.size {
			return nil, errChanged
		}
		next = func() (io.ReadCloser, error) {
			body, _, err := bodyOpener(content)()
			return body, err
		}
	}
	if c.size > 0 {
		request.Body = func() (io.ReadCloser, int64, error) {
			body, err := next()
			if err == nil && tee != nil {
				body = readCloser{io.TeeReader(body, tee()), body}
			}
			return body, c.size, err
		}
	}
	_, h, err := c.b.to.call(ctx, request)
	return h, explainWriteError(err)
}

func (c *sourceContent) nextBody(ctx context.Context) (body io.ReadCloser, err error) {
	if body, c.body = c.body, nil; body != nil {
		return body, nil
	}
	e, err := c.download(ctx)
	return e.body, err
}

type readCloser struct {
	io.Reader
	io.Closer
}

// meter applies the bandwidth limit to a download from the source, and counts its bytes.
func (im *importRun) meter(ctx context.Context, body io.ReadCloser) io.ReadCloser {
	return readCloser{readerFunc(func(p []byte) (int, error) {
		if im.bandwidth != nil {
			p = p[:min(len(p), im.bandwidth.Burst())]
		}
		n, err := body.Read(p)
		im.progress.bytes.Add(int64(n))
		if im.bandwidth != nil && n > 0 {
			if waitErr := im.bandwidth.WaitN(ctx, n); waitErr != nil {
				return n, fmt.Errorf("waiting for the bandwidth limit: %w", waitErr)
			}
		}
		return n, err
	}), body}
}

type readerFunc func(p []byte) (int, error)

// Read implements io.Reader.
func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
