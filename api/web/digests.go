package web

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/md5"  //nolint:gosec // the client chooses the algorithm
	"crypto/sha1" //nolint:gosec // the client chooses the algorithm
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"strings"

	"ringbin/storage/errcode"
)

const contentMD5 = "Content-Md5"

// digestHeaders are the standard headers with a digest of the body. All of them cover the bytes as sent, also if these
// are compressed (RFC 9530).
var digestHeaders = []string{contentMD5, "Content-Digest", "Repr-Digest", "Digest"}

var digestAlgorithms = map[string]func() hash.Hash{
	"md5": md5.New, "sha": sha1.New, "sha-256": sha256.New, "sha-512": sha512.New,
	"sha-1": sha1.New, "sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New, // unregistered, but meant to be verified
}

// digest is what a header says about the body.
type digest struct {
	header, algorithm string
	want              []byte
	got               hash.Hash
}

// parseDigests returns the digests in a header that have a known algorithm, and ignores the others, as RFC 9530 allows.
// Each algorithm is computed only once, however often the client repeats it.
func parseDigests(header, value string) (all []digest, err error) {
	if header == contentMD5 {
		header, value = "Content-MD5", "md5="+value
	}
	seen := map[string][]byte{}
	for entry := range strings.SplitSeq(value, ",") {
		algorithm, text, _ := strings.Cut(strings.TrimSpace(entry), "=")
		algorithm = strings.ToLower(algorithm)
		create := digestAlgorithms[algorithm]
		if create == nil {
			continue
		}
		d := digest{header: header, algorithm: algorithm, got: create()}
		text, _, _ = strings.Cut(text, ";")
		d.want = decodeDigest(strings.Trim(text, ":"), d.got.Size())
		switch first := seen[algorithm]; {
		case d.want == nil || first != nil && !bytes.Equal(first, d.want):
			return nil, headerError(errcode.InvalidHeader, header, "Send one "+algorithm+" digest of the body, in base64")
		case first == nil:
			seen[algorithm], all = d.want, append(all, d)
		}
	}
	return all, nil
}

// decodeDigest decodes base64, or the hexadecimal that tools such as md5sum print. It returns nil unless the digest has
// the given size.
func decodeDigest(text string, size int) []byte {
	sum, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(sum) != size {
		sum, err = hex.DecodeString(text)
	}
	if err != nil || len(sum) != size {
		return nil
	}
	return sum
}

// verifyBody replaces the body by a [verifiedBody] if the headers state a digest, or a size that only reading can confirm.
func verifyBody(w write) error {
	b := verifiedBody{size: -1, code: errcode.InvalidHeader}
	if w.api == APIS3 {
		b.code = errcode.BadDigest
	}
	for _, header := range digestHeaders {
		value := strings.Join(w.Header[header], ",")
		if value == "" || header == contentMD5 && w.api == APIS3 && w.route != RouteS3Form { // S3 verifies it without the framing
			continue
		}
		digests, err := parseDigests(header, value)
		if err != nil {
			return err
		}
		b.digests = append(b.digests, digests...)
	}
	if value := w.Header.Get("Content-Range"); value != "" && w.size() < 0 && !w.isWrapped() {
		b.size, _ = parseWholeRange(value)
	}
	if b.digests != nil || b.size >= 0 {
		body := cmp.Or(w.Body, io.ReadCloser(http.NoBody))
		b.Closer, b.ahead = body, bufio.NewReader(body)
		w.Body = new(b)
	}
	return nil
}

// verifiedBody is a request body that fails instead of returning its last bytes if it has another digest or size than
// the headers state. Failing after those bytes would be too late, because parsers stop at the end of their syntax.
type verifiedBody struct {
	io.Closer

	ahead      *bufio.Reader
	digests    []digest
	size, read int64  // size is -1 if it needs no check
	code       string // of the error
	err        error  // set once Read has returned it
}

// Read implements io.Reader.
func (b *verifiedBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.ahead.Read(p)
	b.read += int64(n)
	for _, d := range b.digests {
		_, _ = d.got.Write(p[:n]) // hashes never fail
	}
	if err == nil {
		_, err = b.ahead.Peek(1)
	}
	if errors.Is(err, io.EOF) {
		b.err = b.mismatch()
	} else if err != nil {
		return 0, err // these may be the last bytes that a parser needs, and they can't be verified
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, err
}

func (b *verifiedBody) mismatch() error {
	if b.size >= 0 && b.read != b.size {
		return headerError(b.code, "Content-Range", "The body has another size: send the whole file")
	}
	for _, d := range b.digests {
		if !bytes.Equal(d.got.Sum(nil), d.want) {
			return headerError(b.code, d.header, "The body has another "+d.algorithm+" digest: compute it from the bytes as sent, and send the request again")
		}
	}
	return nil
}

// FinishVerification reads the rest of a body that [CheckHeaders] verifies, and returns an error if it does not match.
// It is for handlers that store a form's file without reading the fields after it.
func FinishVerification(body io.Reader) error {
	b, ok := body.(*verifiedBody)
	if !ok {
		return nil
	}
	_, err := io.Copy(io.Discard, LimitReader(b, FormFraming, tooLargeError("web.FinishVerification", FormFraming, -1)))
	return err
}
