package s3

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ringbin/api/web/policy"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/access"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// team is a node with the clients in [team.keys]. Each gets its own bucket, which KEY owns and shares.
type team struct {
	*rig

	t        *testing.T
	accounts map[string]string // ids by name
	keys     []string          // "" is an anonymous client
}

const (
	appPolicy   = `{"Statement":[{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::of-*"},{"Effect":"Allow","Action":"s3:ListBucket","Resource":"*"}]}`
	guestPolicy = `{"Statement":[
		{"Effect":"Allow","Principal":{"AWS":%[2]q},"Action":["s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::%[1]s/in/*"},
		{"Effect":"Allow","Principal":{"AWS":%[3]q},"Action":"*","Resource":"*"},
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::%[1]s/in/*"}]}`
)

func newTeam(t *testing.T) *team {
	t.Helper()
	m := &team{rig: newRigWith(t, func(*node.Config) {}), t: t, accounts: map[string]string{}, keys: []string{"", "KEY"}}
	m.set(t, meta.SettingsPatch{RateKeyPerMinute: new(int64(0)), RateIPPerMinute: new(int64(0))})
	addKey := func(account string, k accounts.NewKey) {
		k.API, k.Name, k.Secret = meta.APIS3, k.AccessKey, testSecret
		_, _, err := m.Accounts.CreateKey(t.Context(), theOperator, account, k)
		check(t, err)
		m.keys = append(m.keys, k.AccessKey)
	}

	for _, name := range []string{"reader", "writer", "guest", "trusted", "stranger"} {
		a, _, err := m.Accounts.CreateAccount(t.Context(), theOperator, accounts.NewAccount{Email: name + "@example.org", Name: name}, nil)
		check(t, err)
		m.accounts[name] = a.ID
		addKey(a.ID, accounts.NewKey{AccessKey: name})
	}
	for _, scope := range []string{meta.S3Read, meta.S3Write, meta.S3Append, meta.S3Get, meta.S3List, meta.S3Put, meta.S3Delete} {
		addKey(m.owner.Account, accounts.NewKey{AccessKey: scope, Scopes: []string{scope}})
	}
	addKey(m.owner.Account, accounts.NewKey{AccessKey: "prefix", Buckets: []string{"of-prefix/in/"}})
	p, err := policy.ForKey([]byte(appPolicy))
	check(t, err)
	addKey(m.owner.Account, accounts.NewKey{AccessKey: "app", Policy: p})
	return m
}

func (m *team) send(key, method, path, body string, header ...string) *httptest.ResponseRecorder {
	q := httptest.NewRequest(method, "http://"+TestDomain+path, strings.NewReader(body))
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		q.Header.Set(name, value)
	}
	if body != "" {
		sum := md5.Sum([]byte(body))
		q.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	if key != "" {
		sign(q, key, testSecret, Region)
	}
	w := httptest.NewRecorder()
	m.handler.ServeHTTP(w, q)
	return w
}

func (m *team) must(key, method, path, body string, header ...string) string {
	m.t.Helper()
	w := m.send(key, method, path, body, header...)
	if w.Code >= http.StatusMultipleChoices {
		m.t.Fatalf("%s %s by %s: %d %s", method, path, key, w.Code, w.Body)
	}
	return w.Body.String()
}

// newBucket creates the bucket of a client, with the object in/a.
func (m *team) newBucket(key string) (name string) {
	m.t.Helper()
	name = "of-" + strings.ToLower(cmp.Or(key, "anonymous"))
	m.must("KEY", put, "/"+name, "", bucketHeader+": true")
	check(m.t, m.Objects.Share(m.t.Context(), theOperator, name, []objects.MemberChange{
		{Who: m.accounts["reader"], Role: meta.Reader}, {Who: m.accounts["writer"], Role: meta.Writer},
	}))
	m.must("KEY", put, "/"+name+"?policy", m.policyOf(name))
	m.must("KEY", put, "/"+name+"/in/a", "text")
	return name
}

func (m *team) policyOf(bucket string) string {
	return fmt.Sprintf(guestPolicy, bucket, m.accounts["guest"], m.accounts["trusted"])
}

func (m *team) explains(key string, q access.Request) bool {
	m.t.Helper()
	var subject accounts.Caller
	if key != "" {
		var err error
		subject, _, err = m.Accounts.Key(m.t.Context(), key)
		check(m.t, err)
	}
	decisions, err := m.Objects.Explain(m.t.Context(), subject, q)
	check(m.t, err)
	return decisions[0].Allowed
}

