package s3

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

const (
	signedChunks        = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedChunksTrailer = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
	chunksTrailer       = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
)

// framed returns content in chunks of a size, as clients send it after the signature s.
func framed(content []byte, s *signature, chunk int) []byte {
	var b bytes.Buffer
	previous := s.given
	next := func(kind string, sums ...string) string {
		previous = hex.EncodeToString(hmacSHA256(s.key, strings.Join(append([]string{kind, s.date, s.scope, previous}, sums...), "\n")))
		return previous
	}
	for ended := false; !ended; {
		part := content[:min(chunk, len(content))]
		content, ended = content[len(part):], len(part) == 0
		fmt.Fprintf(&b, "%x", len(part))
		if s.payload != chunksTrailer {
			b.WriteString(";chunk-signature=" + next("AWS4-HMAC-SHA256-PAYLOAD", emptySHA256, hexSHA256(string(part))))
		}
		b.WriteString("\r\n")
		if !ended {
			b.Write(part)
			b.WriteString("\r\n")
		}
	}
	return b.Bytes()
}

func crc32Of(content []byte) string {
	h := crc32.NewIEEE()
	h.Write(content)
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// withTrailer adds a checksum to a framed body.
func withTrailer(body []byte, s *signature, sum string) []byte {
	line := "x-amz-checksum-crc32:" + sum
	body = append(body, line+"\r\n"...)
	if s.payload == signedChunksTrailer {
		last := bytes.LastIndex(body, []byte("0;chunk-signature=")) + len("0;chunk-signature=")
		text := strings.Join([]string{"AWS4-HMAC-SHA256-TRAILER", s.date, s.scope, string(body[last:][:64]), hexSHA256(line + "\n")}, "\n")
		body = append(body, "\r\nx-amz-trailer-signature:"+hex.EncodeToString(hmacSHA256(s.key, text))+"\r\n"...)
	}
	return append(body, "\r\n"...)
}

// upload is a PutObject whose parts tests can change before it is sent.
type upload struct {
	payload string            // X-Amz-Content-Sha256
	headers map[string]string // signed
	change  func(body []byte) []byte
	chunked bool // Transfer-Encoding: chunked
}

// received is the response to an upload.
type received struct {
	status int
	header http.Header
	text   string
}

func (u upload) send(t *testing.T, url string, content []byte) received {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), put, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-Amz-Content-Sha256", u.payload)
	for name, value := range u.headers {
		r.Header.Set(name, value)
	}
	framing := strings.HasPrefix(u.payload, "STREAMING-")
	if framing && r.Header.Get("X-Amz-Decoded-Content-Length") == "" {
		r.Header.Set("X-Amz-Decoded-Content-Length", strconv.Itoa(len(content)))
	}
	if strings.HasSuffix(u.payload, "-TRAILER") {
		r.Header.Set("X-Amz-Trailer", "x-amz-checksum-crc32")
	}
	s := sign(r, "KEY", testSecret, "ringbin")
	body := content
	if framing {
		body = framed(content, s, 1000)
		if strings.HasSuffix(u.payload, "-TRAILER") {
			body = withTrailer(body, s, crc32Of(content))
		} else {
			body = append(body, "\r\n"...)
		}
	}
	if u.change != nil {
		body = u.change(bytes.Clone(body))
	}
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	if u.chunked {
		r.ContentLength = -1
	}
	return roundTrip(t, r)
}

func roundTrip(t *testing.T, r *http.Request) received {
	t.Helper()
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return received{response.StatusCode, response.Header, string(text)}
}

func newBucket(t *testing.T) (*rig, string) {
	t.Helper()
	r := newRig(t).withBucket(t)
	return r, r.url + "/photos/a"
}

