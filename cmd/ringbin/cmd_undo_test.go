package main

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// undo runs "ringbin undo", and expects an exit code and texts in its output, in which spaces are collapsed.
func (h *host) undo(code int, line string, parts ...string) {
	h.t.Helper()
	got, out, problems := failing(slices.Concat([]string{"undo"}, strings.Fields(line), h.user)...)
	text := strings.Join(strings.Fields(out+problems), " ")
	if got != code {
		h.t.Fatalf("undo %s: exit code %d, want %d: %s", line, got, code, text)
	}
	for _, part := range parts {
		if absent, ok := strings.CutPrefix(part, "!"); strings.Contains(text, absent) == ok {
			h.t.Errorf("undo %s: want %q in: %s", line, part, text)
		}
	}
}

// objectState describes what a client reads of an object, except its date.
func (h *host) objectState(path string, header ...string) string {
	h.t.Helper()
	a := h.ask("s3", "GET "+path, "", append(header, "X-Amz-Checksum-Mode", "ENABLED")...)
	maps.DeleteFunc(a.Header, func(name string, _ []string) bool {
		return name == "Date" || name == "X-Node" || name == "Last-Modified" || strings.HasSuffix(name, "-Id") || strings.Contains(name, "Ratelimit")
	})
	return fmt.Sprint(a.Status, storage.SumCID([]byte(a.Body)), a.Header, h.ask("s3", "GET "+path+"?tagging", "").Body)
}

func (h *host) wantObject(path, want string) {
	h.t.Helper()
	if a := h.ask("s3", "GET "+path, ""); a.Body != want {
		h.t.Errorf("%s: %d %.100q, want %q", path, a.Status, a.Body, want)
	}
}

// sinceNow returns the flag for a period that begins after all earlier writes, and before all later ones.
func sinceNow() string {
	const dateTolerance = 55 * time.Millisecond // the cluster's date follows the clocks only once it is 50 ms off
	time.Sleep(dateTolerance)
	defer time.Sleep(dateTolerance)
	return strings.Replace(momentNow(), "--at", " --since", 1)
}

func TestUndoCommand(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	long := strings.Repeat("old ", 100)
	h.must("s3", "PUT /photos", "")
	for _, name := range []string{"2026/a", "2026/b", "2026/c", "2026x"} {
		h.must("s3", "PUT /photos/"+name, long+name, "X-Amz-Meta-Mtime", "1", "X-Amz-Tagging", "k=v", "Content-Type", "image/png")
	}
	before := h.objectState("/photos/2026/a")
	h.undo(exitcode.OK, "", "no recent changes")
	h.undo(exitcode.NotFound, "photos --last", "found no such change")

	for _, name := range []string{"2026/a", "2026/c", "2026x"} {
		h.must("s3", "DELETE /photos/"+name, "")
	}
	h.must("s3", "PUT /photos/2026/b", "garbage")
	h.must("s3", "PUT /photos/2026/c", "new work")
	h.undo(exitcode.OK, "photos/2026", `2 deleted, 1 overwritten s3://photos/2026/ key "test"`)
	h.undo(exitcode.OK, "photos/2026 --since 20m --dry-run", "to restore 2", "to replace 1", "replaces s3://photos/2026/b", "skipped s3://photos/2026/c")
	h.undo(exitcode.Usage, "photos/2026 --since 20m", "add --yes")
	h.wantObject("/photos/2026/b", "garbage")

	h.undo(exitcode.Failed, "photos/2026 --since 20m --yes", "restored 2", "1 name was not restored", "--replace-newer")
	if got := h.objectState("/photos/2026/a"); got != before {
		t.Errorf("the object is %s, and was %s", got, before)
	}
	h.wantObject("/photos/2026/c", "new work")
	if a := h.ask("s3", "GET /photos/2026x", ""); a.Status != http.StatusNotFound {
		t.Error("an object outside the folder is back")
	}
	h.undo(exitcode.OK, "s3://photos/2026/ --last --yes --replace-newer", "restored 1", "already as before 2")
	h.wantObject("/photos/2026/c", long+"2026/c")

	h.must("s3", "PUT /photos/2026x/inside", "in the folder that has the file's name")
	h.must("s3", "DELETE /photos/2026x/inside", "")
	h.undo(exitcode.OK, "photos/2026x --last --forget --yes", "forgotten: 1")
	h.undo(exitcode.OK, "photos/2026x/ --last --yes", "restored 1")
	h.undo(exitcode.OK, "photos/2026x/ --last --forget --yes", "forgotten: 1")
	h.undo(exitcode.NotFound, "photos/2026x --since 20m --yes")
	h.undo(exitcode.Usage, "photos --since soon", `since: "soon" is not a time`)
	h.undo(exitcode.Usage, "photos --forget", "needs --last or --since")
	h.undo(exitcode.Usage, "photos --last --since 20m", "last: cannot be combined with --since")
	h.undo(exitcode.Usage, "photos --last --allow-lost-secret", "needs --from-backup")
	h.undo(exitcode.OK, "phtos", `no recent changes for "phtos"`, "the latest changes of your account")
	h.operate("settings", "set", "undo=false")
	h.undo(exitcode.NotFound, "photos --last", "Undo is off on this server")
}

