//go:build !quick

package release_test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/pebbledb"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/processes"
)

// with-release.sh sets these variables for tests that need a released program.
var (
	releasedName   = os.Getenv("RINGBIN_RELEASE")        // commit or tag
	releasedBin    = os.Getenv("RINGBIN_RELEASE_BIN")    // the program
	releasedSource = os.Getenv("RINGBIN_RELEASE_SOURCE") // its source
)

// TestMakeFixtures writes the fixtures of a release. "make fixtures" runs it.
func TestMakeFixtures(t *testing.T) {
	if os.Getenv("RINGBIN_FIXTURES") == "" {
		t.Skip("make fixtures RELEASE=... runs it")
	}
	folder := filepath.Join("testdata", releasedName)
	t.Run("logs", keepLogs)
	for _, kind := range raftLogs {
		t.Run(kind, func(t *testing.T) {
			newFixture(t, folder, kind).make(t, kind)
		})
	}
	t.Run("cluster", func(t *testing.T) {
		newFixture(t, folder, "cluster/nodes").makeCluster(t)
	})
	t.Run("killed", func(t *testing.T) {
		newFixture(t, folder, "killed/nodes").makeKilled(t)
	})
	t.Run("sites", func(t *testing.T) {
		newFixture(t, folder, "sites/site").makeSites(t)
	})
	for _, kind := range raftLogs {
		t.Run("transfer-"+kind, func(t *testing.T) {
			newFixture(t, folder, "transfer/"+kind).makeTransfer(t, kind)
		})
	}
}

// newFixture returns a fixture that has not been written yet.
func newFixture(t *testing.T, folder, name string) *fixture {
	t.Helper()
	f := &fixture{Vars: map[string]string{}, path: filepath.Join(folder, name)}
	requireUnwritten(t, f.path+".json")
	if err := os.MkdirAll(filepath.Dir(f.path), 0o700); err != nil {
		t.Fatal(err)
	}
	return f
}

func requireUnwritten(t *testing.T, path string) {
	t.Helper()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%s is written already, and later versions are held to it: remove it first if that release is not out yet", path)
	}
}

// keepLogs runs the release's own tests of the metadata, and keeps their logs for later versions.
func keepLogs(t *testing.T) {
	archive := filepath.Join("../../storage/meta/testdata/released", releasedName+".tar.gz")
	requireUnwritten(t, archive)
	folder := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-skip", "^TestReleasedLogs$", "./storage/meta")
	cmd.Dir, cmd.Env = releasedSource, append(os.Environ(), "RINGBIN_LOGS="+folder)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	writeArchive(t, folder, archive)
}

