//go:build !quick

package testcluster_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/offline"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// noRestartStatus is an exit status after which systemd does not restart the service.
const noRestartStatus = 78

// zeroUsedPages overwrites the leaf pages of a Raft log that have an upload.
func zeroUsedPages(t *testing.T, dir string) {
	t.Helper()
	path := filepath.Join(dir, datadir.Raft, "raft.db")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for page := b; len(page) >= 4096; page = page[4096:] {
		if bytes.Contains(page[:4096], []byte("octet-stream")) {
			clear(page[:4096])
		}
	}
	rewrite(t, path, b)
}

// refusedStart starts a node, and returns the message with which it exits for good.
func refusedStart(t *testing.T, p *processes.Cluster, at int) string {
	t.Helper()
	p.Start(at)
	_, err := p.EndedWithin(at, testenv.Scale(time.Minute))
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != noRestartStatus {
		t.Fatalf("the node ends with %v: %s", err, tail(p.LogText(at)))
	}
	log := p.LogText(at)
	return log[strings.LastIndex(log, "ringbin: "):]
}

// runAdvised runs the first command that a message quotes.
func runAdvised(t *testing.T, bin, message string, more ...string) {
	t.Helper()
	quoted := regexp.MustCompile(`"ringbin ([^"]+)"`).FindStringSubmatch(message)
	if quoted == nil {
		t.Fatalf("no advice: %s", message)
	}
	if status, out := runTool(t, bin, append(strings.Fields(quoted[1]), more...)...); status != 0 {
		t.Fatalf("%s: %s", quoted[0], out)
	}
}

// mountOn moves a folder to a volume of its own, if this user may mount one.
func mountOn(t *testing.T, folder string) {
	t.Helper()
	if os.Geteuid() != 0 {
		return
	}
	volume := testenv.SmallDisk(t, 256<<20)
	if err := errors.Join(os.CopyFS(volume, os.DirFS(folder)), os.RemoveAll(folder), os.Mkdir(folder, 0o700)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mount", "--bind", volume, folder).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", folder).Run() })
}

func uploadSome(t *testing.T, p *processes.Cluster, key string, sizes ...int) (balance int64) {
	t.Helper()
	for _, size := range sizes {
		if _, err := p.PutUntil(t.Context(), 0, key, content(uint64(len(p.Acked())), size), 30); err != nil {
			t.Fatal(err)
		}
	}
	balance, err := p.Client(0, key).Balance()
	if err != nil {
		t.Fatal(err)
	}
	return balance
}

// TestBadPageOnOneNode follows the advice of a single node whose raft/ and meta/ are volumes.
func TestBadPageOnOneNode(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	p := processes.Start(t, bin, 1, processes.Options{Args: func(int) []string { return []string{"--ballast-bytes=0"} }})
	key := p.Account(100_000)
	uploadSome(t, p, key, 500, 600, 700)
	p.Stop(0)
	mountOn(t, filepath.Join(p.Dir(0), datadir.Raft))
	mountOn(t, filepath.Join(p.Dir(0), datadir.Meta))

	p.Start(0)
	p.WaitReady()
	waitForJournal(t, p)
	fillMetadataBuffer(t, p)
	uploadSome(t, p, key, 800, 900) // only the journal has these
	p.Kill(0)
	zeroUsedPages(t, p.Dir(0))
	message := refusedStart(t, p, 0)
	if _, checked := runTool(t, bin, "fsck", "--data-dir", p.Dir(0)); !strings.Contains(checked, "cluster recover --data-dir") {
		t.Errorf("fsck: %s", checked)
	}

	runAdvised(t, bin, message, "--yes")
	if len(matches(t, p.Dir(0), "raft/raft.db.damaged-*")) != 1 {
		t.Error("the damaged file is not kept")
	}
	p.Start(0)
	p.WaitReady()
	uploadSome(t, p, key, 1000)
	p.Check()
	stopProcesses(p)
}