func TestUndoCommandRestoresItems(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	long := strings.Repeat("text ", 100)
	h.must("hashbin", "POST /api/content?retention_months=2&filename=docs/a.txt", long)
	bin := h.must("jsonbin", "POST /v3/b", `{"a":"`+long+`"}`, "Content-Type", "application/json")("metadata", "id")
	h.must("jsonbin", "PUT /v3/b/"+bin, `{"b":"`+long+`"}`, "Content-Type", "application/json", "X-Bin-Versioning", "true")
	note, _ := h.addNote("content=" + strings.ReplaceAll(long, " ", "+"))
	state := func() string {
		return fmt.Sprint(h.ask("hashbin", "GET /api/files", "").Body, h.ask("hashbin", "GET /api/balance", "").Body,
			h.ask("jsonbin", "GET /v3/b/"+bin+"/1", "").Body, h.ask("", "HEAD /p/"+note, "").Status)
	}
	before := state()

	ringbin(t, "", append([]string{"rm", "-r", "docs"}, h.user...)...)
	h.must("jsonbin", "DELETE /v3/b/"+bin, "")
	h.must("pastewizard", "POST /api/v1/paste_delete.php", "hash="+note, "Content-Type", "application/x-www-form-urlencoded")
	h.undo(exitcode.OK, "", "uploads: docs/a.txt", "bins: "+bin, "pastes: ")
	h.undo(exitcode.OK, h.url+"/p/"+note+" --last --yes", "restored 1")
	h.undo(exitcode.OK, "--since 20m --yes", "restored 2")
	if got := state(); got != before {
		t.Errorf("the account has\n%s\nand had\n%s", got, before)
	}
}

func TestUndoCommandRestoresBucket(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	h := startHost(t, 0)
	h.setEncryption("requested")
	h.addEncryptedBucket("vault", "mine")
	h.putInParts("/vault/gaps", []int{2, 7})
	headers := map[string][]string{"plain": nil, "asked": nil, "parts": nil, "gaps": nil, "mine": clientKeyHeader(strings.Repeat("k", 32))}
	before := map[string]string{}
	for name, header := range headers {
		before[name] = h.objectState("/vault/"+name, header...)
		h.must("s3", "DELETE /vault/"+name, "")
	}
	encryption := h.ask("s3", "GET /vault?encryption", "").Body
	h.must("s3", "DELETE /vault", "")
	h.must("s3", "PUT /vault", "")

	h.undo(exitcode.OK, "vault", "Bucket deleted, 5 deleted")
	h.undo(exitcode.Refused, "vault --last --yes", "add --as NAME")
	h.undo(exitcode.OK, "vault --last --yes --as vault-old", "restored 5", "deleted buckets 1")
	for name, header := range headers {
		if got := h.objectState("/vault-old/"+name, header...); got != before[name] {
			t.Errorf("%s is %s, and was %s", name, got, before[name])
		}
	}
	if got := h.ask("s3", "GET /vault-old?encryption", "").Body; got != encryption {
		t.Errorf("the bucket's encryption is %s", got)
	}
}

