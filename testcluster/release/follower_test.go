//go:build !quick

package release_test

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/backup"
	"ringbin/node/service/operations"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// followWait limits how long a follower may take to catch up.
const followWait = time.Minute

// primary is a cluster as its followers and its operator reach it.
type primary struct {
	urls       string // separated by commas
	adminToken string
	secretFile string
	tokenFile  string // with the backup token
}

func newPrimary(t *testing.T, secret string, addrs ...string) primary {
	t.Helper()
	trust, err := cluster.ParseTrust([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return primary{
		urls:       "http://" + strings.Join(addrs, ",http://"),
		adminToken: trust.AdminToken(),
		secretFile: tempFile(t, secret),
		tokenFile:  tempFile(t, trust.BackupToken()),
	}
}

// run runs an operator's command.
func (p primary) run(t *testing.T, bin string, args ...string) string {
	t.Helper()
	return run(t, bin, append(args, "--url", p.urls, "--cluster-secret-file", p.secretFile)...)
}

// follower is a process of "standby follow" or "backup create --follow".
type follower struct {
	name  string // in the primary's status
	dir   string // a standby's data directory, or the target of a backup
	admin string // address of a standby's admin port; "": it is a backup
	args  []string

	access backup.Access
	log    dialogue.LogBuffer
	cmd    *exec.Cmd // nil while it is stopped
}

func (p primary) startStandby(t *testing.T, bin, name, dir string, flags ...string) *follower {
	t.Helper()
	f := &follower{name: name, dir: dir, admin: testenv.FreeAddr(t)}
	f.args = append([]string{
		"standby", "follow", "--url", p.urls, "--admin-token-file", p.tokenFile,
		"--name", name, "--data-dir", dir, "--admin", f.admin, "--free-floor-bytes=-1",
	}, flags...)
	f.start(t, bin)
	return f
}

// startBackup starts a continuous backup that writes a segment every two seconds.
func (p primary) startBackup(t *testing.T, bin, dir string, access backup.Access) *follower {
	t.Helper()
	f := &follower{name: backup.TargetName(dir), dir: dir, access: access}
	f.args = []string{"backup", "create", dir, "--url", p.urls, "--admin-token-file", p.tokenFile, "--follow", "--every", "20s"}
	if access.KeyFile != "" {
		f.args = append(f.args, "--backup-key-file", access.KeyFile)
	}
	f.start(t, bin)
	return f
}

func (f *follower) start(t *testing.T, bin string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), bin, f.args...)
	cmd.Env, cmd.Stderr = cleanEnvironment(t), &f.log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	f.cmd = cmd

	t.Cleanup(func() {
		_ = cmd.Wait() // it was stopped, or the test's context has killed it
		if t.Failed() {
			t.Logf("the log of the follower %s:\n%s", f.name, &f.log)
		}
	})
}

// stop sends SIGTERM. The test fails unless the follower then exits with status 0.
func (f *follower) stop(t *testing.T) {
	t.Helper()
	if err := f.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := f.cmd.Wait(); err != nil {
		t.Fatalf("the follower %s: %v", f.name, err)
	}
	f.cmd = nil
}

// waitPast waits until the follower has all writes up to a time of the primary's clock.
func (f *follower) waitPast(t *testing.T, at time.Time) {
	t.Helper()
	wait.Until(t, followWait, fmt.Sprintf("progress of %s past %s", f.name, at), func() string {
		reaches, err := f.reaches(t)
		if err != nil || !reaches.After(at) {
			return fmt.Sprintf("it reaches %s: %v", reaches, err)
		}
		return ""
	})
}

func (f *follower) reaches(t *testing.T) (time.Time, error) {
	t.Helper()
	if f.admin != "" {
		var status struct{ Reaches time.Time }
		err := getJSON("http://"+f.admin+"/healthz", "", &status)
		return status.Reaches, err
	}
	timeline, err := backup.ReadSurvey(t.Context(), f.dir, f.access)
	if err != nil || len(timeline.Ranges) == 0 {
		return time.Time{}, err
	}
	return timeline.Ranges[len(timeline.Ranges)-1].To, nil
}

// checkUnbroken checks that a backup can restore every moment since a time.
func checkUnbroken(t *testing.T, target string, access backup.Access, since time.Time) {
	t.Helper()
	timeline, err := backup.ReadSurvey(t.Context(), target, access)
	if err != nil {
		t.Fatal(err)
	}
	if len(timeline.Ranges) != 1 || len(timeline.Gaps) > 0 {
		t.Fatalf("the backup has the ranges %+v and the gaps %+v, want one range", timeline.Ranges, timeline.Gaps)
	}
	if r := timeline.Ranges[0]; r.From.After(since) || len(r.Problems) > 0 {
		t.Errorf("the backup begins at %s with the problems %q, want all since %s", r.From, r.Problems, since)
	}
}

// restoreMoment verifies a moment of a backup, and restores it into a new directory.
func restoreMoment(t *testing.T, target string, access backup.Access, secret, at string) string {
	t.Helper()
	v, err := backup.Verify(t.Context(), backup.VerifyOptions{Dir: target, Access: access, At: at})
	if err != nil || len(v.Problems) > 0 {
		t.Fatalf("the backup at %s: %v %q", at, err, v.Problems)
	}

	dir := t.TempDir()
	r, err := backup.Restore(t.Context(), backup.RestoreOptions{Dir: target, Access: access, At: at, DataDir: dir, Secret: []byte(secret)})
	if err != nil || len(r.Lost) > 0 {
		t.Fatalf("restored %+v: %v", r, err)
	}
	return dir
}

// serveCopy starts a node on a restored or promoted directory.
func (p primary) serveCopy(t *testing.T, bin, dir string) *processes.Cluster {
	t.Helper()
	return processes.Start(t, bin, 1, processes.Options{
		DataDir: func(int) string { return dir },
		Args:    func(int) []string { return []string{"--ballast-bytes", "0", "--cluster-secret-file", p.secretFile} },
	})
}

// waitListed waits until the primary has recorded that a follower has all writes up to a time.
func (p primary) waitListed(t *testing.T, f *follower, at time.Time) {
	t.Helper()
	url, _, _ := strings.Cut(p.urls, ",")
	wait.Until(t, followWait, "report of "+f.name, func() string {
		var s operations.ClusterStatus
		err := getJSON(url+"/api/admin/cluster", p.adminToken, &s)
		for _, listed := range s.Followers {
			if listed.Name == f.name && listed.Reaches != nil && listed.Reaches.After(at) {
				return ""
			}
		}
		return fmt.Sprintf("%+v: %v", s.Followers, err)
	})
}
