package api

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
)

// accessDesk has the bucket photos with the object a/secret, and a key with all scopes. Its clients pass a trusted proxy.
type accessDesk struct {
	bucketDesk

	audited auditedOffice
	owner   credentials.Value
}

func newAccessDesk(t *testing.T) accessDesk {
	t.Helper()
	o := newAuditedOffice(t)
	d := accessDesk{bucketDesk: bucketDesk{desk: o.desk, page: "/dashboard/buckets/photos"}, audited: o}
	d.cookie, d.owner = d.login("hashbin"), d.newS3Key(`"scopes":["read","write","bypass"]`)
	d.expect(http.StatusOK, d.owner, "PUT /photos", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	d.expect(http.StatusOK, d.owner, "PUT /photos/a/secret", "classified", "X-Amz-Tagging", "k=classified")
	return d
}

func (d accessDesk) newS3Key(members string) (v credentials.Value) {
	d.t.Helper()
	v.AccessKeyID, v.SecretAccessKey = d.audited.newKey(`{"name":"k","api":"s3",` + members + "}")
	return v
}

// signed sends a request such as "GET /photos", anonymously if `with` is zero.
func (d accessDesk) signed(with credentials.Value, line, body string, header ...string) response {
	d.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r := httptest.NewRequestWithContext(d.t.Context(), method, d.base+path, nil)
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return d.forward(signer.SignV4(*r, with.AccessKeyID, with.SecretAccessKey, with.SessionToken, "ringbin"), body)
}

func (d accessDesk) forward(r *http.Request, body string) response {
	d.t.Helper()
	var header []string
	for name := range r.Header {
		header = append(header, name, r.Header.Get(name))
	}
	return request(d.t, r.Method, r.URL.String(), body, header...)
}

func (d accessDesk) expect(status int, with credentials.Value, line, body string, header ...string) response {
	d.t.Helper()
	a := d.signed(with, line, body, header...)
	if a.status != status {
		d.t.Errorf("%s %q: %d, want %d: %s", line, header, a.status, status, a.body)
	}
	return a
}

func (d accessDesk) says(text string, parts ...string) {
	d.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			d.t.Errorf("no %q in %s", part, text)
		}
	}
}

func (d accessDesk) savePolicy(status int, page, text string) response {
	d.t.Helper()
	was := regexp.MustCompile(`name="was_policy" value="([\w-]+)"`).FindStringSubmatch(d.get(page, d.cookie).body)[1]
	return d.fill(status, page, "do", "policy", "was_policy", was, "policy", text)
}

func (d accessDesk) assume(with credentials.Value, policy string) credentials.Value {
	d.t.Helper()
	role := credentials.STSAssumeRole{STSEndpoint: d.base, Options: credentials.STSAssumeRoleOptions{
		AccessKey: with.AccessKeyID, SecretKey: with.SecretAccessKey, Policy: policy, RoleARN: "any", RoleSessionName: "nightly",
	}}
	v, err := role.RetrieveWithCredContext(&credentials.CredContext{Client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}})
	if err != nil {
		d.t.Fatal(err)
	}
	return v
}

func policyOf(statements ...string) string {
	return `{"Statement":[{` + strings.Join(statements, "},{") + "}]}"
}

const (
	denyAll      = `"Effect":"Deny","Action":"s3:*","Resource":"arn:aws:s3:::photos*"`
	allowAll     = `"Effect":"Allow","Action":"s3:*","Resource":"*"`
	allowReading = `"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"`
	forAnyone    = `,"Principal":"*"`
)

