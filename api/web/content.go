package web

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringbin/api/internal/syntax"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// rangesMax limits the ranges of one request, since each range may open another replica of the content. If a
// request has more ranges, it gets the whole content, as RFC 9110 allows.
const rangesMax = 32

// Content has a known size and can be read from any offset.
type Content interface {
	io.ReadSeeker
	Size() int64
	// Next reads like Read, but returns the bytes without copying them. They
	// stay valid until the next read.
	Next() ([]byte, error)
	// Prepare opens a stored replica of the content for the next Read. It fails if no replica can be read.
	Prepare() error
}

// ServeContent answers GET and HEAD with content. It supports conditions and ranges like http.ServeContent. The
// caller must set ETag, Content-Type and Cache-Control first. A non-zero `modified` is sent as Last-Modified.
//
// If ServeContent returns an error, nothing was sent. It returns KindPrecondition (412) if a condition failed, and
// KindRange (416) if the content has no such range. It returns errors of c.Prepare unchanged. If a read fails later,
// ServeContent aborts the connection, so that the client can't mistake a partial response for a complete one.
func ServeContent(w http.ResponseWriter, r *http.Request, c Content, modified time.Time) error {
	if isUnconditionalFullGet(r) {
		return sendWhole(w, r, c, modified)
	}
	ranged := withNormalizedRange(r, c.Size())
	source := &source{content: c, size: c.Size(), ranges: strings.TrimPrefix(ranged.Header.Get("Range"), "bytes=")}
	response := &contentWriter{ResponseWriter: w, source: source}
	http.ServeContent(response, withResolvedETags(ranged, w.Header().Get("ETag")), "", modified, source)
	failed := source.close()
	switch {
	case response.err != nil:
		return response.err
	case failed != nil:
		RecordOf(r).Err = failed
		panic(http.ErrAbortHandler)
	}
	return nil
}

// selective lists the headers, in canonical form, that can ask for less than
// the whole content.
var selective = []string{"Range", "If-Match", "If-Modified-Since", "If-None-Match", "If-Range", "If-Unmodified-Since"}

// isUnconditionalFullGet reports whether a request asks for the whole content without conditions. Most requests
// do.
func isUnconditionalFullGet(r *http.Request) bool {
	return r.Method == http.MethodGet && !slices.ContainsFunc(selective, func(name string) bool { return r.Header[name] != nil })
}

// acceptRanges is the value of Accept-Ranges. All answers share it, which saves an allocation for
// each of them, so it must not be changed.
var acceptRanges = []string{"bytes"}

// sendWhole responds with the whole content, like http.ServeContent does for a request without
// conditions and ranges. It uses Content.Next, which saves copying the bytes.
func sendWhole(w http.ResponseWriter, r *http.Request, c Content, modified time.Time) error {
	left := c.Size()
	h := w.Header()
	if left > 0 {
		if err := c.Prepare(); err != nil {
			dropContentHeaders(h)
			return err
		}
	}
	if !modified.IsZero() && !modified.Equal(time.Unix(0, 0)) {
		h.Set("Last-Modified", modified.UTC().Format(http.TimeFormat))
	}
	h["Accept-Ranges"] = acceptRanges
	h["Content-Length"] = []string{strconv.FormatInt(left, 10)}
	w.WriteHeader(http.StatusOK)
	CopyBody(w, r, c)
	return nil
}

// CopyBody writes the whole content as the body of a response whose status was already sent. It returns false if
// the client has disconnected. If a read fails, CopyBody aborts the connection, so that the client can't mistake
// a partial response for a complete one.
func CopyBody(w http.ResponseWriter, r *http.Request, c Content) bool {
	for left := c.Size(); left > 0; {
		part, err := c.Next()
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF // Content-Length promised more
			}
			RecordOf(r).Err = err
			panic(http.ErrAbortHandler)
		}
		left -= int64(len(part))
		if _, gone := w.Write(part); gone != nil {
			return false
		}
	}
	return true
}

// dropContentHeaders removes the headers that describe content. An error response must not have them.
func dropContentHeaders(h http.Header) {
	for _, name := range []string{"Accept-Ranges", "Cache-Control", "Content-Disposition", "Content-Length", "Content-Type", "ETag", "Last-Modified"} {
		h.Del(name)
	}
}

// SentFirstByte reports whether the response to a GET included the first byte of the content. Only such
// responses are added to the content's view count.
func SentFirstByte(w http.ResponseWriter, r *http.Request) bool {
	sent, ok := w.(*Response)
	if !ok || r.Method != http.MethodGet {
		return false
	}
	switch sent.Status() {
	case http.StatusOK:
		return true
	case http.StatusPartialContent:
		if one := sent.Header().Get("Content-Range"); one != "" {
			return strings.HasPrefix(one, "bytes 0-")
		}
		specs, _ := strings.CutPrefix(r.Header.Get("Range"), "bytes=")
		for spec := range strings.SplitSeq(specs, ",") {
			if strings.HasPrefix(strings.TrimSpace(spec), "0-") {
				return true
			}
		}
	}
	return false
}

// withNormalizedRange returns r with a Range header that http.ServeContent handles well. It drops the header if it is
// malformed, has too many ranges or a unit other than bytes, or if the content is empty. The client then gets
// the whole content, as RFC 9110 allows. It also removes the empty suffix range "-0".
func withNormalizedRange(r *http.Request, size int64) *http.Request {
	header := r.Header.Get("Range")
	sane := normalizeRange(header, size)
	if sane == header {
		return r
	}
	clone := *r
	clone.Header = r.Header.Clone()
	if sane == "" {
		clone.Header.Del("Range")
	} else {
		clone.Header.Set("Range", sane)
	}
	return &clone
}

