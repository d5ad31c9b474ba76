//go:build !quick

package testcluster_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/cluster"
	nodehealth "ringbin/node/health"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestMemberWithAnotherSecret gives one of three members another cluster secret. The member must end
// and name the cause, and the others must report it. Nobody may make a second cluster of its
// directory. With the right secret it is a member again. After a crash in a new cluster, the member's
// metadata is empty, and only its Raft log names the other members.
func TestMemberWithAnotherSecret(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	t.Run("after a shutdown", func(t *testing.T) { memberWithAnotherSecret(t, bin, (*processes.Cluster).Stop) })
	t.Run("after a crash", func(t *testing.T) { memberWithAnotherSecret(t, bin, (*processes.Cluster).Kill) })
}

func memberWithAnotherSecret(t *testing.T, bin string, stop func(*processes.Cluster, int)) {
	t.Helper()
	p := processes.Start(t, bin, 3, processes.Options{})
	key := p.Account(1000)
	put := func(seed uint64) {
		t.Helper()
		if _, err := p.PutUntil(t.Context(), 0, key, content(seed, 3000), 30); err != nil {
			t.Fatal(err)
		}
	}
	put(1)
	const changed = 2
	stop(p, changed)
	dir := t.TempDir()
	for name, secret := range map[string]string{"wrong": cluster.NewSecret(), "right": string(p.Secret())} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.SetFlags(changed, "--cluster-secret-file", filepath.Join(dir, "wrong"))
	p.Start(changed)
	for i := range changed {
		p.WaitFor("the others reporting the secret", func() bool {
			_, _ = p.Status(i) // it looks at once
			reasons, err := p.Reasons(i)
			return err == nil && reasons[nodehealth.CodeOtherSecret] == 1
		})
	}
	if ended, err := p.EndedWithin(changed, testenv.Scale(time.Minute)); !ended || err == nil {
		t.Fatalf("a node with the wrong secret: ended %v, %v", ended, err)
	}
	if log := p.LogText(changed); !strings.Contains(log, "ringbin: the cluster secret does not match that of the nodes at ") {
		t.Errorf("the cause is not named:\n%s", tail(log))
	}
	put(2)
	out, err := exec.CommandContext(t.Context(), bin, "cluster", "recover", "--data-dir", p.Dir(changed), "--yes").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "other members are running: ") {
		t.Errorf("recover while the others run: %v\n%s", err, out)
	}
	p.SetFlags(changed, "--cluster-secret-file", filepath.Join(dir, "right"))
	p.Check()
}
