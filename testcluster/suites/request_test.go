package suites

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
)

const region = "us-east-1"

// request is a line of testdata/requests.txt, whose first comment describes the format.
type request struct {
	line           string
	method, target string
	headers        []string
	body           string
	options        map[string]bool
	captures       map[string]string // variable name to the XML element or header that sets it
}

var knownOptions = []string{"anonymous", "chunks", "expired", "form", "md5", "presign", "v2", "wrong-key", "wrong-secret"}

// readLines returns the lines of a file.
func readLines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")
}

func readRequests(t *testing.T) []request {
	t.Helper()
	var all []request
	for _, line := range readLines(t, "testdata/requests.txt") {
		if line == "" || line[0] == '#' {
			continue
		}
		q, err := parseRequest(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		all = append(all, q)
	}
	return all
}

func parseRequest(line string) (request, error) {
	q := request{line: line, options: map[string]bool{}, captures: map[string]string{}}
	items := strings.Split(line, " | ")
	q.method, q.target, _ = strings.Cut(items[0], " ")
	if !strings.HasPrefix(q.target, "/") {
		return q, fmt.Errorf("target %q must begin with a slash", q.target)
	}
	for _, item := range items[1:] {
		switch {
		case strings.HasPrefix(item, "= "):
			q.body = item[2:]
		case strings.HasPrefix(item, "> "):
			name, source, _ := strings.Cut(item[2:], "=")
			q.captures[name] = source
		case slices.Contains(knownOptions, item):
			q.options[item] = true
		case strings.Contains(item, ": "):
			q.headers = append(q.headers, item)
		default:
			return q, fmt.Errorf("unknown item %q", item)
		}
	}
	return q, nil
}

// server is one of the two implementations.
type server struct {
	addresses  []string // requests go to each in turn
	id, secret string
	variables  map[string]string
	sent       int
}

var placeholder = regexp.MustCompile(`\$(?:\{(\d+):([^}]*)\}|([A-Z][A-Z0-9]*))`)

// expand replaces $NAME with the variable's value, and ${N:TEXT} with N copies of TEXT.
func (s *server) expand(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(found string) string {
		m := placeholder.FindStringSubmatch(found)
		if n, err := strconv.Atoi(m[1]); err == nil {
			return strings.Repeat(m[2], n)
		}
		return s.variables[m[3]]
	})
}

// buildRequest returns the signed HTTP request for the next address.
func (s *server) buildRequest(q request) (*http.Request, error) {
	s.sent++
	body := s.expand(q.body)
	r, err := http.NewRequest(q.method, "http://"+s.addresses[s.sent%len(s.addresses)]+s.expand(q.target), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	id, secret := s.id, s.secret
	if q.options["wrong-key"] {
		id = "UNKNOWNKEY"
	}
	if q.options["wrong-secret"] {
		secret += "x"
	}
	if q.options["form"] {
		return r, setForm(r, q, id, secret)
	}
	for _, line := range q.headers {
		name, value, _ := strings.Cut(s.expand(line), ": ")
		r.Header.Add(name, value)
	}
	if q.options["md5"] {
		sum := md5.Sum([]byte(body))
		r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	return signRequest(r, q.options, body, id, secret), nil
}

func signRequest(r *http.Request, options map[string]bool, body, id, secret string) *http.Request {
	seconds := int64(600)
	if options["expired"] {
		seconds = -600
	}
	switch {
	case options["anonymous"]:
		return r
	case options["presign"] && options["v2"]:
		return signer.PreSignV2(*r, id, secret, seconds, false)
	case options["presign"]:
		return signer.PreSignV4(*r, id, secret, "", region, seconds)
	case options["v2"]:
		return signer.SignV2(*r, id, secret, false)
	case options["chunks"]:
		return signer.StreamingSignV4(r, id, secret, "", region, int64(len(body)), time.Now().UTC(), closableHash{sha256.New()})
	}
	if r.Header.Get("X-Amz-Content-Sha256") == "" {
		sum := sha256.Sum256([]byte(body))
		r.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
	}
	return signer.SignV4(*r, id, secret, "", region)
}

// closableHash is the kind of hash that minio-go's signer takes.
type closableHash struct{ hash.Hash }

func (closableHash) Close() {}

// setForm makes r a POST form upload. The headers of q become fields that the policy allows, except that
// "condition" adds a condition to the policy and "unsigned" adds a field that it does not cover.
func setForm(r *http.Request, q request, id, secret string) error {
	now, fields := time.Now().UTC(), map[string]string{"bucket": strings.Trim(q.target, "/")}
	if !q.options["v2"] {
		fields["x-amz-algorithm"], fields["x-amz-date"] = "AWS4-HMAC-SHA256", now.Format("20060102T150405Z")
		fields["x-amz-credential"] = signer.GetCredential(id, region, now, signer.ServiceTypeS3)
	}
	var conditions []json.RawMessage
	uncovered := map[string]string{}
	for _, line := range q.headers {
		switch name, value, _ := strings.Cut(line, ": "); name {
		case "condition":
			conditions = append(conditions, json.RawMessage(value))
		case "unsigned":
			uncovered[value] = "x"
		default:
			fields[name] = value
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		prefix, _, _ := strings.Cut(fields[name], "${filename}")
		operator := map[bool]string{true: "eq", false: "starts-with"}[prefix == fields[name]]
		conditions = append(conditions, fmt.Appendf(nil, "[%q,%q,%q]", operator, "$"+name, prefix))
	}
	expires := now.Add(time.Hour)
	if q.options["expired"] {
		expires = now.Add(-time.Hour)
	}
	list, err := json.Marshal(conditions)
	if err != nil {
		return err
	}
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration":%q,"conditions":%s}`, expires.Format(time.RFC3339), list))
	maps.Copy(fields, uncovered)
	switch {
	case q.options["anonymous"]:
		fields = map[string]string{"key": fields["key"]}
	case q.options["v2"]:
		fields["policy"], fields["AWSAccessKeyId"], fields["signature"] = policy, id, signer.PostPresignSignatureV2(policy, secret)
	default:
		fields["policy"], fields["x-amz-signature"] = policy, signer.PostPresignSignatureV4(policy, now, secret, region)
	}
	return setMultipartBody(r, fields, q.body)
}

func setMultipartBody(r *http.Request, fields map[string]string, content string) error {
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if err := w.WriteField(name, fields[name]); err != nil {
			return err
		}
	}
	file, err := w.CreateFormFile("file", "f.txt")
	if err != nil {
		return err
	}
	if _, err := io.WriteString(file, content); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	r.Header.Set("Content-Type", w.FormDataContentType())
	r.Body, r.ContentLength = io.NopCloser(&body), int64(body.Len())
	return nil
}
