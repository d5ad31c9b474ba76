//go:build !quick

package release_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/storage/meta"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// refusedBin is the program of the newest release below the floor. "make floor" builds it.
var refusedBin = os.Getenv("RINGBIN_REFUSED_BIN")

// exitWait limits how long a node may run if it must refuse to.
const exitWait = 30 * time.Second

// TestUpgradeFromBelowFloor takes real nodes of a release below the floor through both ways to upgrade, and through the
// mistakes beside those ways.
func TestUpgradeFromBelowFloor(t *testing.T) {
	needRelease(t)
	if refusedBin == "" {
		t.Fatal("RINGBIN_REFUSED_BIN must name the program of a release below the floor")
	}
	now := processes.Build(t)

	for _, c := range []struct {
		name string
		run  func(*testing.T, *refusedCluster)
	}{
		{"stop all", stopAll},
		{"through the last release", throughLastRelease},
		{"through the last release with a held level", throughLastReleaseWithHeldLevel},
		{"through the last release with a dead member", throughLastReleaseWithDeadMember},
		{"one at a time", replaceOneAtATime},
		{"stopped followers", continueStoppedFollowers},
		{"returning member", returnAfterRaise},
		{"new node first", startNewNodeFirst},
		{"new quorum beside an old member", startNewQuorumBesideOldMember},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, startRefusedCluster(t, now)) })
	}
	t.Run("blank node", func(t *testing.T) { joinRefusedCluster(t, now) })
}

// refusedCluster is three nodes below the floor that have data. Its load is paused.
type refusedCluster struct {
	followedCluster

	p      *processes.Cluster
	drives []string // of the first two nodes
}

func startRefusedCluster(t *testing.T, now string) *refusedCluster {
	t.Helper()
	p, drives := startReleased(t, refusedBin)
	c := &refusedCluster{followedCluster: newFollowedCluster(t, p, now), p: p, drives: drives}
	if c.releasedLevel >= meta.LevelFloor {
		t.Fatalf("the refused release has level %d, which is not below the floor", c.releasedLevel)
	}

	c.load = startLoad(t, p)
	c.load.more()
	c.pause(t)
	p.WaitFor("convergence", p.Converged)
	return c
}

func (c *refusedCluster) pause(t *testing.T) {
	t.Helper()
	if err := c.load.finish(); err != nil {
		t.Fatal(err)
	}
}

// serve checks that the cluster accepts further reads and writes.
func (c *refusedCluster) serve(t *testing.T) {
	t.Helper()
	c.load.resume()
	c.load.more()
	c.pause(t)
}

func (c *refusedCluster) stop(nodes ...int) {
	for _, i := range nodes {
		c.p.Stop(i)
	}
}

// start starts stopped nodes with a program, and waits until they are ready.
func (c *refusedCluster) start(bin string, nodes ...int) {
	for _, i := range nodes {
		c.p.Replace(i, bin)
	}
	c.waitReady(nodes...)
}

func (c *refusedCluster) waitReady(nodes ...int) {
	for _, i := range nodes {
		c.p.WaitFor(fmt.Sprintf("node %d ready", i), func() bool { return c.p.Ready(i) })
	}
}

// roll replaces all nodes, one at a time. The load must be running.
func (c *refusedCluster) roll(bin string) {
	for i := range c.p.Len() {
		c.start(bin, i)
		c.load.more()
	}
}

func (c *refusedCluster) wantLevel(t *testing.T, i int, want meta.Level) {
	t.Helper()
	s, err := c.p.Status(i)
	if err != nil || s.Level != uint64(want) {
		t.Fatalf("node %d reports level %d, want %d: %v", i, s.Level, want, err)
	}
}

// audit runs fsck, and reads everything that was acknowledged through each node.
func (c *refusedCluster) audit(t *testing.T) {
	t.Helper()
	restartAll(t, c.p)
	lost, wrong := c.load.audit()
	t.Logf("%d of %d things lost, %d balances wrong; writes were refused for %s",
		lost, len(c.load.kept)+len(c.load.bins), wrong, c.load.refusedFor().Round(time.Millisecond))
	for _, failure := range c.load.failed {
		t.Error(failure)
	}
}

