package main

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/exitcode"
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

// TestInterruptedImport: a blocked bucket is never public, and a resumed import still applies the settings.
func TestInterruptedImport(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	from, to, dir := startHost(t, 0), startHost(t, 0), t.TempDir()
	from.must("s3", "PUT /blocked", "")
	from.must("s3", "PUT /blocked/a", "text", "X-Amz-Acl", "public-read")
	from.must("s3", "PUT /blocked?lifecycle", expireAll)
	from.must("s3", "PUT /blocked?publicAccessBlock", blockAll)
	runTransfer(t, exitcode.OK, from.user, "export", dir)

	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(to.url, "http://")})
	node.Transport = &http.Transport{DisableKeepAlives: true}
	failsLate := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.URL.Query().Has("lifecycle") {
			w.WriteHeader(http.StatusPaymentRequired)
			return
		}
		node.ServeHTTP(w, r)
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