// expectNoRoute tries every operation on the bucket photos, and a form.
func (d accessDesk) expectNoRoute(with credentials.Value, upload string) {
	d.t.Helper()
	for _, route := range s3.Routes() {
		path := strings.NewReplacer(":bucket", "photos", "*key", "a/secret", "uploadId", "uploadId="+upload).Replace(route.Pattern)
		var header []string
		if route.Copies {
			header = []string{"X-Amz-Copy-Source", "/other/file"}
		}
		switch {
		case !strings.HasPrefix(path, "/photos") || route.Name == "CreateBucket":
		case route.Name == "DeleteObjects":
			d.says(d.signed(with, "POST "+path, "<Delete><Object><Key>a/secret</Key></Object></Delete>").body, "AccessDenied")
		case strings.HasPrefix(route.Name, "UploadPart"):
			d.expect(http.StatusForbidden, with, "PUT "+path+"&partNumber=1", "", header...)
		default:
			d.expect(http.StatusForbidden, with, route.Method+" "+path, "", header...)
		}
	}
	for _, line := range []string{"GET /photos/missing", "GET /photos/a/", "GET /photos/a/secret?versionId=null", "DELETE /photos?website"} {
		d.expect(http.StatusForbidden, with, line, "")
	}
	d.expect(http.StatusForbidden, with, "PUT /other/copy", "", "X-Amz-Copy-Source", "/photos/a/secret")
}

func TestTotalDenyLeavesOnlyThePolicy(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	d.expect(http.StatusOK, d.owner, "PUT /other", "")
	d.expect(http.StatusOK, d.owner, "PUT /other/file", "x")
	d.expect(http.StatusOK, d.owner, "PUT /photos/a/index.html", "classified", "X-Amz-Acl", "public-read")
	upload := regexp.MustCompile(`<UploadId>(\w+)`).FindStringSubmatch(d.signed(d.owner, "POST /photos/a/secret?uploads", "").body)[1]
	link := html.UnescapeString(signedLink.FindStringSubmatch(d.fill(http.StatusOK, d.page+"/file?key=a/secret", "do", "link", "life", "a day").body)[1])
	before := d.signed(d.owner, "GET /photos?versions", "").body
	version := d.signed(d.owner, "HEAD /photos/a/secret", "").header.Get("X-Amz-Version-Id")

	d.expectNoRoute(d.newS3Key(`"policy":`+policyOf(allowAll, denyAll)), upload)
	d.expectNoRoute(d.newS3Key(`"policy":`+policyOf(strings.Replace(allowAll, `"*"`, `"arn:aws:s3:::other*"`, 1))), upload)
	d.expectNoRoute(d.assume(d.owner, policyOf(allowAll, denyAll)), upload)
	d.expect(http.StatusNoContent, d.owner, "PUT /photos?policy", policyOf(allowReading+forAnyone, denyAll+forAnyone))
	d.expectNoRoute(d.owner, upload)
	d.expectNoRoute(credentials.Value{}, upload)
	d.says(request(t, http.MethodGet, link, "").body, "The bucket policy denies s3:GetObject")
	d.audited.audits("session_name", "link", "refused_by", "bucket", "statement", "2")
	d.says(request(t, http.MethodGet, d.base+"/api/buckets/photos", "", "Authorization", "Bearer "+d.keys["hashbin"]).body, "denies this request")
	for page, actions := range map[string]string{
		"": "drop move zip folder delete open close keep replace locks", "/versions": "restore undelete erase lock", "/file": "link", "/object": "",
		"/lifecycle": "save delete", "/cors": "save delete", "/settings": "quota",
	} {
		path := d.page + page + "?key=a/secret"
		if a := d.get(path, d.cookie); a.status != http.StatusForbidden && a.header.Get("Location") != d.page+"/policy" {
			t.Errorf("%s: %d", path, a.status)
		}
		for do := range strings.FieldsSeq(actions) {
			if a := d.post(path, "pick=a/&to=b&name=c&life=a+day&version="+version+"&do="+do, d.cookie); a.status < http.StatusBadRequest || strings.Contains(a.body, "classified") {
				t.Errorf("%s %s: %d", path, do, a.status)
			}
		}
	}
	d.says(d.savePolicy(http.StatusBadRequest, d.page+"/policy", "\n"+policyOf(denyAll)).body, "Statement 1, from line 2: Principal: is missing", "photos*")
	d.fill(http.StatusConflict, d.page+"/policy", "do", "policy", "was_policy", "other")
	d.savePolicy(http.StatusSeeOther, d.page+"/policy", "")
	d.says(d.signed(d.owner, "GET /photos?versions", "").body, before)
	d.says(request(t, http.MethodGet, link, "").body, "classified")
}

