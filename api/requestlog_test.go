package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/node"
	"ringbin/node/audit"
	"ringbin/node/feed"
	"ringbin/node/openid"
	"ringbin/storage"
	"ringbin/testcluster/wait"
)

// auditedOffice is an office whose node has an audit log.
type auditedOffice struct {
	office

	lines *journal
}

func newAuditedOffice(t *testing.T) auditedOffice {
	t.Helper()
	lines := &journal{}
	log := audit.New(audit.Stdout, lines, slog.New(slog.DiscardHandler))
	if err := log.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(log.Close)
	return auditedOffice{lines: lines, office: newOffice(t, openid.Config{RolesClaim: "roles", OperatorRole: "ops"}, func(c *node.Config) {
		c.AuditLog, c.TrustedProxies = log, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	})}
}

// hasLine reports whether a log has a line with all the fields, which are pairs of a name and a value.
func hasLine(t *testing.T, log *journal, fields []string) bool {
	t.Helper()
	for text := range strings.Lines(log.String()) {
		var line map[string]any
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		matches := true
		for i := 0; i < len(fields); i += 2 {
			matches = matches && fmt.Sprint(cmp.Or(line[fields[i]], "")) == fields[i+1]
		}
		if matches {
			return true
		}
	}
	return false
}

// audits waits for a line of the audit log.
func (o auditedOffice) audits(fields ...string) {
	o.t.Helper()
	wait.For(o.t, 20*time.Second, fmt.Sprintf("audit line with %q", fields), func() bool { return hasLine(o.t, o.lines, fields) })
}

// bothLog checks that the audit log and the node's log have a line.
func (o auditedOffice) bothLog(fields ...string) {
	o.t.Helper()
	o.audits(fields...)
	if !hasLine(o.t, o.log, fields) {
		o.t.Errorf("the node's log has no line with %q", fields)
	}
}

// hides checks that neither log has any of the texts, after all earlier requests were logged.
func (o auditedOffice) hides(secrets ...string) {
	o.t.Helper()
	o.audits("id", request(o.t, http.MethodGet, o.base+"/livez", "").header.Get("X-Request-Id"))
	for _, secret := range secrets {
		if all := o.lines.String() + o.log.String(); strings.Contains(all, secret) {
			o.t.Errorf("%q is in a log: %.400s", secret, all[max(0, strings.Index(all, secret)-300):])
		}
	}
}

// newKey creates a key, and returns its id and its secret.
func (o auditedOffice) newKey(body string) (id, secret string) {
	o.t.Helper()
	made := o.operator("/api/admin/accounts/"+o.account+"/apikeys", body)
	return made["id"], made["key"]
}

func (o auditedOffice) revoke(id string) {
	o.t.Helper()
	request(o.t, http.MethodDelete, o.base+"/api/admin/accounts/"+o.account+"/credentials/"+id, "", "X-Admin-Token", o.n.AdminToken())
}

func (o auditedOffice) s3Client(id, secret string) *minio.Client {
	o.t.Helper()
	c, err := minio.New(o.n.Addresses().HTTP, &minio.Options{Creds: credentials.NewStaticV4(id, secret, ""), Region: "ringbin", MaxRetries: 1})
	if err != nil {
		o.t.Fatal(err)
	}
	return c
}

func submatch(t *testing.T, pattern string, a response) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(a.body)
	if found == nil {
		t.Fatalf("no %s in %d %s", pattern, a.status, a.body)
	}
	return found[1]
}

