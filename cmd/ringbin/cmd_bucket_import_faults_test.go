package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/api/s3"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// unavailable responds as S3 does for lost content, and without a quorum.
var unavailable = respondWith(http.StatusServiceUnavailable, "<Error><Code>ServiceUnavailable</Code><Message>Try again</Message></Error>")

func TestTransfersListUnreadableObjects(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	for _, key := range []string{"cut", "good", "lost"} {
		m.from.must("s3", "PUT /mail/"+key, long(key))
	}
	m.run(exitcode.OK)
	m.target.on(`^GET /mail/(cut|lost)\?versionId`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		if r.URL.Path == "/mail/lost" || r.Header.Get("Range") != "" { // "cut" has lost only its later part
			unavailable(w, r, pass)
			return
		}
		recorded := pass()
		recorded.Body.Truncate(5)
		relay(w, recorded)
	})
	// With this timeout, the test ends in time only if the commands do not wait for it.
	report, message := m.run(exitcode.Failed, "--verify", "--timeout=1h")
	same(t, "copied, equal, different", totals(report), [3]int{0, 2, 2})
	expectParts(t, message, "mail/cut ringbin cannot read it: the download was interrupted", "mail/lost ringbin cannot read it: Try again", "delete the key")
	report, _ = runTransfer(t, exitcode.Failed, []string{"--url=" + m.target.url, m.to.user[1]}, "export", t.TempDir(), "--timeout=1h")
	same(t, "exported, unchanged, left out", totals(report), [3]int{2, 0, 2})

	m.target.on(`^GET /mail(/|\?max-keys=1$)`, unavailable)
	report, _ = m.run(exitcode.Unavailable, "--verify", "--timeout=2s")
	same(t, "objects that an outage makes look lost", len(report.LeftOut), 0)
}

// TestBucketImportRepairsLostContent loses three of six shards, and follows the advice of --verify.
func TestBucketImportRepairsLostContent(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	c := testcluster.Start(t, 3, testcluster.Options{
		Drives:    func(int) []int64 { return []int64{1 << 30, 1 << 30} },
		Configure: func(_ int, c *node.Config) { c.DriveCheckEvery = time.Hour },
	})
	m := &migration{t: t, from: hostOf(t, testcluster.Start(t, 1, testcluster.Options{}), 0), to: hostOf(t, c, 0), dir: t.TempDir()}
	m.source, m.target = newFaultyProxy(m.from), newFaultyProxy(m.to)
	content, _ := io.ReadAll(io.LimitReader(rand.NewChaCha8([32]byte{}), storage.CodedMin)) // never fails
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/a", string(content))
	m.run(exitcode.OK)
	c.Code(storage.Scheme42)
	lost := c.Shards(storage.SumCID(content))[1:4]
	for i := range 3 {
		c.CorruptDrive(i, 0, lost...)
		c.CorruptDrive(i, 1, lost...)
	}
	_, message := m.run(exitcode.Failed, "--verify")
	expectParts(t, message, "mail/a ringbin cannot read it", "delete the key with all its versions in ringbin, and import it again")
	m.to.must("s3", "DELETE /mail/a", "")
	m.run(exitcode.OK)
	m.run(exitcode.OK, "--verify")
}

// TestBucketImportTakesNoProxy404ForAnUnsetSetting lets a proxy answer for a setting or the record of an imported bucket.
func TestBucketImportTakesNoProxy404ForAnUnsetSetting(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail?tagging", "<Tagging><TagSet><Tag><Key>team</Key><Value>post</Value></Tag></TagSet></Tagging>")
	m.run(exitcode.OK)
	for _, test := range []struct {
		proxy           *faultyProxy
		resource, named string
	}{
		{m.source, "versioning", "its versioning configuration"},
		{m.source, "object-lock", "its object-lock configuration"},
		{m.source, "tagging", "tagging: it cannot be read"},
		{m.source, "encryption", "encryption: it cannot be read"},
		{m.target, "cors", "its cors configuration"},
		{m.target, s3.ImportResource, "its record of earlier imports"},
	} {
		test.proxy.on(`^GET /mail/?\?`+test.resource, respondWith(http.StatusNotFound, "404 page not found"))
		_, message := m.run(exitcode.Failed)
		test.proxy.on("", nil)
		contains(t, message, test.named)
		same(t, test.resource+": the tags", m.to.ask("s3", "GET /mail?tagging", "").Status, http.StatusOK)
		m.run(exitcode.OK)
	}
	m.source.on(`\?(cors|lifecycle)`, respondWith(http.StatusNotFound, "")) // as Garage reports that they are unset
	m.run(exitcode.OK)
}