// TestFramings sends the same content in every form of body that clients use.
func TestFramings(t *testing.T) {
	t.Parallel()
	r, url := newBucket(t)
	for _, size := range []int{0, 6, 1000, 100_000} {
		content := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{1}).Read(content)
		for _, payload := range []string{hexSHA256(string(content)), unsignedPayload, signedChunks, signedChunksTrailer, chunksTrailer} {
			for _, chunked := range []bool{false, true} {
				u := upload{payload: payload, chunked: chunked, headers: map[string]string{"X-Amz-Decoded-Content-Length": strconv.Itoa(size)}}
				if response := u.send(t, url, content); response.status != http.StatusOK {
					t.Errorf("%d bytes, %s, chunked %t: %s", size, payload, chunked, response.text)
				}
				if got, ok := r.stored(t)["a"]; !ok || !bytes.Equal(got.bytes, content) {
					t.Errorf("%d bytes, %s, chunked %t: stored %d bytes", size, payload, chunked, len(got.bytes))
				}
				r.empty(t, "photos")
			}
		}
	}
}

// TestWrongBodies checks that a body which is not as the request says is refused, and that nothing of
// it is stored.
func TestWrongBodies(t *testing.T) {
	t.Parallel()
	content := []byte(strings.Repeat("0123456789", 250))
	flip := func(at int) func([]byte) []byte {
		return func(b []byte) []byte {
			b[(at+len(b))%len(b)] ^= 1
			return b
		}
	}
	replace := func(old, text string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(text), 1) }
	}
	for name, tt := range map[string]struct {
		upload
		code string
	}{
		"another SHA-256":             {upload{payload: hexSHA256("x")}, "XAmzContentSHA256Mismatch"},
		"another MD5":                 {upload{payload: unsignedPayload, headers: map[string]string{"Content-Md5": "XUFAKrxLKna5cZ2REBfFkg=="}}, "BadDigest"},
		"no MD5":                      {upload{payload: unsignedPayload, headers: map[string]string{"Content-Md5": "XUFAKr"}}, "InvalidDigest"},
		"another CRC":                 {upload{payload: unsignedPayload, headers: map[string]string{"X-Amz-Checksum-Crc32c": "AAAAAA=="}}, "BadDigest"},
		"two checksums":               {upload{payload: unsignedPayload, headers: map[string]string{"X-Amz-Checksum-Crc32c": "AAAAAA==", "X-Amz-Checksum-Sha1": "AAAAAA=="}}, "InvalidArgument"},
		"unknown checksum":            {upload{payload: unsignedPayload, headers: map[string]string{"X-Amz-Checksum-Md4": "AAAAAA=="}}, "NotImplemented"},
		"trailer without chunks":      {upload{payload: unsignedPayload, headers: map[string]string{"X-Amz-Trailer": "x-amz-checksum-crc32"}}, "BadDigest"},
		"unknown framing":             {upload{payload: "STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD"}, "NotImplemented"},
		"no SHA-256":                  {upload{payload: "short"}, "InvalidArgument"},
		"no length":                   {upload{payload: unsignedPayload, chunked: true}, "MissingContentLength"},
		"longer than announced":       {upload{payload: unsignedPayload, headers: map[string]string{"X-Amz-Decoded-Content-Length": "2499"}}, "IncompleteBody"},
		"shorter than announced":      {upload{payload: signedChunks, headers: map[string]string{"X-Amz-Decoded-Content-Length": "2501"}}, "IncompleteBody"},
		"far too long":                {upload{payload: signedChunks, headers: map[string]string{"X-Amz-Decoded-Content-Length": "99999999999"}}, "EntityTooLarge"},
		"changed chunk":               {upload{payload: signedChunks, change: replace("0123", "0124")}, "SignatureDoesNotMatch"},
		"changed last chunk":          {upload{payload: signedChunks, change: flip(-8)}, "SignatureDoesNotMatch"},
		"chunk without a signature":   {upload{payload: signedChunks, change: replace(";chunk-signature=", "")}, "InvalidChunkSizeError"},
		"chunks cut off":              {upload{payload: signedChunks, change: func(b []byte) []byte { return b[:len(b)-90] }}, "IncompleteBody"},
		"chunks cut off within one":   {upload{payload: signedChunks, change: func(b []byte) []byte { return b[:1500] }}, "IncompleteBody"},
		"trailer that was not signed": {upload{payload: signedChunksTrailer, change: replace("x-amz-trailer-signature", "x-amz-other")}, "SignatureDoesNotMatch"},
		"changed trailer":             {upload{payload: signedChunksTrailer, change: replace("crc32:", "crc32:A")}, "SignatureDoesNotMatch"},
		"wrong sum in the trailer":    {upload{payload: chunksTrailer, change: replace("crc32:", "crc32:A")}, "BadDigest"},
		"no sum in the trailer":       {upload{payload: chunksTrailer, change: replace("x-amz-checksum-crc32", "x-other")}, "BadDigest"},
		"another sum in the trailer":  {upload{payload: chunksTrailer, change: replace("checksum-crc32", "checksum-sha1")}, "BadDigest"},
		"changed bytes":               {upload{payload: chunksTrailer, change: replace("0123", "0124")}, "BadDigest"},
		"longer chunk":                {upload{payload: chunksTrailer, change: replace("3e8", "3e7")}, "InvalidChunkSizeError"},
		"negative chunk":              {upload{payload: chunksTrailer, change: replace("3e8", "-3e8")}, "InvalidChunkSizeError"},
		"huge chunk":                  {upload{payload: chunksTrailer, change: replace("3e8", "7fffffffffffffff")}, "IncompleteBody"},
		"endless trailer":             {upload{payload: chunksTrailer, change: func(b []byte) []byte { return append(b, strings.Repeat("a:b\r\n", 20)...) }}, "InvalidChunkSizeError"},
		"endless line":                {upload{payload: chunksTrailer, change: replace("3e8", strings.Repeat("0", 5000))}, "InvalidChunkSizeError"},
		"bytes behind the last chunk": {upload{payload: signedChunks, change: func(b []byte) []byte { return append(b, "more"...) }}, "InvalidChunkSizeError"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, url := newBucket(t)
			response := tt.send(t, url, content)
			if !strings.Contains(response.text, "<Code>"+tt.code+"</Code>") {
				t.Errorf("want %s, got %d %s", tt.code, response.status, response.text)
			}
			if n := len(r.stored(t)); n > 0 {
				t.Error("something was stored")
			}
		})
	}
}

