package s3

import (
	"bytes"
	"crypto/md5" //nolint:gosec // ETags are defined as MD5; the CID protects the content
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// bodyLimit is the size in bytes of the largest body that an operation reads into memory.
type bodyLimit int64

// The body limits of operations.
const (
	noBody       bodyLimit = -1                    // a body is never read
	streamedBody bodyLimit = -2                    // content, which the object service limits while it streams it to disk
	policyBody   bodyLimit = access.PolicyBytesMax // a bucket policy
	settingsBody bodyLimit = 256 << 10             // any other configuration; 50 tags fit, even if every character is escaped
	listBody     bodyLimit = 8 << 20               // 1,000 keys of 1,024 bytes fit, even if every character is escaped
)

// Codes of errors about bodies.
const (
	codeBadChunk   = "invalid_chunk"
	codeBadSHA256  = "sha256_mismatch"
	codeInvalidMD5 = "invalid_digest"
	codeNoLength   = "length_missing"
)

// checksumHeader is the start of the names of the headers and trailers with a checksum.
const checksumHeader = "X-Amz-Checksum-"

// sha256Algorithm is the key of SHA-256 in [objects.Hashes].
const sha256Algorithm = "sha256"

// body reads a request's content and strips any aws-chunked framing. It computes the ETag and every checksum
// that the client sent. The content is verified only when the method finish returns no error.
type body struct {
	content io.Reader
	size    int64 // announced by the client; -1: unknown
	read    int64
	ended   bool
	failed  error // of a Read

	md5        hash.Hash
	contentMD5 []byte // expected; nil: not given
	sha        hash.Hash
	sha256     string // expected, in hex; "": not signed

	algorithm string // of the checksum that the client chose; "": none
	checksum  hash.Hash
	expected  string      // checksum in base64; "": it comes in the trailer
	own       bool        // the server has chosen the algorithm, and compares nothing
	trailer   http.Header // filled when the content has ended
	hashes    io.Writer   // all hashes above
}

// newBody prepares a request's body for reading, and makes all checks that need only the headers. If ofBody is false, it
// ignores the X-Amz-Checksum-* headers: in CompleteMultipartUpload they describe the object, not the body.
func newBody(r *http.Request, sign *signature, ofBody bool) (*body, error) {
	b := &body{content: r.Body, size: r.ContentLength, md5: md5.New()} //nolint:gosec // see the import
	b.hashes = b.md5
	if r.Body == nil {
		b.content = http.NoBody
	}
	if text := r.Header.Get("X-Amz-Decoded-Content-Length"); text != "" {
		size, ok := web.ParseUint(text, 1<<62)
		if !ok {
			return nil, invalidArgumentError("x-amz-decoded-content-length", "must be a number of bytes")
		}
		b.size = size
	}
	if err := b.setUpDecoding(sign); err != nil {
		return nil, err
	}
	if values := r.Header["Content-Md5"]; values != nil { // an empty value is refused, not ignored
		sum, err := base64.StdEncoding.DecodeString(values[0])
		if err != nil || len(sum) != md5.Size {
			return nil, &storage.Error{Op: "s3.newBody", Kind: storage.KindInvalid, Code: codeInvalidMD5, Field: "Content-MD5"}
		}
		b.contentMD5 = sum
	}
	if ofBody {
		if err := b.chooseChecksum(r.Header); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// enableChecksum makes the server calculate a checksum with the given algorithm, which b.verify then returns. It does
// nothing if the client sends a checksum itself.
func (b *body) enableChecksum(algorithm string) {
	if objects.Hashes[algorithm] != nil && b.checksum == nil {
		b.algorithm, b.checksum, b.own = algorithm, b.startHash(algorithm), true
	}
}

// startHash returns a hash that receives the content. A SHA-256 checksum shares the state of a signed payload's hash.
func (b *body) startHash(algorithm string) hash.Hash {
	if algorithm == sha256Algorithm && b.sha != nil {
		return b.sha
	}
	h := objects.Hashes[algorithm]()
	b.hashes = io.MultiWriter(b.hashes, h)
	return h
}

// setUpDecoding sets up how the body is read, according to the header X-Amz-Content-Sha256. That header announces an
// aws-chunked body to decode, a SHA-256 hash to verify, or an unsigned body.
func (b *body) setUpDecoding(sign *signature) error {
	chunks := func(signed *signature, trailing bool) {
		c := newChunkReader(b.content, signed, trailing)
		b.content, b.trailer = c, c.trailer
	}
	switch sign.payload {
	case unsignedPayload:
	case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD":
		chunks(sign, false)
	case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER":
		chunks(sign, true)
	case "STREAMING-UNSIGNED-PAYLOAD-TRAILER":
		chunks(nil, true)
	default:
		if strings.HasPrefix(sign.payload, "STREAMING-") {
			return unsupportedError("this value of x-amz-content-sha256")
		}
		if sum, err := hex.DecodeString(sign.payload); err != nil || len(sum) != sha256.Size {
			return invalidArgumentError("x-amz-content-sha256", "must be a SHA-256 in hexadecimal, or "+unsignedPayload)
		}
		b.sha, b.sha256 = b.startHash(sha256Algorithm), strings.ToLower(sign.payload)
	}
	return nil
}

// chooseChecksum finds the checksum that the client sends, in a header or in the trailer.
func (b *body) chooseChecksum(h http.Header) error {
	// Without a trailer, a checksum that is announced for one never arrives, and so fails.
	announced := strings.Split(strings.ToLower(strings.ReplaceAll(strings.Join(h.Values("X-Amz-Trailer"), ","), " ", "")), ",")
	for _, name := range announced {
		if algorithm, ok := strings.CutPrefix(name, strings.ToLower(checksumHeader)); ok && objects.Hashes[algorithm] == nil {
			return unsupportedError(name)
		}
	}
	for algorithm := range objects.Hashes {
		name := checksumHeader + algorithm
		value, trailing := h.Get(name), slices.Contains(announced, strings.ToLower(name))
		if value == "" && !trailing {
			continue
		}
		if b.algorithm != "" || value != "" && trailing && b.trailer != nil {
			return invalidArgumentError("x-amz-checksum-"+algorithm, "must be the only checksum of the request")
		}
		b.algorithm, b.checksum, b.expected = algorithm, b.startHash(algorithm), value
	}
	return nil
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	if b.failed != nil {
		return 0, b.failed
	}
	n, err := b.content.Read(p)
	b.read += int64(n)
	_, _ = b.hashes.Write(p[:n]) // hashes never fail
	switch {
	case b.size >= 0 && b.read > b.size:
		b.failed = incompleteBodyError("The body is longer than its declared length")
	case errors.Is(err, io.EOF):
		b.ended = true
		if b.size < 0 || b.read == b.size {
			return n, io.EOF
		}
		b.failed = incompleteBodyError("The body is shorter than its declared length")
	case err != nil:
		b.failed = err
		if _, ours := errors.AsType[*storage.Error](err); !ours {
			b.failed = truncatedBodyError(err)
		}
	}
	return n, b.failed
}

func incompleteBodyError(text string) error {
	return &storage.Error{Op: "s3.incompleteBodyError", Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Text: text}
}

// verify verifies the content against the size and checksums in the request, and returns the ETag and the client's
// checksum. The caller must have read the content. If verify returns an error, the content must not be stored.
func (b *body) verify() (etag string, sum meta.ObjectChecksum, err error) {
	if !b.ended && b.failed == nil { // the caller may have stopped at the announced size, before the trailer
		_, _ = b.Read(make([]byte, 1)) // sets failed or ended
	}
	if b.failed != nil {
		return "", sum, b.failed
	}
	if !b.ended {
		return "", sum, incompleteBodyError("The body is longer than its declared length")
	}
	digest := b.md5.Sum(nil)
	if b.contentMD5 != nil && !bytes.Equal(digest, b.contentMD5) {
		return "", sum, badDigestError("Content-MD5")
	}
	if b.sha != nil && hex.EncodeToString(b.sha.Sum(nil)) != b.sha256 {
		return "", sum, &storage.Error{Op: "s3.verify", Kind: storage.KindInvalid, Code: codeBadSHA256, Field: "x-amz-content-sha256"}
	}
	sum, err = b.verifyChecksum()
	return hex.EncodeToString(digest), sum, err
}

func badDigestError(header string) error {
	return &storage.Error{Op: "s3.badDigestError", Kind: storage.KindInvalid, Code: errcode.BadDigest, Field: header}
}

// verifyChecksum compares the client's checksum with the computed one. It also rejects a checksum in the body's
// trailer that the request's headers did not announce.
func (b *body) verifyChecksum() (meta.ObjectChecksum, error) {
	for name, values := range b.trailer {
		algorithm, ok := strings.CutPrefix(name, checksumHeader)
		if algorithm = strings.ToLower(algorithm); ok && (algorithm != b.algorithm || b.own || len(values) > 1) {
			return meta.ObjectChecksum{}, badDigestError(strings.ToLower(name) + ", which is not declared in x-amz-trailer")
		}
	}
	if b.checksum == nil {
		return meta.ObjectChecksum{}, nil
	}
	if b.expected == "" {
		b.expected = b.trailer.Get(checksumHeader + b.algorithm)
	}
	sum := meta.ObjectChecksum{Algorithm: b.algorithm, Value: base64.StdEncoding.EncodeToString(b.checksum.Sum(nil))}
	if !b.own && sum.Value != b.expected {
		return meta.ObjectChecksum{}, badDigestError("x-amz-checksum-" + b.algorithm)
	}
	return sum, nil
}

// explainStoreError picks the error to report after storing the body failed with err. If reading the body had failed,
// it returns that original error, because err only wraps it. Otherwise it returns err.
func (b *body) explainStoreError(err error) error {
	if b.failed != nil {
		return b.failed
	}
	return err
}
