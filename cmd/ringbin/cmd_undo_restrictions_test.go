package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
)

// denyOutsiders is a policy that denies an action in a bucket to all clients of the tests.
func denyOutsiders(action, bucket string) string {
	return fmt.Sprintf(`{"Statement":[{"Sid":"office","Effect":"Deny","Principal":"*","Action":%q,"Resource":["arn:aws:s3:::%s","arn:aws:s3:::%[2]s/*"],`+
		`"Condition":{"NotIpAddress":{"aws:SourceIp":"192.0.2.0/24"}}}]}`, action, bucket)
}

const blockEverything = `<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>true</IgnorePublicAcls>` +
	`<BlockPublicPolicy>true</BlockPublicPolicy><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>`

// expectDenied checks that only the bucket's policy keeps the account's S3 key from the object "a", and removes that policy.
func (h *host) expectDenied(bucket string) {
	h.t.Helper()
	same(h.t, "a read in "+bucket, h.ask("s3", "GET /"+bucket+"/a", "").Status, http.StatusForbidden)
	h.must("hashbin", "DELETE /api/buckets/"+bucket+"/policy", "")
	h.wantObject("/"+bucket+"/a", long("a"))
}

// addKeyWithDeny creates the key "guest", which may do everything except read a bucket.
func (h *host) addKeyWithDeny(bucket string) {
	h.t.Helper()
	policy := fmt.Sprintf(`{"Statement":{"Effect":"Deny","Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"}}`, bucket)
	h.must("hashbin", "POST /api/auth/credentials", `{"api":"s3","name":"guest","access_key":"guest","scopes":["read"],"policy":`+policy+`}`, "Content-Type", "application/json")
}

func TestUndoKeepsRestrictions(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	h.must("s3", "PUT /photos", "")
	h.must("s3", "PUT /photos?publicAccessBlock", blockEverything)
	h.must("s3", "PUT /photos/a", long("a"))
	h.must("s3", "DELETE /photos/a", "")
	h.must("s3", "PUT /photos?policy", denyOutsiders("s3:*Object", "photos"))
	h.must("s3", "DELETE /photos", "")

	h.addKeyWithDeny("photos")
	h.undo(exitcode.Refused, "photos --last --yes --as old", "key guest has a Deny for bucket photos that would not cover old")
	h.must("hashbin", "DELETE /api/auth/credentials/guest", "")
	h.undo(exitcode.OK, "photos --last --yes --as old", "restored 1", "keeps 1 Deny statement", "keeps its public access block", "!unknown")
	h.expectDenied("old")

	h.must("s3", "PUT /site", "", "X-Amz-Acl", "public-read")
	h.must("s3", "PUT /site/page", "first")
	h.must("s3", "PUT /site/page", "second")
	h.must("s3", "PUT /site/page?acl", "", "X-Amz-Acl", "private")
	h.undo(exitcode.OK, "site --last --yes", "restored 1", "kept private 1")
	h.wantObject("/site/page", "first")
	same(t, "an anonymous read", h.ask("", "GET /site/page", "").Status, http.StatusForbidden)

	renewal := "/api/content/" + storage.SumCID([]byte(long("file"))).String() + "/renewal"
	h.putFile("a.txt", long("file"))
	h.putFile("b.txt", long("file"))
	h.must("hashbin", "PUT "+renewal, `{"days":360}`, "Content-Type", "application/json")
	ringbin(t, "", append([]string{"rm", "a.txt"}, h.user...)...)
	h.must("hashbin", "DELETE "+renewal, "")
	h.undo(exitcode.OK, "a.txt --last --yes", "restored 1", "without renewal 1")
	if got := h.ask("hashbin", "GET "+renewal, "").Body; strings.Contains(got, `"renewal_days":360`) {
		t.Errorf("the renewal is %s", got)
	}
}