// documentFor returns a valid body for an operation.
func (m *team) documentFor(op operation, bucket string) string {
	if op.method != put && op.method != post || op.copies {
		return ""
	}
	return map[string]string{
		"cors":              `<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`,
		"delete":            `<Delete><Object><Key>in/a</Key></Object></Delete>`,
		"encryption":        `<ServerSideEncryptionConfiguration><Rule><BucketKeyEnabled>false</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>`,
		"legal-hold":        `<LegalHold><Status>ON</Status></LegalHold>`,
		"lifecycle":         `<LifecycleConfiguration><Rule><ID>r</ID><Filter/><Status>Enabled</Status><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>`,
		"notification":      `<NotificationConfiguration/>`,
		"object-lock":       `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>`,
		"ownershipControls": `<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>`,
		"policy":            m.policyOf(bucket),
		"publicAccessBlock": `<PublicAccessBlockConfiguration/>`,
		"retention":         `<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>` + formatTime(time.Now().Add(time.Hour).UnixMilli()) + `</RetainUntilDate></Retention>`,
		"tagging":           `<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>`,
		"uploadId":          `<CompleteMultipartUpload><Part><PartNumber>9</PartNumber><ETag>none</ETag></Part></CompleteMultipartUpload>`,
		"versioning":        `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`,
		ImportResource:      `{}`,
	}[op.subresource]
}

// beginUpload returns the id of an upload. That is the owner's, since explain knows nothing of a client's own uploads, except for
// an append key, which cannot change those of other keys.
func (m *team) beginUpload(key, path string) string {
	m.t.Helper()
	if key != meta.S3Append {
		key = "KEY"
	}
	_, rest, _ := strings.Cut(m.must(key, post, path+"?uploads", ""), "<UploadId>")
	id, _, _ := strings.Cut(rest, "<")
	return id
}

// isRefusal also recognizes the refusals that hide whether something exists.
func isRefusal(w *httptest.ResponseRecorder) bool {
	hasCode := func(code string) bool { return strings.Contains(w.Body.String(), "<Code>"+code+"<") }
	return w.Code == http.StatusForbidden || hasCode("AccessDenied") || hasCode("NoSuchUpload") || hasCode("OwnershipControlsNotFoundError")
}

// try returns whether explain allows an operation, and the response to it.
func (m *team) try(key, in string, op operation) (explained bool, w *httptest.ResponseRecorder) {
	m.t.Helper()
	q, query, header := access.To(op.needs.actions, in, "in/a"), op.subresource, []string{"X-Amz-Object-Attributes: ETag"}
	switch {
	case op.subresource == "acl" && op.method == put:
		q.Actions &^= access.PutObject
		header = append(header, "X-Amz-Acl: private")
	case op.subresource == "uploads" && op.level == object:
		q.Name = "in/new"
	case op.subresource == "uploadId":
		q.Name = "in/new"
		query += "=" + m.beginUpload(key, "/"+in+"/in/new")
		if op.method == put {
			query += "&partNumber=1"
		}
	case op.name == "GetBucketOwnershipControls":
		m.must("KEY", put, "/"+in+"?"+query, m.documentFor(operation{method: put, subresource: query}, in))
	case op.name == "CreateBucket":
		q.Bucket += "-new"
	}

	path := [...]string{service: "/", bucket: "/" + q.Bucket, object: "/" + q.Bucket + "/" + q.Name}[op.level]
	if op.level != object && op.name != "DeleteObjects" {
		q.Name = ""
	}
	explained = m.explains(key, q)
	if op.copies {
		header = append(header, "X-Amz-Copy-Source: /"+in+"/in/a", "X-Amz-Metadata-Directive: REPLACE")
		explained = explained && m.explains(key, access.To(access.GetObject, in, "in/a"))
	}
	return explained, m.send(key, op.method, path+"?"+query, m.documentFor(op, in), header...)
}

func TestExplainAgreesWithEveryRoute(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	m := newTeam(t)
	for _, key := range m.keys {
		bucket := m.newBucket(key)
		for _, op := range table {
			if op.name == "GetImportLimits" { // it is about no bucket, so policies have no say
				continue
			}
			explained, w := m.try(key, bucket, op)
			refused := isRefusal(w)
			if explained == refused {
				t.Errorf("%s by %q: explain allows it: %t; the response is %d %s", op.name, key, explained, w.Code, w.Body)
			}

			switch {
			case refused || op.method == get || op.method == head:
			case op.name == "DeleteBucketPolicy":
				m.must("KEY", put, "/"+bucket+"?policy", m.policyOf(bucket))
			default:
				m.must("KEY", put, "/"+bucket+"/in/a", "text")
			}
		}
	}
}

