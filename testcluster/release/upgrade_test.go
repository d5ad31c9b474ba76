//go:build !quick

package release_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// Times and limits of an upgrade.
const (
	mixedLoad  = 200             // reads, and writes, under each mixture of versions
	refusedMax = 2 * time.Second // total time in which writes may be refused
	leadTries  = 20              // restarts after which the new node must have led
)

// raftLogs are the values of --raft-log.
var raftLogs = []string{"bolt", "pebble"}

// needRelease skips a test that runs without the last release's program.
func needRelease(t *testing.T) {
	t.Helper()
	if releasedBin == "" {
		t.Skip("make upgrade runs it, with a released program")
	}
}

// TestUpgrade runs this version together with the last release.
func TestUpgrade(t *testing.T) {
	needRelease(t)
	now := processes.Build(t)
	t.Run("node by node", func(t *testing.T) { nodeByNode(t, releasedBin, now) })
	t.Run("coded and encrypted", func(t *testing.T) { codedDuringUpgrade(t, releasedBin, now) })
	t.Run("followers", func(t *testing.T) { followersDuringUpgrade(t, releasedBin, now) })
	t.Run("join", func(t *testing.T) { joinReleased(t, releasedBin, now) })
	t.Run("metrics", func(t *testing.T) { metricsStay(t, releasedBin, now) })
	t.Run("commands", func(t *testing.T) { commandsStay(t, releasedBin, now) })
	t.Run("commands against the other version", func(t *testing.T) { crossCommands(t, releasedBin, now) })
}

// nodeByNode replaces three released nodes by this version, one at a time and
// under load. Leaders of each version replicate to followers of the other.
// The nodes alternate between the kinds of Raft log. Two of them have a drive.
func nodeByNode(t *testing.T, old, now string) {
	t.Helper()
	p, drives := startReleased(t, old)
	l := startLoad(t, p)
	l.more()
	for _, path := range drives {
		p.WaitFor("a blob that the release stored on a drive", func() bool { return len(blobFiles(t, path)) > 0 })
	}
	began := time.Now()
	status, err := p.Status(0)
	if err != nil {
		t.Fatal(err)
	}
	releasedLevel := status.Newest
	replace := func(i int) {
		t.Helper()
		p.Replace(i, now)
		p.WaitFor("the new node is ready", func() bool { return p.Ready(i) })
	}

	first := (p.WaitLeader() + 1) % len(drives) // a follower with a drive
	replace(first)
	l.more() // an old leader with a new follower
	rollBack(t, l, first, old)
	replace(first)

	restarts := makeLeader(t, p, first, old)
	l.more() // a new leader with old followers
	if got := level(p, first); got > releasedLevel {
		t.Errorf("the cluster level rose to %d while members know only level %d", got, releasedLevel)
	}
	for i := range p.Len() {
		if i != first {
			replace(i)
		}
	}
	p.WaitFor("the newest cluster level", func() bool { return level(p, first) == uint64(meta.LevelNewest) })
	took := time.Since(began)
	l.more()
	if err := l.finish(); err != nil {
		t.Error(err)
	}
	if err := l.replaceObjects(); err != nil {
		t.Error(err)
	}
	for _, path := range drives {
		l.waitOnDrive(t, path)
	}
	restartAll(t, p)
	refuseJournal(t, p, old, now)
	lost, wrong := l.audit()
	refused := l.refusedFor()
	t.Logf("upgrade from %s, level %d to %d: 3 nodes replaced and %d restarts in %s under load: %d reads, %d failed; %d writes, refused for %s in all, the slowest took %s; "+
		"%d of %d things lost, %d balances wrong; %d requests went to another node",
		releasedName, releasedLevel, meta.LevelNewest, restarts, took.Round(time.Second/10),
		l.reads, len(l.failed), l.writes, refused.Round(time.Millisecond), l.slowest.Round(time.Millisecond),
		lost, len(l.kept)+len(l.bins), wrong, l.retried)
	for _, f := range l.failed {
		t.Error(f)
	}
	if l.reads == 0 || l.writes == 0 {
		t.Error("there was no load")
	}
	l.checkUninterrupted(t)
}

// makeLeader restarts the other nodes, which run the program `old`, until node i leads. It returns the number of restarts.
func makeLeader(t *testing.T, p *processes.Cluster, i int, old string) (restarts int) {
	t.Helper()
	for ; p.WaitLeader() != i; restarts++ {
		if restarts == leadTries {
			t.Fatal("the new node never led")
		}
		leader := p.WaitLeader()
		p.Replace(leader, old) // stopping the leader transfers its leadership
		p.WaitFor("the old node is ready again", func() bool { return p.Ready(leader) })
	}
	return restarts
}

