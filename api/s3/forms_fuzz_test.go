package s3

import (
	"encoding/base64"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// shuffled returns a document and 200 variants of it, in each of which a piece is moved, repeated or removed.
func shuffled(document string, piece *regexp.Regexp) []string {
	random := rand.New(rand.NewPCG(1, 2))
	all := []string{document}
	for range 200 {
		pieces := piece.FindAllString(document, -1)
		from := random.IntN(len(pieces))
		moved, action := pieces[from], random.IntN(3)
		if action > 0 {
			pieces = slices.Delete(pieces, from, from+1)
		}
		if action < 2 {
			pieces = slices.Insert(pieces, random.IntN(len(pieces)+1), moved)
		}
		all = append(all, strings.Join(pieces, ""))
	}
	return all
}

func wantClientError(t *testing.T, input string, err error) {
	t.Helper()
	if status := errorResponseFor(err).status; status/100 != 4 && status != http.StatusNotImplemented {
		t.Errorf("%q: status %d for %v", input, status, err)
	}
}

// FuzzForm checks that every rejection of an upload form is the client's error, that an accepted one is within
// the limits, and that HasPostPolicy leaves the body intact.
func FuzzForm(f *testing.F) {
	field := func(name, value string) string {
		return "--b\r\nContent-Disposition: form-data; name=" + name + "\r\n\r\n" + value + "\r\n"
	}
	start := field("Key", "up/${filename}") + field("policy", "e30=") + field("x-amz-algorithm", algorithm) + field("x-amz-date", "20260101T000000Z") +
		field("x-amz-credential", "KEY/20260101/ringbin/s3/aws4_request") + field("X-Amz-Signature", "00") + field("Content-Type", "image/png") +
		field("tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>${filename}</Value></Tag></TagSet></Tagging>")
	end := field(`file; filename="c:\\a<b.png"`, "content") + "--b--\r\n"
	for _, form := range shuffled(start+end, regexp.MustCompile(`[^\n]*\n`)) {
		f.Add(form)
	}
	f.Add(field("a", strings.Repeat("a", formBytesMax)) + end)
	f.Add(field("a", strings.Repeat("${filename}", 1000)) + field("file; filename="+strings.Repeat("a", 1000), "") + "--b--\r\n")
	f.Fuzz(func(t *testing.T, form string) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/b", strings.NewReader(form))
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		HasPostPolicy(r)
		if again, err := io.ReadAll(r.Body); err != nil || string(again) != form {
			t.Fatalf("%q is %q after HasPolicy, %v", form, again, err)
		}
		r.Body = io.NopCloser(strings.NewReader(form))
		values, file, err := readForm(r)
		if err == nil {
			err = expandFilename(values, file.Filename)
		}
		if err != nil {
			wantClientError(t, form, err)
			return
		}
		size := 0
		for _, value := range values {
			size += len(value)
		}
		if size > formBytesMax || len(values) > formFieldsMax {
			t.Errorf("%d fields of %d bytes", len(values), size)
		}
		if _, err := parseFormSignature(values); err != nil {
			wantClientError(t, form, err)
		}
		if _, err := formToHeader(values); err != nil {
			wantClientError(t, form, err)
		}
	})
}

// FuzzFormPolicy checks that every rejection of a form's policy is the client's error. An accepted policy expires,
// allows no field that it does not name, and applies a condition on Content-Type to the type that browsers use.
func FuzzFormPolicy(f *testing.F) {
	const policy = `{"expiration":"2030-01-01T00:00:00Z","conditions":[{"bucket":"b"},["starts-with","$key","up/"],` +
		`["starts-with","$Content-Type","image/"],["content-length-range",1,"9"],["eq","$bucket","b"]]}`
	for _, text := range shuffled(policy, regexp.MustCompile(`\[[^\[\]]*\],?|"[^"]*"|.`)) {
		f.Add(text, "image/png")
	}
	f.Add(policy, "image/png,text/html")
	f.Add(policy, "image/png, image/gif")
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, text, contentType string) {
		values := map[string]string{"bucket": "b", "key": "up/a", "content-type": contentType}
		p, err := parseFormPolicy(base64.StdEncoding.EncodeToString([]byte(text)))
		if err == nil {
			err = p.checkFields(values, now)
		}
		if err != nil {
			wantClientError(t, text, err)
			return
		}
		last := strings.TrimSpace(contentType[strings.LastIndexByte(contentType, ',')+1:])
		if slices.Contains(p.conditions, formCondition{"content-type", "image/", true}) && !strings.HasPrefix(last, "image/") {
			t.Errorf("%s allows %q", text, contentType)
		}
		if p.minimum < 0 || p.maximum < 0 || p.checkFields(values, p.expires) == nil {
			t.Errorf("%s was read as %+v", text, p)
		}
		values["acl"] = "public-read"
		if p.checkFields(values, now) == nil && !slices.ContainsFunc(p.conditions, func(c formCondition) bool { return c.field == "acl" }) {
			t.Errorf("%s allows an ACL", text)
		}
	})
}