func TestAuditOfKeysAndItems(t *testing.T) {
	t.Parallel()
	o := newAuditedOffice(t)
	post := func(path, body string, header ...string) response {
		return request(t, http.MethodPost, o.base+path, body, append(header, "Content-Type", "application/json")...)
	}

	id, key := o.newKey(`{"name":"leaked"}`)
	o.audits("account", "operator", "key_id", "admin_token", "action", "create", "kind", "key", "item", id)
	made := post("/api/auth/apikeys", `{"name":"backdoor"}`, "X-API-Key", key, "X-Forwarded-For", "192.0.2.7")
	o.audits("key_id", id, "client", "192.0.2.7", "action", "create", "item", submatch(t, `"id":"(\w+)"`, made))
	inline := storage.SumCID([]byte("a short secret")).String()
	request(t, http.MethodGet, o.base+"/"+inline+".txt", "", "X-API-Key", key)
	o.bothLog("account", o.account, "key_id", id, "path", "/"+inline[:8]+"[content].txt", "auth_error", "")
	request(t, http.MethodGet, o.base+"/api/admin/settings", "", "Authorization", "Bearer "+key)
	o.bothLog("key_id", id, "route", "/api/admin/settings", "status", "401")
	o.revoke(id)
	o.audits("account", "operator", "action", "revoke", "item", id)
	request(t, http.MethodGet, o.base+"/api/balance", "", "X-API-Key", key)
	o.bothLog("account", o.account, "key_id", id, "auth_error", "auth_revoked", "status", "401")

	id, pasteKey := o.newKey(`{"name":"p","api":"paste69"}`)
	made = post("/p?api_key="+pasteKey, `{"content":"text"}`, "Accept", "application/json")
	paste, deleteKey := submatch(t, `"id": ?"(\w+)"`, made), submatch(t, `"delete_url": ?"[^"]+/([^/"]+)"`, made)
	o.audits("key_id", id, "action", "create", "kind", "paste", "item", paste)
	request(t, http.MethodGet, o.base+"/delete/"+paste+"/"+deleteKey, "", "X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	request(t, http.MethodDelete, o.base+"/delete/"+paste+"/"+deleteKey, "")
	o.audits("account", "", "action", "delete", "item", paste)

	id, master := o.newKey(`{"api":"jsonbin"}`)
	o.audits("key_id", id, "action", "create", "kind", "bin", "item", submatch(t, `"id": ?"(\w+)"`, post("/v3/b", `{"a":1}`, "X-Master-Key", master)))

	id, token := o.newKey(`{"name":"t","api":"pastewizard"}`)
	note := submatch(t, `"hash": ?"(\w+)"`, post("/api/v1/paste_create.php", `{"content":"x","password":"PASSWORD"}`, "Authorization", "Bearer "+token))
	o.audits("key_id", id, "action", "create", "kind", "note", "item", audit.Fingerprint(note))
	request(t, http.MethodGet, o.base+"/api/v1/paste.php?password=PASSWORD&hash="+note, "", "Authorization", "Bearer "+token)
	o.audits("key_id", id, "action", "read", "item", audit.Fingerprint(note))
	request(t, http.MethodGet, o.base+"/api/v1/tokens.php", "", "Authorization", "Bearer "+token)
	o.bothLog("key_id", id, "status", "403", "auth_error", "")
	o.get("/dashboard/files/note/"+note, o.login("hashbin"))

	o.hides(key, pasteKey, master, token, o.n.AdminToken(), deleteKey, note, "PASSWORD", inline[8:])
	if strings.Contains(o.log.String(), "192.0.2.7") {
		t.Error("the node's log has the client's address")
	}
}

func TestAuditOfObjects(t *testing.T) {
	t.Parallel()
	o, ctx := newAuditedOffice(t), t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	id, secret := o.newKey(`{"name":"s3","api":"s3","access_key":"my-pw_0123456789abcdefgh"}`) // which looks like a token
	c := o.s3Client(id, secret)
	check(c.MakeBucket(ctx, "photos", minio.MakeBucketOptions{}))
	check(c.EnableVersioning(ctx, "photos"))
	name := "CONFIDENTIAL\n\x1b[2J\u009b\"" + strings.Repeat("n", 900)
	put, err := c.PutObject(ctx, "photos", name, strings.NewReader("x"), 1, minio.PutObjectOptions{})
	check(err)
	o.bothLog("route", "PutObject", "account", o.account, "key_id", id, "auth_error", "")
	o.audits("action", "write", "bucket", "photos", "key", name, "version", put.VersionID, "via", "")
	_, err = c.CopyObject(ctx, minio.CopyDestOptions{Bucket: "photos", Object: "copy"}, minio.CopySrcOptions{Bucket: "photos", Object: name})
	check(err)
	o.audits("action", "copy", "key", "copy", "source_bucket", "photos", "source_key", name)

	link, err := c.PresignedGetObject(ctx, "photos", "copy", time.Hour, nil)
	check(err)
	request(t, http.MethodGet, link.String(), "")
	o.audits("key_id", id, "via", "presigned", "action", "read", "key", "copy", "status", "200")
	request(t, http.MethodGet, o.base+"/photos/copy"+url.PathEscape("?"+link.RawQuery), "")
	policy := minio.NewPostPolicy()
	check(policy.SetBucket("photos"))
	check(policy.SetKey("posted"))
	check(policy.SetExpires(time.Now().Add(time.Hour)))
	_, fields, err := c.PresignedPostPolicy(ctx, policy)
	check(err)
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for field, value := range fields {
		check(form.WriteField(field, value))
	}
	check(form.WriteField("file", "x"))
	check(form.Close())
	request(t, http.MethodPost, o.base+"/photos", body.String(), "Content-Type", form.FormDataContentType())
	o.audits("key_id", id, "via", "form", "action", "write", "key", "posted")

	limited, limitedSecret := o.newKey(`{"name":"limited","api":"s3","buckets":["photos/a/"]}`)
	names := make(chan minio.ObjectInfo, 151)
	for i := range 150 {
		names <- minio.ObjectInfo{Key: fmt.Sprint("a/", i)}
	}
	names <- minio.ObjectInfo{Key: "copy"}
	close(names)
	for refused := range o.s3Client(limited, limitedSecret).RemoveObjects(ctx, "photos", names, minio.RemoveObjectsOptions{}) {
		o.audits("key_id", limited, "action", "delete", "key", refused.ObjectName, "item_error", "access_denied")
	}
	o.audits("key_id", limited, "action", "delete", "key", "a/149", "delete_marker", "true")
	if n := strings.Count(o.lines.String(), `"route":"DeleteObjects"`); n != 151 {
		t.Errorf("%d lines for 151 keys", n)
	}
	_ = o.s3Client(limited, limitedSecret).RemoveObject(ctx, "photos", "posted", minio.RemoveObjectOptions{})
	o.audits("key_id", limited, "route", "DeleteObject", "status", "403", "key", "posted", "auth_error", "")
	_ = o.s3Client(id, "a wrong secret").RemoveObject(ctx, "photos", "guessed", minio.RemoveObjectOptions{})
	o.audits("key_id", id, "key", "guessed", "auth_error", "signature_invalid")
	o.revoke(id)
	_ = c.RemoveObject(ctx, "photos", "late", minio.RemoveObjectOptions{})
	o.audits("key_id", id, "key", "late", "auth_error", "auth_revoked")

	o.hides(secret, limitedSecret, link.Query().Get("X-Amz-Signature"), fields["x-amz-signature"], "\x1b", "\u009b")
	if strings.Contains(o.log.String(), "CONFIDENTIAL") {
		t.Error("the node's log has an object's name")
	}
}

func TestAuditNamesWhoseAccessChanged(t *testing.T) {
	t.Parallel()
	o, ctx := newAuditedOffice(t), t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	operate := func(method, path, body string) string {
		a := request(t, method, o.base+"/api/admin"+path, body, "X-Admin-Token", o.n.AdminToken(), "Content-Type", "application/json")
		return a.body
	}
	id, secret := o.newKey(`{"name":"s3","api":"s3"}`)
	c, ben := o.s3Client(id, secret), o.operator("/api/admin/accounts", `{"email":"ben@example.org","name":"Ben"}`)["id"]
	check(c.MakeBucket(ctx, "photos", minio.MakeBucketOptions{}))

	const statement = `{"Statement":{"Effect":"Allow","Principal":{"AWS":%q},"Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}}`
	check(c.SetBucketPolicy(ctx, "photos", fmt.Sprintf(statement, ben)))
	o.audits("key_id", id, "bucket", "photos", "setting", "policy", "principal", ben, "access", "policy")
	check(c.SetBucketPolicy(ctx, "photos", fmt.Sprintf(statement, "*")))
	o.audits("setting", "policy", "principal", ben, "access", "none")
	o.audits("setting", "policy", "principal", "*", "access", "policy")
	check(c.EnableVersioning(ctx, "photos"))
	o.audits("setting", "versioning", "principal", "")
	_, err := c.PutObject(ctx, "photos", "open", strings.NewReader("x"), 1, minio.PutObjectOptions{UserMetadata: map[string]string{"X-Amz-Acl": "public-read"}})
	check(err)
	o.audits("action", "write", "key", "open", "principal", "*", "access", "read")

	revoked := operate(http.MethodDelete, "/accounts/"+o.account+"/credentials/"+id, "")
	if want := `"buckets_to_review":[{"name":"photos","settings":["policy","public"]}]`; !strings.Contains(revoked, want) {
		t.Errorf("the revocation lacks %s: %s", want, revoked)
	}
	reader, _ := o.newKey(`{"name":"s3","api":"s3","scopes":["read"]}`)
	if revoked = operate(http.MethodDelete, "/accounts/"+o.account+"/credentials/"+reader, ""); strings.Contains(revoked, "photos") {
		t.Errorf("a key that only reads has changed nothing: %s", revoked)
	}
}

func TestAuditOfLogins(t *testing.T) {
	t.Parallel()
	o := newAuditedOffice(t)
	b := bucketDesk{desk: o.desk, page: "/dashboard/buckets/photos", cookie: o.login("hashbin")}
	key := b.caller(b.cookie).Key
	o.audits("route", "/login", "key_id", key, "action", "create", "kind", "login")
	session := regexp.MustCompile(`login_[\w-]+`).FindString(o.lines.String())
	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	o.bothLog("route", "/dashboard/buckets", "account", o.account, "key_id", key, "session", session)
	b.put("2026/a.jpg", "x")
	b.post(b.page+"/file?key=2026/a.jpg", "do=link&life=an+hour", b.cookie)
	o.bothLog("route", "/dashboard/buckets/:name/file", "status", "200", "key_id", key, "auth_error", "")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "2026/")
	o.audits("session", session, "action", "delete", "bucket", "photos", "key", "2026/a.jpg")

	user := cookieIn(o.through(asUser, ann()), userCookie)
	o.audits("route", "/login/oidc/callback", "account", o.account, "key_id", b.caller(user).Key, "kind", "login")
	operator := cookieIn(o.through(asOperator, with(ann(), claims{"roles": "ops"})), operatorCookie)
	o.audits("account", "operator", "key_id", "admin_session", "person", "ann@example.com")
	session = regexp.MustCompile(`admin_\d+`).FindString(o.lines.String())
	for _, path := range []string{"/admin/settings", "/admin/api_tokens"} {
		o.get(path, operator+"; "+user)
		o.bothLog("path", path, "account", "operator", "session", session)
	}
	for _, cookie := range []string{b.cookie, user, operator} {
		o.hides(cookie[strings.Index(cookie, "=")+1:])
	}
}