func (f *fixture) make(t *testing.T, raftLog string) {
	t.Helper()
	f.Vars["ISSUER"], f.Vars["RECEIVER"] = startProvider(t, "").URL, startReceiver(t).URL
	machine := t.TempDir()
	dir, _ := machinePaths(machine)
	p := processes.Start(t, buildWithPastClock(t), 1, processes.Options{
		DataDir: func(int) string { return dir },
		Args: func(int) []string {
			return []string{
				"--raft-log", raftLog, "--ballast-bytes", "0", "--s3-domain", s3Domain, "--trusted-proxies", "127.0.0.0/8",
				"--oidc-issuer", f.Vars["ISSUER"], "--oidc-client-id", clientID, "--oidc-client-secret-file", tempFile(t, clientSecret),
			}
		},
	})
	f.Secret = string(p.Secret())
	r := attach(p)
	data.RunFile(t, r, f.script("fill-past"), f.Vars)
	p.Replace(0, releasedBin)
	p.WaitReady()
	data.RunFile(t, r, f.script("fill"), f.Vars)
	f.pasteEncrypted(t, p)
	f.export(t, p)
	const condemnedWithin = 4 * time.Second // the grace that fill sets; after it, the table of condemned content has rows, which the released API does not show
	time.Sleep(condemnedWithin)
	data.RunFile(t, r, f.script("fill-late"), f.Vars)
	f.importBucket(t, p)
	f.keepResponses(t, p)
	p.Stop(0) // stopping writes its usage counters to the log
	mailbox := startMailbox(t)
	p.SetFlags(0, "--smtp-host", mailbox.addr(), "--smtp-tls", "none", "--smtp-from", mailSender, "--paste-base-url", baseURL)
	f.rotateSecret(t, p)
	f.assumeRole(t, p)
	data.RunFile(t, r, f.script("fill-rotated"), f.Vars)
	data.RunFile(t, r, f.script("fill-mail"), f.Vars)
	f.Vars["MAXLINK"] = mailbox.waitForToken(t, "max@example.com")
	f.Vars["SUELINK"] = mailbox.waitForToken(t, "sue@example.com")
	mailbox.waitForMail(t, warnedAddress)
	f.Level = meta.Level(level(p, 0))

	work := t.TempDir()
	backup, encrypted, restored := filepath.Join(work, "backup"), filepath.Join(work, "encrypted"), filepath.Join(work, "restored")
	url, secret := "http://"+p.Addr(0), tempFile(t, f.Secret)
	if raftLog == "bolt" { // one is enough: it does not compress, and no backup depends on the kind of log
		f.BackupKey = run(t, releasedBin, "backup", "key")
		run(t, releasedBin, "backup", "create", encrypted, "--url", url, "--cluster-secret-file", secret, "--backup-key-file", tempFile(t, f.BackupKey))
		writeArchive(t, encrypted, f.archive("encrypted"))
	}
	data.RunFile(t, r, f.script("fill-large"), f.Vars)
	f.members(t, p)
	run(t, releasedBin, "backup", "create", backup, "--url", url, "--cluster-secret-file", secret)
	run(t, releasedBin, "backup", "restore", backup, "--data-dir", restored, "--cluster-secret-file", secret)
	f.interruptRestore(t, backup, secret)
	p.Stop(0)
	f.countRows(t, dir)
	writeArchive(t, dir, f.archive("data"))
	writeArchive(t, backup, f.archive("backup"))
	writeArchive(t, restored, f.archive("restored"))
	f.keepDrives(t, p, machine)
	f.save(t)

	// The released program itself must pass the recorded requests and answers that
	// later versions are tested with, which have no mail server.
	p.SetFlags(0, "--smtp-host", "", "--paste-base-url", "")
	p.Start(0)
	p.WaitFor("node 0 ready", func() bool { return p.Ready(0) })
	f.play(t, r, f.reads(f.scripts("members", "finish", "write")...)...)
	t.Run("import", func(t *testing.T) {
		empty := processes.Start(t, releasedBin, 1, processes.Options{
			Args: func(int) []string { return []string{"--s3-domain", s3Domain} },
		})
		f.checkImport(t, releasedBin, attach(empty), empty.Addr(0))
	})
}

// pastClock replaces the file with the soak test's hook, so that the program's clock is 59.5 days behind.
const pastClock = `package main

import (
	"time"

	"ringbin/node"
)

func scaleDownForSoak(cfg *node.Config) error {
	cfg.Clock = func() time.Time { return time.Now().Add(-(59*24 + 12) * time.Hour) }
	return nil
}
`

// buildWithPastClock builds the released program with [pastClock]. No upload expires in less than 30 days, so the
// released program can only renew those that were made in the past.
func buildWithPastClock(t *testing.T) string {
	t.Helper()
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {"cmd/ringbin/scale_off.go": tempFile(t, pastClock)}})
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(t.TempDir(), "ringbin")
	command(t, releasedSource, "build", "-overlay", tempFile(t, string(overlay)), "-o", bin, "./cmd/ringbin")
	return bin
}

// interruptRestore kills a restore while it copies content, and keeps its directory.
func (f *fixture) interruptRestore(t *testing.T, backup, secretFile string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "restoring")
	cmd := exec.CommandContext(t.Context(), releasedBin, "backup", "restore", backup, "--data-dir", dir, "--cluster-secret-file", secretFile)
	cmd.Env = cleanEnvironment(t)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	largeBlobs := filepath.Join(dir, datadir.Blobs, "db", "*.sst") // each is a table of its own
	waitForSomeMoved(t, func() int { return countFiles(t, largeBlobs) }, 0)
	if err := cmd.Process.Kill(); err != nil || cmd.Wait() == nil {
		t.Fatalf("the restore was not interrupted: %v", err)
	}
	writeArchive(t, dir, f.archive("restoring"))
}

