package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"ringbin/node/resume"
	"ringbin/storage/progress"
)

const (
	// stallMax is how long a response that can be continued or retried may send nothing. It exceeds the time in which a node
	// replaces a replica that hangs.
	stallMax = 15 * time.Second
	// downloadTries counts the break and one attempt to continue, which thus takes place however short the timeout is.
	downloadTries = 2
)

// ErrReplaced means that a download cannot be continued, because its URL now has other content.
var ErrReplaced = errors.New("the content was replaced during its download")

var errStalled = errors.New("the node has stopped sending")

// Download is a request whose response may be large.
type Download struct {
	Request

	// Verified means that the caller checks the hash of the whole content. Otherwise a response is continued only if its
	// server accepts ranges and identifies the bytes by a strong ETag.
	Verified bool
	// Size is that of the whole content, or 0 if it is unknown. It reveals a break that a proxy has made look like the end.
	Size int64

	offset      int64            // of the first byte that the caller wants; needs Verified
	patience    time.Duration    // replaces the client's timeout once the response has begun
	isTemporary func(error) bool // replaces isOutage
}

// Download is like [Client.Do], but the response's body survives faults. If it breaks off or stalls, the next node
// supplies the rest, provided that the request is a GET for the whole content. Each byte that arrives renews the timeout.
//
// A read fails with [resume.ErrInterrupted], which wraps a node's refusal if there was one, with [ErrReplaced], with
// [ErrCorrupt], or because ctx has ended. The body does not use c, which is free for other calls.
func (c *Client) Download(ctx context.Context, d Download) (*http.Response, error) {
	t := &transfer{Download: d, client: c}
	t.patience = cmp.Or(d.patience, c.Timeout)
	if t.isTemporary == nil {
		t.isTemporary = isOutage
	}

	policy := resume.Policy{
		IsTemporary: func(err error) bool { return t.isResumable && t.isTemporary(err) },
		Tries:       downloadTries,
		Patience:    t.patience,
		OnRetry:     func(error) { t.client.Skip() },
	}
	body, err := policy.Open(ctx, t.open, d.offset)
	if err != nil {
		return nil, err
	}
	t.client = c.Clone()

	resp := *t.first
	resp.Body = downloadBody{ReadCloser: body, ctx: ctx}
	return &resp, nil
}

// isOutage reports whether the failure to continue a download is that of a connection, or of a proxy's connection. A
// node's own refusal is final, because [Client.Do] has already retried it if that can help.
func isOutage(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		isGateway := e.Status >= http.StatusBadGateway && e.Status <= http.StatusGatewayTimeout
		return isGateway && e.code == ""
	}
	return !isOtherContent(err)
}

func isOtherContent(err error) bool { return errors.Is(err, ErrReplaced) || errors.Is(err, ErrCorrupt) }

// transfer is the series of requests for one download.
type transfer struct {
	Download

	client      *Client
	first       *http.Response // nil until the download has begun
	isResumable bool
	size        int64 // of the whole content; 0: unknown
}

// open implements [resume.Source].
func (t *transfer) open(ctx context.Context, offset int64) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	resp, err := t.client.Do(ctx, t.requestFrom(offset)) //nolint:bodyclose // the caller closes its wrapper
	if err != nil {
		cancel(nil)
		if t.first != nil && statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
			return nil, t.otherSizeError()
		}
		return nil, err
	}

	if t.first == nil {
		t.begin(resp)
	}
	if !t.isResumable {
		return progress.WatchReads(resp.Body, t.patience, cancel, errStalled), nil
	}

	body := progress.WatchReads(resp.Body, stallLimit(t.patience), cancel, errStalled)
	start, err := t.locate(resp, offset)
	if err != nil {
		_ = body.Close() // it was not read
		return nil, err
	}
	return &segment{ReadCloser: body, at: start, wanted: offset, size: t.size}, nil
}

func (t *transfer) requestFrom(offset int64) Request {
	r := t.Request
	r.isDownload = true
	if offset > 0 {
		r.Header = map[string]string{"Range": fmt.Sprintf("bytes=%d-", offset)}
		maps.Copy(r.Header, t.Header)
	}
	return r
}

