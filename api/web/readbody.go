package web

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"ringbin/api/web/fields"
	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of ReadBody.
const (
	BodyStep          = fairshare.Allowance // bytes of a body that are read before any memory must be reserved
	bodyDrainMax      = 16 << 20            // most bytes to read and discard from a body that is refused as too large
	compressedOverMax = 64 << 10            // bytes by which a compressed body may exceed its content, plus 1/1024 of the content
)

// ParseCost returns the memory that a handler needs to process a body of the given size, in addition to the body.
type ParseCost func(size int64) int64

// OneCopy is the [ParseCost] of a handler that decodes or compacts the body once.
func OneCopy(size int64) int64 { return size }

// ReadBody reads the whole body of a request, of at most limit bytes. It decompresses a body with
// Content-Encoding gzip. The limit then applies to the decompressed bytes. ReadBody reserves memory
// only as bytes arrive, so that a client can't tie up memory by declaring a large Content-Length.
// The result `release` is never nil and frees all reserved memory.
//
// ReadBody returns KindTooLarge (payload_too_large) if the body exceeds the limit, and KindInvalid
// (incomplete_body) if the body ended early. It returns KindInvalid (invalid_encoding), with a
// message for the client, if the body has another encoding or is not valid gzip. It also has the errors of [fairshare.Require].
func ReadBody(r *http.Request, limit int64, parse ParseCost) (body []byte, release func(), err error) {
	return readBody(r, limit, parse, func(body io.Reader) io.Reader { return body })
}

// ReadJSON is like [ReadBody], but converts a JSON body to UTF-8. The limit also applies to the converted text.
// If the body is not valid in its declared or default encoding, ReadJSON returns KindInvalid (invalid_json),
// with a message for the client.
func ReadJSON(r *http.Request, limit int64, parse ParseCost) (body []byte, release func(), err error) {
	return readBody(r, limit, parse, func(body io.Reader) io.Reader { return fields.JSONToUTF8(body, r.Header.Get("Content-Type")) })
}

func readBody(r *http.Request, limit int64, parse ParseCost, decode func(io.Reader) io.Reader) (body []byte, release func(), err error) {
	const op = "web.ReadBody"
	release = fairshare.Mark(r.Context())
	if r.Body == nil {
		return nil, release, nil
	}
	large := tooLargeError(op, limit, -1)
	if r.ContentLength > maxCompressedSize(limit) {
		drainBody(r)
		return nil, release, large
	}
	from, compressed, err := Decompress(r, limit)
	if err != nil {
		return nil, release, err
	}
	if !compressed && r.ContentLength > limit {
		drainBody(r)
		return nil, release, large
	}
	declared := r.ContentLength
	if compressed {
		declared = -1
	}
	body, err = ReadReserved(r.Context(), decode(from), declared, limit, parse)
	if err != nil {
		body = nil
		release() // before the rest is drained, which takes as long as the client likes
	}
	if storage.KindOf(err) == storage.KindTooLarge {
		drainBody(r)
	}
	return body, release, err
}

// ReadReserved reads up to limit bytes, and reserves memory for them and for parsing them. The argument `declared` is
// their probable number, or -1. It can be wrong, because conversion to UTF-8 changes the size. It has the errors of
// [ReadBody].
func ReadReserved(ctx context.Context, from io.Reader, declared, limit int64, parse ParseCost) ([]byte, error) {
	const op = "web.ReadReserved"
	var body []byte
	for {
		if size := int64(len(body)); len(body) == cap(body) {
			// One more byte shows the end of the body, or that it is too large.
			grown, later := min(max(2*size, BodyStep), limit+1), int64(0)
			if size <= declared {
				grown = min(grown, declared+1)
				later = declared + 1 - grown + parse(declared)
			}
			if grown > BodyStep {
				if err := fairshare.Require(ctx, op, grown-max(size, BodyStep), later); err != nil {
					return nil, err
				}
			}
			body = append(make([]byte, 0, grown), body...)
		}
		n, err := from.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case int64(len(body)) > limit, storage.KindOf(err) == storage.KindTooLarge:
			return nil, tooLargeError(op, limit, -1)
		case errors.Is(err, io.EOF) && len(body) < BodyStep:
			return body, nil
		case errors.Is(err, io.EOF):
			return body, fairshare.Require(ctx, op, parse(int64(len(body))), 0)
		case storage.CodeOf(err) == codeInvalidEncoding, storage.CodeOf(err) == errcode.InvalidJSON:
			return nil, err
		case err != nil:
			return nil, &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Err: err}
		}
	}
}