// finishUpgrade expects that all nodes run this version.
func (c *refusedCluster) finishUpgrade(t *testing.T) {
	t.Helper()
	c.p.WaitReady()
	waitForLevel(c.p)
	c.wantLevel(t, 0, meta.LevelNewest)
	c.serve(t)
	c.audit(t)
}

func stopAll(t *testing.T, c *refusedCluster) {
	t.Helper()
	c.stop(0, 1, 2)
	c.start(c.now, 0, 1, 2)
	c.finishUpgrade(t)
}

func throughLastRelease(t *testing.T, c *refusedCluster) {
	t.Helper()
	c.load.resume()
	c.roll(releasedBin)
	waitForLevel(c.p)
	c.wantLevel(t, 0, meta.LevelFloor)
	c.roll(c.now)
	c.pause(t)

	c.load.checkUninterrupted(t)
	c.finishUpgrade(t)
}

// throughLastReleaseWithHeldLevel leaves an old backup running, which keeps the cluster below the floor. The first node of
// this version must wait for it, and raise the level once it has stopped, although an older node leads.
func throughLastReleaseWithHeldLevel(t *testing.T, c *refusedCluster) {
	t.Helper()
	holder := c.startBackup(t, refusedBin, t.TempDir(), backup.Access{})
	c.waitListed(t, holder, time.Time{})

	c.load.resume()
	c.roll(releasedBin)
	c.pause(t)

	first := (c.p.WaitLeader() + 1) % c.p.Len()
	c.startUnready(c.now, first)
	c.waitForOlderNodeReason(t, first)
	holder.waitPast(t, time.Now())
	c.wantLevel(t, first, c.releasedLevel)

	holder.stop(t)
	c.waitReady(first)
	c.wantLevel(t, first, meta.LevelFloor)

	c.load.resume()
	c.roll(c.now)
	c.pause(t)
	c.load.checkUninterrupted(t)

	c.run(t, c.now, "backup", "unfollow", holder.name)
	c.finishUpgrade(t)
}

// throughLastReleaseWithDeadMember checks that one node of this version raises a level that a dead member holds.
func throughLastReleaseWithDeadMember(t *testing.T, c *refusedCluster) {
	t.Helper()
	c.p.Kill(2)
	c.stop(0, 1)
	c.start(releasedBin, 0, 1)
	c.serve(t)
	c.wantLevel(t, 0, c.releasedLevel)

	first := 1 - c.p.WaitLeader()
	c.start(c.now, first)
	c.wantLevel(t, first, meta.LevelFloor)
	c.serve(t)

	c.start(c.now, 0, 1, 2)
	c.finishUpgrade(t)
}

// replaceOneAtATime installs this version as the packages do. The first node must refuse while the others serve, and
// start without help once the last old node has stopped.
func replaceOneAtATime(t *testing.T, c *refusedCluster) {
	t.Helper()
	c.stop(0)
	before := hashFiles(t, c.p.Dir(0), c.drives[0])
	c.p.Replace(0, c.now)
	wantRefusal(t, c.p, 0, "n1", "n2")
	wantSameFiles(t, before, hashFiles(t, c.p.Dir(0), c.drives[0]))
	c.serve(t)
	c.wantLevel(t, 1, c.releasedLevel)

	c.p.Replace(1, c.now)
	wantRefusal(t, c.p, 1, "n2")

	const restartEvery = 200 * time.Millisecond
	stopFirst, stopSecond := c.p.Supervise(0, restartEvery), c.p.Supervise(1, restartEvery)
	c.stop(2)
	c.waitReady(0, 1)
	stopFirst()
	stopSecond()

	c.start(c.now, 2)
	c.finishUpgrade(t)
}

