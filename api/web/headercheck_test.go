package web

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// TestCheckHeaders reads exactly the five bytes of a body, as a parser does that never asks for the end.
func TestCheckHeaders(t *testing.T) {
	t.Parallel()
	const (
		md5Sum    = "XUFAKrxLKna5cZ2REBfFkg=="
		sha256Sum = "LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ="
		otherSum  = "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="
	)
	for header, accepted := range map[string]bool{
		"Content-MD5: " + md5Sum:                                              true,
		"Content-MD5: 5d41402abc4b2a76b9719d911017c592":                       true,
		"Content-MD5: 1B2M2Y8AsgTpgAmY7PhCfg==":                               false,
		"Content-MD5: hello":                                                  false,
		"Content-MD5: ":                                                       true,
		"Content-Digest: sha-256=:" + sha256Sum + ":":                         true,
		"Content-Digest: crc32c=:AAAAAA==:, sha-256=:" + sha256Sum + ":":      true,
		"Content-Digest: crc32c=:AAAAAA==:":                                   true,
		"Digest: sha256=" + sha256Sum:                                         true,
		"Digest: sha256=" + otherSum:                                          false,
		"Repr-Digest: md5=:" + md5Sum + ":, sha-256=:" + otherSum + ":":       false,
		"Repr-Digest: sha-256=:" + sha256Sum + ":,sha-256=:" + otherSum + ":": false,
		"Digest: SHA-256=" + sha256Sum:                                        true,
		"Digest: SHA-256=" + otherSum:                                         false,
		"Trailer: Content-Digest":                                             false,
		"Content-Range: bytes 0-4/5":                                          true,
		"Content-Range: bytes 0-9/10":                                         false,
		"Content-Range: bytes 0-4/10":                                         false,
		"Content-Range: bytes 5-9/10":                                         false,
		"Content-Range: bytes 0-4/*":                                          false,
		"Content-Range: bytes */5":                                            false,
		"Upload-Complete: ?1":                                                 true,
		"Upload-Complete: ?0":                                                 false,
		"Upload-Offset: 0":                                                    true,
		"Upload-Offset: 5":                                                    false,
		"X-HTTP-Method-Override: put":                                         true,
		"X-HTTP-Method-Override: DELETE":                                      false,
		"Content-Transfer-Encoding: binary":                                   true,
		"Content-Transfer-Encoding: Base64":                                   false,
		"If-None-Match: *":                                                    true,
		"If-Match: *":                                                         false,
		"X-Amz-Cf-Id: from a proxy":                                           true,
	} {
		for _, length := range []int64{5, -1} {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/a.txt", iotest.OneByteReader(strings.NewReader("hello")))
			name, value, _ := strings.Cut(header, ": ")
			r.ContentLength = length
			r.Header.Set(name, value)
			err := CheckHeaders(r, "paste69", "/:id")
			if err == nil {
				_, err = io.ReadFull(r.Body, make([]byte, 5))
			}
			if (err == nil) != accepted || err != nil && storage.CodeOf(err) != errcode.InvalidHeader {
				t.Errorf("%s with length %d: %v", header, length, err)
			}
		}
	}
}

// A part may state its place in the object, but must not be the tail of a part.
func TestContentRangeOfPart(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		number, span string
		accepted     bool
	}{
		{"1", "0-4/10", true},
		{"2", "5242880-5242884/5242885", true},
		{"2", "8388608-8388612/*", true},
		{"2", "0-4/5", true},
		{"1", "5242880-5242884/5242885", false},
		{"2", "5-9/10", false},
		{"2", "0-4/10", false},
		{"3", "5242880-5242884/5242885", false},
		{"2", "5242880-5242889/5242890", false},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/b/k?uploadId=u&partNumber="+tt.number, strings.NewReader("hello"))
		r.Header.Set("Content-Range", "bytes "+tt.span)
		if err := CheckHeaders(r, APIS3, "UploadPart"); (err == nil) != tt.accepted {
			t.Errorf("part %s with %s: %v", tt.number, tt.span, err)
		}
	}
}

func TestConditionOnDashboardUpload(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]Verdict{"": Rejected, "?key=a.txt": Applied} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/dashboard/buckets/photos"+query, nil)
		r.Header.Set("If-Match", `"e"`)
		if got := DecideHeader(r, apiDashboard, dashboardUpload, "If-Match").Verdict; got != want {
			t.Errorf("with the query %q: %s, want %s", query, got, want)
		}
	}
}

// TestHeaderRulesAreUnambiguous checks that each header has one rule, and that each rule decides every request.
func TestHeaderRulesAreUnambiguous(t *testing.T) {
	t.Parallel()
	count := 0
	for _, r := range HeaderRules() {
		count += len(r.Names)
		for i, d := range r.Decisions {
			if fitsAll := d.On == nil && d.test == nil; fitsAll != (i == len(r.Decisions)-1) || d.Text == "" {
				t.Errorf("%s: decision %d must have a text, and fit all requests only if it is the last", r.Names[0], i)
			}
		}
	}
	if count != len(rulesByName)+len(rulesByPrefix) {
		t.Error("a header has two rules")
	}
	for a := range rulesByPrefix {
		for b := range rulesByPrefix {
			if a != b && strings.HasPrefix(a, b) || !strings.HasPrefix(a, "X-") {
				t.Errorf("findHeaderRule can't handle the prefixes %s and %s", a, b)
			}
		}
	}
}

// TestConditionsOutsideS3 checks that a condition passes only where it is checked, or can't fail.
func TestConditionsOutsideS3(t *testing.T) {
	t.Parallel()
	for request, want := range map[string]Verdict{
		`jsonbin PUT /v3/b/:id If-Match "1"`:                        Applied,
		`jsonbin PUT /v3/s/:id If-Match "1"`:                        Rejected,
		`jsonbin PUT /v3/s/:id If-Match *`:                          Harmless,
		`jsonbin PUT /v3/b/:id If-None-Match *`:                     Applied,
		`jsonbin PUT /v3/b/:id If-Unmodified-Since today`:           Rejected,
		`jsonbin POST /v3/b If-None-Match *`:                        Harmless,
		`jsonbin GET /v3/b/:id If-None-Match *`:                     "",
		`hashbin DELETE /api/content/:cid If-Match "1"`:             Applied,
		`hashbin POST /api/content/:cid/extend If-None-Match *`:     Applied,
		`paste69 PUT /u/:id If-None-Match *`:                        Rejected,
		`pastewizard POST /api/v1/paste_edit.php If-None-Match *`:   Rejected,
		`pastewizard POST /api/v1/paste_edit.php If-None-Match "1"`: Harmless,
		`pastewizard POST /api/v1/paste_create.php If-None-Match *`: Harmless,
		`pastewizard POST /api/v1/paste_delete.php If-Match "1"`:    Rejected,
	} {
		f := strings.Fields(request)
		r := &http.Request{Method: f[1], Header: http.Header{f[3]: {f[4]}}}
		if got := DecideHeader(r, f[0], f[2], f[3]).Verdict; got != want {
			t.Errorf("%s is %q, want %q", request, got, want)
		}
	}
}