// maxCompressedSize returns the largest accepted size of a compressed body whose content has at most `limit` bytes.
func maxCompressedSize(limit int64) int64 { return limit + limit/1024 + compressedOverMax }

// Decompress returns the body of a request, decompressed if its Content-Encoding is gzip. The result
// packed reports whether it was compressed; the Content-Length is then not the length of the
// content. The caller must read at most limit bytes, because a small body can decompress to a huge
// one. Unpacked also caps the compressed input at a little over limit bytes, because a gzip stream
// may contain any number of empty parts.
//
// Unpacked and the reader return KindInvalid (invalid_encoding), with a message for the client, if
// the body has another encoding or is not valid gzip. Otherwise the reader fails only with an error
// of the connection or io.ErrUnexpectedEOF.
func Decompress(r *http.Request, limit int64) (body io.Reader, compressed bool, err error) {
	if r.Body == nil {
		return http.NoBody, false, nil
	}
	switch strings.ToLower(strings.TrimSpace(strings.Join(r.Header.Values("Content-Encoding"), ","))) {
	case "", "identity":
		return r.Body, false, nil
	case "gzip", "x-gzip":
	default:
		return nil, false, badEncodingError("Content-Encoding must be gzip, or be left out")
	}
	file := bufio.NewReader(io.LimitReader(r.Body, maxCompressedSize(limit)))
	if first, _ := file.Peek(len(gzipMagic)); len(first) > 0 && !strings.HasPrefix(gzipMagic, string(first)) {
		return nil, true, badEncodingError(notGzip) // gzip.NewReader would report a short non-gzip body as truncated
	}
	z, err := gzip.NewReader(file)
	switch {
	case err == nil:
		return gzipBody{z}, true, nil
	case err == io.EOF: //nolint:errorlint // an empty body; one that breaks off is ErrUnexpectedEOF
		return http.NoBody, true, nil
	case errors.Is(err, gzip.ErrHeader):
		return nil, true, badEncodingError(notGzip)
	}
	return nil, true, &storage.Error{Op: "web.Decompress", Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Err: err}
}

// gzipBody reads the content of a compressed body. It turns gzip's format errors into errors for clients.
type gzipBody struct{ z *gzip.Reader }

// Read implements io.Reader.
func (b gzipBody) Read(p []byte) (int, error) {
	n, err := b.z.Read(p)
	if _, corrupt := errors.AsType[flate.CorruptInputError](err); corrupt || errors.Is(err, gzip.ErrHeader) || errors.Is(err, gzip.ErrChecksum) {
		err = badEncodingError(notGzip)
	}
	return n, err
}

// LimitReader returns a reader of r that fails with err if r has more than limit bytes.
func LimitReader(r io.Reader, limit int64, err error) io.Reader {
	return &limitedReader{r: r, left: limit, err: err}
}

type limitedReader struct {
	r    io.Reader
	left int64 // bytes that may still be read; -1 once the limit is exceeded
	err  error
}

// Read implements io.Reader.
func (l *limitedReader) Read(p []byte) (int, error) {
	if l.left < 0 {
		return 0, l.err
	}
	n, err := l.r.Read(p[:min(int64(len(p)), l.left+1)])
	if l.left -= int64(n); l.left < 0 {
		return 0, l.err
	}
	return n, err
}

// gzipMagic are the first bytes of each gzip file.
const gzipMagic = "\x1f\x8b"

const notGzip = "The body is not gzip, as its Content-Encoding says"

func badEncodingError(text string) error {
	return &storage.Error{Op: "web.badEncodingError", Kind: storage.KindInvalid, Code: codeInvalidEncoding, Field: "Content-Encoding", Text: text}
}

// drainBody discards the rest of a refused body. Otherwise the connection would close while the client
// is still sending, and the client might never see the response. drainBody reads nothing if the body is
// larger than bodyDrainMax, or if the client waits for 100 Continue.
func drainBody(r *http.Request) {
	body := r.Body
	if capped, ok := body.(*cappedBody); ok {
		body = capped.ReadCloser
	}
	if r.ContentLength <= bodyDrainMax && r.Header.Get("Expect") == "" {
		_, _ = io.Copy(io.Discard, io.LimitReader(body, bodyDrainMax)) // the body is refused in any case
	}
}