func TestDenyOfOneFolder(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	deny := func(action, more string) {
		d.savePolicy(http.StatusSeeOther, d.page+"/policy", policyOf(`"Effect":"Deny","Resource":"arn:aws:s3:::photos/a/*","Action":"s3:`+action+`"`+more+forAnyone, allowReading+forAnyone))
	}
	deny("GetObject", `,"Condition":{"StringEquals":{"aws:PrincipalAccount":"anonymous"}}`)
	d.expect(http.StatusForbidden, credentials.Value{}, "GET /photos/a/secret", "")
	d.says(d.fill(http.StatusConflict, d.page, "do", "move", "pick", "a/", "to", "/b").body, "but not its new name", "has further statements")
	deny("GetObject", "")
	d.says(d.fill(http.StatusForbidden, d.page, "do", "zip", "pick", "a/").body, "denies reading it")
	deny("GetObjectLegalHold", "")
	d.expect(http.StatusOK, d.owner, "PUT /photos/a/held", "x", "X-Amz-Object-Lock-Legal-Hold", "ON")
	if h := d.signed(d.owner, "GET /photos/a/held", "").header; h.Get("X-Amz-Object-Lock-Legal-Hold") != "" || h.Get(s3.WithheldHeader) == "" {
		t.Errorf("the headers are %v", h)
	}
}

func TestConditionsOnTheConnection(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	d.savePolicy(http.StatusSeeOther, d.page+"/policy", policyOf(
		allowReading+forAnyone+`,"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}`, denyAll+forAnyone+`,"Condition":{"Bool":{"aws:SecureTransport":"false"}}`))
	from := func(address string) []string {
		return []string{"X-Forwarded-Proto", "https", "X-Forwarded-For", address}
	}
	d.expect(http.StatusOK, d.owner, "PUT /photos/b", "x", append(from("192.0.2.1"), "Cache-Control", "public, max-age=60")...)
	d.says(d.expect(http.StatusForbidden, d.owner, "PUT /photos/b", "y").header.Get("X-Ringbin-Refused"), `s3:PutObject; layer="bucket"`)
	d.says(d.expect(http.StatusOK, credentials.Value{}, "GET /photos/b", "", from("192.0.2.1")...).header.Get("Cache-Control"), "private, max-age=60")
	d.expect(http.StatusForbidden, credentials.Value{}, "GET /photos/b", "", from("198.51.100.1")...)
	d.says(d.signed(d.owner, "GET /photos?policyStatus", "", from("")...).body, "<IsPublic>true")
	d.expect(http.StatusNoContent, d.owner, "DELETE /photos/b", "", from("")...)
}

func TestUploadsNeedTheActionsOfTheirEffects(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	const uploading = `"Effect":"Allow","Action":"s3:PutObject","Resource":"*"`
	key := d.newS3Key(`"policy":` + policyOf(uploading, allowReading))
	d.expect(http.StatusOK, key, "PUT /photos/b", "x", "X-Amz-Tagging", "k=v")
	for action, header := range map[string][]string{
		"PutObjectAcl": {"X-Amz-Acl", "public-read"}, "PutObjectLegalHold": {"X-Amz-Object-Lock-Legal-Hold", "ON"}, "GetObjectTagging": {"X-Amz-Copy-Source", "/photos/a/secret"},
	} {
		d.says(d.expect(http.StatusForbidden, key, "PUT /photos/b", "", header...).body, "The key policy does not allow s3:"+action)
	}
	page := "/dashboard/keys/" + key.AccessKeyID
	d.says(d.savePolicy(http.StatusBadRequest, page, "").body, "needs a policy with an Allow")
	d.savePolicy(http.StatusSeeOther, page, policyOf(`"Effect":"Allow","Action":["s3:PutObjectAcl","s3:ListBucket"],"Resource":"*"`,
		uploading+`,"Condition":{"Null":{"s3:x-amz-server-side-encryption-customer-algorithm":false}}`))
	d.says(d.expect(http.StatusForbidden, key, "PUT /photos/a/secret?acl", "", "X-Amz-Acl", "public-read").body, "does not allow s3:GetObject")
	if a := d.expect(http.StatusOK, key, "GET /photos?list-type=2&metadata=true", ""); strings.Contains(a.body, "classified") {
		t.Errorf("the listing shows tags: %s", a.body)
	}
	sse, err := encrypt.NewSSEC(make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int64{1, -1} { // an unknown size makes a multipart upload
		for _, with := range []encrypt.ServerSide{nil, sse} {
			options := minio.PutObjectOptions{ServerSideEncryption: with, PartSize: 5 << 20}
			_, err := d.audited.s3Client(key.AccessKeyID, key.SecretAccessKey).PutObject(t.Context(), "photos", "c", strings.NewReader("x"), size, options)
			if (err == nil) != (with != nil) {
				t.Errorf("size %d, encrypted %t: %v", size, with != nil, err)
			}
		}
	}
}

// askSTS signs one form and sends another.
func (d accessDesk) askSTS(with credentials.Value, signed, sent string) string {
	d.t.Helper()
	r := httptest.NewRequestWithContext(d.t.Context(), http.MethodPost, d.base+"/", nil)
	r.Header.Set("X-Amz-Security-Token", with.SessionToken)
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(signed)))
	r.Header.Set("X-Amz-Content-Sha256", hash)
	r = signer.SignV4STS(*r, with.AccessKeyID, with.SecretAccessKey, "ringbin")
	r.Header.Set("X-Amz-Content-Sha256", hash)
	return d.forward(r, sent).body
}