// TestBadPageOnThreeNodes follows the advice of a member whose raft/ is a volume, and whose meta/ is a link.
func TestBadPageOnThreeNodes(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	p := processes.Start(t, bin, 3, processes.Options{Args: func(int) []string { return []string{"--ballast-bytes=0"} }})
	key := p.Account(100_000)
	uploadSome(t, p, key, 500, 600, 700)
	const at = 2
	old := statusRow(t, p, 0, at).ID
	p.WaitFor("all copies", p.Converged)
	p.Stop(at)

	meta, elsewhere := filepath.Join(p.Dir(at), datadir.Meta), filepath.Join(t.TempDir(), "meta")
	if err := errors.Join(os.Rename(meta, elsewhere), os.Symlink(elsewhere, meta)); err != nil {
		t.Fatal(err)
	}
	mountOn(t, filepath.Join(p.Dir(at), datadir.Raft))
	zeroUsedPages(t, p.Dir(at))
	message := refusedStart(t, p, at)
	for _, tool := range [][]string{{"fsck"}, {"cluster", "recover"}, {"cluster", "recover", "--yes"}} {
		status, out := runTool(t, bin, append(tool, "--data-dir", p.Dir(at))...)
		if status == 0 || !strings.Contains(out, "raft.db") || !strings.Contains(out, "cluster rejoin --data-dir") {
			t.Errorf("%s: status %d: %s", tool, status, out)
		}
	}

	runAdvised(t, bin, message)
	p.SetFlags(at, strings.Fields(regexp.MustCompile(`--join \S+ --replace \w+`).FindString(message))...)
	p.Start(at)
	p.WaitFor("the new member in the place of the old one", func() bool {
		s, err := p.Status(0)
		return err == nil && len(s.Nodes) == 3 && !strings.Contains(fmt.Sprint(s.Nodes), old)
	})
	uploadSome(t, p, key, 800)
	p.Check()
	if len(matches(t, elsewhere, "ACTIVE")) == 0 {
		t.Error("the node no longer uses the linked folder")
	}
	stopProcesses(p)
}

// TestBadPageOnTwoNodes follows the advice of a member without which the other has no quorum.
func TestBadPageOnTwoNodes(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	p := processes.Start(t, bin, 2, processes.Options{Args: func(int) []string { return []string{"--ballast-bytes=0"} }})
	key := p.Account(100_000)
	uploadSome(t, p, key, 500, 600, 700)
	p.WaitFor("all copies", p.Converged)
	p.Stop(1)
	zeroUsedPages(t, p.Dir(1))
	message := refusedStart(t, p, 1)

	p.Stop(0)
	runAdvised(t, bin, message, "--data-dir", p.Dir(0), "--yes")
	p.Start(0)
	p.WaitFor("the recovered node", func() bool { return p.Ready(0) })

	_, rest, _ := strings.Cut(message, "Then")
	runAdvised(t, bin, rest, "--cluster-secret-file", p.SecretFile())
	p.SetFlags(1, strings.Fields(regexp.MustCompile(`--join \S+`).FindString(rest))...)
	p.Start(1)
	p.WaitReady()
	uploadSome(t, p, key, 800)
	p.Check()
	stopProcesses(p)
}

