//go:build !quick

package release_test

import (
	"path/filepath"
	"testing"
	"time"

	"ringbin/node/backup"
	"ringbin/testcluster/processes"
)

// makeSites takes two sites of a release through a disaster. It writes these archives, in this order:
//
//   - continuous and encrypted, the targets of two continuous backups, and standby, the directory of the standby "b"
//   - primary, which has accepted more writes since all three stopped
//   - promoted, the standby after a forced promotion and before its first start
//   - former, the old primary as the standby "a", which keeps those writes in its former state
//   - successor, the promoted node, stopped during a handover to "a"
func (f *fixture) makeSites(t *testing.T) {
	t.Helper()
	p := processes.Start(t, releasedBin, 1, processes.Options{
		Args: func(int) []string { return []string{"--ballast-bytes", "0"} },
	})
	f.Secret, f.Level = string(p.Secret()), waitForLevel(p)
	data.RunFile(t, attach(p), f.script("fill"), f.Vars)
	f.assumeRole(t, p)

	siteA := newPrimary(t, f.Secret, p.Addr(0))
	standbyDir := f.keepFollowers(t, p, siteA)
	data.RunFile(t, attach(p), f.script("fill-last"), f.Vars)
	f.play(t, attach(p), f.scripts("read", "read-second", "read-last")...)
	p.Stop(0)
	writeArchive(t, p.Dir(0), f.archive("primary"))

	siteA.run(t, releasedBin, "standby", "promote", "--data-dir", standbyDir, "--force")
	writeArchive(t, standbyDir, f.archive("promoted"))

	successor := siteA.serveCopy(t, releasedBin, standbyDir)
	siteB := newPrimary(t, f.Secret, successor.Addr(0))
	reused := siteB.startStandby(t, releasedBin, "a", p.Dir(0), "--reuse")
	siteB.waitListed(t, reused, time.Now())
	reused.stop(t)
	writeArchive(t, reused.dir, f.archive("former"))

	siteB.run(t, releasedBin, "cluster", "handover", "--to", reused.name, "--force")
	successor.Stop(0)
	writeArchive(t, standbyDir, f.archive("successor"))
	f.save(t)
}

// keepFollowers lets a standby and two backups follow the writes of each moment, and writes their archives. It returns
// the directory of the stopped standby.
func (f *fixture) keepFollowers(t *testing.T, p *processes.Cluster, site primary) string {
	t.Helper()
	f.BackupKey = run(t, releasedBin, "backup", "key")
	followers := map[string]*follower{"standby": site.startStandby(t, releasedBin, "b", t.TempDir())}
	for archive, access := range f.continuousBackups(t) {
		followers[archive] = site.startBackup(t, releasedBin, t.TempDir(), access)
	}
	catchUp := func() time.Time {
		now := time.Now().UTC().Truncate(time.Second).Add(time.Second)
		for _, each := range followers {
			each.waitPast(t, now)
		}
		return now
	}
	catchUp()

	f.Moments = map[string]time.Time{}
	for _, moment := range []string{"first", "second"} {
		waitForSnapshot(t, p, followers["continuous"].dir) // so that the writes are in the log, long before the next one
		data.RunFile(t, attach(p), f.script("fill-"+moment), f.Vars)
		f.Moments[moment] = catchUp()
	}

	for archive, each := range followers {
		each.stop(t)
		writeArchive(t, each.dir, f.archive(archive))
	}
	return followers["standby"].dir
}

// continuousBackups returns the access to each continuous backup of a site, by its archive.
func (f *fixture) continuousBackups(t *testing.T) map[string]backup.Access {
	t.Helper()
	return map[string]backup.Access{"continuous": {}, "encrypted": {KeyFile: tempFile(t, f.BackupKey)}}
}

// waitForSnapshot waits until an unencrypted target has one more snapshot.
func waitForSnapshot(t *testing.T, p *processes.Cluster, target string) {
	t.Helper()
	manifests := filepath.Join(target, "snapshots", "*.json")
	before := countFiles(t, manifests)
	p.WaitFor("another snapshot", func() bool { return countFiles(t, manifests) > before })
}

func countFiles(t *testing.T, pattern string) int {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	return len(files)
}