// TestPreliminaryRequests sends what rclone sends before an upload, and s3cmd around a copy.
func TestPreliminaryRequests(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	for key, uploads := range map[string]bool{"writer": true, "guest": true, "app": true, "prefix": true, "append": true, "reader": false, "read": false} {
		path := "/" + m.newBucket(key)
		if w := m.send(key, put, path, ""); strings.Contains(w.Body.String(), "BucketAlreadyOwnedByYou") != uploads {
			t.Errorf("CreateBucket by %s: %d %s", key, w.Code, w.Body)
		}
		if key != "app" {
			m.must(key, get, path+"?versioning", "")
		}

		acl := m.must(key, get, path+"/in/a?acl", "")
		if !strings.Contains(acl, m.owner.Account) {
			t.Errorf("%s reads another owner: %s", key, acl)
		}
		if w := m.send(key, put, path+"/in/a?acl", acl); (w.Code == http.StatusOK) != uploads {
			t.Errorf("the same ACL by %s: %d %s", key, w.Code, w.Body)
		}

		m.must("KEY", put, path+"/in/public", "text", "X-Amz-Acl: public-read")
		public := m.must(key, get, path+"/in/public?acl", "")
		for name, other := range map[string]string{"a": public, "public": acl} {
			if w := m.send(key, put, path+"/in/"+name+"?acl", other); w.Code != http.StatusForbidden && key != "prefix" {
				t.Errorf("another ACL for %s by %s: %d %s", name, key, w.Code, w.Body)
			}
		}
	}

	for name, want := range map[string]int{"in": http.StatusNotFound, "out": http.StatusForbidden} {
		if w := m.send("prefix", head, "/of-prefix/"+name, ""); w.Code != want {
			t.Errorf("whether %s is a file: %d", name, w.Code)
		}
	}
	if w := m.send("stranger", put, "/of-writer", ""); !strings.Contains(w.Body.String(), "BucketAlreadyExists") {
		t.Errorf("CreateBucket by a stranger: %d %s", w.Code, w.Body)
	}
	if got := m.must("", get, "/of-writer/in/a?partNumber=1", ""); got != "text" {
		t.Errorf("a part of a public object: %q", got)
	}
}

func TestRepeatedACLChecksItsCondition(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	path := "/" + m.newBucket("writer") + "/in/a"
	stored := m.send("writer", head, path, "").Header()
	acl := m.must("writer", get, path+"?acl", "")

	for header, want := range map[string]int{
		"If-Match: " + stored.Get("ETag"): http.StatusOK,
		`If-Match: "other"`:               http.StatusPreconditionFailed,
		`If-Match: ""`:                    http.StatusBadRequest,
		IfOriginHeader + ": source":       http.StatusForbidden,
		"X-Amz-Acl: private":              http.StatusForbidden,
	} {
		w := m.send("writer", put, path+"?acl", acl, header)
		if w.Code != want {
			t.Errorf("%s: %d %s", header, w.Code, w.Body)
		}
		if got := w.Header().Get(versionHeader); w.Code == http.StatusOK && got != stored.Get(versionHeader) {
			t.Errorf("%s: version %q", header, got)
		}
	}
}

func TestCopyOfImportedPolicyKeepsUploadsPrivate(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	m.must("KEY", put, "/photos", "")
	p, err := policy.ForKey([]byte(`{"Id":"` + accounts.ImportedPolicyID + `","Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}}`))
	check(t, err)
	_, _, err = m.Accounts.CreateKey(t.Context(), theOperator, m.owner.Account, accounts.NewKey{API: meta.APIS3, Name: "copy", AccessKey: "copy", Secret: testSecret, Policy: p})
	check(t, err)

	m.must("copy", put, "/photos/a", "text", "X-Amz-Acl: public-read")
	m.send("copy", put, "/photos/a?acl", "", "X-Amz-Acl: public-read")
	if w := m.send("", get, "/photos/a", ""); w.Code != http.StatusForbidden {
		t.Errorf("an anonymous read: %d", w.Code)
	}
}

func TestImportedKeyPublishesOnlyWithoutTheID(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	m.must("KEY", put, "/photos", "")
	for id, publishes := range map[string]bool{accounts.ImportedPolicyID: false, "by-hand": true} {
		p, err := policy.ForKey([]byte(`{"Id":"` + id + `","Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}}`))
		check(t, err)
		_, err = m.Accounts.ImportKey(t.Context(), theOperator, m.owner.Account, accounts.KeyImport{AccessKey: id, Secret: testSecret, Name: id, Policy: p})
		check(t, err)

		m.must(id, put, "/photos/uploaded", "text", "X-Amz-Acl: public-read")
		m.must(id, put, "/photos/changed", "text")
		m.must(id, put, "/photos/changed?acl", "", "X-Amz-Acl: private")
		m.send(id, put, "/photos/changed?acl", "", "X-Amz-Acl: public-read")
		for _, path := range []string{"/photos/uploaded", "/photos/changed"} {
			if w := m.send("", get, path, ""); (w.Code == http.StatusOK) != publishes {
				t.Errorf("%s with the Id %s: %d", path, id, w.Code)
			}
		}
	}
}
