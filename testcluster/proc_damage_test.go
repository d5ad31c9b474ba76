//go:build !quick

package testcluster_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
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
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/testcluster/client"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// damagedKind is a kind of file below a machine's folder, which has the data directory and a drive.
type damagedKind struct {
	name string
	glob string // the last match is damaged
	// named is what a message about it must contain.
	named string
	// everyRun is set for the kinds that run without RINGBIN_DAMAGE_TRIALS. Two others are chosen at random.
	everyRun bool
}

// driveFiles matches the blobs and shards on a drive.
const driveFiles = "*/??/*"

var boltKinds = []damagedKind{
	{name: "node.json", glob: "data/node.json", named: "node.json"},
	{name: "node.json.copy", glob: "data/node.json.copy", named: "node.json.copy"},
	{name: "drives.json", glob: "data/drives.json", named: "drive"},
	{name: "drive marker", glob: "drive/ringbin-drive.json", named: "drive"},
	{name: "cluster.secret", glob: "data/cluster.secret", named: "secret"},
	{name: "keys.env", glob: "data/keys.env", named: "keys.env"},
	{name: "ballast", glob: "data/ballast", named: "ballast"},
	{name: "raft.db", glob: "data/raft/raft.db", named: "raft.db", everyRun: true},
	{name: "raft.journal", glob: "data/raft/raft.journal", named: "raft.journal"},
	{name: "archive segment", glob: "data/raft/archive/*.entries", named: "raft/archive"},
	{name: "snapshot, state.bin", glob: "data/raft/snapshots/*/state.bin", named: "raft/snapshots"},
	{name: "snapshot, meta.json", glob: "data/raft/snapshots/*/meta.json", named: "raft/snapshots", everyRun: true},
	{name: "meta/, ACTIVE", glob: "data/meta/ACTIVE", named: "data/meta", everyRun: true},
	{name: "meta/, table", glob: "data/meta/*/*.sst", named: "data/meta"},
	{name: "meta/, write-ahead log", glob: "data/meta/*/*.log", named: "data/meta"},
	{name: "meta/, MANIFEST", glob: "data/meta/*/MANIFEST-*", named: "data/meta"},
	{name: "meta/, OPTIONS", glob: "data/meta/*/OPTIONS-*", named: "data/meta"},
	{name: "blobs/, table", glob: "data/blobs/db*/*.sst", named: "data/blobs"},
	{name: "blobs/, write-ahead log", glob: "data/blobs/db*/*.log", named: "data/blobs"},
	{name: "blobs/, MANIFEST", glob: "data/blobs/db*/MANIFEST-*", named: "data/blobs"},
	{name: "blobs/, SYNCED", glob: "data/blobs/db*/SYNCED", named: "data/blobs"},
	{name: "blobs/, OPTIONS", glob: "data/blobs/db*/OPTIONS-*", named: "data/blobs"},
	{name: "logs/, table", glob: "data/logs/*.sst", named: "data/logs"},
	{name: "logs/, write-ahead log", glob: "data/logs/*.log", named: "data/logs"},
	{name: "logs/, MANIFEST", glob: "data/logs/MANIFEST-*", named: "data/logs"},
	{name: "logs/, OPTIONS", glob: "data/logs/OPTIONS-*", named: "data/logs"},
	{name: "blob file on a drive", glob: "drive/" + driveFiles, named: "blob "},
}

var pebbleLogKinds = []damagedKind{
	{name: "raft/log/, table", glob: "data/raft/log/*.sst", named: "data/raft"},
	{name: "raft/log/, write-ahead log", glob: "data/raft/log/*.log", named: "data/raft"},
	{name: "raft/log/, MANIFEST", glob: "data/raft/log/MANIFEST-*", named: "data/raft"},
	{name: "raft/log/, OPTIONS", glob: "data/raft/log/OPTIONS-*", named: "data/raft"},
	{name: "snapshot of that log", glob: "data/raft/snapshots/*.snap", named: "raft/snapshots"},
}

// damageTrials returns RINGBIN_DAMAGE_TRIALS, the number of trials for each kind of file, or 0.
func damageTrials() int {
	trials, _ := strconv.Atoi(os.Getenv("RINGBIN_DAMAGE_TRIALS"))
	return trials
}

// TestDamagedFiles damages one file of a killed single node at a time, runs fsck, recover and serve, and follows
// their advice for the Raft log and the metadata. It prints what each has said.
func TestDamagedFiles(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	t.Run("bolt", func(t *testing.T) { damageEachKind(t, bin, cluster.LogBolt, boltKinds) })
	if damageTrials() > 0 {
		t.Run("pebble", func(t *testing.T) { damageEachKind(t, bin, cluster.LogPebble, pebbleLogKinds) })
	}
}