// TestTwoDamagedLogsKeepTheLastWrites: the only intact member has missed some writes, so a rejoin would erase them.
func TestTwoDamagedLogsKeepTheLastWrites(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	p := processes.Start(t, bin, 3, processes.Options{Args: func(int) []string { return []string{"--ballast-bytes=0"} }})
	key := p.Account(100_000)
	p.Stop(2)
	uploadSome(t, p, key, 500, 600, 700)
	for i := range 2 {
		p.Stop(i)
	}
	for i := range 2 {
		zeroUsedPages(t, p.Dir(i))
	}

	p.Start(2)
	p.WaitFor("the intact member", func() bool { _, err := p.Reasons(2); return err == nil })
	tool := func(i int, args ...string) (status int, out string) {
		return runTool(t, bin, append(args, "--data-dir", p.Dir(i))...)
	}
	if status, out := tool(0, "cluster", "rejoin", "--yes", "--cluster-secret-file", p.SecretFile()); status == 0 || !strings.Contains(out, "have no quorum without it") {
		t.Fatalf("rejoin: status %d: %s", status, out)
	}
	config := filepath.Join(t.TempDir(), "ringbin.toml")
	if err := os.WriteFile(config, []byte("force = true\n"), 0o600); err != nil { // as for another command
		t.Fatal(err)
	}
	if status, out := tool(0, "cluster", "rejoin", "--yes", "--config", config); status == 0 || !strings.Contains(out, "only record of the last writes") {
		t.Fatalf("rejoin with force in a file: status %d: %s", status, out)
	}
	p.Stop(2)

	lastIndex := func(i int) uint64 {
		var report offline.RecoverReport
		out, _ := p.Run(i, "cluster", "recover", "--data-dir", p.Dir(i), "--output", "json") // a dry run has a status other than 0
		if err := json.Unmarshal(out, &report); err != nil {
			t.Fatalf("recover: %v: %s", err, out)
		}
		return report.LastIndex
	}
	nodes := []int{0, 1, 2}
	slices.SortStableFunc(nodes, func(a, b int) int { return cmp.Compare(lastIndex(b), lastIndex(a)) })
	if status, out := tool(nodes[0], "cluster", "recover", "--yes"); status != 0 {
		t.Fatalf("recover: status %d: %s", status, out)
	}
	p.Start(nodes[0])

	for _, i := range nodes[1:] {
		if status, out := tool(i, "cluster", "rejoin", "--yes", "--force"); status != 0 {
			t.Fatalf("rejoin: status %d: %s", status, out)
		}
		if _, out := tool(i, "fsck"); !strings.Contains(out, "start the node with --join") || strings.Contains(out, "damaged") {
			t.Errorf("fsck after the rejoin: %s", out)
		}
		p.Start(i)
	}
	p.WaitReady()
	p.Check()
	stopProcesses(p)
}

// TestDamagedShards is a row of the table of TestDamagedFiles that needs three nodes.
func TestDamagedShards(t *testing.T) {
	if testenv.Long(t); damageTrials() == 0 {
		t.Skip("set RINGBIN_DAMAGE_TRIALS")
	}
	runBesideOthers(t)
	bin, random := processes.Build(t), testenv.Rand(t)
	drives := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	for _, drive := range drives {
		makeDrive(t, bin, drive)
	}
	p := processes.Start(t, bin, 3, processes.Options{Args: func(i int) []string { return []string{"--ballast-bytes=0", "--drive", drives[i]} }})
	key := p.Account(100_000_000)
	settings := strings.NewReader(`{"erasure_coding":"3+3","deletion_grace_seconds":1}`)
	if a, err := p.Client(0, p.OperatorToken()).Do(http.MethodPatch, "/api/admin/settings", map[string]string{"Content-Type": "application/json"}, settings); err != nil || a.Status != http.StatusOK {
		t.Fatal(err, string(a.Body))
	}
	balance := uploadSome(t, p, key, 6<<20)
	wait.For(t, 3*time.Minute, "only two shards on the drive", func() bool {
		files := matches(t, drives[0], driveFiles)
		isReplica := func(path string) bool { return filepath.Base(path) == p.Acked()[0].String() }
		return len(files) == 2 && !slices.ContainsFunc(files, isReplica)
	})

	var fsck, serve tally
	path := matches(t, drives[0], driveFiles)[0]
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for range damageTrials() {
		p.Stop(0)
		damaged, how := damageRandomly(intact, random)
		rewrite(t, path, damaged)
		status, _ := runTool(t, bin, "fsck", "--data-dir", p.Dir(0))
		p.Start(0)
		p.WaitReady()
		if lost := countLosses(t, p, key, balance); lost > 0 {
			t.Errorf("%s: a read has failed", how)
		}
		fsck, serve = append(fsck, fmt.Sprint("status ", status)), append(serve, servesAll)
	}
	t.Logf("\n| shard | %s | %s | |", serve, fsck)
}