// begin decides from the first response whether a break can be repaired.
func (t *transfer) begin(resp *http.Response) {
	t.first = resp
	_, total := extentOf(resp)
	t.size = cmp.Or(t.Size, total)

	isWhole := resp.StatusCode == http.StatusOK || t.offset > 0
	isIdentified := strings.HasPrefix(resp.Header.Get("ETag"), `"`) && resp.Header.Get("Accept-Ranges") == "bytes"
	isRepeatable := t.Method == http.MethodGet && !t.Once && t.Header["Range"] == ""
	t.isResumable = isRepeatable && isWhole && (t.Verified || isIdentified)
}

// locate returns the offset at which a response's body begins. It fails unless the response continues the first one at the
// given offset, so a download never joins parts of different contents. A proxy may ignore the range and send everything.
func (t *transfer) locate(resp *http.Response, offset int64) (start int64, err error) {
	start, total := extentOf(resp)
	switch {
	case start < 0 || start > offset:
		return 0, fmt.Errorf("the response has the range %q instead of the bytes from %d on", resp.Header.Get("Content-Range"), offset)
	case resp == t.first:
		return start, nil
	case !t.isSameVersion(resp.Header.Get("ETag")):
		return 0, ErrReplaced
	case total > 0 && t.size > 0 && total != t.size:
		return 0, t.otherSizeError()
	}
	return start, nil
}

// isSameVersion compares an ETag with that of the first response. The proxy before one node may weaken or remove it,
// which only a verified download can tolerate.
func (t *transfer) isSameVersion(etag string) bool {
	first := t.first.Header.Get("ETag")
	if !t.Verified {
		return etag == first
	}
	return first == "" || etag == "" || strings.TrimPrefix(etag, "W/") == strings.TrimPrefix(first, "W/")
}

func (t *transfer) otherSizeError() error {
	if t.Size > 0 {
		return ErrCorrupt
	}
	return ErrReplaced
}

// extentOf returns the offset of a response's first byte, or -1 if its range is malformed, and the size of the whole
// content, or 0 if that is unknown.
func extentOf(resp *http.Response) (start, total int64) {
	if resp.StatusCode != http.StatusPartialContent {
		return 0, max(resp.ContentLength, 0)
	}
	var last int64
	if parsed, _ := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/%d", &start, &last, &total); parsed < 2 { // the total may be *
		return -1, 0
	}
	return start, total
}

// segment is the body of one response of a download. It ends with io.EOF only at the end of the content.
type segment struct {
	io.ReadCloser

	at     int64 // offset of the body's next byte
	wanted int64 // offset of the first byte that the download lacks
	size   int64 // of the whole content; 0: unknown
}

// Read implements io.Reader.
func (s *segment) Read(p []byte) (int, error) {
	if s.at < s.wanted {
		skipped, err := io.CopyN(io.Discard, s.ReadCloser, s.wanted-s.at)
		s.at += skipped
		if err != nil {
			return 0, fmt.Errorf("skip the bytes that have arrived before: %w", err)
		}
	}

	n, err := s.ReadCloser.Read(p)
	s.at += int64(n)
	switch {
	case err == nil || s.size == 0:
		return n, err
	case s.at >= s.size:
		return n, io.EOF
	case err == io.EOF:
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

// downloadBody gives the final error of a download the form that [Client.Download] describes.
type downloadBody struct {
	io.ReadCloser

	ctx context.Context // io.Reader has no context parameter
}

// Read implements io.Reader.
func (b downloadBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	switch {
	case err == nil, err == io.EOF, isOtherContent(err):
		return n, err
	case b.ctx.Err() != nil:
		return n, context.Cause(b.ctx)
	case isResponse(err):
		return n, fmt.Errorf("%w: %w", resume.ErrInterrupted, err)
	}
	return n, interruptedBy(err)
}

// interruptedBy does not wrap the cause, because that may be io.EOF, which would look like the end of short content.
func interruptedBy(cause error) error {
	return fmt.Errorf("%w: %s", resume.ErrInterrupted, cause.Error())
}