func TestUndoPublishesNothing(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	for _, bucket := range []string{"acl", "policy"} {
		h.must("s3", "PUT /"+bucket, "")
		h.must("s3", "PUT /"+bucket+"/payroll", long("payroll"))
		h.must("s3", "DELETE /"+bucket+"/payroll", "")
	}

	h.must("s3", "PUT /acl?acl", "", "X-Amz-Acl", "public-read")
	h.must("s3", "PUT /acl/page", "page")
	h.must("s3", "DELETE /acl/page", "")
	h.undo(exitcode.OK, "acl --since 1h --yes", "restored 2", "kept private 1")
	same(t, "an anonymous read of the payroll", h.ask("", "GET /acl/payroll", "").Status, http.StatusForbidden)
	same(t, "an anonymous read of the page", h.ask("", "GET /acl/page", "").Status, http.StatusOK)

	allow := `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::policy/%s*"}}`
	h.must("s3", "PUT /policy?policy", fmt.Sprintf(allow, ""))
	h.undo(exitcode.Failed, "policy --last --yes", "skipped s3://policy/payroll: its folder or bucket is public now")
	h.must("s3", "PUT /policy?policy", fmt.Sprintf(allow, "site/"))
	h.undo(exitcode.OK, "policy --last --yes", "restored 1")
	h.wantObject("/policy/payroll", long("payroll"))
}

func TestBackupKeepsRestrictions(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	h := startFollowedHost(t, false)
	h.must("s3", "PUT /photos", "")
	h.must("s3", "PUT /photos?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	h.must("s3", "PUT /photos?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
	h.must("s3", "PUT /photos/a", long("a"))
	h.putInParts("/photos/parts", []int{1, 2})
	h.must("s3", "PUT /site", "", "X-Amz-Acl", "public-read")
	h.must("s3", "PUT /site/page", "first")
	h.must("s3", "PUT /gone", "")
	h.must("s3", "PUT /gone/a", long("a"))
	h.must("s3", "PUT /gone?policy", denyOutsiders("s3:GetObject", "gone"))
	h.must("s3", "PUT /cleared", "")
	h.must("s3", "PUT /cleared/payroll", long("payroll"))
	h.must("s3", "PUT /cleared/www/draft", long("draft"))
	at, since := momentNow(), sinceNow()
	h.must("s3", "DELETE /cleared/payroll", "")
	h.must("s3", "DELETE /cleared/www/draft", "")
	h.must("s3", "PUT /site/page", "second")
	until := strings.Replace(momentNow(), "--at", " --until", 1)
	h.must("s3", "DELETE /gone/a", "")
	h.must("s3", "DELETE /gone", "")
	h.awaitBackup()

	// The backup may lack these.
	h.must("s3", "PUT /photos?publicAccessBlock", blockEverything)
	h.must("s3", "PUT /photos?policy", denyOutsiders("s3:*", "photos"))
	h.must("s3", "PUT /site/page?acl", "", "X-Amz-Acl", "private")

	h.importsBucket(0, "keeps these Deny statements", "photos", at, "--as=old")
	h.expectDenied("old")
	same(t, "the block of the copy", h.ask("s3", "GET /old?publicAccessBlock", "").Status, http.StatusOK)

	from := " --yes --from-backup=" + h.target + since
	h.undo(exitcode.OK, "site"+from+until, "restored 1")
	h.wantObject("/site/page", "first")
	same(t, "an anonymous read", h.ask("", "GET /site/page", "").Status, http.StatusForbidden)

	h.must("s3", "PUT /cleared?policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::cleared/www/*"}}`)
	h.undo(exitcode.Failed, "cleared"+from, "restored 1", "www/draft: its folder or bucket is public now")
	same(t, "a read of the draft", h.ask("s3", "GET /cleared/www/draft", "").Status, http.StatusNotFound)

	h.must("s3", "PUT /gone", "")
	h.undo(exitcode.Refused, "gone"+from, "lacks a Deny")
	h.must("s3", "PUT /gone?policy", denyOutsiders("s3:GetObject", "gone"))
	h.undo(exitcode.OK, "gone"+from, "restored 1")
	h.expectDenied("gone")

	h.addKeyWithDeny("site")
	h.importsBucket(exitcode.Refused, "key guest has a Deny for bucket site", "site", at, "--as=other")
}
