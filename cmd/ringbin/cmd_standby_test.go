package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/node/standby"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// runInBackground runs a command until the result is called or the test ends.
func runInBackground(ctx context.Context, t *testing.T, args ...string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		if code := execute(ctx, streams{out: io.Discard, err: t.Output()}, args); code != 0 {
			t.Errorf("%.3q exits with %d", args, code)
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// twoSites has two data directories with a drive each, of which one at a time serves at the same address.
type twoSites struct {
	*followedHost

	dir, secret, tokenFile string
	items                  []journalItem
}

func (s *twoSites) dataDir(site string) string { return "--data-dir=" + filepath.Join(s.dir, site) }

func (s *twoSites) drive(site string) string { return filepath.Join(s.dir, site+"-drive") }

func (s *twoSites) moveTo(site string, cfg *node.Config) {
	cfg.DataDir, cfg.Drives = filepath.Join(s.dir, site), []string{s.drive(site)}
}

// follow returns once a standby has caught up, and the primary knows that.
func (s *twoSites) follow(site string, more ...string) (stop func()) {
	s.t.Helper()
	admin, began := testenv.FreeAddr(s.t), time.Now()
	stop = runInBackground(s.t.Context(), s.t, append([]string{
		"standby", "follow", s.dataDir(site), "--name=" + site, "--drive=" + s.drive(site), "--url=" + s.url, "--admin-token-file=" + s.tokenFile,
		"--admin=" + admin, "--free-floor-bytes=-1",
	}, more...)...)
	s.c.WaitFor("the standby", func() bool {
		var status standby.Status
		if resp, err := s.c.Transport().RoundTrip(httptest.NewRequest(http.MethodGet, "http://"+admin+"/healthz", nil)); err == nil {
			_, _ = json.NewDecoder(resp.Body).Decode(&status), resp.Body.Close()
		}
		return status.Reaches.After(began) && s.c.Status(0).Followers[0].Reaches != nil
	})

	_, _, refusal := failing("cluster", "status", "--url=http://"+admin, "--admin-token-file="+s.tokenFile)
	if !strings.Contains(refusal, "This is a standby") {
		s.t.Errorf("cluster status at the standby: %s", refusal)
	}
	return stop
}

func (s *twoSites) write() {
	for range 5 {
		s.items = append(s.items, s.addJournalItem(len(s.items)))
	}
	path, text := fmt.Sprint("/journal/large", len(s.items)), strings.Repeat(fmt.Sprint(len(s.items)), 600<<10)
	s.must("s3", "PUT "+path, text, clusterKeyHeader...)
	s.items = append(s.items, journalItem{api: "s3", read: "GET " + path, text: text})
}

// serve starts the promoted directory, and reads everything that was written.
func (s *twoSites) serve(site string) {
	s.t.Helper()
	s.c.Stop(0)
	s.c.Reconfigure(0, func(cfg *node.Config) { s.moveTo(site, cfg) })
	s.c.Restart(0)
	s.c.WaitReady()
	for _, item := range s.items {
		if a := s.ask(item.api, item.read, ""); !strings.Contains(a.Body, item.text) {
			s.t.Errorf("%s at site %s: %d %.80s", item.read, site, a.Status, a.Body)
		}
	}
	if d := s.c.Node(0).Drives()[0]; d.ProtectedFor != "" || d.Blobs == 0 {
		s.t.Errorf("the drive of site %s: %+v", site, d)
	}
}

func (s *twoSites) pasteAnonymously(word string) journalItem {
	s.t.Helper()
	paste := s.must("", "POST /p?filename=a.txt", long(word), "Content-Type", "application/octet-stream", "Accept", "application/json")
	return journalItem{read: "GET " + paste("raw_url"), text: long(word)}
}

// retrieveAnonymousPaste follows the advice of "standby reclaim", and imports the one paste that only site b has.
func (s *twoSites) retrieveAnonymousPaste() {
	s.t.Helper()
	_, listing, _ := failing("standby", "reclaim", s.dataDir("b"))
	advice := regexp.MustCompile(`ringbin (account export DIR .* anonymous)\n`).FindStringSubmatch(listing)
	if advice == nil {
		s.t.Fatalf("no advice for the anonymous paste:\n%s", listing)
	}

	dir := s.t.TempDir()
	s.expect(0, "", strings.Fields(strings.Replace(advice[1], "DIR", dir, 1))...)
	if files, _ := filepath.Glob(filepath.Join(dir, "pastes", "*")); len(files) != 1 {
		s.t.Errorf("exported pastes: %q", files)
	}
	s.expect(0, "", append([]string{"account", "import", dir, s.secret}, s.user...)...)
}

// TestStandbySwitchesAndReturns has a planned switch, a disaster, and the way back after each.
func TestStandbySwitchesAndReturns(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	testenv.Long(t)
	s := &twoSites{followedHost: &followedHost{host: &host{t: t}}, dir: t.TempDir()}
	for _, site := range []string{"a", "b"} {
		if err := os.Mkdir(s.drive(site), 0o700); err != nil {
			t.Fatal(err)
		}
		s.expect(0, "", "drive", "add", s.drive(site), "--same-volume", s.dataDir(site))
	}
	s.c = testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) { s.moveTo("a", cfg) }})
	s.host, s.secret = hostOf(t, s.c, 10_000), "--cluster-secret-file="+s.fileWith(string(s.c.Config(0).Secret))
	_, token, _ := failing("backup", "token", s.secret)
	saved, url := filepath.Join(s.dir, "backup"), "--url="+s.url
	s.tokenFile = s.fileWith(token)
	s.setEncryption("requested")
	s.must("s3", "PUT /journal", "")
	s.write()
	s.operate("backup", "create", saved)

	stop := s.follow("b")
	s.expect(0, "a promotion would succeed", "standby", "promote", s.dataDir("b"), "--dry-run", "--admin-token-file="+s.tokenFile,
		"--config="+s.fileWith(fmt.Sprintf("cluster-secret = %q", s.c.Config(0).Secret)))
	s.expect(exitcode.Denied, "--allow-lost-secret", "standby", "promote", s.dataDir("b"), "--cluster-secret-file="+s.fileWith(cluster.NewSecret()), "--dry-run")
	s.expect(exitcode.Refused, "first stop", "standby", "promote", s.dataDir("b"), s.secret)
	stop()
	s.expect(exitcode.Usage, "belongs to a standby", "cluster", "rejoin", s.dataDir("b"), "--yes")
	s.write()
	balance := s.must("hashbin", "GET /api/balance", "")("balance_cents")
	s.operate("cluster", "handover", "--to=b")
	s.expect(0, "every write", "standby", "promote", s.dataDir("b"), s.secret)
	s.expect(exitcode.Refused, "already promoted", "cluster", "handover", "--cancel", url, s.secret)
	s.serve("b")
	same(t, "the balance", s.must("hashbin", "GET /api/balance", "")("balance_cents"), balance)
	s.expect(0, "6 were there", "backup", "create", saved, url, s.secret)
	s.expect(0, "fetched   0", "backup", "create", saved, url, s.secret)

	s.write()
	s.operate("settings", "set", "paste69.anonymous_uploads=true")
	s.pasteAnonymously("at both sites")
	s.follow("a", "--reuse")()
	s.must("s3", "PUT /journal/last", long("last"), clusterKeyHeader...)
	s.must("s3", "PUT /journal/banned", long("banned"))
	lost := s.pasteAnonymously("lost")
	s.pasteAnonymously("banned")
	s.operate("account", "deposit", s.account, "--amount-cents=500", "--reference=inv-late")
	s.c.Kill(0)
	s.expect(0, "the writes before", "standby", "promote", s.dataDir("a"), s.secret, "--force")
	s.serve("a")
	s.expect(exitcode.Refused, "--adopt", "backup", "create", saved, url, s.secret)
	if code, out, remarks := failing("backup", "create", saved, url, s.secret, "--adopt"); code != 0 || !strings.Contains(out, "12 were there") || !strings.Contains(remarks, "next attempt") {
		t.Fatalf("--adopt exits with %d:\n%s%s", code, out, remarks)
	}
	banned := storage.SumCID([]byte(long("banned"))).String()
	s.operate("admin", "rm", "--reason=test", banned)

	s.follow("b", "--reuse")()
	s.expect(exitcode.Usage, "s3://journal/last", "standby", "reclaim", s.dataDir("b"))
	s.expect(exitcode.Usage, "500 cents for "+s.account+`, with reference "inv-late"`, "standby", "reclaim", s.dataDir("b"))
	s.expect(exitcode.Usage, "repeat    ringbin account deposit "+s.account+" --reference inv-late --amount-cents 500\n", "standby", "reclaim", s.dataDir("b"))
	s.target, s.access = filepath.Join(s.dir, "b"), []string{s.secret}
	s.importsBucket(0, "", "journal", "--as=found", "--prefix=last")
	s.expect(0, banned+" was taken down later", "account", "export", t.TempDir(), "--from-backup="+s.target, "--account="+s.account)
	s.items = append(s.items, journalItem{api: "s3", read: "GET /found/last", text: long("last")}, lost)
	s.retrieveAnonymousPaste()
	ledger := t.TempDir()
	s.expect(0, "", "account", "export", ledger, "--from-backup="+s.target, "--account="+s.account)
	contains(t, tree(t, ledger)["ledger.json"], `"reference": "inv-late"`)
	s.expect(0, "done", "standby", "reclaim", s.dataDir("b"), "--yes")
	s.operate("cluster", "handover", "--to=b", "--force")
	s.expect(0, "every write", "standby", "promote", s.dataDir("b"), s.secret)
	s.serve("b")
}
