package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// followedHost is a node that "ringbin backup create --follow" follows.
type followedHost struct {
	*host

	c      *testcluster.Cluster
	target string
	access []string // the options for the target, and the cluster secret
}

func (h *followedHost) fileWith(text string) string {
	path := filepath.Join(h.t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
	return path
}

// startFollowedHost uses a directory as the target, or an encrypted one in a bucket of another node.
func startFollowedHost(t *testing.T, inBucket bool) *followedHost {
	t.Helper()
	testenv.Long(t)
	h := &followedHost{target: filepath.Join(t.TempDir(), "backup"), c: testcluster.Start(t, 1, testcluster.Options{})}
	h.host = hostOf(t, h.c, 10_000)
	h.operate("settings", "set", "rate_limit_key_per_minute=0")
	h.access = []string{"--cluster-secret-file=" + h.fileWith(string(h.c.Config(0).Secret))}
	if inBucket {
		store := hostOf(t, testcluster.Start(t, 1, testcluster.Options{}), 0)
		_, key, _ := failing("backup", "key")
		h.target = "s3:" + store.url + "/backups/main"
		h.access = append(h.access, "--backup-key-file="+h.fileWith(key), "--backup-credentials-file="+h.fileWith(store.keys["s3"]))
	}
	runInBackground(t.Context(), t, append([]string{"backup", "create", h.target, "--follow", "--every=4s", "--keep=1h", "--url=" + h.url}, h.access...)...)
	h.awaitBackup()
	return h
}

func (h *followedHost) awaitBackup() {
	h.t.Helper()
	applied := h.c.Status(0).Applied
	h.c.WaitFor("the backup", func() bool {
		all := h.c.Status(0).Followers
		return len(all) == 1 && all[0].Reaches != nil && all[0].Index >= applied
	})
}

// momentNow returns an option for the time between the last write and the next.
func momentNow() string {
	defer time.Sleep(2 * time.Millisecond) // dates have milliseconds
	return "--at=" + time.Now().Format(time.RFC3339Nano)
}

func (h *followedHost) expect(want int, says string, args ...string) {
	h.t.Helper()
	if code, out, problems := failing(args...); code != want || !strings.Contains(out+problems, says) {
		h.t.Fatalf("%.5q exits with %d, want %d with %q:\n%s%s", args, code, want, says, out, problems)
	}
}

func (h *followedHost) importsBucket(want int, says string, args ...string) {
	h.t.Helper()
	h.expect(want, says, slices.Concat([]string{"bucket", "import", "--from-backup=" + h.target, "--version-ids-dir=" + h.t.TempDir()}, h.user, h.access, args)...)
}

func TestBucketFromBackup(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	h := startFollowedHost(t, false)
	h.addBuckets()
	h.setEncryption("requested")
	h.putInParts("/kept/parts", []int{1, 2}, clusterKeyHeader...)
	h.must("s3", "PUT /kept/tagged", long("tagged"), "X-Amz-Tagging", "team=a", "X-Amz-Object-Lock-Legal-Hold", "ON")
	h.must("s3", "PUT /photos/lost", long("lost"))
	was := strings.ReplaceAll(strings.Join(h.bucketState("kept"), "\n"), "anonymous 200", "anonymous 403")
	h.must("s3", "PUT /kept?policy", `{"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject*","Resource":"arn:aws:s3:::kept/*"}]}`)
	h.must("s3", "PUT /photos/illegal", long("illegal"))
	at := momentNow()
	h.must("", "DELETE /api/admin/content/"+storage.SumCID([]byte(long("illegal"))).String(), `{"reason":"test"}`, "X-Admin-Token", h.token, "Content-Type", "application/json")
	h.must("s3", "DELETE /kept/tagged", "")
	h.must("s3", "DELETE /photos/a/b", "")
	h.must("s3", "DELETE /photos/lost", "")
	h.awaitBackup()

	h.importsBucket(exitcode.Refused, "give a new name with --as", "kept", at)
	h.importsBucket(0, `kept had the policy {"Statement":[{"Effect":"Deny"`, "kept", at, "--as=kept-old", "--dry-run")
	h.importsBucket(0, "is private", "kept", at, "--as=kept-old")
	same(t, "a read that the Deny covers", h.ask("s3", "GET /kept-old/tagged", "").Status, 403)
	h.must("s3", "DELETE /kept-old?policy", "")
	same(t, "the bucket", strings.Join(h.bucketState("kept-old"), "\n"), was)
	h.importsBucket(0, "EQUAL", "kept", at, "--as=kept-old", "--verify", "--accept-lost-setting=kept-old/policy")
	h.importsBucket(exitcode.Refused, "To resume", "photos", at, "--as=kept-old")
	h.importsBucket(exitcode.NotFound, "had no objects", "photos", "--as=part", "--prefix=a/")
	h.importsBucket(0, "enabled; it is shown as Disabled", "photos", at, "--as=part", "--prefix=a/", "--dry-run")
	h.importsBucket(0, "photos had the lifecycle rules <Lifecycle", "photos", at, "--as=part", "--prefix=a/")
	if got := h.bucketState("part"); len(h.versions("part")) != 1 || regexp.MustCompile(`Lifecycle|Statement|anonymous 200`).MatchString(fmt.Sprint(got)) {
		t.Errorf("the copy of a public bucket with rules: %q", got)
	}
	lost := storage.SumCID([]byte(long("lost")))
	if err := os.WriteFile(fmt.Sprintf("%s/blobs/%03x/%s", h.target, lost.Partition(), lost), []byte(long("lust")), 0o600); err != nil {
		t.Fatal(err)
	}
	h.importsBucket(exitcode.Failed, "damaged in the backup", "photos", at, "--as=damaged")
	h.importsBucket(exitcode.Failed, "it was taken down", "photos", at, "--as=damaged")
	other := "--cluster-secret-file=" + h.fileWith(cluster.NewSecret())
	h.importsBucket(exitcode.Denied, "--admin-token-file", "kept", at, "--as=plain", other, "--allow-lost-secret")
	h.importsBucket(exitcode.Failed, "previous secret", "kept", at, "--as=plain", other, "--allow-lost-secret", "--admin-token="+h.token, "--timeout=1h")
	h.importsBucket(exitcode.NotFound, "had no bucket", "never")
	h.importsBucket(exitcode.Usage, "must not be empty", "photos", "--at=")
	h.expect(exitcode.Usage, "needs --from-backup", append([]string{"bucket", "import", "photos", "--as=other"}, h.user...)...)
}

func TestAccountFromBackup(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	h := startFollowedHost(t, true)
	h.putFile("a.txt", long("file"))
	h.addPastes(2)
	h.addBins()
	h.addNote("content=" + url.QueryEscape(long("note")))
	h.operate("settings", "set", "paste69.anonymous_uploads=true")
	h.must("", "POST /p?filename=a.txt", long("anonymous"), "Content-Type", "application/octet-stream")
	live, past := t.TempDir(), t.TempDir()
	h.expect(0, "", append([]string{"account", "export", live}, h.user...)...)
	args := append([]string{"account", "export", "--from-backup=" + h.target, momentNow(), "--account=ada@example.com"}, h.access[1:]...)
	h.operate("account", "delete", h.account, "--yes")
	h.awaitBackup()
	h.expect(0, "", append(args, past)...)
	h.expect(exitcode.Usage, "another moment", append(args, live)...)
	files, _ := fs.Glob(os.DirFS(live), "*/*")
	references := regexp.MustCompile(`,\s*"reference": ".*"`)
	ledger := tree(t, past)["ledger.json"]
	contains(t, ledger, `"reference": "opening balance of `)
	same(t, "the ledger", references.ReplaceAllString(ledger, ""), tree(t, live)["ledger.json"])
	for _, name := range files {
		want, _ := os.ReadFile(filepath.Join(live, name))
		if got, err := os.ReadFile(filepath.Join(past, name)); err != nil || !bytes.Equal(got, want) || len(files) < 20 {
			t.Errorf("%s, one of %d files, differs: %v", name, len(files), err)
		}
	}
	anonymous := t.TempDir()
	h.expect(0, "", append(args, anonymous, "--account=anonymous")...)
	if pastes, _ := fs.Glob(os.DirFS(anonymous), "*/*"); len(pastes) != 1 || tree(t, anonymous)[pastes[0]] != long("anonymous") {
		t.Errorf("the anonymous pastes: %q", pastes)
	}
	h.expect(0, "restorable  ", append([]string{"backup", "list", h.target}, h.access[1:]...)...)
	h.expect(0, "log       replayed", append([]string{"backup", "verify", h.target}, h.access[1:]...)...)
}

// withRestored restores a moment while the backup runs, and passes its node to check.
func (h *followedHost) withRestored(at string, check func(restored *host)) {
	h.t.Run(at, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "data")
		if code, _, problems := failing(append([]string{"backup", "restore", h.target, at, "--data-dir=" + dir}, h.access...)...); code != 0 {
			t.Fatal(problems)
		}
		cfg := localConfig(t, "restored", h.c.Config(0).Secret)
		cfg.DataDir = dir
		n, err := node.Open(t.Context(), cfg, api.New)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close(t.Context()) })
		if err := n.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		check(&host{t: t, url: "http://" + n.Addresses().HTTP, keys: h.keys})
	})
}