// TestDamagedStandby has the rows for a standby, whose tools are "standby promote" and "standby follow".
func TestDamagedStandby(t *testing.T) {
	if testenv.Long(t); damageTrials() == 0 {
		t.Skip("set RINGBIN_DAMAGE_TRIALS")
	}
	runBesideOthers(t)
	bin, random := processes.Build(t), testenv.Rand(t)
	p := processes.Start(t, bin, 1, processes.Options{Args: func(int) []string { return []string{"--ballast-bytes=0"} }})
	uploadSome(t, p, p.Account(100_000), 500, 3000, 30_000)
	dir, intact, secret := filepath.Join(t.TempDir(), "standby"), filepath.Join(t.TempDir(), "intact"), filepath.Join(t.TempDir(), "secret")
	rewrite(t, secret, p.Secret())
	if said := followBriefly(t, bin, dir, secret, p); said != "follows" {
		t.Fatal(said)
	}
	copyFolder(t, dir, intact)

	table := "| file | standby follow | standby promote |\n|---|---|---|\n"
	for _, glob := range []string{"node.json", "standby/*/ACTIVE", "standby/*/*/*.sst", "standby/*/*/MANIFEST-*", "standby/*/*/OPTIONS-*"} {
		var follow, promote tally
		paths := matches(t, intact, glob)
		b, err := os.ReadFile(paths[len(paths)-1])
		if err != nil {
			t.Fatal(err)
		}
		for range damageTrials() {
			damaged, how := damageRandomly(b, random)
			prepare := func() {
				copyFolder(t, intact, dir)
				rewrite(t, dir+strings.TrimPrefix(paths[len(paths)-1], intact), damaged)
			}
			prepare()
			said := followBriefly(t, bin, dir, secret, p)
			if said != "follows" && glob != datadir.IdentityFile {
				if after := followBriefly(t, bin, dir, secret, p, "--resync"); strings.HasPrefix(after, "exits") {
					t.Errorf("%s, %s: with --resync, the standby %s", glob, how, after)
				}
				said += ", --resync runs"
			}
			follow = append(follow, said)
			prepare()
			status, out := runTool(t, bin, "standby", "promote", "--data-dir", dir, "--cluster-secret-file", secret, "--dry-run", "--force")
			t.Logf("%s, %s: promote: %.600s", glob, how, out)
			if status != 0 && !strings.Contains(out, dir) {
				t.Errorf("%s: the message names no file", glob)
			}
			promote = append(promote, fmt.Sprint("status ", status))
		}
		table += fmt.Sprintf("| %s | %s | %s |\n", glob, follow, promote)
	}
	t.Log("\n" + table)
}

// followBriefly runs a standby until it is healthy, exits or has had some time.
func followBriefly(t *testing.T, bin, dir, secret string, p *processes.Cluster, flags ...string) (outcome string) {
	t.Helper()
	var out bytes.Buffer
	admin := testenv.FreeAddr(t)
	cmd := exec.Command(bin, "standby", "follow", "--data-dir", dir, "--url", "http://"+p.Addr(0), "--cluster-secret-file", secret, "--admin", admin, "--free-floor-bytes=-1")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	outcome = "runs, unhealthy"
	for limit := time.Now().Add(testenv.Scale(5 * time.Second)); time.Now().Before(limit) && len(exited) == 0; time.Sleep(100 * time.Millisecond) {
		if response, err := http.Get("http://" + admin + "/healthz"); err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK {
			outcome = "follows"
			break
		}
	}
	hadExited := len(exited) > 0
	_ = cmd.Process.Signal(syscall.SIGTERM) // it may have exited
	<-exited                                //nolint:errcheck // its output shows a crash
	if crashed.Match(out.Bytes()) {
		t.Errorf("the standby has crashed: %.3000s", &out)
	}
	if hadExited {
		outcome = fmt.Sprint("exits with ", cmd.ProcessState.ExitCode())
	}
	t.Logf("follow: %s: %s", outcome, tail(out.String()))
	return outcome
}