func TestTemporaryCredentials(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	const read, members = "GET /photos/a/secret", `"access_key":"app","scopes":["get","put"]`
	parent := d.newS3Key(members)
	reader, wide := d.assume(parent, policyOf(allowReading)), d.assume(parent, policyOf(allowAll))
	d.expect(http.StatusOK, reader, read, "")
	d.audited.audits("key_id", "app", "session_name", "nightly", "key", "a/secret")
	d.says(d.expect(http.StatusForbidden, reader, "PUT /photos/b", "x").body, "The session policy does not allow s3:PutObject")
	d.expect(http.StatusOK, wide, "PUT /photos/b", "x")
	d.expect(http.StatusForbidden, wide, "DELETE /photos/b", "")
	for _, token := range []string{"", wide.SessionToken, reader.SessionToken[1:]} {
		changed, stray := reader, parent
		changed.SessionToken, stray.SessionToken = token, token
		d.says(d.signed(changed, read, "").body, "InvalidToken")
		d.expect(http.StatusOK, stray, read, "")
	}
	wrong := reader
	wrong.SecretAccessKey = parent.SecretAccessKey
	d.says(d.signed(wrong, read, "").body, "SignatureDoesNotMatch", "x-amz-security-token:(hidden)")
	d.audited.hides(reader.SessionToken, reader.SecretAccessKey)

	const assume, identify = "Action=AssumeRole", "Action=GetCallerIdentity"
	d.says(d.askSTS(reader, identify, identify), "assumed-role/app/nightly")
	d.says(d.askSTS(reader, assume, assume), "Only a permanent key")
	d.says(d.askSTS(parent, assume+"&Policy="+url.QueryEscape(policyOf(allowReading)), assume), "SignatureDoesNotMatch")
	for more, want := range map[string]string{"&Policy=": "MalformedPolicy", "&DurationSeconds=899": "from 900", "&PolicyArns.member.1.arn=x": "PolicyArns", "WithSAML": "NotImplemented"} {
		d.says(d.askSTS(parent, assume+more, assume+more), want)
	}

	d.savePolicy(http.StatusSeeOther, "/dashboard/keys/app", policyOf(allowReading))
	d.expect(http.StatusForbidden, wide, "PUT /photos/b", "x")
	d.audited.revoke("app")
	d.expect(http.StatusForbidden, reader, read, "")
	d.expect(http.StatusOK, d.newS3Key(members), read, "")
	d.expect(http.StatusForbidden, reader, read, "")

	owner, _, err := d.n.Service().Accounts.Key(t.Context(), "app")
	made, issueErr := d.n.Service().Accounts.IssueTemporary(t.Context(), owner, "past", 0, nil)
	if err := cmp.Or(err, issueErr); err != nil {
		t.Fatal(err)
	}
	d.says(d.signed(credentials.Value{AccessKeyID: made.ID, SecretAccessKey: made.Secret, SessionToken: made.Token}, read, "").body, "ExpiredToken")
}