func damageEachKind(t *testing.T, bin string, log cluster.LogKind, kinds []damagedKind) {
	t.Helper()
	m := newDamagedMachine(t, bin, log)
	seed := testenv.Seed(t)
	chosen := rand.New(rand.NewPCG(seed, 0)).Perm(len(kinds))[:2]

	table := "| file | serve | fsck | cluster recover |\n|---|---|---|---|\n"
	for i, kind := range kinds {
		if damageTrials() == 0 && !kind.everyRun && !slices.Contains(chosen, i) {
			continue
		}
		t.Run(kind.name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, uint64(1+i)))
			var serve, fsck, recovery tally
			for range max(damageTrials(), 1) {
				said := m.try(t, kind, random)
				serve, fsck, recovery = append(serve, said.serve), append(fsck, said.fsck), append(recovery, said.recover)
			}
			table += fmt.Sprintf("| %s | %s | %s | %s |\n", kind.name, serve, fsck, recovery)
		})
	}
	t.Log("\n" + table)
}

// tally is the outcomes of some trials.
type tally []string

func (all tally) String() string {
	counts := map[string]int{}
	for _, outcome := range all {
		counts[outcome]++
	}
	var parts []string
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s (%d)", outcome, counts[outcome]))
	}
	return strings.Join(parts, "; ")
}

// damagedMachine is a single node whose files can be put back.
type damagedMachine struct {
	p           *processes.Cluster
	bin         string
	dir, intact string
	key         string
	balance     int64
}

// newDamagedMachine returns a killed node that has every kind of file.
func newDamagedMachine(t *testing.T, bin string, log cluster.LogKind) *damagedMachine {
	t.Helper()
	m := &damagedMachine{bin: bin, dir: filepath.Join(t.TempDir(), "machine"), intact: filepath.Join(t.TempDir(), "intact")}
	data, drive := filepath.Join(m.dir, "data"), filepath.Join(m.dir, "drive")
	makeDrive(t, bin, drive)
	m.p = processes.Start(t, bin, 1, processes.Options{
		DataDir: func(int) string { return data },
		Args: func(int) []string {
			return []string{"--drive", drive, "--raft-log", string(log), "--ballast-bytes=1MiB"}
		},
	})

	m.p.Stop(0)
	secret := filepath.Join(data, datadir.SecretFile)
	rewrite(t, secret, m.p.Secret())
	m.p.SetFlags(0, "--cluster-secret-file", secret)
	cfg := node.Config{DataDir: data, Drives: []string{drive}, SecretFile: secret, Init: node.InitConfig{Auto: true}}
	runUntilFile(t, cfg, datadir.KeysFile)

	m.p.Start(0)
	m.p.WaitReady()
	m.key = m.p.Account(100_000_000)
	token := m.p.Token(1000, "read")
	write := func(sizes ...int) {
		for _, size := range sizes {
			if _, err := m.p.PutUntil(t.Context(), 0, m.key, content(uint64(len(m.p.Acked())), size), 30); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := m.p.Client(0, token).Do("GET", "/api/v1/paste.php?id=none", nil, nil); err != nil { // for the request log
			t.Fatal(err)
		}
	}
	write(500, 3000, 30_000, 100_000, 600_000)
	for grace := range 160 {
		setGrace(t, m.p, 100_000+grace)
	}
	m.p.Stop(0)
	cfg.Raft = cluster.Tuning{SnapshotThreshold: 20, SnapshotInterval: 50 * time.Millisecond}
	runUntilFile(t, cfg, "raft/archive/*.entries")

	m.p.Start(0)
	m.p.WaitReady()
	m.p.WaitFor("the journal", func() bool { return len(matches(t, m.dir, "data/raft/raft.journal")) > 0 })
	write(500, 600, 700, 800, 900, 3000, 30_000, 40_000)
	for grace := range 200 { // these push the uploads out of the metadata's buffer
		setGrace(t, m.p, 200_000+grace)
	}
	m.p.WaitFor("the request log", func() bool { return len(matches(t, m.dir, "data/logs/*.log")) > 0 })
	var err error
	if m.balance, err = m.p.Client(0, m.key).Balance(); err != nil {
		t.Fatal(err)
	}
	m.p.Kill(0)
	copyFolder(t, m.dir, m.intact)
	return m
}

func makeDrive(t *testing.T, bin, path string) {
	t.Helper()
	if err := os.MkdirAll(path, 0o700); err != nil {
		t.Fatal(err)
	}
	if status, out := runTool(t, bin, "drive", "add", path, "--same-volume", "--min-free", "1MiB"); status != 0 {
		t.Fatal(out)
	}
}

// runUntilFile runs a stopped node in this process, with a configuration that the cluster's command line cannot have.
func runUntilFile(t *testing.T, cfg node.Config, glob string) {
	t.Helper()
	cfg.HTTP, cfg.RPC, cfg.Gossip = testenv.FreeAddr(t), testenv.FreeAddr(t), testenv.FreeAddr(t)
	cfg.Name, cfg.FreeFloorBytes, cfg.BallastBytes = "n0", -1, 1<<20
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.RaftMultiplier = testenv.RaftMultiplierFor(1)
	n, err := node.Open(t.Context(), cfg, api.New)
	if err != nil {
		t.Fatal(err)
	}

	wait.For(t, 20*time.Second, glob, func() bool { return len(matches(t, cfg.DataDir, glob)) > 0 })
	if err := errors.Join(n.WaitReady(t.Context()), n.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
}

func matches(t *testing.T, dir, glob string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, glob))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(paths, func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || info.Size() == 0
	})
}