// TestChecksBeforeTheBody checks that a client which waits for 100-continue sends no body if the
// request is refused for its headers.
func TestChecksBeforeTheBody(t *testing.T) {
	t.Parallel()
	r, url := newBucket(t)
	for name, headers := range map[string]map[string]string{
		"condition":  {"If-Match": "x"},
		"encryption": {"X-Amz-Server-Side-Encryption": "AES256"},
		"too large":  {"X-Amz-Decoded-Content-Length": "99999999999"},
	} {
		q, err := http.NewRequestWithContext(t.Context(), put, url, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Expect", "100-continue")
		for name, value := range headers {
			q.Header.Set(name, value)
		}
		sign(q, "KEY", testSecret, "ringbin")
		sent := &watchedBody{}
		q.Body, q.ContentLength = sent, 1<<20
		response, err := (&http.Transport{ExpectContinueTimeout: 1 << 40}).RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if response.StatusCode < 400 || sent.read {
			t.Errorf("%s: %d, body sent: %t", name, response.StatusCode, sent.read)
		}
	}
	if len(r.stored(t)) > 0 {
		t.Error("something was stored")
	}
}

// TestSignedPayloadWithSHA256Checksum checks that the content is hashed once, and compared with both headers.
func TestSignedPayloadWithSHA256Checksum(t *testing.T) {
	t.Parallel()
	checksumOf := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return base64.StdEncoding.EncodeToString(sum[:])
	}
	for _, tt := range []struct{ signed, checksum, code string }{
		{"hello", checksumOf("hello"), ""},
		{"hello", "", ""}, // the server chooses the algorithm
		{"other", checksumOf("hello"), codeBadSHA256},
		{"hello", checksumOf("other"), errcode.BadDigest},
		{"other", checksumOf("other"), codeBadSHA256},
	} {
		r := request(put, "/photos/a", "X-Amz-Checksum-Sha256: "+tt.checksum)
		r.Body, r.ContentLength = io.NopCloser(strings.NewReader("hello")), 5
		b, err := newBody(r, &signature{payload: hexSHA256(tt.signed)}, true)
		check(t, err)
		if b.enableChecksum(sha256Algorithm); b.sha != b.checksum {
			t.Errorf("%+v: the content is hashed twice", tt)
		}
		_, err = io.Copy(io.Discard, b)
		check(t, err)
		if _, sum, err := b.verify(); storage.CodeOf(err) != tt.code || err == nil && sum.Value != checksumOf("hello") {
			t.Errorf("%+v: %+v, %v", tt, sum, err)
		}
	}
}

