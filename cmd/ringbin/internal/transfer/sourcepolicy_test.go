package transfer

import (
	"fmt"
	"strings"
	"testing"

	s3api "ringbin/api/s3"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// reach says which of the keys a and b an anonymous client, another account and the owner can read, and if they can list (l).
func reach(b meta.Bucket) string {
	var all [3]string
	b.Name, b.Account = "pics", "owner"
	for i, account := range []string{"", "other", "owner"} {
		c := meta.Client{Principal: access.Principal{Account: account, Facts: access.Facts{Known: true}}}.WithoutCredentials()
		for j, action := range []access.Actions{access.GetObject, access.GetObject, access.ListObjects} {
			if name := "abl"[j : j+1]; c.Decide(&b, access.To(action, "pics", name)).Allowed {
				all[i] += name
			}
		}
	}
	return strings.Join(all[:], ",")
}

func TestReducePolicy(t *testing.T) {
	t.Parallel()
	statement := func(effect, principal, action, resource, more string) string {
		return fmt.Sprintf(`{"Effect":%q,"Principal":%s,"Action":%s,"Resource":"arn:aws:s3:::pics%s"%s}`, effect, principal, action, resource, more)
	}
	const all, get, byTag = `"*"`, `"s3:GetObject"`, `,"Condition":{"StringEquals":{"s3:ExistingObjectTag/a":"b"}}`
	reads, denyB := statement("Allow", all, get, "/*", ""), ","+statement("Deny", all, get, "/b", "")
	onlyTLS := statement("Deny", all, `"s3:*"`, "*", `,"Condition":{"Bool":{"aws:SecureTransport":"false"}}`)
	for name, test := range map[string]struct {
		setup, statements, reach string
		restricted               bool
		dropped                  string
	}{
		"download":       {"", reads, "ab,ab,abl", false, ""},
		"upload too":     {"", statement("Allow", `{"AWS":["*"]}`, `["s3:PutObject","s3:GetObject"]`, "/*", ""), "ab,ab,abl", false, "does not allow s3:PutObject here"},
		"everything":     {"", statement("Allow", all, `"s3:*"`, "*", ""), "abl,abl,abl", false, "does not allow s3:* here"},
		"a user":         {"", statement("Allow", `{"AWS":["other"]}`, get, "/*", ""), ",,abl", false, "is not an account of this cluster"},
		"an account":     {"export", statement("Allow", `{"AWS":["other","gone"]}`, get, "/*", ""), ",ab,abl", false, "gone is not an account"},
		"a user too":     {"", reads + "," + statement("Allow", `{"AWS":"arn:aws:iam::1:user/bob"}`, `"s3:DeleteObject"`, "/*", ""), "ab,ab,abl", false, "s3:DeleteObject"},
		"a condition":    {"", statement("Allow", all, get, "/*", `,"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}`), ",,abl", false, ""},
		"allow by tag":   {"", statement("Allow", all, get, "/a", "") + "," + statement("Allow", all, get, "/b", byTag), "a,a,abl", false, "ExistingObjectTag"},
		"NotAction":      {"", `{"Effect":"Allow","Principal":"*","NotAction":"s3:PutObject","Resource":"arn:aws:s3:::pics/*"}`, ",,abl", false, "NotAction"},
		"not an object":  {"", `7`, ",,abl", true, "stays private"},
		"deny":           {"export", reads + denyB, "a,a,al", true, ""},
		"escaped deny":   {"export", reads + strings.Replace(denyB, "D", `\u0044`, 1), "a,a,al", true, ""},
		"deny by tag":    {"", reads + "," + statement("Deny", all, get, "/b", byTag), "a,a,abl", true, "more requests"},
		"NotResource":    {"", reads + strings.Replace(denyB, "Resource", "NotResource", 1), ",,abl", true, "more requests"},
		"NotPrincipal":   {"", reads + strings.Replace(denyB, "Principal", "NotPrincipal", 1), "a,a,abl", true, "more requests"},
		"only TLS":       {"secure", reads + "," + onlyTLS, ",,", true, ""},
		"TLS, over HTTP": {"", reads + "," + onlyTLS, ",,abl", true, "lock out the import"},
		"MinIO's deny":   {"minio", reads + denyB, "a,,abl", true, ""},
		"MinIO's user":   {"minio", reads + strings.Replace(denyB, all, `{"AWS":["bob"]}`, 1), "ab,ab,abl", false, "bob"},
		"MinIO's bucket": {"minio", statement("Allow", all, `"s3:ListBucket"`, "", "") + "," + statement("Deny", all, `"s3:*"`, "/*", ""), "l,,abl", true, ""},
	} {
		text := `{"Version":"2012-10-17","Statement":[` + test.statements + `]}`
		b := &bucketImport{
			importRun: &importRun{account: "owner", appends: test.setup == "export", cluster: s3api.ImportLimits{Secure: test.setup == "secure"}},
			name:      "pics", settings: *newSourceSettings("policy", text), isMinIO: test.setup == "minio",
		}
		if b.appends {
			b.accounts = []string{"other"}
		}
		b.reducePolicy()
		s := &b.settings
		got, dropped := reach(parseExportedPolicy(s.want["policy"], "pics")), s.dropped["policy"]
		if got != test.reach || s.restricted != test.restricted || !strings.Contains(dropped, test.dropped) || (dropped == "") != (test.dropped == "") {
			t.Errorf("%s: reach %q, restricted %t, dropped %q", name, got, s.restricted, dropped)
		}
		if dropped == "" && !b.isMinIO && s.want["policy"] != text {
			t.Errorf("%s: the policy is now %s", name, s.want["policy"])
		}
		s.want["acl"], s.isRingbin = publicRead, true
		if s.reduceACL(); (s.want["acl"] == "") != test.restricted {
			t.Errorf("%s: the bucket's ACL is %q", name, s.want["acl"])
		}
	}
}