// TestBucketImportOfAnUnreadableACL has objects that are public only through their bucket's ACL. With an ACL of their own,
// they would stay public after the bucket has become private.
func TestBucketImportOfAnUnreadableACL(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/inherits", "text")
	for _, status := range []int{http.StatusForbidden, http.StatusNotFound} {
		m.from.must("s3", "PUT /mail?acl", "", "X-Amz-Acl", "public-read")
		m.run(exitcode.OK)
		same(t, "in a public bucket", m.to.ask("", "GET /mail/inherits", "").Status, http.StatusOK)

		added := fmt.Sprint("/mail/added-", status)
		m.from.must("s3", "PUT "+added, "text")
		m.source.on(`^GET /mail/?\?acl`, respondWith(status, ""))
		m.run(exitcode.Failed)
		m.source.on("", nil)
		m.from.must("s3", "PUT /mail?acl", "", "X-Amz-Acl", "private")
		m.run(exitcode.OK)
		for _, path := range []string{"/mail/inherits", added} {
			same(t, path+" in a private bucket", m.to.ask("", "GET "+path, "").Status, http.StatusForbidden)
		}
		m.run(exitcode.OK, "--verify")
	}
}

// TestBucketImportAfterAnInterruptedRestriction ends a run after it has made one object private and before the other, and
// then lets the restriction either stay or go.
func TestBucketImportAfterAnInterruptedRestriction(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	for _, key := range []string{"a", "b"} {
		m.from.must("s3", "PUT /mail/"+key, "text", "X-Amz-Acl", "public-read")
	}
	public := func() []bool {
		return []bool{m.to.ask("", "GET /mail/a", "").Status == http.StatusOK, m.to.ask("", "GET /mail/b", "").Status == http.StatusOK}
	}
	m.run(exitcode.OK)
	for _, stays := range []bool{false, true} {
		m.source.on(`^GET /mail/?\?acl`, respondWith(http.StatusNotFound, ""))
		// As if it were killed, the run writes nothing more, not even its record.
		var dead atomic.Bool
		m.target.on(`^PUT`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
			if r.URL.Path == "/mail/b" || dead.Load() {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			dead.Store(r.URL.Path == "/mail/a")
			relay(w, pass())
		})
		m.run(exitcode.Failed)
		m.target.on("", nil)
		same(t, "public after the interruption", public(), []bool{false, true})
		if stays {
			m.run(exitcode.Failed)
			same(t, "public under the restriction", public(), []bool{false, false})
		}
		m.source.on("", nil)
		m.run(exitcode.OK)
		same(t, "public without the restriction", public(), []bool{true, true})
	}
	m.source.take("")
	m.run(exitcode.OK)
	same(t, "comparisons in a further run", len(m.source.take(`^HEAD /mail/`)), 0)
}

// TestBucketImportNeedsTheACLsOfAPublicBucket lets a proxy claim that a ringbin source has no ACLs for objects.
func TestBucketImportNeedsTheACLsOfAPublicBucket(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/old", "text", "X-Amz-Acl", "private")
	m.run(exitcode.OK)
	m.from.must("s3", "PUT /mail?acl", "", "X-Amz-Acl", "public-read")
	m.from.must("s3", "PUT /mail/new", "text", "X-Amz-Acl", "private")
	m.source.on(`^GET /mail/\w+\?acl`, respondWith(http.StatusNotImplemented, ""))
	for _, want := range []int{exitcode.Failed, exitcode.OK} {
		m.run(want)
		m.source.on("", nil)
		for _, key := range []string{"old", "new"} {
			same(t, key+" is public", m.to.ask("", "GET /mail/"+key, "").Status == http.StatusOK, false)
		}
	}
	m.run(exitcode.OK, "--verify")
}

// TestBucketImportSharesItsDirectory lets another import end, and clean up the directory for version ids, during this one.
func TestBucketImportSharesItsDirectory(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	for _, bucket := range []string{"/mail", "/other"} {
		m.from.must("s3", "PUT "+bucket, "")
		m.from.must("s3", "PUT "+bucket+"?versioning", enableVersions)
		m.from.must("s3", "PUT "+bucket+"/a", "text")
	}
	m.target.on(`^PUT /mail/a`, func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
		if code, _, message := m.try("other"); code != exitcode.OK {
			t.Errorf("the other import: exit status %d: %s", code, message)
		}
		relay(w, pass())
	})
	m.run(exitcode.OK, "mail")
	files, _ := filepath.Glob(filepath.Join(m.dir, "*"))
	same(t, "the files", files, []string{filepath.Join(m.dir, "mail.jsonl"), filepath.Join(m.dir, "other.jsonl")})
}

