//go:build !quick

package release_test

import (
	"strings"
	"testing"
	"time"

	"ringbin/node/backup"
	"ringbin/storage/meta"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/wait"
)

// followedCluster is a cluster under load whose members are upgraded before its followers.
type followedCluster struct {
	primary

	load          *load
	now           string // this version's program
	releasedLevel meta.Level
}

func newFollowedCluster(t *testing.T, p *processes.Cluster, now string) followedCluster {
	t.Helper()
	secret := string(p.Secret())
	c := followedCluster{primary: newPrimary(t, secret, p.Addr(0), p.Addr(1), p.Addr(2)), now: now, releasedLevel: waitForLevel(p)}
	p.Clients().Configure(0, `{"rate_limit_ip_per_minute":0,"paste69":{"rates":{"read_addr":{"per_second":0}}}}`)
	return c
}

// followersDuringUpgrade replaces all members while a standby and two continuous backups of the release keep running.
// The level must wait until two of them are upgraded and the third is removed, and no follower may miss a write.
func followersDuringUpgrade(t *testing.T, old, now string) {
	t.Helper()
	p, _ := startReleased(t, old)
	c := newFollowedCluster(t, p, now)
	standby := c.startStandby(t, old, "second-site", t.TempDir())
	continuous := c.startBackup(t, old, t.TempDir(), backup.Access{})
	retired := c.startBackup(t, old, t.TempDir(), backup.Access{})
	for _, f := range []*follower{standby, continuous, retired} {
		c.waitListed(t, f, time.Time{})
	}
	began := time.Now()

	c.load = startLoad(t, p)
	for i := range p.Len() {
		c.load.more()
		p.Replace(i, now)
		p.WaitReady()
	}
	c.checkLevelWaits(t, standby, continuous, retired)

	for _, f := range []*follower{standby, continuous} {
		f.stop(t)
		f.start(t, now)
	}
	c.checkLevelWaits(t, retired)

	retired.stop(t)
	c.run(t, now, "backup", "unfollow", retired.name)
	p.WaitFor("the newest cluster level", func() bool { return level(p, 0) == uint64(meta.LevelNewest) })
	c.load.more()
	if err := c.load.finish(); err != nil {
		t.Error(err)
	}
	checkUnbroken(t, retired.dir, retired.access, began)
	c.checkFollowers(t, standby, continuous, began)
}

// checkFollowers lets the followers catch up with a finished load, and kills the cluster. Each must then have every
// acknowledged write, and the backup must have no gap since a time.
func (c followedCluster) checkFollowers(t *testing.T, standby, continuous *follower, since time.Time) {
	t.Helper()
	p := c.load.p
	ended := time.Now()
	for _, f := range []*follower{standby, continuous} {
		f.waitPast(t, ended)
		f.stop(t)
	}
	p.KillAll(0, 1, 2)

	checkUnbroken(t, continuous.dir, continuous.access, since)
	c.auditCopy(t, "backup", restoreMoment(t, continuous.dir, continuous.access, string(p.Secret()), backup.Latest))
	c.run(t, c.now, "standby", "promote", "--data-dir", standby.dir, "--force")
	c.auditCopy(t, "standby", standby.dir)
	for _, failure := range c.load.failed {
		t.Error(failure)
	}
}

// checkLevelWaits checks that released followers keep up with upgraded members. If this version has a higher level, the
// cluster must not have risen to it, and its status must name each of them and the way out.
func (c followedCluster) checkLevelWaits(t *testing.T, released ...*follower) {
	t.Helper()
	if c.releasedLevel < meta.LevelNewest {
		wait.Until(t, followWait, "advice for the old followers", func() string {
			status := c.run(t, c.now, "cluster", "status")
			for _, f := range released {
				if !advisesOn(status, f) {
					return status
				}
			}
			return ""
		})
	}

	c.load.more()
	written := time.Now()
	for _, f := range released {
		f.waitPast(t, written)
	}
	if got := level(c.load.p, 0); got != uint64(c.releasedLevel) {
		t.Fatalf("the cluster level is %d while a follower knows only level %d", got, c.releasedLevel)
	}
}

// advisesOn reports whether a line of "cluster status" names a follower together with both ways to finish the upgrade.
func advisesOn(status string, f *follower) bool {
	for line := range strings.Lines(status) {
		namesWays := strings.Contains(strings.ToLower(line), "upgrade") && strings.Contains(line, "backup unfollow")
		if namesWays && strings.Contains(line, f.name) {
			return true
		}
	}
	return false
}

// auditCopy checks that a restored or promoted directory has every acknowledged write.
func (c followedCluster) auditCopy(t *testing.T, kind, dir string) {
	t.Helper()
	l := c.load
	l.p = c.serveCopy(t, c.now, dir)
	lost, wrong := l.audit()
	l.p.Stop(0)
	fsck(t, dir)
	t.Logf("upgrade from level %d to %d: its %s followed %d writes: %d of %d things lost, %d balances wrong",
		c.releasedLevel, meta.LevelNewest, kind, l.writes, lost, len(l.kept)+len(l.bins), wrong)
}
