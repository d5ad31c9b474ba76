package main

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

const (
	enableVersions  = `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`
	suspendVersions = `<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>`
	publicMail      = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mail/*"}]}`
)

// A fault handles a request in place of a host, or calls `pass` for the host's response.
type fault func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder)

// faultyProxy stands before a host, and records the requests.
type faultyProxy struct {
	url   string
	fault atomic.Pointer[fault]

	mu       sync.Mutex
	requests []string
}

func newFaultyProxy(h *host) *faultyProxy {
	p := &faultyProxy{}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(h.url, "http://")})
	forward.Transport, forward.ErrorHandler = &http.Transport{DisableKeepAlives: true, DisableCompression: true}, func(w http.ResponseWriter, _ *http.Request, _ error) {
		w.WriteHeader(http.StatusBadGateway)
	}
	p.url = strings.TrimPrefix(serverOf(h.t, func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		p.requests = append(p.requests, r.Method+" "+r.URL.RequestURI())
		p.mu.Unlock()
		f := p.fault.Load()
		if f == nil {
			forward.ServeHTTP(w, r)
			return
		}
		(*f)(w, r, func() *httptest.ResponseRecorder {
			recorded := httptest.NewRecorder()
			forward.ServeHTTP(recorded, r)
			return recorded
		})
	}), "--url=")
	return p
}

func relay(w http.ResponseWriter, recorded *httptest.ResponseRecorder) {
	maps.Copy(w.Header(), recorded.Header())
	w.WriteHeader(recorded.Code)
	_, _ = w.Write(recorded.Body.Bytes())
}

// on injects a fault into the requests that match a pattern, until the next call. An empty pattern removes it.
func (p *faultyProxy) on(pattern string, f fault) {
	if pattern == "" {
		p.fault.Store(nil)
		return
	}
	matches := regexp.MustCompile(pattern)
	p.fault.Store(new(fault(func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		if matches.MatchString(r.Method + " " + r.URL.RequestURI()) {
			f(w, r, pass)
		} else {
			relay(w, pass())
		}
	})))
}

// take returns the requests since the last call that match a pattern.
func (p *faultyProxy) take(pattern string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.requests
	p.requests = nil
	return slices.DeleteFunc(all, func(r string) bool { return !regexp.MustCompile(pattern).MatchString(r) })
}

func respondWith(status int, body string) fault {
	return func(w http.ResponseWriter, _ *http.Request, _ func() *httptest.ResponseRecorder) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// rewriting returns a fault that replaces a pattern in the bodies of responses.
func rewriting(pattern, replacement string) fault {
	return func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
		recorded := pass()
		recorded.Body = bytes.NewBuffer(regexp.MustCompile(pattern).ReplaceAll(recorded.Body.Bytes(), []byte(replacement)))
		recorded.Header().Set("Content-Length", fmt.Sprint(recorded.Body.Len()))
		relay(w, recorded)
	}
}

// migration is two clusters, each behind a proxy.
type migration struct {
	t              *testing.T
	from, to       *host
	source, target *faultyProxy
	dir            string
}

func startMigration(t *testing.T) *migration {
	t.Helper()
	start := func() *host { return hostOf(t, testcluster.Start(t, 1, testcluster.Options{}), 0) } // without a domain, paths can be public
	m := &migration{t: t, from: start(), to: start(), dir: t.TempDir()}
	for _, h := range []*host{m.from, m.to} {
		h.keys["s3"] = h.operate("key", "create", "--account="+h.account, "--api=s3", "--name=root", "--scopes=read,write,bypass")
	}
	m.source, m.target = newFaultyProxy(m.from), newFaultyProxy(m.to)
	return m
}

// try imports with the admin token, and returns the exit code, the report and the messages. Later arguments take precedence.
func (m *migration) try(args ...string) (code int, r transfer.Report, message string) {
	m.t.Helper()
	id, secret, _ := strings.Cut(m.from.keys["s3"], " ")
	var out, problems bytes.Buffer
	code = run(streams{in: strings.NewReader(""), out: &out, err: &problems}, append([]string{
		"bucket", "import", "--output=json", "--url=" + m.target.url, m.to.user[1], "--admin-token=" + m.to.token, "--version-ids-dir=" + m.dir,
		"--from=" + m.source.url, "--from-access-key=" + id, "--from-secret-file=" + fileWith(m.t, secret+"\r\n"),
	}, args...))
	if err := json.Unmarshal(out.Bytes(), &r); err != nil && out.Len() > 0 {
		m.t.Fatal(err)
	}
	return code, r, problems.String()
}

// run is try for an expected exit code. It returns the report's reasons and remarks together with the messages.
func (m *migration) run(want int, args ...string) (transfer.Report, string) {
	m.t.Helper()
	code, r, message := m.try(args...)
	message += fmt.Sprint(r.LeftOut, r.Remarks)
	if code != want {
		m.t.Fatalf("%q exits with %d, want %d: %.3000s", args, code, want, message)
	}
	return r, message
}

type listedS3Version struct {
	XMLName                            xml.Name
	Key, VersionId, LastModified, ETag string //nolint:revive // S3's names
}

func (h *host) versions(bucket string) []listedS3Version {
	h.t.Helper()
	var page struct {
		All []listedS3Version `xml:",any"`
	}
	if err := xml.Unmarshal([]byte(h.ask("s3", "GET /"+bucket+"?versions", "").Body), &page); err != nil {
		h.t.Fatal(err)
	}
	return slices.DeleteFunc(page.All, func(v listedS3Version) bool { return v.Key == "" })
}

// bucketState returns everything that S3 shows of a bucket, except version ids and owners.
func (h *host) bucketState(bucket string) (state []string) {
	h.t.Helper()
	for _, name := range []string{"versioning", "object-lock", "lifecycle", "cors", "policy", "tagging", "publicAccessBlock", "ownershipControls"} {
		if a := h.ask("s3", "GET /"+bucket+"?"+name, ""); a.Status == http.StatusOK {
			state = append(state, a.Body)
		}
	}
	for _, v := range h.versions(bucket) {
		path := "/" + bucket + "/" + s3utils.EncodePath(v.Key)
		state = append(state, fmt.Sprint(v.XMLName.Local, " ", v.Key, " ", v.VersionId == "null", " ", v.LastModified, " ", v.ETag))
		if v.XMLName.Local == "DeleteMarker" {
			continue
		}
		a := h.ask("s3", "GET "+path+"?versionId="+v.VersionId, "", "X-Amz-Checksum-Mode", "ENABLED", "Accept-Encoding", "identity")
		maps.DeleteFunc(a.Header, func(name string, _ []string) bool {
			return name == "Date" || name == "X-Node" || strings.HasSuffix(name, "-Id") || strings.Contains(name, "Ratelimit")
		})
		tags := regexp.MustCompile(`<Tag>.*?</Tag>`).FindAllString(h.ask("s3", "GET "+path+"?tagging&versionId="+v.VersionId, "").Body, -1)
		state = append(state, fmt.Sprintf("%.40q %d %v %v anonymous %d", a.Body, len(a.Body), a.Header, slices.Sorted(slices.Values(tags)), h.ask("", "HEAD "+path, "").Status))
	}
	return state
}

func (m *migration) requireEqual(buckets ...string) {
	m.t.Helper()
	for _, b := range buckets {
		same(m.t, "bucket "+b, m.to.bucketState(b), m.from.bucketState(b))
	}
}

// putInParts uploads an object in parts with these numbers. All but the last have a little more than 5 MiB.
func (h *host) putInParts(path string, numbers []int, header ...string) {
	h.t.Helper()
	id := regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(h.ask("s3", "POST "+path+"?uploads", "", header...).Body)[1]
	list := ""
	for i, n := range numbers {
		content := strings.Repeat(fmt.Sprint(n), 5<<20+n)
		if i == len(numbers)-1 {
			content = "the end of " + path
		}
		etag := h.ask("s3", fmt.Sprintf("PUT %s?partNumber=%d&uploadId=%s", path, n, id), content).Header.Get("Etag")
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", n, etag)
	}
	h.must("s3", "POST "+path+"?uploadId="+id, "<CompleteMultipartUpload>"+list+"</CompleteMultipartUpload>")
}

func TestBucketImportPreservesEverything(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.addBuckets()
	for _, step := range [][2]string{
		{"PUT /mail"},
		{"PUT /mail/a", "before versioning"},
		{"PUT /mail?versioning", enableVersions},
		{"PUT /mail/a", "1"},
		{"DELETE /mail/a"},
		{"PUT /mail/b", "1"},
		{"PUT /mail?versioning", suspendVersions},
		{"PUT /mail/b", "while suspended"},
		{"DELETE /mail/c"},
		{"PUT /mail?policy", publicMail},
		{"PUT /mail?tagging", `<Tagging><TagSet><Tag><Key>team</Key><Value>a</Value></Tag></TagSet></Tagging>`},
		{"PUT /mail?publicAccessBlock", `<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>`},
	} {
		m.from.must("s3", step[0], step[1])
	}
	m.from.must("s3", "PUT /mail/sum", "hello", "X-Amz-Checksum-Crc32", "NhCmhg==", "Content-Encoding", "gzip", "X-Amz-Meta-Name", "Zoë")
	m.from.putInParts("/kept/parts", []int{1, 3}, "X-Amz-Checksum-Algorithm", "SHA256", "X-Amz-Tagging", "a=b", "X-Amz-Object-Lock-Legal-Hold", "ON")
	m.from.putInParts("/mail/one-part", []int{1}, "X-Amz-Checksum-Algorithm", "CRC64NVME")
	m.source.take("")

	plan, _ := m.run(exitcode.OK, "--dry-run")
	same(t, "buckets after a dry run", m.to.ask("s3", "HEAD /mail", "").Status, http.StatusNotFound)
	first, message := m.run(exitcode.OK)
	same(t, "messages", message, "[] []")
	same(t, "the plan", first.Plan, plan.Plan)
	same(t, "copied, unchanged, left out", totals(first), [3]int{25, 0, 0})
	m.requireEqual("mail", "kept", "photos")
	same(t, "writes at the source", m.source.take(`^(PUT|POST|DELETE)`), []string{})

	second, _ := m.run(exitcode.OK)
	same(t, "the second run", totals(second), [3]int{0, 25, 0})
	same(t, "its requests for objects", len(m.source.take(`^\w+ /\w+/`)), 5) // for the permissions to read tags and locks
	m.requireEqual("mail")
	verified, _ := m.run(exitcode.OK, "--verify")
	same(t, "verified", totals(verified), [3]int{0, 25, 0})

	want, old := "", m.from.versions("kept")
	for i, v := range m.to.versions("kept") {
		want += fmt.Sprintf(`{"key":%q,"source_version_id":%q,"version_id":%q}`+"\n", v.Key, old[i].VersionId, v.VersionId)
	}
	mapping, err := os.ReadFile(filepath.Join(m.dir, "kept.jsonl"))
	same(t, "the version ids", fmt.Sprint(string(mapping), err), want+"<nil>")
	same(t, "temporary keys", strings.Contains(m.to.ask("hashbin", "GET /api/auth/credentials", "").Body, "Bucket import"), false)

	// Changes that a listing does not show.
	m.from.must("s3", "PUT /kept/parts?legal-hold", `<LegalHold><Status>OFF</Status></LegalHold>`)
	m.from.must("s3", "PUT /kept/doc?retention", `<Retention/>`, "X-Amz-Bypass-Governance-Retention", "true")
	m.from.must("s3", "PUT /kept/open?acl", "", "X-Amz-Acl", "private")
	m.from.must("s3", "DELETE /photos/a?tagging", "")
	verified, _ = m.run(exitcode.Failed, "--verify")
	same(t, "differences", len(verified.LeftOut), 4)
	updated, _ := m.run(exitcode.OK, "--delete")
	same(t, "updated", totals(updated), [3]int{4, 21, 0})
	m.requireEqual("kept", "photos")
}

func TestBucketImportDeletions(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	for _, key := range []string{"deleted", "hidden", "mine", "tagged", "stays"} {
		m.from.must("s3", "PUT /mail/"+key, "old")
	}
	m.run(exitcode.OK)
	for _, key := range []string{"deleted", "tagged"} {
		m.from.must("s3", "DELETE /mail/"+key, "")
	}
	m.from.must("s3", "PUT /mail/mine", "new")
	m.to.must("s3", "PUT /mail/mine", "written here")
	m.to.must("s3", "PUT /mail/only-here", "written here")
	m.to.must("s3", "PUT /mail/tagged?tagging", `<Tagging><TagSet><Tag><Key>keep</Key><Value></Value></Tag></TagSet></Tagging>`)
	m.source.on(`list-type`, rewriting(`<Contents><Key>hidden.*?</Contents>`, ""))
	before := m.to.bucketState("mail")

	_, message := m.run(exitcode.Failed)
	for _, want := range []string{"mail/mine conflict", "mail/tagged conflict", "keeps 2 versions that the source has deleted", "keeps 2 keys that clients have written"} {
		contains(t, message, want)
	}
	_, message = m.run(exitcode.Usage, "--delete")
	contains(t, message, "the source has deleted 2 versions with 6 B")
	same(t, "the bucket without a confirmation", m.to.bucketState("mail"), before)

	m.source.on(`^GET /mail/deleted`, respondWith(http.StatusNotFound, "<html>no route</html>"))
	m.run(exitcode.Failed, "--delete", "--yes")
	same(t, "the bucket after a proxy's 404", m.to.bucketState("mail"), before)

	m.source.on(`list-type`, rewriting(`<Contents><Key>hidden.*?</Contents>`, ""))
	_, message = m.run(exitcode.Failed, "--delete", "--yes")
	contains(t, message, "the source still serves it")
	after := slices.Concat(before[:1], before[3:]) // without the two lines of the first object
	same(t, "the bucket", m.to.bucketState("mail"), after)

	// Neither a locked version nor a whole bucket is deleted.
	m.from.must("s3", "PUT /locked", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	m.from.must("s3", "PUT /locked/a", "text", "X-Amz-Object-Lock-Mode", "GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date", time.Now().AddDate(0, 0, 1).UTC().Format(time.RFC3339))
	m.run(exitcode.OK, "locked")
	m.from.must("s3", "DELETE /locked/a?versionId="+m.from.versions("locked")[0].VersionId, "", "X-Amz-Bypass-Governance-Retention", "true")
	for _, mode := range []string{"--dry-run", "--yes"} {
		_, message = m.run(exitcode.Failed, "locked", "--delete", mode)
		contains(t, message, "never deletes a locked version")
	}
	m.from.must("s3", "DELETE /locked", "")
	_, message = m.run(exitcode.Failed, "--delete", "--yes")
	contains(t, message, "locked the source no longer lists it")
	same(t, "locked versions", len(m.to.versions("locked")), 1)

	// The server has started with an empty disk, and an application has created the bucket again.
	empty := startHost(t, 0)
	empty.must("s3", "PUT /mail", "")
	empty.must("s3", "PUT /mail/fresh", "new")
	m.from, m.source = empty, newFaultyProxy(empty)
	_, message = m.run(exitcode.Failed, "--delete", "--yes")
	contains(t, message, "not the bucket that was imported before")
	m.from, m.source = m.to, m.target
	_, message = m.run(exitcode.Failed, "--delete", "--yes")
	contains(t, message, "the source is this very bucket")
	same(t, "the bucket after wrong sources", m.to.bucketState("mail"), after)
}

func TestBucketImportExposesNothing(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	isPublic := func(key string) bool { return m.to.ask("", "GET /mail/"+key, "").Status == http.StatusOK }
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/a", "text")
	m.from.must("s3", "PUT /mail/by-acl", "text", "X-Amz-Acl", "public-read")
	m.from.must("s3", "PUT /mail?policy", publicMail)
	m.from.must("s3", "PUT /mail?lifecycle", expireAll)

	m.to.must("s3", "PUT /mail", "", "X-Amz-Acl", "public-read")
	_, message := m.run(exitcode.Failed)
	contains(t, message, "it exists in ringbin with its own acl")
	m.to.must("s3", "DELETE /mail", "")

	m.source.on(`\?policy`, rewriting(`\}\]`, `},{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mail/a"}]`))
	for _, mode := range []string{"--dry-run", "--dry-run=false"} {
		_, message = m.run(exitcode.Failed, mode)
		contains(t, message, "a Deny does not apply to the bucket's own account")
	}
	same(t, "public under a Deny", []bool{isPublic("a"), isPublic("by-acl")}, []bool{false, true})
	same(t, "a public ACL beside a Deny", strings.Contains(m.to.ask("s3", "GET /mail/by-acl?acl", "").Body, "AllUsers"), false)

	m.source.on(`.`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) { // like an Amazon account that blocks public access
		recorded := pass()
		if recorded.Header().Del("X-Ringbin-Effective-Access"); r.Header.Get("Authorization") == "" {
			recorded.Code = http.StatusForbidden
		}
		relay(w, recorded)
	})
	_, message = m.run(exitcode.Failed)
	contains(t, message, "an anonymous request that the policy allows failed")
	same(t, "public despite the source's refusal", isPublic("a"), false)

	m.source.on("", nil)
	m.run(exitcode.OK)
	same(t, "public", isPublic("a"), true)

	// The source's bucket becomes private, gets a secret, and keeps it for longer.
	m.from.must("s3", "DELETE /mail?policy", "")
	m.from.must("s3", "PUT /mail?lifecycle", strings.Replace(expireAll, ">1<", ">30<", 1))
	m.from.must("s3", "PUT /mail/secret", "text")
	m.from.must("s3", "PUT /mail/unreadable", "text")
	m.source.on(`^GET /mail/unreadable$`, respondWith(http.StatusInternalServerError, ""))
	m.target.on(`^PUT /mail/secret`, func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
		recorded := pass()
		same(t, "the secret is public", isPublic("secret"), false)
		relay(w, recorded)
	})
	_, message = m.run(exitcode.Failed)
	contains(t, message, "lifecycle: not applied until all objects are imported")
	same(t, "rules of an incomplete bucket", m.to.ask("s3", "GET /mail?lifecycle", "").Status, http.StatusNotFound)
	m.source.on("", nil)
	m.run(exitcode.OK)
	contains(t, m.to.ask("s3", "GET /mail?lifecycle", "").Body, ">30<")

	// The owner's changes in ringbin stay, and the source's do not reach the objects that clients have written there.
	m.to.must("s3", "DELETE /mail?lifecycle", "")
	m.to.must("s3", "PUT /mail/mine", "text")
	m.from.must("s3", "PUT /mail?policy", publicMail)
	_, message = m.run(exitcode.Failed)
	contains(t, message, "keeps the lifecycle setting that it got in ringbin")
	contains(t, message, "policy: not applied, because it would also affect the objects that clients have written")
	same(t, "a client's object is public", isPublic("mine"), false)
}

// TestBucketImportFollowsPublicAccess changes the source's public access between runs.
func TestBucketImportFollowsPublicAccess(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	public := func() (keys []string) {
		for _, v := range m.to.versions("mail") {
			if m.to.ask("", "GET /mail/"+v.Key, "").Status == http.StatusOK {
				keys = append(keys, v.Key)
			}
		}
		return keys
	}
	m.from.must("s3", "PUT /mail", "")
	for key, acl := range map[string]string{"deleted": "", "inherits": "", "private": "private", "public": "public-read"} {
		m.from.must("s3", "PUT /mail/"+key, "text", "X-Amz-Acl", acl)
	}
	m.run(exitcode.OK)
	m.source.on(`\?policy`, respondWith(http.StatusOK, strings.Replace(publicMail, "Allow", "Deny", 1)))
	m.run(exitcode.Failed)
	same(t, "public after a Deny", public(), []string(nil))
	m.source.on("", nil)

	m.from.must("s3", "DELETE /mail/deleted", "")
	m.from.must("s3", "PUT /mail?acl", "", "X-Amz-Acl", "public-read")
	_, message := m.run(exitcode.Failed)
	contains(t, message, `it would publish an earlier state of "deleted"`)
	same(t, "a deleted object is public", slices.Contains(public(), "deleted"), false)
	m.run(exitcode.OK, "--delete", "--yes")
	same(t, "public in a public bucket", public(), []string{"inherits"}) // the Deny has left the other with a private ACL
	m.run(exitcode.OK, "--compare-tags-and-locks")
	same(t, "public after a comparison", public(), []string{"inherits", "public"})

	// The owner edits an imported policy, and the source then becomes private.
	m.from.must("s3", "PUT /mail?policy", publicMail)
	m.run(exitcode.OK)
	m.to.must("s3", "PUT /mail?policy", strings.Replace(publicMail, "s3:GetObject", "s3:Get*", 1))
	m.run(exitcode.OK)
	m.from.must("s3", "DELETE /mail?policy", "")
	m.from.must("s3", "PUT /mail/secret", "text", "X-Amz-Acl", "private")
	_, message = m.run(exitcode.Failed)
	contains(t, message, "with its own policy")
	same(t, "the secret is public", slices.Contains(public(), "secret"), false)
}

// TestBucketImportOfUnenforcedRules has a source that keeps its objects long after their expiry.
func TestBucketImportOfUnenforcedRules(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail?lifecycle", expireAll)
	m.from.must("s3", "PUT /mail/a", "text")
	m.run(exitcode.OK)
	m.source.on(`list-type`, rewriting(`<LastModified>\d+`, "<LastModified>2020"))
	_, message := m.run(exitcode.Failed)
	contains(t, message, "the source does not enforce it")
	same(t, "the object", m.to.ask("s3", "GET /mail/a", "").Body, "text")
	same(t, "its time", m.to.versions("mail")[0].LastModified[:4], "2020")
}

func TestBucketImportChecksFirst(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	m.from.must("s3", "PUT /mail/a", strings.Repeat("a", 5000))
	m.from.must("s3", "PUT /mail/locked", "text", "X-Amz-Object-Lock-Mode", "GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date", time.Now().AddDate(0, 0, 9).UTC().Format(time.RFC3339))
	for _, test := range []struct {
		code int
		want string
		args []string
	}{
		{exitcode.Usage, "must begin with http", []string{"--from=minio:9000"}},
		{exitcode.Usage, "name buckets as operands", []string{"--from=" + m.source.url + "/mail"}},
		{exitcode.Usage, "whole buckets", []string{"mail/2026"}},
		{exitcode.Usage, "with a unit", []string{"--bandwidth=50"}},
		{exitcode.Usage, "not that of its web console", []string{"--from=" + strings.TrimPrefix(serverOf(t, func(http.ResponseWriter, *http.Request) {}), "--url=")}},
		{exitcode.Usage, "version-ids-dir: ", []string{"--version-ids-dir=" + fileWith(t, "")}},
		{exitcode.Denied, "Check --from-access-key", []string{"--from-secret-file=" + fileWith(t, "wrong-secret"), "mail"}},
		{exitcode.Denied, "the admin token", []string{"--admin-token=wrong"}},
		{exitcode.NotFound, "the source has no bucket mial", []string{"mail", "mial"}},
	} {
		_, message := m.run(test.code, test.args...)
		contains(t, message, test.want)
	}
	m.source.on(`\?retention`, respondWith(http.StatusForbidden, ""))
	_, message := m.run(exitcode.Failed)
	contains(t, message, "the retention of its objects would be lost")
	m.source.on("", nil)

	m.to.operate("settings", "set", "s3.lock_days=5")
	m.to.operate("account", "quota", m.to.account, "--set=4KiB")
	_, message = m.run(exitcode.Refused, "--dry-run")
	contains(t, message, "s3.lock_days")
	_, message = m.run(exitcode.Refused)
	contains(t, message, "ringbin account quota")
	same(t, "the bucket", m.to.ask("s3", "HEAD /mail", "").Status, http.StatusNotFound)

	// A second run of the same command stops the first.
	m.to.operate("account", "quota", m.to.account, "--set=1GiB")
	m.source.on(`\?max-keys`, func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
		m.source.on("", nil)
		m.try("--dry-run")
		relay(w, pass())
	})
	_, message = m.run(exitcode.Denied, "--dry-run")
	contains(t, message, "the same command was started again")

	// Only the operator can backdate objects.
	same(t, "a key with backdate", m.to.ask("hashbin", "POST /api/auth/s3keys", `{"name":"x","scopes":["write","backdate"]}`, "Content-Type", "application/json").Status, http.StatusBadRequest)
	_, message = m.run(exitcode.Failed, "--admin-token=")
	contains(t, message, "copies get a new Last-Modified")
	same(t, "versions", len(m.to.versions("mail")), 1)
	same(t, "the same time", m.to.versions("mail")[0].LastModified == m.from.versions("mail")[0].LastModified, false)
}

func TestBucketImportVerifiesContent(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/small", "the end")
	m.from.must("s3", "PUT /mail/large", strings.Repeat("x", 7<<20)+"the end")
	m.from.putInParts("/mail/parts", []int{1, 2})
	m.to.operate("settings", "set", "max_upload_bytes=6MiB")
	m.source.on(`^GET /mail/`, rewriting("the end", "the END"))
	report, message := m.run(exitcode.Failed)
	same(t, "damaged objects", strings.Count(message, "do not match its ETag"), 3)
	same(t, "totals", totals(report), [3]int{1, 0, 3})
	same(t, "uploads", strings.Contains(m.to.ask("s3", "GET /mail?uploads", "").Body, "<Upload>"), false)

	// A run that ends during an object keeps its parts for the next one, unless the object's tags have changed by then.
	m.source.on("", nil)
	m.target.on(`^POST /mail/parts\?uploadId`, respondWith(http.StatusPaymentRequired, ""))
	m.run(exitcode.Refused)
	m.from.must("s3", "PUT /mail/parts?tagging", `<Tagging><TagSet><Tag><Key>late</Key><Value></Value></Tag></TagSet></Tagging>`)
	m.run(exitcode.Refused)
	m.target.on("", nil)
	m.source.take("")
	m.run(exitcode.OK)
	same(t, "parts that were copied again", m.source.take("partNumber"), []string{})
	same(t, "uploads", strings.Contains(m.to.ask("s3", "GET /mail?uploads", "").Body, "<Upload>"), false)
	_, message = m.run(exitcode.OK, "--verify")
	contains(t, message, `1 version, such as "large": with another ETag`)

	m.source.on(`^GET /mail/large$`, rewriting("the end", "the END"))
	_, message = m.run(exitcode.Failed, "--verify")
	contains(t, message, "mail/large the bytes differ")

	// A source that does not serve parts.
	m.to.must("s3", "DELETE /mail/parts", "")
	m.source.on(`partNumber`, respondWith(http.StatusNotImplemented, ""))
	_, message = m.run(exitcode.OK)
	contains(t, message, "checked only by their size")
	same(t, "its ETag", m.to.versions("mail")[1].ETag, m.from.versions("mail")[1].ETag)
	m.run(exitcode.OK, "--verify")
}

// TestBucketImportSurvivesFaults imports while a client changes the source, both sides fail at random, and runs are cut off.
func TestBucketImportSurvivesFaults(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	m, random := startMigration(t), testenv.Rand(t)
	var mu sync.Mutex
	pick := func(n int) int {
		mu.Lock()
		defer mu.Unlock()
		return random.IntN(n)
	}
	buckets := []string{"plain", "versioned"}
	for _, b := range buckets {
		m.from.must("s3", "PUT /"+b, "")
	}
	var writer sync.Mutex
	write := func() {
		writer.Lock()
		defer writer.Unlock()
		bucket := buckets[pick(2)]
		path := fmt.Sprintf("/%s/k%d", bucket, pick(6))
		switch all, n := m.from.versions(bucket), pick(20); {
		case n < 11:
			m.from.must("s3", "PUT "+path, strings.Repeat(fmt.Sprint(pick(1000), " "), []int{0, 30, 100_000}[pick(3)]))
		case n < 12:
			m.from.putInParts(path, []int{1})
		case n < 15:
			m.from.must("s3", "DELETE "+path, "")
		case n < 18 && len(all) > 0:
			v := all[pick(len(all))]
			m.from.must("s3", "DELETE /"+bucket+"/"+v.Key+"?versionId="+v.VersionId, "")
		default:
			m.from.must("s3", "PUT /versioned?versioning", []string{enableVersions, enableVersions, suspendVersions}[pick(3)])
		}
	}
	var left atomic.Int64 // requests to ringbin until the run is cut off
	flaky := func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		switch pick(40) {
		case 0:
			respondWith([]int{500, 502, 503, 429}[pick(4)], "")(w, r, pass)
		case 1: // the request is carried out, but its response breaks off
			recorded := pass()
			if recorded.Body.Truncate(recorded.Body.Len() / 2); recorded.Body.Len() > 0 {
				relay(w, recorded)
				_ = http.NewResponseController(w).Flush()
			}
			panic(http.ErrAbortHandler)
		default:
			relay(w, pass())
		}
	}
	m.source.on(`^\w+ /\w+(/|\?.*encoding)`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		if pick(3) == 0 {
			write()
		}
		flaky(w, r, pass)
	})
	m.target.on(`^(PUT|POST|DELETE) /(plain|versioned)`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		if left.Add(-1) >= 0 {
			flaky(w, r, pass)
			return
		}
		if pick(2) == 0 {
			pass()
		}
		w.WriteHeader(http.StatusUnauthorized)
	})
	for round := range 25 {
		for range 6 {
			write()
		}
		left.Store(int64(pick(4 + round)))
		_, report, _ := m.try([]string{"--delete", "--delete=false"}[pick(2)], "--yes")
		if text := fmt.Sprint(report.LeftOut); strings.Contains(text, "conflict") {
			t.Fatalf("round %d: %s", round, text)
		}
	}
	m.source.on("", nil)
	m.target.on("", nil)
	writer.Lock() // a request of the last run may still be writing
	defer writer.Unlock()
	m.run(exitcode.OK, "--delete", "--yes")
	m.requireEqual(buckets...)
}
