//go:build !quick

package testcluster_test

import (
	"fmt"
	"testing"
	"time"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// frozenUploads is the number of uploads with a frozen follower of which half must
// be fast.
const frozenUploads = 4

// TestProcessFrozenFollower freezes a follower's process: its port accepts
// connections, but nothing answers. Only the first upload may wait for it. After
// it resumes, the follower gets its copies.
func TestProcessFrozenFollower(t *testing.T) {
	testenv.Long(t)
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	key := p.Account(100_000_000)
	leader := p.WaitLeader()
	frozen := (leader + 1) % 3
	client := p.Client(leader, key)
	uploads := uint64(0)
	upload := func() time.Duration {
		uploads++
		began := time.Now()
		if _, _, err := client.Put(content(uploads, 4<<20), 30); err != nil {
			t.Fatal(err)
		}
		return time.Since(began)
	}
	p.Freeze(frozen)
	t.Logf("the first upload of 4 MiB with a frozen follower: %s", upload())
	// A busy machine may delay uploads too, but not for ever.
	wait.Until(t, uploadMax, "uploads that do not wait for a frozen follower", func() string {
		took, fast := make([]time.Duration, frozenUploads), 0
		for i := range took {
			if took[i] = upload(); took[i] < time.Second {
				fast++
			}
		}
		t.Logf("further ones: %s", spread(took))
		if fast < frozenUploads/2 {
			return fmt.Sprint(took)
		}
		return ""
	})
	p.Thaw(frozen)
	p.WaitFor("the copies that were missed", p.Converged)
	p.Check()
	stopProcesses(p)
}