// IsByteRange reports whether a Range header is a well-formed request for byte ranges. ServeContent ignores any
// other Range header.
func IsByteRange(header string) bool { return normalizeRange(header, 1) != "" }

func normalizeRange(header string, size int64) string {
	unit, specs, _ := strings.Cut(header, "=")
	if size == 0 || !strings.EqualFold(strings.TrimSpace(unit), "bytes") {
		return ""
	}
	var kept []string
	dropped := false
	for spec := range strings.SplitSeq(specs, ",") {
		first, last, found := strings.Cut(spec, "-")
		first, from := parseRangeBound(first)
		last, to := parseRangeBound(last)
		switch {
		case strings.TrimSpace(spec) == "": // an empty element of a list is ignored
		case !found || !syntax.ConsistsOf(first+last, syntax.Digits) || first != "" && last != "" && from > to:
			return ""
		case first == "" && to == 0:
			dropped = true
		default:
			kept = append(kept, first+"-"+last)
		}
	}
	switch {
	case len(kept) == 0 && !dropped:
		return ""
	case len(kept) == 0:
		return fmt.Sprintf("bytes=%d-", size) // beyond the end: 416
	case len(kept) > rangesMax:
		return ""
	}
	return "bytes=" + strings.Join(kept, ",")
}

// parseRangeBound parses one end of a byte range. A number that overflows becomes math.MaxInt64.
func parseRangeBound(text string) (clean string, n int64) {
	text = strings.TrimSpace(text)
	if !syntax.ConsistsOf(text, syntax.Digits) {
		return text, 0
	}
	n, _ = strconv.ParseInt(text, 10, 64)
	return strconv.FormatInt(n, 10), n
}

// contentWriter suppresses the error responses of http.ServeContent, so that each API can write errors in its
// own format. It opens a replica of the content before it sends the status.
type contentWriter struct {
	http.ResponseWriter
	source *source
	sent   bool
	err    error // why nothing was sent
}

func (w *contentWriter) WriteHeader(status int) {
	if w.sent || w.err != nil {
		return
	}
	const op = "web.ServeContent"
	h := w.Header()
	switch status {
	case http.StatusNotModified:
	case http.StatusPreconditionFailed:
		w.err = &storage.Error{Op: op, Kind: storage.KindPrecondition, Code: errcode.PreconditionFailed}
	case http.StatusRequestedRangeNotSatisfiable:
		h.Set("Content-Range", fmt.Sprintf("bytes */%d", w.source.size))
		w.err = &storage.Error{
			Op: op, Kind: storage.KindRange, Code: errcode.RangeNotSatisfiable, Details: map[string]any{"size": w.source.size},
		}
	default:
		if w.err = w.source.openReplica(); w.err != nil {
			h.Del("Content-Range")
		}
	}
	if w.err != nil {
		dropContentHeaders(h)
		return
	}
	w.sent = true
	w.ResponseWriter.WriteHeader(status)
}

var errKeptBack = errors.New("web: answer kept back")

func (w *contentWriter) Write(p []byte) (int, error) {
	if !w.sent {
		w.WriteHeader(http.StatusOK)
	}
	if w.err != nil {
		return 0, errKeptBack
	}
	return w.ResponseWriter.Write(p)
}

// source adapts a Content for http.ServeContent, which seeks to the end to find the size. A real seek would close the
// stored copy that is open for reading, so source defers each seek until the next read. It needs a mutex and a close
// method because, for multiple ranges, http.ServeContent reads in a goroutine that may outlive the call.
type source struct {
	mu      sync.Mutex
	content Content
	size    int64
	ranges  string // from the normalized Range header
	at      int64  // position of the next Read
	under   int64  // actual position of content; Read first seeks it to `at`
	closed  bool
	failed  error // the error of a read that failed
}

func (s *source) Seek(offset int64, whence int) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch whence {
	case io.SeekCurrent:
		offset += s.at
	case io.SeekEnd:
		offset += s.size
	}
	if offset < 0 {
		return 0, errors.New("web: seek before the start")
	}
	if s.at = offset; !s.closed {
		storage.ExpectEnd(s.content, s.endOfRangeAt(offset))
	}
	return offset, nil
}

// endOfRangeAt returns the end of the requested range that begins at an offset, or else the size.
func (s *source) endOfRangeAt(offset int64) int64 {
	for spec := range strings.SplitSeq(s.ranges, ",") {
		if last, found := strings.CutPrefix(spec, strconv.FormatInt(offset, 10)+"-"); found && last != "" {
			_, to := parseRangeBound(last)
			return min(to, s.size-1) + 1
		}
	}
	return s.size
}

func (s *source) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, io.ErrClosedPipe
	}
	if s.at >= s.size {
		return 0, io.EOF
	}
	if err := s.applySeek(); err != nil {
		s.failed = err
		return 0, err
	}
	n, err := s.content.Read(p)
	s.at += int64(n)
	s.under = s.at
	if errors.Is(err, io.EOF) {
		err = nil
		if n == 0 {
			err = io.ErrUnexpectedEOF // Content-Length promised more
		}
	}
	if err != nil {
		s.failed = err
	}
	return n, err
}

func (s *source) applySeek() error {
	if s.at == s.under {
		return nil
	}
	if _, err := s.content.Seek(s.at, io.SeekStart); err != nil {
		return err
	}
	s.under = s.at
	return nil
}

// openReplica opens a replica for the next Read, unless the position is at the end of the content.
func (s *source) openReplica() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at >= s.size {
		return nil
	}
	if err := s.applySeek(); err != nil {
		return err
	}
	return s.content.Prepare()
}

func (s *source) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return s.failed
}
