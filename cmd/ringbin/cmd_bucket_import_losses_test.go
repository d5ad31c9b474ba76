package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/testcluster/testenv"
)

func refusing(status int, code string) fault {
	return respondWith(status, "<Error><Code>"+code+"</Code></Error>")
}

// TestKilledImportPublishesNothingAgain cuts a run off after each of its writes. If the bucket is public by then, its owner
// makes it private.
func TestKilledImportPublishesNothingAgain(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m, withdrawn := startMigration(t), 0
	for writes, killed := int64(1), true; killed; writes++ {
		name := fmt.Sprint("site-", writes)
		isPublic := func() bool { return m.to.ask("", "GET /"+name+"/a", "").Status == http.StatusOK }
		m.from.must("s3", "PUT /"+name, "")
		m.from.must("s3", "PUT /"+name+"/a", "text")
		m.from.must("s3", "PUT /"+name+"?policy", strings.Replace(publicMail, "mail", name, 1))
		var sent atomic.Int64
		m.target.on(`^(PUT|DELETE) /site`, func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
			if n := sent.Add(1); n < writes {
				relay(w, pass())
				return
			} else if n == writes {
				pass()
			}
			w.WriteHeader(http.StatusPaymentRequired)
		})
		m.try(name)
		m.target.on("", nil)
		wasPublic := isPublic()
		if killed = sent.Load() >= writes; wasPublic {
			m.to.must("s3", "DELETE /"+name+"?policy", "")
			withdrawn++
		}
		m.run(exitcode.OK, name)
		same(t, name+" is public", isPublic(), !wasPublic)
	}
	same(t, "a killed run has published a bucket", withdrawn > 1, true)
}

func TestBucketImportAcceptsLostVersions(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail?versioning", enableVersions)
	m.from.must("s3", "PUT /mail?policy", publicMail)
	m.from.must("s3", "PUT /mail?lifecycle", expireAll)
	var bad []string
	for key, history := range map[string]string{"report": "first bad current", "deleted": "first bad", "lost": "first bad"} {
		for content := range strings.FieldsSeq(history) {
			if id := m.from.ask("s3", "PUT /mail/"+key, content).Header.Get("X-Amz-Version-Id"); content == "bad" {
				bad = append(bad, `^GET /mail/\w+\?versionId=`+id)
			}
		}
	}
	m.from.must("s3", "DELETE /mail/deleted", "")
	for code, advice := range map[string]string{"XMinioBackendDown": "remote tier", "KMS.DisabledException": "key management", "InvalidObjectState": "restore it", "New": "New"} {
		m.source.on(strings.Join(bad, "|"), refusing(http.StatusBadRequest, code))
		predicted, _ := m.run(exitcode.Failed, "--dry-run")
		report, message := m.run(exitcode.Failed)
		same(t, "left out in the dry run", predicted.LeftOutCount(), report.LeftOutCount())
		if !strings.Contains(message, advice) || strings.Contains(message, "SSE-C") || strings.Contains(message, "delete it") {
			t.Errorf("the advice for %s: %s", code, message)
		}
	}
	m.source.on(strings.Join(bad, "|"), refusing(http.StatusBadRequest, "ExpiredToken"))
	report, _ := m.run(exitcode.Denied, "--accept-lost-versions")
	same(t, "losses by an expired token", len(report.Accepted), 0)

	m.source.on(strings.Join(bad, "|"), rewriting("bad", "BAD"))
	m.run(exitcode.Failed, "--accept-lost-versions")
	accept := []string{"--accept-lost-versions", "--accept-lost-object=mail/lo*"}
	for _, mode := range []string{"--delete=false", "--delete", "--compare-tags-and-locks", "--verify"} {
		report, _ = m.run(exitcode.OK, append(accept, mode)...)
		same(t, mode+": accepted losses", len(report.Accepted), 3)
	}
	same(t, "the current version", m.to.ask("", "GET /mail/report", "").Body, "current")
	for _, key := range []string{"deleted", "lost"} {
		same(t, key, m.to.ask("s3", "GET /mail/"+key, "").Status, http.StatusNotFound)
	}
	m.run(exitcode.Failed, "--verify")

	m.source.on("", nil)
	m.run(exitcode.OK, accept[0])
	m.run(exitcode.OK, accept[0], "--verify")
	same(t, "the recovered object", m.to.ask("s3", "GET /mail/lost", "").Body, "bad")
	m.target.on(`^GET /mail/lost\?versionId`, rewriting("first", "FIRST"))
	_, message := m.run(exitcode.Failed, append(accept, "--verify")...)
	contains(t, message, "the bytes differ")
}

