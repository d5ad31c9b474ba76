package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/storage/meta"
)

// says runs a command, and checks that it prints all the parts.
func (r userRig) says(line string, parts ...string) {
	r.t.Helper()
	out := r.ok("", strings.Fields(line)...)
	for _, part := range parts {
		if !strings.Contains(out, part) {
			r.t.Errorf("%s: no %q in %s", line, part, out)
		}
	}
}

// remarks checks that a command succeeds and prints `want` on standard error, or nothing if that is empty.
func (r userRig) remarks(line, want string) {
	r.t.Helper()
	if code, _, got := failing(strings.Fields(line)...); code != 0 || !strings.Contains(got, want) || (got == "") != (want == "") {
		r.t.Errorf("%s: exit code %d with %q, want %q", line, code, got, want)
	}
}

func usePolicies(r userRig) {
	const reading, deleting = `"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::docs/*"`, `"Effect":"Deny","Action":"s3:DeleteObject","Resource":"*"`
	r.t.Chdir(fileSet{
		"read": "\ufeff{\"Statement\":\r\n{" + reading + "}}\r\n", "deny": `{"Statement":{` + deleting + `}}`, "empty": "", "latin": "b\xfcro",
		"bucket": `{"Statement":[{"Principal":"*",` + reading + `},{"Principal":"*",` + deleting + `}]}`,
	}.write(r.t))
	says := r.says
	const create = "key create --api s3 --name app --access-key app --policy="
	says("bucket create docs")
	for file, text := range map[string]string{
		"": "expected the name of a file", "empty": "is empty", "latin": "not in UTF-8", "deny --policy=read": "takes one file",
		"deny": "create the key with scopes", "bucket": "Statement 1, from line 1: Principal",
	} {
		if code, _, problems := failing(strings.Fields(create + file)...); code == 0 || !strings.Contains(problems, text) {
			r.t.Errorf("the policy %q: exit code %d: %s", file, code, problems)
		}
	}
	says(create+"read", "app ")
	says("key policy app", reading)
	says("explain --access-key app GetObject docs/a", "allowed for app", "statement 1: {"+reading)
	says("explain --access-key app PutObject docs/a", "refused", "The key policy does not allow s3:PutObject")
	r.remarks("bucket share docs", "")
	says("bucket policy docs --set bucket", "policy set")
	r.remarks("bucket share docs", "anonymous clients also have access")
	says("explain GetObject s3://docs/a", "allowed for an anonymous client", "statement 1")
	says("explain --access-key app DeleteObjectVersion docs/a", "The bucket policy denies s3:DeleteObjectVersion", "statement 2")
	says("bucket policy docs --remove --as-operator --url " + r.base + " " + r.operator)
	says("bucket policy docs", "no policy")
}

// TestPolicyKeyAtOlderNode checks that a node which ignores unknown fields creates no unrestricted key.
func TestPolicyKeyAtOlderNode(t *testing.T) {
	t.Parallel()
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in keyRequest
		w.Header().Set("Content-Type", "application/json")
		switch _ = json.NewDecoder(r.Body).Decode(&in); {
		case r.Method != http.MethodPost:
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"error":"Endpoint not found","code":"endpoint_not_found"}`)
		case in.API == meta.APIS3 || strings.HasSuffix(r.URL.Path, "/s3keys"):
			t.Error("the node has created a key without the policy")
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer old.Close()
	file := filepath.Join(fileSet{"policy": "{}"}.write(t), "policy")
	userRig{t: t}.fails(exitcode.Refused, "before version 1.3.0", "key", "create", "--api=s3", "--name=app", "--policy", file, "--url", old.URL, "--key=hb_live_"+strings.Repeat("a", 32))
}