func TestUndoFromBackup(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	h := startFollowedHost(t, false)
	h.operate("settings", "set", "undo=false")
	h.setEncryption("requested")
	h.addEncryptedBucket("vault", "mine")
	h.putInParts("/vault/large", []int{1, 2})
	for _, name := range []string{"a", "b", "c", "d", "headers", "later"} {
		h.must("s3", "PUT /vault/2026/"+name, long(name), "X-Amz-Meta-Mtime", "1", "X-Amz-Tagging", "k=v")
	}
	h.must("s3", "PUT /vault/2026x", "outside")
	before := map[string]string{}
	for _, name := range []string{"asked", "parts", "large", "2026/a", "2026/b", "2026/headers"} {
		before[name] = h.objectState("/vault/" + name)
	}

	since := sinceNow()
	for _, name := range []string{"2026/a", "2026x", "asked", "parts", "mine"} {
		h.must("s3", "DELETE /vault/"+name, "")
	}
	for _, name := range []string{"2026/b", "2026/c", "2026/d", "large"} {
		h.must("s3", "PUT /vault/"+name, "garbage")
	}
	h.must("s3", "PUT /vault/2026/headers", long("headers"))
	until := strings.Replace(momentNow(), "--at", " --until", 1)
	h.must("s3", "PUT /vault/2026/c", "new work")
	h.must("s3", "DELETE /vault/2026/d", "")
	h.must("s3", "DELETE /vault/2026/later", "")
	h.awaitBackup()

	from := " --from-backup " + h.target + " " + strings.Join(h.access, " ")
	h.undo(exitcode.OK, "vault/2026"+from+since+" --dry-run", "to restore 3", "!to replace", "add --until", "!--at")
	h.undo(exitcode.Usage, from+" vault/2026"+since+until, "to restore 3", "to replace 2", "add --yes")
	h.wantObject("/vault/2026/b", "garbage")

	h.undo(exitcode.Failed, "vault/2026"+from+since+until+" --yes", "restored 3", "skipped s3://vault/2026/c", "skipped s3://vault/2026/d")
	h.wantObject("/vault/2026/c", "new work")
	for _, name := range []string{"2026x", "2026/d", "2026/later"} {
		same(t, name, h.ask("s3", "GET /vault/"+name, "").Status, http.StatusNotFound)
	}

	h.undo(exitcode.Failed, "s3://vault"+from+since+until+" --yes --replace-newer", "restored 6", "already as before 3", "SSE-C", "1 name was not")
	h.wantObject("/vault/2026/c", long("c"))
	for name, was := range before {
		same(t, name, h.objectState("/vault/"+name), was)
	}

	h.undo(exitcode.NotFound, "vault/plain"+from+since, "has changed")
	h.undo(exitcode.Usage, "vault"+from+" --since 3d", "since: the backup has no state at that time", "!--at")
	h.undo(exitcode.NotFound, "other"+from+since, "bucket import other")
	h.undo(exitcode.Usage, "vault"+from, "since: required")
	h.undo(exitcode.Usage, "vault --from-backup"+since, "needs DIR")
}

func TestUndoFromBackupPublishesNothing(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	h := startFollowedHost(t, false)
	h.must("s3", "PUT /site", "", "X-Amz-Acl", "public-read")
	h.must("s3", "PUT /site/page", "open")
	h.must("s3", "PUT /site/draft", "closed", "X-Amz-Acl", "private")
	h.must("s3", "PUT /home", "")
	h.must("s3", "PUT /home/shared", "open", "X-Amz-Acl", "public-read")
	anonymous := map[string]int{"/site/page": http.StatusOK, "/site/draft": http.StatusForbidden, "/home/shared": http.StatusForbidden}

	since := sinceNow()
	for path := range anonymous {
		h.must("s3", "DELETE "+path, "")
	}
	h.awaitBackup()

	h.undo(exitcode.OK, "site --yes --from-backup="+h.target+since, "restored 2", "!public ACL")
	h.undo(exitcode.OK, "home --yes --from-backup="+h.target+since, "restored 1", "object home/shared: without its public ACL")
	for path, want := range anonymous {
		same(t, path, h.ask("", "GET "+path, "").Status, want)
	}
}

func TestUndoFailsForVersionThatWasDeletedByID(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	h.must("s3", "PUT /docs", "")
	h.must("s3", "PUT /docs?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	version := h.ask("s3", "PUT /docs/a", "text").Header.Get("X-Amz-Version-Id")

	since := sinceNow()
	h.must("s3", "DELETE /docs/a?versionId="+version, "")
	h.undo(exitcode.Failed, since+" --yes", "skipped s3://docs/a: its version was deleted permanently")
}
