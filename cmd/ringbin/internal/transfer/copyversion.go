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

// explainWriteError classifies the failure of an import's write in ringbin.
func explainWriteError(err error) error {
	e, _ := errors.AsType[*client.Error](err)
	switch {
	case e == nil || errors.Is(err, client.ErrTimeout):
		return err
	case e.Status == http.StatusPreconditionFailed, e.Code() == "NoSuchUpload": // or its own first attempt has succeeded
		return itemError{error: errors.New("it changed in ringbin while it was copied: run the import again"), again: true}
	case e.Code() == "BadDigest":
		return errMismatch
	case errors.Is(err, client.ErrChanged):
		return errChanged
	case e.Code() == "IncompleteBody" || e.Code() == "RequestTimeout": // the source was too slow
		return itemError{error: err, again: true}
	}
	return err
}

// importHeaders returns the headers that make a write the next version of its key, after the one with the origin `after`.
func (b *bucketImport) importHeaders(v version, after string) map[string]string {
	h := map[string]string{s3api.OriginHeader: v.origin()}
	if after != "" {
		h[s3api.IfOriginHeader] = after
	}
	if v.ID == meta.VersionNull && b.from.versioned {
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
	case b.writes() && partCount(v.ETag) == 0 && v.Size <= b.cluster.MaxUploadBytes:
		return b.copyWhole(ctx, v, after)
	}
	d, err := b.head(ctx, b.from, v)
	if err == nil {
		err = b.checkObject(v, d)
	}
	if err != nil || !b.writes() {
		return d.losses, err
	}
	return b.copyInParts(ctx, v, d, after)
}

func (b *bucketImport) checkObject(v version, d description) error {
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
	content, err := b.openContent(ctx, v, b.from.readRequest(http.MethodGet, v), v.Size)
	if err != nil {
		return nil, err
	}
	defer content.close()
	d, err := b.describe(ctx, b.from, v, content.header)
	if err == nil {
		err = b.checkObject(v, d)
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
	if err == nil && !v.hasETagOf(h) {
		d.losses = append(d.losses, lossETag)
	}
	return d.losses, err
}

// sourceContent is the response for a version or for one of its parts.
type sourceContent struct {
	b       *bucketImport
	version version
	request client.Request
	header  http.Header
	size    int64
	body    io.ReadCloser // nil once an upload has taken it
	release func()
}

// openContent starts a download. Unless it is expected to be small, it first waits for its turn.
func (b *bucketImport) openContent(ctx context.Context, v version, request client.Request, expected int64) (*sourceContent, error) {
	c := &sourceContent{b: b, version: v, request: request, release: func() {}}
	if expected > bufferedMax {
		if err := b.streams.Acquire(ctx, 1); err != nil {
			return nil, err
		}
		c.release = func() { b.streams.Release(1) }
	}
	resp, err := c.download(ctx) //nolint:bodyclose // close does
	if err != nil {
		c.release()
		return nil, err
	}
	c.header, c.size, c.body = resp.Header, resp.ContentLength, resp.Body
	if c.size < 0 { // a proxy sends it in chunks; the upload fails if it has another size
		c.size = expected
	}
	return c, nil
}

// download sends the request. It compares the ETag itself, because SeaweedFS applies If-Match to the current version.
func (c *sourceContent) download(ctx context.Context) (*http.Response, error) {
	resp, err := c.b.from.open(ctx, c.request)
	if err != nil {
		return nil, explainReadError(err)
	}
	if c.version.wasOverwritten(resp.Header) {
		_ = resp.Body.Close() // it is not needed
		return nil, errChanged
	}
	resp.Body = c.b.meter(ctx, resp.Body)
	return resp, nil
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
			return nil, c.b.from.explain(err)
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
	resp, err := c.download(ctx)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

// meter applies the bandwidth limit to a download from the source, and counts its bytes.
func (im *serverImport) meter(ctx context.Context, body io.ReadCloser) io.ReadCloser {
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