// momentsToRestore returns the value of RINGBIN_MOMENTS.
func momentsToRestore() int {
	n, _ := strconv.Atoi(os.Getenv("RINGBIN_MOMENTS"))
	return max(n, 2)
}

// journalItem is something that a test has written, with the request that deletes it.
type journalItem struct{ api, read, remove, removeBody, text string }

func (h *host) addJournalItem(n int) journalItem {
	text := strings.Repeat(fmt.Sprint("item", n, "x"), 20)
	switch n % 5 {
	case 0:
		path := fmt.Sprint("/journal/", n)
		h.must("s3", "PUT "+path, text)
		return journalItem{"s3", "GET " + path, "DELETE " + path, "", text}
	case 1:
		h.putFile(fmt.Sprint(n), text)
		path := "/api/content/" + storage.SumCID([]byte(text)).String()
		return journalItem{"hashbin", "GET " + path, "DELETE " + path, "", text}
	case 2:
		paste := h.must("paste69", "POST /p?filename=a.txt", text, "Content-Type", "application/octet-stream")
		return journalItem{"paste69", "GET " + paste("raw_url"), "DELETE /p/" + paste("id"), "", text}
	case 3:
		path := "/v3/b/" + h.must("jsonbin", "POST /v3/b", `["`+text+`"]`, "Content-Type", "application/json")("metadata", "id")
		return journalItem{"jsonbin", "GET " + path, "DELETE " + path, "", text}
	}
	hash, _ := h.addNote("content=" + text)
	return journalItem{"pastewizard", "GET /api/v1/paste.php?hash=" + hash, "POST /api/v1/paste_delete.php", "hash=" + hash, text}
}