// wantRefusal waits until a node exits. It must name the older nodes and both ways, and systemd must try again.
func wantRefusal(t *testing.T, p *processes.Cluster, i int, older ...string) {
	t.Helper()
	status := waitForExit(t, p, i)
	if slices.Contains(statusesWithoutRestart(t), strconv.Itoa(status)) {
		t.Errorf("node %d has exited with status %d, after which systemd does not restart it", i, status)
	}

	log := strings.TrimSpace(p.LogText(i))
	message := log[strings.LastIndex(log, "\nringbin: ")+1:]
	wanted := []string{"stop all nodes", "upgrade the cluster to " + meta.LevelFloor.Release()}
	for _, name := range older {
		wanted = append(wanted, name+" (version ")
	}
	for _, want := range wanted {
		if !strings.Contains(message, want) {
			t.Errorf("the refusal of node %d lacks %q: %s", i, want, message)
		}
	}
}

// waitForExit returns the status of a node that must fail.
func waitForExit(t *testing.T, p *processes.Cluster, i int) int {
	t.Helper()
	_, err := p.EndedWithin(i, testenv.Scale(exitWait))
	failure, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		t.Fatalf("node %d has not exited with an error: %v", i, err)
	}
	return failure.ExitCode()
}

func statusesWithoutRestart(t *testing.T) []string {
	t.Helper()
	unit, err := os.ReadFile("../../cmd/ringbin/package/ringbin.service")
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^RestartPreventExitStatus=(.*)`).FindSubmatch(unit)
	if line == nil {
		t.Fatal("the unit has no RestartPreventExitStatus")
	}
	return strings.Fields(string(line[1]))
}

// hashFiles describes each file and directory below the roots, by its path.
func hashFiles(t *testing.T, roots ...string) map[string]string {
	t.Helper()
	files := map[string]string{}
	describe := func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		files[path] = fmt.Sprint(info.Mode(), info.Size(), info.ModTime())
		if info.IsDir() || info.Size() > hashedMax {
			return nil
		}
		content, err := os.ReadFile(path)
		files[path] += fmt.Sprintf(" %x", sha256.Sum256(content))
		return err
	}

	for _, root := range roots {
		if err := filepath.Walk(root, describe); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// hashedMax keeps [hashFiles] from reading the ballast.
const hashedMax = 256 << 20

func wantSameFiles(t *testing.T, before, after map[string]string) {
	t.Helper()
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if before[path] != after[path] {
			t.Errorf("%s was %q, and is %q", path, before[path], after[path])
		}
	}
}

// continueStoppedFollowers upgrades a cluster whose standby and continuous backup have stopped. They must not delay its
// start, and must get every write after their own upgrade.
func continueStoppedFollowers(t *testing.T, c *refusedCluster) {
	t.Helper()
	standby := c.startStandby(t, refusedBin, "second-site", t.TempDir())
	continuous := c.startBackup(t, refusedBin, t.TempDir(), backup.Access{})
	followers := []*follower{standby, continuous}
	for _, f := range followers {
		c.waitListed(t, f, time.Time{})
	}
	began := time.Now()
	for _, f := range followers {
		f.waitPast(t, began)
		f.stop(t)
	}
	c.serve(t)

	c.stop(0, 1, 2)
	c.start(c.now, 0, 1, 2)
	c.serve(t)
	c.wantLevel(t, 0, meta.LevelFloor)

	for _, f := range followers {
		f.start(t, c.now)
	}
	waitForLevel(c.p)
	c.serve(t)
	c.checkFollowers(t, standby, continuous, began)
}

// returnAfterRaise upgrades two members while the third is down. That one must halt if it returns with its old program,
// without keeping the others from starting, and must catch up after its upgrade.
func returnAfterRaise(t *testing.T, c *refusedCluster) {
	t.Helper()
	c.p.Kill(2)
	c.stop(0, 1)
	c.start(c.now, 0, 1)
	c.wantLevel(t, 0, meta.LevelFloor)
	c.serve(t)

	c.stop(0, 1)
	c.startUnready(refusedBin, 2)
	c.start(c.now, 0, 1)
	waitForExit(t, c.p, 2)
	if advice := "install the version that the other members run"; !strings.Contains(c.p.LogText(2), advice) {
		t.Errorf("the old member has not logged %q", advice)
	}
	c.serve(t)

	c.start(c.now, 2)
	c.finishUpgrade(t)
}

// startUnready starts a stopped node, and waits only until it responds.
func (c *refusedCluster) startUnready(bin string, i int) {
	c.p.Replace(i, bin)
	c.p.WaitFor(fmt.Sprintf("node %d live", i), func() bool {
		_, err := c.p.Reasons(i)
		return err == nil
	})
}

// waitForOlderNodeReason waits until a node of this version has found an older member, and checks that it says so.
func (c *refusedCluster) waitForOlderNodeReason(t *testing.T, i int) {
	t.Helper()
	c.p.WaitFor(fmt.Sprintf("the reason why node %d waits", i), func() bool {
		reasons, err := c.p.Reasons(i)
		_, found := reasons[health.CodeOlderNode]
		return err == nil && found
	})
	if c.p.Ready(i) {
		t.Errorf("node %d is ready beside an older node", i)
	}
	if log := c.p.LogText(i); !strings.Contains(log, "stop all nodes") {
		t.Errorf("node %d has not logged the ways to upgrade", i)
	}
}

// startNewNodeFirst starts old nodes after a new one, which therefore could not refuse. They must serve at their own
// level, and their program must be able to take the new node's directory back.
func startNewNodeFirst(t *testing.T, c *refusedCluster) {
	t.Helper()
	c.stop(1) // its log becomes shorter than that of node 0, which therefore wins the first election
	c.serve(t)
	c.stop(2, 0)

	c.startUnready(c.now, 0)
	c.start(refusedBin, 1)
	c.waitForOlderNodeReason(t, 0)
	c.start(refusedBin, 2)
	c.p.WaitFor("an old leader", func() bool { return c.p.WaitLeader() != 0 })
	c.serve(t)
	c.wantLevel(t, 1, c.releasedLevel)

	c.start(refusedBin, 0)
	c.serve(t)
	c.audit(t)
}

// startNewQuorumBesideOldMember checks that a quorum does not halt a running member, and raises the level once that
// member has stopped. The new nodes are frozen so that they cannot meet before the old one runs.
func startNewQuorumBesideOldMember(t *testing.T, c *refusedCluster) {
	t.Helper()
	c.stop(0, 1, 2)
	for i := range 2 {
		c.startUnready(c.now, i)
		c.p.Freeze(i)
	}
	c.startUnready(refusedBin, 2)
	c.p.Thaw(0)
	c.p.Thaw(1)

	c.waitForOlderNodeReason(t, 0)
	c.waitForOlderNodeReason(t, 1)
	c.waitReady(2)
	c.serve(t)
	c.wantLevel(t, 2, c.releasedLevel)

	c.stop(2)
	c.waitReady(0, 1)
	c.start(c.now, 2)
	c.finishUpgrade(t)
}

// joinRefusedCluster starts blank nodes of this version beside an old one, and before it. An old leader would admit them.
func joinRefusedCluster(t *testing.T, now string) {
	t.Helper()
	p := processes.Start(t, refusedBin, 1, processes.Options{})
	beside := p.Join(now)
	wantRefusal(t, p, beside, "n0")
	if _, err := os.Stat(p.Dir(beside)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the refused node has created its data directory: %v", err)
	}

	p.Stop(0)
	early := p.Join(now)
	p.WaitFor("the start of the blank node", func() bool {
		_, err := p.Reasons(early)
		return err == nil
	})
	p.Start(0)
	wantRefusal(t, p, early, "n0")

	p.WaitFor("the old node is ready", func() bool { return p.Ready(0) })
	if s, err := p.Status(0); err != nil || len(s.Nodes) != 1 {
		t.Errorf("the old cluster has the members %+v, want one: %v", s.Nodes, err)
	}
}
