package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

const (
	expireAll = `<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>`
	blockAll  = `<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>true</IgnorePublicAcls>` +
		`<BlockPublicPolicy>true</BlockPublicPolicy><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>`
)

// TestImportLeavesExistingItems: an import and its dry run change nothing about what exists, and report the differences.
func TestImportLeavesExistingItems(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 100), startHost(t, 100), t.TempDir()
	from.must("s3", "PUT /shared", "", "X-Amz-Acl", "public-read")
	from.must("s3", "PUT /shared?lifecycle", expireAll)
	from.must("s3", "PUT /shared?versioning", `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`)
	from.must("s3", "PUT /shared/logo", "first")
	from.must("s3", "PUT /shared/logo", "second")
	from.must("hashbin", "POST /api/content?retention_months=12&filename=kept", long("kept"))
	from.putFile("lost", long("lost"))
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	if err := os.Remove(filepath.Join(dir, "files", "lost")); err != nil {
		t.Fatal(err)
	}
	to.must("s3", "PUT /shared", "")
	to.must("s3", "PUT /shared/passport", "private")
	to.must("hashbin", "POST /api/content?retention_months=1&filename=kept", long("kept"))

	for _, mode := range []string{"--dry-run", "--dry-run=false"} {
		report, _ := to.imports(exitcode.Failed, dir, mode)
		for _, want := range []string{"setting acl: not applied", "setting lifecycle: not applied", "files/lost", "the account's copy expires on"} {
			contains(t, fmt.Sprint(report.LeftOut), want)
		}
	}
	same(t, "an anonymous read", to.ask("", "GET /shared/passport", "").Status == http.StatusOK, false)
	same(t, "expiry", to.ask("s3", "HEAD /shared/passport", "").Header.Get("X-Amz-Expiration"), "")
	same(t, "versioning", strings.Contains(to.ask("s3", "GET /shared?versioning", "").Body, "Enabled"), false)
	same(t, "the imported object", to.ask("s3", "GET /shared/logo", "").Body, "second")
}

// TestImportOverBreakingLink: a large file resumes, and each file keeps its type and is charged once.
func TestImportOverBreakingLink(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 100), startHost(t, 100), t.TempDir()
	files := map[string]string{"small": long("small"), "large": strings.Repeat("0123456789abcdef", 20<<16)}
	for name, content := range files {
		from.must("hashbin", "POST /api/content?retention_months=2&filename="+name, content, "Content-Type", "text/csv; charset=utf-8")
	}
	runTransfer(t, exitcode.OK, from.user, "export", dir)

	const breakAfter = 8 << 20
	link := newFaultyProxy(to)
	link.on(".", func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		if r.ContentLength <= breakAfter {
			relay(w, pass())
			return
		}
		r.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, breakAfter), iotest.ErrReader(io.ErrUnexpectedEOF)))
		pass()
		panic(http.ErrAbortHandler)
	})
	report, _ := runTransfer(t, exitcode.OK, []string{"--url=" + link.url, to.user[1]}, "import", dir)

	same(t, "the reported cost", report.CostCents, int64(2))
	same(t, "the balance", ringbin(t, "", append([]string{"balance"}, to.user...)...), "$0.98")
	for name, content := range files {
		got := to.ask("", "GET /"+storage.SumCID([]byte(content)).String(), "")
		same(t, "the content of "+name, got.Body == content, true)
		contains(t, ringbin(t, "", append([]string{"stat", name}, to.user...)...), "text/csv; charset=utf-8")
	}
}

// TestInterruptedImport: a blocked bucket is never public, and a resumed import still applies the settings.
func TestInterruptedImport(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	from.must("s3", "PUT /blocked", "")
	from.must("s3", "PUT /blocked/a", "text", "X-Amz-Acl", "public-read")
	from.must("s3", "PUT /blocked?lifecycle", expireAll)
	from.must("s3", "PUT /blocked?publicAccessBlock", blockAll)
	runTransfer(t, exitcode.OK, from.user, "export", dir)

	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(to.url, "http://")})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	failsLate := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.URL.Query().Has("lifecycle") {
			w.WriteHeader(http.StatusPaymentRequired)
			return
		}
		proxy.ServeHTTP(w, r)
	})
	runTransfer(t, exitcode.Refused, []string{failsLate, to.user[1]}, "import", dir)
	same(t, "the object", to.ask("s3", "GET /blocked/a", "").Body, "text")
	same(t, "an anonymous read", to.ask("", "GET /blocked/a", "").Status == http.StatusOK, false)
	contains(t, to.ask("s3", "GET /blocked?publicAccessBlock", "").Body, ">true<")

	to.imports(exitcode.OK, dir)
	contains(t, to.ask("s3", "GET /blocked?lifecycle", "").Body, "<Days>1</Days>")
	same(t, "tags", to.ask("s3", "GET /blocked?tagging", "").Status, http.StatusNotFound)

	// A finished import does not restore a setting that the owner has removed since.
	to.must("s3", "DELETE /blocked?lifecycle", "")
	to.imports(exitcode.Failed, dir)
	same(t, "lifecycle rules", to.ask("s3", "GET /blocked?lifecycle", "").Status, http.StatusNotFound)
}

