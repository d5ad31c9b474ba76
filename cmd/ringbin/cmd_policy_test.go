package main

import (
	"strings"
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