// TestGuestOfOneFolder checks that the dashboard leads a guest to its folder, and shows nothing else of the bucket.
func TestGuestOfOneFolder(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	guest := d.operator("/api/admin/accounts", `{"email":"guest@example.com","name":"Guest"}`)["id"]
	d.keys["guest"] = d.operator("/api/admin/accounts/"+guest+"/apikeys", `{"name":"k"}`)["key"]
	d.expect(http.StatusOK, d.owner, "PUT /photos/inbox/letter", "text")
	allow := `"Effect":"Allow","Principal":{"AWS":"` + guest + `"},"Action":"s3:ListBucket","Resource":"arn:aws:s3:::photos",` +
		`"Condition":{"StringLike":{"s3:prefix":"inbox/*"}}`
	d.says(d.expect(http.StatusBadRequest, d.owner, "PUT /photos?policy", policyOf(strings.Replace(allow, guest, "guest@example.com", 1))).body, "bucket share")
	d.expect(http.StatusNoContent, d.owner, "PUT /photos?policy", policyOf(allow))
	cookie := d.login("guest")
	for path, want := range map[string]string{
		"/dashboard/buckets": "shared with you", d.page: "folder=inbox%2f", d.page + "?folder=inbox/": "letter", d.page + "?folder=a/": "does not let you list",
		d.page + "/settings": "permission", d.page + "/file?key=a/secret": "permission", d.page + "/versions": "permission",
	} {
		body := strings.ToLower(d.get(path, cookie).body)
		if d.says(body, want); regexp.MustCompile(`classified|>secret<|2 files|ann@example`).MatchString(body) {
			t.Errorf("%s shows too much: %s", path, body)
		}
	}
}

func TestRotatedKeyWorksOnlyWithItsNewSecret(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	imported := "/api/admin/accounts/" + d.account + "/imported-keys"
	d.operator(imported, `{"access_key":"old","secret":"not-a-secret","name":"k","policy":`+
		policyOf(`"Effect":"Allow","Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/in/*"`)+"}")
	leaked := credentials.Value{AccessKeyID: "old", SecretAccessKey: "not-a-secret"}
	temporary := d.assume(leaked, "")
	d.expect(http.StatusOK, leaked, "PUT /photos/in/a", "text")
	d.expect(http.StatusOK, temporary, "PUT /photos/in/a", "text")

	d.operator(imported+"/old/secret", `{"secret":"another-non-secret"}`)
	rotated := credentials.Value{AccessKeyID: "old", SecretAccessKey: "another-non-secret"}
	d.expect(http.StatusForbidden, leaked, "PUT /photos/in/a", "text")
	d.expect(http.StatusForbidden, temporary, "PUT /photos/in/a", "text")
	d.expect(http.StatusOK, rotated, "PUT /photos/in/a", "text")
	d.expect(http.StatusForbidden, rotated, "PUT /photos/out", "text")
}

// TestImportedKeyHasNoImpliedRights checks the rules in which an imported key follows MinIO.
func TestImportedKeyHasNoImpliedRights(t *testing.T) {
	t.Parallel()
	d := newAccessDesk(t)
	d.expect(http.StatusOK, d.owner, "PUT /payroll", "")
	d.operator("/api/admin/accounts/"+d.account+"/imported-keys", `{"access_key":"old","secret":"not-a-secret","name":"k","policy":`+
		policyOf(`"Effect":"Allow","Action":["s3:PutObject","s3:ListBucket"],"Resource":"arn:aws:s3:::photos*"`)+"}")
	key := credentials.Value{AccessKeyID: "old", SecretAccessKey: "not-a-secret"}
	for _, with := range []credentials.Value{key, d.assume(key, "")} {
		d.expect(http.StatusOK, with, "PUT /photos/new", "text", "X-Amz-Acl", "public-read")
		d.expect(http.StatusForbidden, credentials.Value{}, "GET /photos/new", "")
		if list := d.expect(http.StatusOK, with, "GET /", "").body; !strings.Contains(list, "photos") || strings.Contains(list, "payroll") {
			t.Error(list)
		}
		id := regexp.MustCompile("<UploadId>(.*?)<").FindStringSubmatch(d.expect(http.StatusOK, with, "POST /photos/big?uploads", "").body)[1]
		d.expect(http.StatusForbidden, with, "DELETE /photos/big?uploadId="+id, "")
	}
}