// startReleased starts three released nodes, and returns the drives of the first two.
func startReleased(t *testing.T, old string) (*processes.Cluster, []string) {
	t.Helper()
	drives := []string{addReleasedDrive(t, t.TempDir()), addReleasedDrive(t, t.TempDir())}
	return processes.Start(t, old, 3, processes.Options{
		Args: func(i int) []string {
			args := []string{"--raft-log", raftLogs[i%len(raftLogs)]}
			if i < len(drives) {
				args = append(args, "--drive", drives[i])
			}
			return args
		},
	}), drives
}

// rollBack returns an upgraded node to the release, as an operator may while the cluster level has not risen. The release
// must accept the drive as this version left it.
func rollBack(t *testing.T, l *load, i int, old string) {
	t.Helper()
	l.p.Replace(i, old)
	l.p.WaitFor("the drive in service after a rollback", func() bool {
		s, _ := l.p.Status(i) // a node that does not respond yet has no members
		return l.p.Ready(i) && slices.ContainsFunc(s.Nodes, func(m operations.MemberStatus) bool {
			return m.HTTP == l.p.Addr(i) && blobsOn(m.Drives) > 0
		})
	})
	l.more()
}

// refuseJournal starts the release on the directory of a killed node. It must refuse before it opens any database, because
// the level in the metadata may not have reached the disk.
func refuseJournal(t *testing.T, p *processes.Cluster, old, now string) {
	t.Helper()
	p.WaitFor("the journal", func() bool { return countFiles(t, filepath.Join(p.Dir(0), datadir.Raft, "raft.journal")) == 1 })
	p.Kill(0)
	logged := len(p.LogText(0))
	p.Replace(0, old)
	exited, _ := p.EndedWithin(0, time.Minute)
	if text := p.LogText(0)[logged:]; !exited || !strings.Contains(text, "node.json has format 5") {
		t.Errorf("the release does not refuse a directory with a journal: %s", text)
	}

	p.Replace(0, now)
	p.WaitReady()
}

// level returns the cluster level that a node reports, or 0 if the node does not respond.
func level(p *processes.Cluster, i int) uint64 {
	s, _ := p.Status(i) // callers wait for a level, or check an upper bound
	return s.Level
}

// waitForLevel waits until the cluster has the highest level that node 0 knows, and returns it.
func waitForLevel(p *processes.Cluster) meta.Level {
	p.WaitFor("the cluster level of the program", func() bool {
		s, err := p.Status(0)
		return err == nil && s.Level == s.Newest
	})
	return meta.Level(level(p, 0))
}

// restartAll stops the converged cluster, runs fsck on each directory, and starts all nodes again. Some damage shows
// only at a start.
func restartAll(t *testing.T, p *processes.Cluster) {
	t.Helper()
	p.WaitFor("convergence", p.Converged)
	for i := range p.Len() {
		p.Stop(i)
	}
	for i := range p.Len() {
		fsck(t, p.Dir(i))
	}
	for i := range p.Len() {
		p.Start(i)
	}
	p.WaitReady()
	p.WaitFor("convergence after the restart", p.Converged)
}

// joinReleased lets a node of this version join a released one, and then a
// released one join both. All nodes must then have all data. A leader of this version must admit a
// released node, too, and know the name that it asks for.
func joinReleased(t *testing.T, old, now string) {
	t.Helper()
	flags := []string{fmt.Sprint("--raft-multiplier=", testenv.RaftMultiplierFor(3))}
	p := processes.Start(t, old, 1, processes.Options{Args: func(int) []string { return flags }})
	l := startLoad(t, p)
	l.more()
	if err := l.finish(); err != nil {
		t.Error(err)
	}
	for _, bin := range []string{now, old} {
		i := p.Join(bin, flags...)
		p.WaitFor("the node that joins is ready", func() bool { return p.Ready(i) })
	}
	restartAll(t, p)
	lost, wrong := l.audit()
	t.Logf("joined %s: %d of %d things lost, %d balances wrong", releasedName, lost, len(l.kept)+len(l.bins), wrong)
	for _, f := range l.failed {
		t.Error(f)
	}

	const upgraded = 1
	makeLeader(t, p, upgraded, old)
	admitted := p.Join(old, flags...)
	p.WaitFor("the released node that joins is ready", func() bool { return p.Ready(admitted) })

	namesake := p.Join(old, append(flags, "--name", "n0")...)
	waitForExit(t, p, namesake)
	if log := p.LogText(namesake); !strings.Contains(log, "name_taken") {
		t.Errorf("a released node with a member's name was not told so:\n%s", log)
	}
}