// assumeRole gets temporary credentials for one folder of Kim's bucket. Dialogues cannot sign requests for STS.
func (f *fixture) assumeRole(t *testing.T, p *processes.Cluster) {
	t.Helper()
	role := credentials.STSAssumeRole{
		Client: &http.Client{Transport: p.Transport()}, STSEndpoint: "http://" + p.Addr(0),
		Options: credentials.STSAssumeRoleOptions{
			AccessKey: f.Vars["KIMSID"], SecretKey: f.Vars["KIMSKEY"], RoleSessionName: "guest",
			Policy: `{"Statement": {"Effect": "Allow", "Action": "s3:*Object", "Resource": "arn:aws:s3:::team/guest/*"}}`,
		},
	}
	made, err := role.RetrieveWithCredContext(nil)
	if err != nil {
		t.Fatal(err)
	}
	f.Vars["ROLESID"], f.Vars["ROLESKEY"], f.Vars["ROLETOKEN"] = made.AccessKeyID, made.SecretAccessKey, made.SessionToken
}

// save writes the description of a fixture whose nodes have stopped.
func (f *fixture) save(t *testing.T) {
	t.Helper()
	delete(f.Vars, "OPERATOR") // derived from the secret
	delete(f.Vars, "N")
	f.Time = time.Now().UTC().Truncate(time.Second)
	f.Vars["FILLED"] = f.Time.Add(-time.Second).Format("2006-01-02+15:04:05") // later log entries come from tests
	b, err := json.MarshalIndent(f, "", "\t")
	if err == nil {
		err = os.WriteFile(f.path+".json", append(b, '\n'), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// attach connects dialogues to the first node.
func attach(p *processes.Cluster) *dialogue.Fixture {
	return data.Attach(dialogue.Process{HTTP: p.Addr(0), Admin: p.Admin(0), Operator: p.OperatorToken(), Log: func() string { return p.LogText(0) }})
}

// cleanEnvironment returns an environment without the developer's variables and stored logins.
func cleanEnvironment(t *testing.T) []string {
	t.Helper()
	home := t.TempDir()
	return []string{"HOME=" + home, "TMPDIR=" + home}
}

// run runs a command of a program in a clean environment. It returns the standard output.
func run(t *testing.T, bin string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), bin, args...)
	cmd.Env, cmd.Stderr = cleanEnvironment(t), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s%s", args, err, out, &stderr)
	}
	return string(out)
}

var verifyToken = regexp.MustCompile(`verify.token=([0-9a-f]+)`)

// keepResponses stores complete answers that later versions must repeat, and a
// token that only the node's log contains.
func (f *fixture) keepResponses(t *testing.T, p *processes.Cluster) {
	t.Helper()
	upload := storage.SumCID([]byte(repeat("Ann's first upload. ", 40))).String()
	for name, path := range map[string]string{
		"HISTORY": "/api/balance/history?limit=100", "UPLOADS": "/api/content?limit=100", "METADATA": "/api/content/" + upload + "/metadata",
	} {
		a, err := p.Client(0, f.Vars["KEY"]).Do("GET", path, nil, nil)
		if err != nil || a.Status != 200 {
			t.Fatalf("%s: %v %d %s", path, err, a.Status, a.Body)
		}
		f.Vars[name] = string(a.Body)
	}
	tokens := verifyToken.FindAllStringSubmatch(p.LogText(0), -1)
	f.Vars["EVETOKEN"] = tokens[len(tokens)-1][1]
	balance, err := strconv.Atoi(f.Vars["BALANCE"])
	if err != nil {
		t.Fatal(err)
	}
	f.Vars["LESS"] = strconv.Itoa(balance - 1) // the balance after one more upload
}

func repeat(s string, n int) string { return string(slices.Repeat([]byte(s), n)) }