func TestAuditIgnoresLogLevel(t *testing.T) {
	t.Parallel()
	f, _, _ := testFront(t)
	lines := &journal{}
	f.logger = slog.New(slog.DiscardHandler)
	f.audit = &auditLines{log: audit.New(audit.Stdout, lines, f.logger)}
	if err := f.audit.log.Open(); err != nil {
		t.Fatal(err)
	}
	do(t, f, "/", "X-Forwarded-For", "198.51.100.1")
	f.audit.log.Close()
	if !hasLine(t, lines, []string{"client", "192.0.2.1", "status", "404"}) { // the sender is no trusted proxy
		t.Errorf("the audit log has %q", lines)
	}
}

func TestIdleFollowerIsNotLogged(t *testing.T) {
	t.Parallel()
	o := newAuditedOffice(t)
	defer o.unfollow("b")
	isLogged := func(a response) bool {
		o.hides() // waits for the lines of earlier requests
		id := a.header.Get("X-Request-Id")
		return hasLine(t, o.lines, []string{"id", id}) || hasLine(t, o.log, []string{"id", id, "level", "INFO"})
	}
	report := func(body string) response {
		return request(t, http.MethodPost, o.base+"/api/admin/backup/progress", body, "X-Admin-Token", o.n.AdminToken(), "Content-Type", "application/json")
	}
	var at feed.Position
	poll := func() response {
		a := request(t, http.MethodGet, fmt.Sprintf("%s/api/admin/backup/log?after=%d&digest=%x", o.base, at.Index, at.Digest), "", "X-Admin-Token", o.n.AdminToken())
		batch, err := feed.Decode(strings.NewReader(a.body))
		if err != nil {
			t.Fatal(err)
		}
		at = cmp.Or(batch.Head, at)
		for _, e := range batch.Entries {
			at = e.Position()
		}
		return a
	}

	if !isLogged(poll()) {
		t.Error("a follower's start is not logged")
	}
	if isLogged(report(`{"name": "b", "log": "1", "index": 1}`)) {
		t.Error("a recorded report is logged")
	}
	if !isLogged(report(`{"log": "1", "index": 1}`)) {
		t.Error("a refused report is not logged")
	}
	wait.For(t, 20*time.Second, "a poll that is not logged", func() bool { return !isLogged(poll()) })

	o.newKey(`{"name": "new"}`)
	if !isLogged(poll()) {
		t.Error("a poll that returns a change is not logged")
	}
}