// TestBucketImportAcceptsLostSettings also has documents that ringbin returns in another form than it gets them.
func TestBucketImportAcceptsLostSettings(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	m.from.must("s3", "PUT /mail/a", "text", "X-Amz-Tagging", "a=b")
	documents := map[string]string{
		"tagging": "<Tagging><TagSet><Tag><Key>aws:stack</Key><Value/></Tag><Tag><Key>team</Key><Value/></Tag></TagSet></Tagging>",
		"notification": "<NotificationConfiguration><QueueConfiguration><Id/><Queue>arn:minio:sqs::hook:webhook</Queue>" +
			"<Event>s3:ObjectRemoved:*</Event></QueueConfiguration></NotificationConfiguration>",
		"object-lock": "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode>" +
			"<Days> 365 </Days></DefaultRetention></Rule></ObjectLockConfiguration>",
		"lifecycle":         expireAll,
		"publicAccessBlock": "<PublicAccessBlockConfiguration><BlockPublicAcls>TRUE</BlockPublicAcls></PublicAccessBlockConfiguration>",
	}
	m.source.on(`\?`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		if name, _, _ := strings.Cut(r.URL.RawQuery, "="); documents[name] != "" {
			respondWith(http.StatusOK, documents[name])(w, r, pass)
			return
		}
		relay(w, pass())
	})
	m.run(exitcode.Usage, "--accept-lost-setting=mail/tags")
	m.run(exitcode.Usage, "--accept-lost-object=mail")
	_, message := m.run(exitcode.Failed, "--dry-run", "--admin-token=")
	contains(t, message, "it lacks the bucket's default retention")
	predicted, _ := m.run(exitcode.Failed, "--dry-run")
	report, message := m.run(exitcode.Failed)
	same(t, "the dry run", predicted.LeftOut, report.LeftOut)
	expectParts(t, message, "ringbin s3 target add", `the Tag "aws:stack"`, `without their tag "aws:stack"`)
	for _, path := range []string{"/mail", "/mail/a"} {
		contains(t, m.to.ask("s3", "GET "+path+"?tagging", "").Body, "team")
	}
	m.run(exitcode.Failed, "--accept-lost-setting=mail/tagging", "--accept-lost-setting=other/notification")
	m.to.operate("s3", "target", "add", "hook", m.source.url, "--all-accounts")
	for _, mode := range []string{"--dry-run", "--dry-run=false", "--verify"} {
		report, _ = m.run(exitcode.OK, mode, "--accept-lost-setting=mail/tagging")
		same(t, mode+": accepted losses", len(report.Accepted), 1)
	}
}

func TestBucketImportIsNotBlockedByItsDeny(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	policy := strings.Replace(publicMail, "}]", `},{"Effect":"Deny","Principal":"*","Action":["s3:PutObject","s3:DeleteObject"],"Resource":"arn:aws:s3:::mail/*"}]`, 1)
	m.source.on(`\?policy`, respondWith(http.StatusOK, policy))
	for _, step := range [][2]string{{"PUT /mail"}, {"PUT /mail/a", "1"}, {"PUT /mail/a", "2"}, {"PUT /mail?lifecycle", expireAll}, {"DELETE /mail/a"}} {
		m.from.must("s3", step[0], step[1])
		m.run(exitcode.OK, "--delete", "--yes")
		same(t, "the policy after "+step[0], m.to.ask("s3", "GET /mail?policy", "").Body, policy)
		m.run(exitcode.OK, "--verify")
	}
	m.from.must("s3", "PUT /mail/b", "text")
	m.target.on(`^PUT /mail/b`, respondWith(http.StatusPaymentRequired, ""))
	m.run(exitcode.Refused)
	m.target.on("", nil)
	m.run(exitcode.OK)
	same(t, "a client's write", m.to.ask("s3", "PUT /mail/c", "text").Status, http.StatusForbidden)
}

// TestBucketImportThroughACDN has a source that needs a session token, is public without a policy, and changes headers.
func TestBucketImportThroughACDN(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	for _, key := range []string{"none", "weak"} {
		m.from.must("s3", "PUT /mail/"+key, "text")
	}
	temporary := m.from.must("hashbin", "POST /api/auth/temporary-credentials", `{"scopes":["read"]}`, "Content-Type", "application/json")
	m.from.keys["s3"] = temporary("id") + " " + temporary("key")
	m.source.on(`.`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		recorded := pass()
		h := recorded.Header()
		if h.Del("X-Ringbin-Effective-Access"); strings.HasPrefix(r.URL.Path, "/mail/") && r.URL.RawQuery == "" {
			recorded.Code, h["Content-Encoding"], h["Etag"] = http.StatusOK, []string{"gzip,br"}, []string{"W/" + h.Get("Etag")}
		}
		if r.URL.Path == "/mail/none" {
			h.Del("Etag")
		}
		relay(w, recorded)
	})
	_, message := m.run(exitcode.Denied)
	contains(t, message, "--from-session-token-file")
	m.run(exitcode.Usage, "--from-session-token=token")
	for _, mode := range []string{"--verify=false", "--verify"} {
		_, message = m.run(exitcode.OK, mode, "--from-session-token-file="+fileWith(t, temporary("token")))
		contains(t, message, `anonymous clients can read objects such as "none"`)
	}
}

// TestBucketImportAcceptsLossOfFirstKey denies the object with which the import would test its permissions.
func TestBucketImportAcceptsLossOfFirstKey(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/a", "denied")
	m.from.must("s3", "PUT /mail/b", "readable")

	m.source.on(`^GET /mail/\w\?.*tagging`, refusing(http.StatusForbidden, "AccessDenied"))
	for _, accepted := range []string{"mail/a", "mail/*"} {
		_, message := m.run(exitcode.Failed, "--accept-lost-object", accepted)
		contains(t, message, "the tagging of its objects would be lost")
	}

	m.source.on(`^\w+ /mail/a`, refusing(http.StatusForbidden, "AccessDenied"))
	_, message := m.run(exitcode.Failed)
	report, _ := m.run(exitcode.OK, "--accept-lost-object=mail/a")
	contains(t, message, `cannot read that of "a"`)
	same(t, "accepted losses", len(report.Accepted), 1)
	same(t, "the other object", m.to.ask("s3", "GET /mail/b", "").Body, "readable")
}
