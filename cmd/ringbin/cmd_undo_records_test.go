package main

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

func TestBackupCommandsReadUndoRecords(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	testenv.Long(t)
	h := &followedHost{target: filepath.Join(t.TempDir(), "backup"), c: testcluster.Start(t, 1, testcluster.Options{})}
	h.host = hostOf(t, h.c, 100)
	h.operate("settings", "set", "rate_limit_key_per_minute=0")
	h.access = []string{"--cluster-secret-file=" + h.fileWith(string(h.c.Config(0).Secret))}
	backUp := func() { h.operate("backup", "create", h.target) }

	anonymous := map[string]int{"open": http.StatusOK, "closed": http.StatusForbidden, "replaced": http.StatusForbidden, "forgotten": http.StatusForbidden}
	h.must("s3", "PUT /site", "", "X-Amz-Acl", "public-read")
	h.must("s3", "PUT /site/archived", "text")
	for name := range anonymous {
		h.must("s3", "PUT /site/"+name, "text")
	}
	h.must("s3", "PUT /gone", "")
	h.must("s3", "PUT /gone/a", long("a"))
	h.must("s3", "PUT /gone?policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::gone/*"}}`)
	backUp()
	at, since := momentNow(), sinceNow()

	h.must("s3", "PUT /site/closed?acl", "", "X-Amz-Acl", "private")
	h.must("s3", "PUT /site/replaced", "other")
	h.must("s3", "PUT /site/replaced", "secret", "X-Amz-Acl", "private")
	for name := range anonymous {
		h.must("s3", "DELETE /site/"+name, "")
	}
	h.undo(exitcode.OK, "site/forgotten --forget --yes"+since)
	h.must("s3", "DELETE /gone/a", "")
	h.must("s3", "PUT /gone?policy", denyOutsiders("s3:GetObject", "gone"))
	h.must("s3", "PUT /gone?publicAccessBlock", blockEverything)
	h.must("s3", "PUT /gone?ownershipControls", "<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>")
	h.must("s3", "DELETE /gone", "")

	from := " --yes --from-backup=" + h.target + since
	h.undo(exitcode.OK, "site"+from, "restored 4", "kept private 3")
	for name, want := range anonymous {
		same(t, name, h.ask("", "GET /site/"+name, "").Status, want)
	}

	h.importsBucket(0, "keeps its public access block and its disabled ACLs", "gone", at)
	h.expectDenied("gone")
	h.must("s3", "DELETE /gone/a", "")
	h.undo(exitcode.Refused, "gone"+from, "lacks a Deny")

	// Now only the backup has the deletions.
	h.must("s3", "DELETE /site/archived", "")
	h.undo(exitcode.OK, "site/archived --forget --yes"+since)
	backUp()
	until := strings.Replace(momentNow(), "--at", " --until", 1)
	h.undo(exitcode.OK, "site/archived"+from+until, "restored 1", "!kept private")
	same(t, "archived", h.ask("", "GET /site/archived", "").Status, http.StatusOK)
	h.importsBucket(0, "with its later restrictions applied, gone had the policy", "gone", at, "--as=old", "--dry-run")
}

func TestUndoSaysThatDeniesAreUnknown(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, c *node.Config) { c.Level = new(meta.Level7) }})
	h := hostOf(t, c, 100)
	h.operate("settings", "set", "undo=true")
	h.must("s3", "PUT /photos", "")
	h.must("s3", "PUT /photos?policy", denyOutsiders("s3:GetObject", "photos"))
	h.must("s3", "DELETE /photos", "")

	h.undo(exitcode.Usage, "photos --last", "Deny statements unknown 1", "!Allow statements", "add --yes")
	h.undo(exitcode.OK, "photos --last --yes", "Deny statements unknown 1", "!Allow statements")
}