// TestRestoredMomentsMatchJournal writes and deletes through all five APIs, and compares random moments with its journal.
func TestRestoredMomentsMatchJournal(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	h := startFollowedHost(t, false)
	h.must("s3", "PUT /journal", "")
	type moment struct {
		at, balance string
		exists      map[journalItem]bool
	}
	var journal []moment
	var items []journalItem
	random, exists := rand.New(rand.NewPCG(testenv.Seed(t), 0)), map[journalItem]bool{}
	for len(journal) < 20*momentsToRestore() {
		if i := random.IntN(2*len(items) + 1); i < len(items) && exists[items[i]] {
			h.must(items[i].api, items[i].remove, items[i].removeBody, "Content-Type", "application/x-www-form-urlencoded")
			delete(exists, items[i])
		} else {
			items = append(items, h.addJournalItem(len(items)))
			exists[items[len(items)-1]] = true
		}
		journal = append(journal, moment{momentNow(), h.must("hashbin", "GET /api/balance", "")("balance_cents"), maps.Clone(exists)})
	}
	h.must("s3", "PUT /journal/end", "")
	h.awaitBackup()
	for _, i := range random.Perm(len(journal))[:momentsToRestore()] {
		h.withRestored(journal[i].at, func(r *host) {
			same(r.t, "the balance", r.must("hashbin", "GET /api/balance", "")("balance_cents"), journal[i].balance)
			for _, item := range items {
				a, want := r.ask(item.api, item.read, ""), journal[i].exists[item]
				if strings.Contains(a.Body, item.text) != want || !want && a.Status != http.StatusNotFound {
					r.t.Errorf("%s: %d %.80s, but it existed: %v", item.read, a.Status, a.Body, want)
				}
			}
		})
	}
}

func (h *host) restic(args ...string) {
	h.t.Helper()
	id, secret, _ := strings.Cut(h.keys["s3"], " ")
	cmd := exec.CommandContext(h.t.Context(), "restic", append([]string{"--no-cache", "--repo=s3:" + h.url + "/restic"}, args...)...)
	cmd.Env = []string{"AWS_ACCESS_KEY_ID=" + id, "AWS_SECRET_ACCESS_KEY=" + secret, "RESTIC_PASSWORD=test"}
	if out, err := cmd.CombinedOutput(); err != nil {
		h.t.Fatalf("restic %s: %v\n%s", args, err, out)
	}
}

// TestResticAtAnyMoment restores moments in the middle of restic's writes and deletions.
func TestResticAtAnyMoment(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	if _, err := exec.LookPath("restic"); err != nil || os.Getenv("RINGBIN_MOMENTS") == "" {
		t.Skip("takes minutes: install restic and run make moments")
	}
	h, files := startFollowedHost(t, true), t.TempDir()
	h.restic("init")
	h.awaitBackup()
	_, listed, _ := failing(append([]string{"backup", "list", h.target, "--output=json"}, h.access[1:]...)...)
	var timeline backup.Timeline
	if err := json.Unmarshal([]byte(listed), &timeline); err != nil {
		t.Fatal(err)
	}
	first, content := h.c.Status(0).Applied, rand.NewChaCha8([32]byte{})
	for round := range momentsToRestore() / 2 {
		data := make([]byte, 2<<20)
		_, _ = content.Read(data)
		if err := os.WriteFile(filepath.Join(files, fmt.Sprint(round%3)), data, 0o600); err != nil {
			t.Fatal(err)
		}
		h.restic("backup", files)
		h.restic("forget", "--keep-last=2", "--prune", "--max-unused=0")
	}
	last := h.c.Status(0).Applied
	h.awaitBackup()
	base, _, _ := strings.Cut(timeline.Ranges[0].First, "@")
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for range momentsToRestore() { // by index, because restic spends most of the time deriving its key
		h.withRestored(fmt.Sprint("--at=", base, "@", first+random.Uint64N(last-first)), func(r *host) { r.restic("check", "--read-data", "--no-lock") })
	}
}
