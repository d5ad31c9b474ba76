//go:build !quick

package release_test

import (
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestFixtureSites opens the archives of [fixture.makeSites], which releases have since 1.3.0.
func TestFixtureSites(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	bin := processes.Build(t)
	for name, f := range loadFixtures(t, "testdata/*/sites/*.json") {
		t.Run(name, func(t *testing.T) {
			t.Run("moments", f.checkMoments)
			t.Run("promoted", func(t *testing.T) {
				f.check(t, extractArchive(t, f.archive("promoted")), f.scripts("read", "read-second", "write")...)
			})
			t.Run("standby", func(t *testing.T) {
				f.checkPromotion(t, bin, extractArchive(t, f.archive("standby")), "read-second")
			})
			t.Run("following", func(t *testing.T) { f.checkFollowing(t, bin) })
			t.Run("former", func(t *testing.T) { f.checkFormerState(t, bin) })
		})
	}
}

// checkMoments restores each moment of each continuous backup.
func (f *fixture) checkMoments(t *testing.T) {
	t.Helper()
	for archive, access := range f.continuousBackups(t) {
		target := extractArchive(t, f.archive(archive))
		checkUnbroken(t, target, access, f.Moments["first"])
		for moment, at := range f.Moments {
			t.Run(archive+"-"+moment, func(t *testing.T) {
				dir := restoreMoment(t, target, access, f.Secret, at.Format(time.RFC3339))
				f.check(t, dir, f.scripts("read", "read-"+moment, "write")...)
			})
		}
	}
}

// checkPromotion promotes a standby whose primary is lost, and reads its data.
func (f *fixture) checkPromotion(t *testing.T, bin, dir, read string) {
	t.Helper()
	lost := newPrimary(t, f.Secret, testenv.FreeAddr(t)) // the stored URL may now belong to another program
	lost.run(t, bin, "standby", "promote", "--data-dir", dir, "--force")
	f.check(t, dir, f.scripts("read", read, "write")...)
}

// checkFollowing continues the standby and a backup where the release stopped. Both must get the primary's last writes.
func (f *fixture) checkFollowing(t *testing.T, bin string) {
	t.Helper()
	var clock func() time.Time
	r, _ := f.open(t, extractArchive(t, f.archive("primary")), f.Time, func(c *node.Config) { clock = c.Clock })
	site := newPrimary(t, f.Secret, r.Node.Addresses().HTTP)
	standby := site.startStandby(t, bin, "b", extractArchive(t, f.archive("standby")))
	continuous := site.startBackup(t, bin, extractArchive(t, f.archive("continuous")), backup.Access{})
	now := clock()
	for _, each := range []*follower{standby, continuous} {
		each.waitPast(t, now)
		each.stop(t)
	}
	reads := f.scripts("read", "read-second", "read-last", "write")

	checkUnbroken(t, continuous.dir, continuous.access, f.Moments["first"])
	f.check(t, restoreMoment(t, continuous.dir, continuous.access, f.Secret, backup.Latest), reads...)

	site.run(t, bin, "cluster", "handover", "--to", standby.name, "--force") // it may not have reported yet
	site.run(t, bin, "standby", "promote", "--data-dir", standby.dir)
	f.check(t, standby.dir, reads...)
}

// checkFormerState retrieves the old primary's last writes in both ways: by an import, and by promoting the former state.
func (f *fixture) checkFormerState(t *testing.T, bin string) {
	t.Helper()
	r, _ := f.open(t, extractArchive(t, f.archive("successor")), f.Time)
	f.play(t, r, f.scripts("resume", "read", "read-second")...)

	dir := extractArchive(t, f.archive("former"))
	site := newPrimary(t, f.Secret, r.Node.Addresses().HTTP)
	site.run(t, bin, "bucket", "import", "team", "--from-backup", dir, "--as", "found",
		"--key-file", tempFile(t, f.Vars["KIMKEY"]), "--version-ids-dir", t.TempDir())
	f.play(t, r, f.script("read-found"))

	listed := run(t, bin, "standby", "reclaim", "--data-dir", extractArchive(t, f.archive("former")), "--yes")
	if !strings.Contains(listed, "last/large") || strings.Contains(listed, "team/report") {
		t.Errorf("reclaim should list only the last writes:\n%s", listed)
	}

	run(t, bin, "standby", "reclaim", "--data-dir", dir, "--swap")
	run(t, bin, "standby", "reclaim", "--data-dir", dir, "--yes")
	f.checkPromotion(t, bin, dir, "read-last")
}