func copyFolder(t *testing.T, from, to string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))); err != nil {
		t.Fatal(err)
	}
}

var crashed = regexp.MustCompile(`(?m)^(panic: |fatal error: |goroutine \d+ |SIG\w+: )`)

// runTool runs the program, and fails the test if that crashes or hangs.
func runTool(t *testing.T, bin string, args ...string) (status int, output string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(time.Minute))
	defer cancel()
	cmd := exec.CommandContext(ctx, bin, args...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	out, _ := cmd.CombinedOutput()
	if ctx.Err() != nil || crashed.Match(out) {
		t.Errorf("%q has crashed or hung: %.3000s", args, out)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// damageRandomly damages the used part of a file in one of the ways in which disks do, and describes that.
func damageRandomly(b []byte, random *rand.Rand) (_ []byte, how string) {
	b = bytes.Clone(b)
	used := cmp.Or(len(bytes.TrimRight(b, "\x00")), len(b))
	if bytes.Contains(b, []byte("octet-stream")) && len(b) == 4<<20 { // the rest of a journal has no uploads
		used = bytes.LastIndex(b, []byte("octet-stream"))
	}
	at := random.IntN(used)
	page := b[at&^4095 : min(len(b), at&^4095+4096)]

	switch random.IntN(6) {
	case 0:
		clear(page)
		return b, fmt.Sprint("zeros in the page of byte ", at)
	case 1:
		for i := range page {
			page[i] = byte(random.Uint32())
		}
		return b, fmt.Sprint("noise in the page of byte ", at)
	case 2:
		return b[:at], fmt.Sprint("cut at byte ", at)
	}
	b[at] ^= 1 << random.IntN(8)
	return b, fmt.Sprint("a flipped bit in byte ", at)
}

// toolsSaid is a row of the table.
type toolsSaid struct{ serve, fsck, recover string }

func (m *damagedMachine) try(t *testing.T, kind damagedKind, random *rand.Rand) (said toolsSaid) {
	t.Helper()
	paths := matches(t, m.intact, kind.glob)
	if len(paths) == 0 {
		t.Fatalf("there is no %s", kind.glob)
	}
	intact, err := os.ReadFile(paths[len(paths)-1])
	if err != nil {
		t.Fatal(err)
	}
	path := m.dir + strings.TrimPrefix(paths[len(paths)-1], m.intact)
	damaged, how := damageRandomly(intact, random)
	t.Logf("%s: %s of %d", filepath.Base(path), how, len(intact))
	prepare := func() {
		copyFolder(t, m.intact, m.dir)
		rewrite(t, path, damaged)
	}

	prepare()
	status, checked := runTool(t, m.bin, "fsck", "--data-dir", m.p.Dir(0))
	said.fsck = "no problem"
	if status != 0 {
		said.fsck = "reports it"
		t.Logf("fsck: %.900s", checked)
	}
	if status != 0 && !strings.Contains(checked, kind.named) {
		t.Errorf("fsck does not name %s: %s", kind.named, checked)
	}
	said.recover = describeDryRun(t, kind, m)

	prepare()
	said.serve = m.serve(t, kind)
	if !strings.HasPrefix(said.serve, servesAll) && status == 0 {
		t.Errorf("fsck has found nothing, but the node: %s", said.serve)
	}
	return said
}

func describeDryRun(t *testing.T, kind damagedKind, m *damagedMachine) string {
	t.Helper()
	status, out := runTool(t, m.bin, "cluster", "recover", "--data-dir", m.p.Dir(0))
	switch {
	case status != dryRunStatus && !strings.Contains(out, kind.named):
		t.Errorf("recover does not name %s: %s", kind.named, out)
		return "fails"
	case status != dryRunStatus:
		t.Logf("recover: %.900s", out)
		return "refuses, names it"
	case strings.Contains(out, "is missing or damaged"), strings.Contains(out, "journal is damaged"):
		return "names it, recovers"
	}
	return "proceeds"
}

const (
	servesAll    = "serves all"
	dryRunStatus = 2
)

// serve starts the node. If that exits, it follows the advice.
func (m *damagedMachine) serve(t *testing.T, kind damagedKind) string {
	t.Helper()
	status, message, lost := m.startAndRead(t)
	if status == 0 && lost == 0 {
		return servesAll
	}
	if status == 0 && kind.named == "drive" {
		return m.takeOverDrive(t)
	}
	if status == 0 {
		return "serves, fails some reads"
	}

	t.Logf("serve: %.900s", message)
	if !strings.Contains(message, kind.named) {
		t.Errorf("serve does not name %s: %s", kind.named, message)
	}
	outcome := fmt.Sprint("exits with ", status)
	switch {
	case strings.Contains(message, `"ringbin cluster recover --data-dir `+m.p.Dir(0)+`"`):
		if status, out := runTool(t, m.bin, "cluster", "recover", "--data-dir", m.p.Dir(0), "--yes"); status != 0 {
			t.Errorf("the recovery fails: %s", out)
		}
		outcome += ", recover keeps all"
	case strings.Contains(message, "move that directory away"):
		if err := os.Rename(filepath.Join(m.p.Dir(0), datadir.Meta), filepath.Join(m.dir, "damaged")); err != nil {
			t.Fatal(err)
		}
		outcome += ", a rebuild keeps all"
	case strings.Contains(message, `"cp -p `):
		quoted := strings.Fields(strings.Split(message, `"`)[1])
		if out, err := exec.Command(quoted[0], quoted[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		outcome += ", its copy keeps all"
	default:
		return outcome
	}

	if status, message, lost := m.startAndRead(t); status != 0 || lost > 0 {
		t.Errorf("after the remedy: status %d, %d losses: %s", status, lost, message)
	}
	if status, out := runTool(t, m.bin, "fsck", "--data-dir", m.p.Dir(0)); status != 0 {
		t.Errorf("after the remedy: %s", out)
	}
	return outcome
}

func (m *damagedMachine) takeOverDrive(t *testing.T) string {
	t.Helper()
	if status, out := runTool(t, m.bin, "drive", "add", "--take-over", filepath.Join(m.dir, "drive"), "--same-volume", "--min-free", "1MiB"); status != 0 {
		t.Error(out)
	}
	m.p.Start(0)
	defer m.p.Kill(0)
	m.p.WaitFor("the drive's content", func() bool { return countLosses(t, m.p, m.key, m.balance) == 0 })
	return "serves without the drive, a takeover keeps all"
}

// startAndRead returns the status and the last words of a node that exits, or else how many reads have failed.
func (m *damagedMachine) startAndRead(t *testing.T) (status int, message string, lost int) {
	t.Helper()
	logged := len(m.p.LogText(0))
	m.p.Start(0)
	defer m.p.Kill(0)
	hasExited := func(within time.Duration) bool {
		exited, err := m.p.EndedWithin(0, within)
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			status = exit.ExitCode()
		}
		return exited
	}
	wait.For(t, 30*time.Second, "the node to serve or exit", func() bool { return hasExited(0) || m.p.Ready(0) })

	if status == 0 {
		lost = countLosses(t, m.p, m.key, m.balance)
		var patience time.Duration
		if lost > 0 {
			patience = 3 * time.Second // a read may have made it stop
		}
		hasExited(patience)
	}
	log := m.p.LogText(0)[logged:]
	if at := crashed.FindStringIndex(log); at != nil {
		t.Errorf("serve has crashed: %.3000s", log[at[0]:])
	}
	return status, log[max(0, strings.LastIndex(log, "ringbin: ")):], lost
}

// countLosses counts the acknowledged uploads, and the balance, that the first node cannot return. Wrong ones fail the test.
func countLosses(t *testing.T, p *processes.Cluster, key string, balance int64) (lost int) {
	t.Helper()
	for _, cid := range p.Acked() {
		_, err := p.Client(0, "").Get(cid)
		if errors.Is(err, client.ErrWrongContent) {
			t.Errorf("I2: %v", err)
		}
		if err != nil {
			lost++
		}
	}

	got, err := p.Client(0, key).Balance()
	if err != nil {
		return lost + 1
	}
	if got != balance {
		t.Errorf("the balance is %d instead of %d", got, balance)
	}
	return lost
}