// members adds four members without a vote to the node's cluster. One was removed, one stores
// no content, one is leaving, and one is dead and about to be replaced.
func (f *fixture) members(t *testing.T, p *processes.Cluster) {
	t.Helper()
	secret := tempFile(t, f.bothSecrets())
	join := func(flags ...string) int {
		return p.Join(releasedBin, append(flags, "--cluster-secret-file", secret)...)
	}
	removed := join()
	p.WaitFor("a member to remove", func() bool { return p.Ready(removed) })
	id := f.member(t, p, "n1", "")
	p.Kill(removed)
	p.WaitFor("its removal", func() bool {
		p.Remove(0, id)
		s, err := p.Status(0)
		return err == nil && len(s.Nodes) == 1
	})
	leaving, dead := join("--name", "n1"), join("--name", "n2")
	witness := join("--name", "n3", "--no-content", "--zone", "attic")
	p.WaitFor("three nodes with all copies", func() bool {
		s, err := p.Status(0)
		return err == nil && s.R == 3 && s.NextRing == 0 && p.Ready(leaving) && p.Ready(dead) && p.Ready(witness)
	})
	f.Vars["LEAVING"], f.Vars["DEAD"] = f.member(t, p, "n1", ""), f.member(t, p, "n2", "")
	f.Vars["WITNESS"] = f.member(t, p, "n3", "")
	p.Kill(dead)
	replacement := join("--name", "n2", "--replace", "n2", "--advertise-host", "127.0.0.2") // where it does not answer, so it can't take over
	f.Vars["HEIR"] = f.member(t, p, "n2", f.Vars["DEAD"])
	p.Kill(replacement)
	a, err := p.Client(0, p.OperatorToken()).Do("POST", "/api/admin/cluster/nodes/"+f.Vars["LEAVING"]+"/leave", nil, strings.NewReader(`{"force": true}`))
	if err != nil || a.Status != 200 {
		t.Fatalf("leave: %v %d %s", err, a.Status, a.Body)
	}
	p.KillAll(leaving, witness)
}

// member waits for a member with the given name and an id other than but. It
// returns the member's id.
func (f *fixture) member(t *testing.T, p *processes.Cluster, name, but string) (id string) {
	t.Helper()
	p.WaitFor("a member "+name, func() bool {
		s, err := p.Status(0)
		if err != nil {
			return false
		}
		for _, m := range s.Nodes {
			if m.Name == name && m.ID != but {
				id = m.ID
			}
		}
		return id != ""
	})
	return id
}

var tableLine = regexp.MustCompile(`(?m)^\ttable(\w+)\s+byte = 0x([0-9a-f]{2})\b`)

// countRows counts the rows of each table in a node's metadata. An empty table
// fails the test, because no later version would be tested with that table's
// format.
func (f *fixture) countRows(t *testing.T, dir string) {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(releasedSource, "storage/meta/state_tables.go"))
	if err != nil {
		t.Fatal(err)
	}
	databases, err := filepath.Glob(filepath.Join(dir, "meta", "*", "MANIFEST-*"))
	if err != nil || len(databases) == 0 {
		t.Fatal(err, "no database of metadata")
	}
	db, err := pebble.Open(filepath.Dir(databases[0]), &pebble.Options{ReadOnly: true, Logger: pebbledb.Log{Logger: slog.New(slog.DiscardHandler)}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	f.Rows = map[string]int{}
	for _, m := range tableLine.FindAllStringSubmatch(string(source), -1) {
		table, err := strconv.ParseUint(m[2], 16, 8)
		if err != nil {
			t.Fatal(err)
		}
		rows, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte{byte(table)}, UpperBound: []byte{byte(table) + 1}})
		if err != nil {
			t.Fatal(err)
		}
		for ok := rows.First(); ok; ok = rows.Next() {
			f.Rows[m[1]]++
		}
		if err := rows.Close(); err != nil {
			t.Fatal(err)
		}
		if f.Rows[m[1]] == 0 {
			t.Errorf("the fixture has nothing in table %s", m[1])
		}
	}
}