// TestBucketImportOfARefusedSetting lets ringbin refuse a new setting, which the source then removes again.
// The next run must remove what the import has set, and keep what the owner has set.
func TestBucketImportOfARefusedSetting(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	tag := func(h *host, bucket, value string) {
		h.must("s3", "PUT /"+bucket+"?tagging", "<Tagging><TagSet><Tag><Key>team</Key><Value>"+value+"</Value></Tag></TagSet></Tagging>")
	}
	passOn := func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) { relay(w, pass()) }
	loseResponse := func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
		pass()
		w.WriteHeader(http.StatusBadGateway)
	}
	loseRequest, refuse := respondWith(http.StatusBadGateway, ""), respondWith(http.StatusForbidden, "")
	for _, test := range []struct {
		bucket      string
		first, read fault // of the first write, and of the reads after it; later writes are refused
		code        int
		ownerSets   bool
	}{
		{"applied", loseResponse, passOn, exitcode.OK, false},
		{"applied-then-replaced", loseResponse, passOn, exitcode.OK, true},
		{"applied-unreadable", loseResponse, refuse, exitcode.OK, false}, // the record says that it was applied
		{"applied-proxy-404", loseResponse, respondWith(http.StatusNotFound, "<html>Not Found</html>"), exitcode.OK, false},
		{"applied-bucket-404", loseResponse, respondWith(http.StatusNotFound, "<Error><Code>NoSuchBucket</Code></Error>"), exitcode.OK, false},
		{"refused", refuse, passOn, exitcode.Failed, true},
		{"refused-unreadable", refuse, refuse, exitcode.Failed, true},
		{"retry-refused", loseRequest, passOn, exitcode.Failed, true},
	} {
		m.from.must("s3", "PUT /"+test.bucket, "")
		tag(m.from, test.bucket, "source")
		var tried atomic.Bool
		m.target.on(`\?tagging`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
			switch {
			case r.Method == http.MethodGet:
				test.read(w, r, pass)
			case tried.Swap(true):
				refuse(w, r, pass)
			default:
				test.first(w, r, pass)
			}
		})
		code, _, _ := m.try(test.bucket)
		same(t, test.bucket+": exit status", code, test.code)
		m.target.on("", nil)

		if test.ownerSets {
			tag(m.to, test.bucket, "own")
		}
		m.from.must("s3", "DELETE /"+test.bucket+"?tagging", "")
		m.try(test.bucket)
		tags := m.to.ask("s3", "GET /"+test.bucket+"?tagging", "").Body
		same(t, test.bucket+": has the source's tag, the owner's", [2]bool{strings.Contains(tags, ">source<"), strings.Contains(tags, ">own<")}, [2]bool{false, test.ownerSets})
	}
}

func TestBucketImportIntoADeletedAccount(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/a", "text")
	m.source.on(`^GET /mail/a$`, func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
		m.source.on("", nil)
		failing(append([]string{"account", "delete", m.to.account, "--yes"}, m.to.asOperator...)...)
		relay(w, pass())
	})
	_, message := m.run(exitcode.Denied)
	contains(t, message, "the account was disabled or deleted during the import")
	if strings.Contains(message, "started again") || strings.Contains(message, "still valid") {
		t.Error(message)
	}
}

func TestImportRemarksOnETagsAndRetention(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	from.must("s3", "PUT /locked", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	until := time.Now().Add(10 * time.Second).UTC().Truncate(time.Second) // the upload must precede it, also on a busy machine
	from.must("s3", "PUT /locked/a", "text", "X-Amz-Object-Lock-Mode", "COMPLIANCE", "X-Amz-Object-Lock-Retain-Until-Date", until.Format(time.RFC3339))
	from.must("s3", "PUT /parts", "")
	from.putInParts("/parts/a", []int{1, 2})
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	asReleased := regexp.MustCompile(`,"part_sizes":\[.*?\]`).ReplaceAllString(tree(t, dir)["items.jsonl"], "")
	if err := os.WriteFile(filepath.Join(dir, "items.jsonl"), []byte(asReleased), 0o600); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Until(until))
	for _, args := range [][]string{{"--dry-run"}, nil} {
		r, _ := to.imports(exitcode.OK, dir, args...)
		remarks := fmt.Sprint(r.Remarks)
		expectParts(t, remarks, `bucket parts: 1 version, such as "a": with another ETag`, `bucket locked: 1 version, such as "a": without their retention`)
		same(t, "remarks on objects", strings.Count(remarks, "such as"), 2)
	}
	again, _ := to.imports(exitcode.OK, dir)
	same(t, "a second import", totals(again), [3]int{0, 4, 0})
}