// TestImportKeepsBucketConfiguration: filters, a partial block and the ownership control survive an export and an import.
func TestImportKeepsBucketConfiguration(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	const sizeHeader = "X-Amz-Transition-Default-Minimum-Object-Size"
	for _, path := range []string{"/site", "/owned", "/dated"} {
		from.must("s3", "PUT "+path, "")
		from.must("s3", "PUT "+path+"/a", "text", "X-Amz-Acl", "public-read", "X-Amz-Tagging", "tmp=yes")
	}
	from.must("s3", "PUT /site?lifecycle", `<LifecycleConfiguration><Rule><ID>tmp</ID><Filter><And><Tag><Key>tmp</Key><Value>yes</Value></Tag>`+
		`<ObjectSizeGreaterThan>0</ObjectSizeGreaterThan></And></Filter><Status>Enabled</Status><Expiration><Date>2999-01-01T00:00:00Z</Date></Expiration>`+
		`<NoncurrentVersionExpiration><NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>`,
		sizeHeader, "varies_by_storage_class")
	from.must("s3", "PUT /site/b", "text")
	from.must("s3", "PUT /site?policy", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::site/b"}]}`)
	from.must("s3", "PUT /site?publicAccessBlock", `<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>`+
		`<BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>`)
	from.must("s3", "PUT /owned?ownershipControls", `<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>`)
	from.must("s3", "PUT /dated?lifecycle", strings.Replace(expireAll, "<Days>1</Days>", "<Date>2020-01-01T00:00:00Z</Date>", 1))
	from.must("s3", "PUT /dated/b", "text")
	runTransfer(t, exitcode.OK, from.user, "export", dir)

	report, _ := to.imports(exitcode.Failed, dir)
	contains(t, fmt.Sprint(report.LeftOut), "date has passed")
	same(t, "left out", len(report.LeftOut), 1)
	for _, path := range []string{"/site?lifecycle", "/site?publicAccessBlock", "/owned?ownershipControls", "/dated/b"} {
		same(t, path, to.ask("s3", "GET "+path, "").Body, from.ask("s3", "GET "+path, "").Body)
	}
	same(t, "the header", to.ask("s3", "GET /site?lifecycle", "").Header.Get(sizeHeader), "varies_by_storage_class")
	contains(t, to.ask("s3", "HEAD /site/a", "").Header.Get("X-Amz-Expiration"), "2999")
	same(t, "an ACL that was in effect", to.ask("", "GET /site/a", "").Status, http.StatusOK)
	same(t, "a policy that was in effect", to.ask("", "GET /site/b", "").Status, http.StatusOK)
	same(t, "an ACL that was disabled", to.ask("", "GET /owned/a", "").Status == http.StatusOK, false)

	var shown strings.Builder
	run(streams{in: strings.NewReader(""), out: &shown, err: &shown}, append([]string{"bucket", "show", "site"}, to.user...))
	contains(t, shown.String(), `tmp: tag "tmp"="yes", size > 0 B: expire on 2999-01-01; delete old versions, except for the newest 2`)
	contains(t, shown.String(), "BlockPublicPolicy")
}

// TestImportOfEditedFiles: edited files are imported only on request, because they could also be damaged.
func TestImportOfEditedFiles(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	id := from.must("jsonbin", "POST /v3/b", `{"n": 1}`, "Content-Type", "application/json")("metadata", "id")
	from.must("s3", "PUT /docs", "")
	from.must("s3", "PUT /docs/a", "before")
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	edit := func(pattern, content string) {
		t.Helper()
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil || len(found) != 1 {
			t.Fatalf("%s: %v, %v", pattern, found, err)
		}
		if err := os.WriteFile(found[0], []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	edit("*/docs/a", "afterwards")
	edit("bins/*.json", "{\n  \"n\": 2,\n}")
	report, _ := to.imports(exitcode.Failed, dir, "--dry-run")
	contains(t, fmt.Sprint(report.LeftOut), "import with --accept-edits")
	report, _ = to.imports(exitcode.Failed, dir, "--dry-run", "--accept-edits")
	contains(t, fmt.Sprint(report.LeftOut), "line 2, column 9 has a trailing comma")

	edit("bins/*.json", "\ufeff{\r\n  \"n\": 2\r\n}\r\n")
	to.imports(exitcode.OK, dir, "--accept-edits")
	contains(t, to.ask("jsonbin", "GET /v3/b/"+id, "").Body, `{"n":2}`)
	same(t, "the edited object", to.ask("s3", "GET /docs/a", "").Body, "afterwards")
	to.imports(exitcode.OK, dir, "--accept-edits", "--dry-run")
	report, _ = to.imports(exitcode.OK, dir, "--accept-edits")
	same(t, "a repeated import", totals(report), [3]int{0, 3, 0})

	edit("items.jsonl", "")
	report, _ = to.imports(exitcode.OK, dir)
	contains(t, fmt.Sprint(report.Remarks), "items.jsonl lacks 3 of the 3 exported items")
}

// TestImportPublishesOnlyWhatWasPublic moves an account from a node on which the public access of 1.0.0 has no effect.
func TestImportPublishesOnlyWhatWasPublic(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	policyOf := func(bucket string) string {
		return `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::` + bucket + `/*"}}`
	}
	secret := []byte(cluster.NewSecret())
	old := newOldState(t, meta.Level3, secret)
	old.apply(
		meta.CreateBucket{Name: "old-bucket", Account: oldAccount, Public: true},
		meta.CreateBucket{Name: "old-object", Account: oldAccount},
		meta.CreateBucket{Name: "old-policy", Account: oldAccount},
		meta.SetBucketText{Bucket: "old-policy", Kind: meta.TextPolicy, Text: []byte(policyOf("old-policy")), Grants: []meta.Grant{{Actions: meta.ActionGet}}},
	)
	old.putObject("old-bucket", "a", meta.ObjectProperties{})
	old.putObject("old-object", "a", meta.ObjectProperties{Access: meta.AccessPublic})
	old.putObject("old-policy", "a", meta.ObjectProperties{})
	dataDir := old.toDataDir()

	c := testcluster.Start(t, 1, testcluster.Options{Secret: secret, Configure: func(_ int, c *node.Config) { c.DataDir = dataDir }})
	from, to, dir := hostOf(t, c, 100).withKeysOf(oldAccount), startHost(t, 100), t.TempDir()
	from.must("s3", "PUT /new-bucket", "", "X-Amz-Acl", "public-read")
	from.must("s3", "PUT /new-bucket/a", "a")
	from.must("s3", "PUT /new-object", "")
	from.must("s3", "PUT /new-object/a", "a", "X-Amz-Acl", "public-read")
	from.must("s3", "PUT /new-policy", "")
	from.must("s3", "PUT /new-policy/a", "a")
	from.must("s3", "PUT /new-policy?policy", policyOf("new-policy"))
	from.must("s3", "PUT /old-bucket/new", "a", "X-Amz-Acl", "public-read")
	report, _ := runTransfer(t, exitcode.OK, from.user, "export", dir)
	same(t, "remarks of the export", strings.Count(fmt.Sprint(report.Remarks), "no effect at the source"), 3)
	report, _ = to.imports(exitcode.OK, dir)
	same(t, "remarks of the import", strings.Count(fmt.Sprint(report.Remarks), "public"), 0)
	for path := range strings.FieldsSeq("old-bucket/a old-object/a old-policy/a old-bucket/new new-bucket/a new-object/a new-policy/a") {
		for _, h := range []*host{from, to} {
			same(t, path+" is public", h.ask("", "GET /"+path, "").Status == http.StatusOK, strings.Contains(path, "new"))
		}
	}

	asBefore := strings.ReplaceAll(tree(t, dir)["items.jsonl"], `,"effective_access":true`, "")
	if err := os.WriteFile(filepath.Join(dir, "items.jsonl"), []byte(asBefore), 0o600); err != nil {
		t.Fatal(err)
	}
	report, _ = to.imports(exitcode.OK, dir, "--dry-run")
	same(t, "remarks about an older export", strings.Count(fmt.Sprint(report.Remarks), "which an import applies"), 4)
}

// TestImportExposesNoOldVersion checks that an old version gets its public ACL only once a later version hides it.
func TestImportExposesNoOldVersion(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 100), startHost(t, 100), t.TempDir()
	from.must("s3", "PUT /files", "")
	from.must("s3", "PUT /files?versioning", `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`)
	for _, key := range []string{"damaged", "intact"} {
		from.must("s3", "PUT /files/"+key, "withdrawn", "X-Amz-Acl", "public-read")
		from.must("s3", "PUT /files/"+key, key)
	}
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	if err := os.Remove(filepath.Join(dir, "buckets", "files", "damaged")); err != nil {
		t.Fatal(err)
	}
	to.imports(exitcode.Failed, dir)
	same(t, "status without the later version", to.ask("", "GET /files/damaged", "").Status, http.StatusForbidden)
	to.must("s3", "DELETE /files/intact?versionId="+to.ask("s3", "HEAD /files/intact", "").Header.Get("X-Amz-Version-Id"), "")
	same(t, "the restored version", to.ask("", "GET /files/intact", "").Body, "withdrawn")
}

func TestImportKeepsChecksums(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	from.must("s3", "PUT /sums", "")
	from.must("s3", "PUT /sums/single", "hello", "X-Amz-Checksum-Crc32", "NhCmhg==")
	from.putInParts("/sums/composite", []int{1, 3}, "X-Amz-Checksum-Algorithm", "SHA256")
	from.putInParts("/sums/whole", []int{1}, "X-Amz-Checksum-Algorithm", "CRC64NVME")
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	report, _ := to.imports(exitcode.OK, dir)
	same(t, "remarks", report.Remarks, []string{})
	for _, key := range []string{"single", "composite", "whole"} {
		attributes := func(h *host) string {
			return h.ask("s3", "GET /sums/"+key+"?attributes", "", "X-Amz-Object-Attributes", "ETag,Checksum").Body
		}
		contains(t, attributes(to), "<Checksum>")
		same(t, key, attributes(to), attributes(from))
	}
}

// TestImportFinishesThatOfARelease starts from a bucket as version 1.2.0 leaves it when it is killed within a key.
func TestImportFinishesThatOfARelease(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	for _, h := range []*host{from, to} {
		h.must("s3", "PUT /mail", "")
		h.must("s3", "PUT /mail?versioning", enableVersions)
	}
	from.putInParts("/mail/a", []int{1})
	from.must("s3", "PUT /mail/a", "second")
	from.must("s3", "PUT /mail?versioning", suspendVersions)
	from.must("s3", "PUT /mail?policy", publicMail)
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	to.must("s3", "PUT /mail?tagging", "<Tagging><TagSet><Tag><Key>ringbin-import-unfinished</Key><Value>true</Value></Tag></TagSet></Tagging>")
	to.must("s3", "PUT /mail/a", "the end of /mail/a")

	report, _ := to.imports(exitcode.OK, dir)
	same(t, "copied, unchanged, left out", totals(report), [3]int{1, 2, 0})
	same(t, "the public object", to.ask("", "GET /mail/a", "").Body, "second")
	same(t, "tags", to.ask("s3", "GET /mail?tagging", "").Status, http.StatusNotFound)
	contains(t, to.ask("s3", "GET /mail?versioning", "").Body, "Suspended")
}

func TestImportAcceptsLostFiles(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	from.must("s3", "PUT /mail", "")
	from.must("s3", "PUT /mail?versioning", enableVersions)
	from.must("s3", "PUT /mail?policy", strings.Replace(publicMail, `"*"`, `{"AWS":["*","`+from.account+`"]}`, 1))
	for _, key := range []string{"a", "b"} {
		from.must("s3", "PUT /mail/"+key, "first")
		from.must("s3", "PUT /mail/"+key, "second")
	}
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	for _, path := range []string{"versions/mail/a", "buckets/mail/b"} {
		if err := os.RemoveAll(filepath.Join(dir, path)); err != nil {
			t.Fatal(err)
		}
	}
	predicted, _ := to.imports(exitcode.Failed, dir, "--dry-run")
	report, _ := to.imports(exitcode.Failed, dir)
	same(t, "the dry run", predicted.LeftOut, report.LeftOut)
	for range 2 {
		report, _ = to.imports(exitcode.OK, dir, "--accept-lost-versions", "--accept-lost-object=mail/b", "--accept-lost-setting=mail/policy")
		same(t, "accepted losses", len(report.Accepted), 3)
		same(t, "the current version", to.ask("", "GET /mail/a", "").Body, "second")
		same(t, "the lost object", to.ask("s3", "GET /mail/b", "").Status, http.StatusNotFound)
	}
}

func TestAcceptedLossHidesNoClientsObject(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	for _, h := range []*host{from, to} {
		h.must("s3", "PUT /mail", "")
		h.must("s3", "PUT /mail?versioning", enableVersions)
	}
	own := map[string]string{"lost": "first", "restored": "second"}
	for key, content := range own {
		from.must("s3", "PUT /mail/"+key, "first")
		from.must("s3", "PUT /mail/"+key, "second")
		to.must("s3", "PUT /mail/"+key, content)
	}
	from.must("s3", "DELETE /mail/restored", "")
	runTransfer(t, exitcode.OK, from.user, "export", dir)
	if err := os.Remove(filepath.Join(dir, "buckets/mail/lost")); err != nil {
		t.Fatal(err)
	}
	to.imports(exitcode.OK, dir, "--accept-lost-object=mail/*")
	for key, content := range own {
		same(t, key, to.ask("s3", "GET /mail/"+key, "").Body, content)
	}
}
