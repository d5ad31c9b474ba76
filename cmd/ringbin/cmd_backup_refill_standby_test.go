package main

import (
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
)

func TestSingleNodeRecoversFromRunningStandby(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	r := newObjectRig(t, 1)
	r.putOnBothDrives("old", 1)
	trust, err := cluster.ParseTrust(r.Config(0).Secret)
	if err != nil {
		t.Fatal(err)
	}
	dir, backupToken := t.TempDir(), "--admin-token="+trust.BackupToken()
	defer runInBackground(t.Context(), t, "standby", "follow", "--name=b", "--data-dir="+dir, "--free-floor-bytes=-1", "--admin=", "--url=http://"+r.Addr(0), backupToken)()
	r.WaitFor("the first copy", func() bool {
		followers := r.Status(0).Followers
		return len(followers) == 1 && followers[0].Reaches != nil
	})

	r.PullDrive(0, 0)
	if _, _, advice := r.run("cluster", "lost"); !strings.Contains(advice, "The standby b may have it") {
		t.Errorf("the advice omits the standby: %s", advice)
	}
	if code, _, problems := failing("backup", "refill", dir, backupToken); code != exitcode.Denied || !strings.Contains(problems, "can only read") {
		t.Errorf("with the backup token, the refill exits with %d: %s", code, problems)
	}

	if code, out, problems := failing("backup", "refill", dir, "--admin-token="+r.AdminToken()); code != 0 {
		t.Fatalf("the refill exits with %d: %s%s", code, out, problems)
	}
	r.must("cluster", "lost")
	if keys := r.unreadable(); keys != nil {
		t.Errorf("still unreadable: %q", keys)
	}
}