// TestEndlessBody checks that a body is read no further than its announced size.
func TestEndlessBody(t *testing.T) {
	t.Parallel()
	r := request(put, "/photos/a", "X-Amz-Decoded-Content-Length: 1000")
	r.Body, r.ContentLength = &watchedBody{}, -1
	b, err := newBody(r, &signature{payload: unsignedPayload}, true)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, b); storage.CodeOf(err) != errcode.IncompleteBody || n > 1<<20 {
		t.Errorf("read %d bytes: %v", n, err)
	}
}

// watchedBody is an endless body that knows whether it was read.
type watchedBody struct{ read bool }

func (b *watchedBody) Read(p []byte) (int, error) {
	b.read = true
	return len(p), nil
}
func (*watchedBody) Close() error { return nil }

// FuzzChunks changes a signed body at random places. Whatever the reader accepts must be the content
// that was signed.
func FuzzChunks(f *testing.F) {
	for seed := range uint64(8) {
		f.Add(seed, uint16(3000), uint16(700), []byte("\r\n"), uint8(seed))
	}
	f.Add(uint64(9), uint16(0), uint16(1), []byte(nil), uint8(0))
	f.Add(uint64(10), uint16(70), uint16(64), []byte("0\r\n\r\n"), uint8(2))
	f.Fuzz(func(t *testing.T, seed uint64, size, chunk uint16, splice []byte, kind uint8) {
		random := rand.New(rand.NewPCG(seed, 1))
		content := make([]byte, size)
		for i := range content {
			content[i] = byte(random.Uint32())
		}
		s := &signature{payload: signedChunks, date: "20260301T080000Z", scope: "20260301/ringbin/s3/aws4_request", given: emptySHA256, key: []byte("key")}
		if kind%2 == 1 {
			s.payload = signedChunksTrailer
		}
		body := framed(content, s, int(chunk)+1)
		if kind%2 == 1 {
			body = withTrailer(body, s, crc32Of(content))
		}
		changed := bytes.Clone(body)
		at := random.IntN(len(changed))
		switch kind / 2 % 3 {
		case 1:
			changed = append(changed[:at:at], append(bytes.Clone(splice), changed[at:]...)...)
		case 2:
			changed = append(changed[:at:at], changed[min(len(changed), at+len(splice)):]...)
		}
		r := newChunkReader(bytes.NewReader(changed), s, kind%2 == 1)
		got, err := io.ReadAll(r)
		switch {
		case err == nil && !bytes.Equal(got, content):
			t.Errorf("%d bytes were accepted in place of %d", len(got), len(content))
		case err != nil && bytes.Equal(changed, body):
			t.Errorf("a body as it was signed: %v", err)
		case err != nil && storage.CodeOf(err) == "":
			t.Errorf("an error for no client: %v", err)
		}
	})
}

// A checksum that S3 has and this server lacks is named, wherever the client sends it.
func TestUnknownChecksum(t *testing.T) {
	t.Parallel()
	for header, payload := range map[string]string{"X-Amz-Checksum-Md5: x": unsignedPayload, "X-Amz-Trailer: x-amz-checksum-md5": chunksTrailer} {
		r := request(put, "/photos/a.txt", header)
		err := checkHeaderTable(r, "PutObject")
		if err == nil {
			_, err = newBody(r, &signature{payload: payload}, true)
		}
		if e, ok := errors.AsType[*storage.Error](err); !ok || e.Code != errcode.NotImplemented || e.Field != "x-amz-checksum-md5" {
			t.Errorf("%s: %v", header, err)
		}
	}
}
