package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"ringbin/testcluster"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// Sizes of the tests with full disks.
const (
	smallDiskBytes = 1 << 30  // each database preallocates up to 70 MiB for its log
	smallFloor     = 64 << 20 // free space that uploads must leave for consensus
	fillStep       = 1 << 20
)

// fill writes a file into dir until only leave bytes are free. It stands for
// other programs that use the volume. free deletes the file.
func fill(t *testing.T, dir string, leave int64) (free func()) {
	t.Helper()
	name := filepath.Join(dir, "somebody-else")
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	block := make([]byte, fillStep)
	for room := freeBytes(t, dir); room > leave; room = freeBytes(t, dir) {
		if _, err := f.Write(block[:min(fillStep, room-leave)]); errors.Is(err, syscall.ENOSPC) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
}

func freeBytes(t *testing.T, dir string) int64 {
	t.Helper()
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		t.Fatal(err)
	}
	return int64(s.Bavail) * s.Bsize
}

// smallDisksCluster starts three nodes, the first ones with small disks.
func smallDisksCluster(t *testing.T, bin string, small int) (p *processes.Cluster, disks []string) {
	t.Helper()
	for range small {
		disks = append(disks, testenv.SmallDisk(t, smallDiskBytes))
	}
	p = processes.Start(t, bin, 3, processes.Options{
		DataDir: func(i int) string {
			if i < small {
				return filepath.Join(disks[i], "data")
			}
			return filepath.Join(t.TempDir(), "data")
		},
		Args: func(i int) []string {
			if i < small {
				return []string{fmt.Sprintf("--free-floor-bytes=%d", smallFloor)}
			}
			return nil
		},
	})
	return p, disks
}

// diskFillsUp fills a node's disk up to its free-space limit. The node must stop
// storing copies and report that. It still serves reads and takes part in
// consensus, and the other two nodes acknowledge uploads. When there is room
// again, the node must use it without help.
func diskFillsUp(t *testing.T, bin string) {
	t.Helper()
	p, disks := smallDisksCluster(t, bin, 2)
	key := p.Account(100_000_000)
	w := p.StartWriters(workload.WritersOptions{N: 4, Size: 64 << 10, Key: key})
	waitWrites(t, w, 20)
	free := fill(t, disks[0], smallFloor/2)
	full := time.Now()
	waitReason(t, p, "disk_low", true)
	waitWrites(t, w, 100)
	all, _ := w.Gaps(full, time.Now())
	before := p.Acked()
	reader := readSteadily(t, p, 0, before)
	waitWrites(t, w, 50)
	reader.stop()
	if ended, err := p.EndedWithin(0, 0); ended {
		t.Fatalf("the node with the full disk ended: %v\n%s", err, tail(p.LogText(0)))
	}
	stopWriters(t, w)
	if n, texts := w.Refused(); n > 0 {
		t.Errorf("%d uploads were refused while two owners had room: %v", n, texts)
	}
	t.Logf("disk full on one node: longest write gap %s, 0 refused", all.Round(time.Millisecond))
	// With two of three disks full, no quorum has room: uploads get 507 and cost
	// nothing.
	free1 := fill(t, disks[1], smallFloor/2)
	p.WaitFor("507 with two disks full", func() bool { return uploadOnce(t, p, 0, key).Status == http.StatusInsufficientStorage })
	free1()
	free()
	waitReason(t, p, "disk_low", false)
	p.WaitFor("uploads again", func() bool { return uploadOnce(t, p, 0, key).Status == http.StatusOK })
	p.Check() // every owner has its copies again, on the small disks too
	stopProcesses(p)
}

// uploadOnce uploads new content through one node. The journal forgets the upload
// if it is refused.
func uploadOnce(t *testing.T, p *processes.Cluster, node int, key string) testcluster.Answer {
	t.Helper()
	_, a, err := p.Client(node, key).Put(content(uint64(time.Now().UnixNano()), 40<<10), 30)
	if err != nil && a.Status == 0 {
		t.Fatal(err)
	}
	if a.Status != http.StatusOK {
		p.Forget(key)
	}
	return a
}

// waitReason waits until the health of node 0 has a reason, or no longer has it.
func waitReason(t *testing.T, p *processes.Cluster, code string, named bool) {
	t.Helper()
	p.WaitFor("reason "+code, func() bool {
		reasons, err := p.Reasons(0)
		if err != nil {
			return false
		}
		_, ok := reasons[code]
		return ok == named
	})
}

// diskIsFull fills a node's volume completely, as another program might. The node
// may end, because its databases can't write. A supervisor restarts it. Once
// there is room, it must have lost nothing.
func diskIsFull(t *testing.T, bin string) {
	t.Helper()
	p, disks := smallDisksCluster(t, bin, 1)
	key := p.Account(100_000_000)
	w := p.StartWriters(workload.WritersOptions{N: 4, Size: 700 << 10, Key: key, Patience: 2 * time.Second})
	waitWrites(t, w, 30)
	stop := p.Supervise(0, 200*time.Millisecond)
	full := time.Now()
	free := fill(t, disks[0], 0)
	waitWrites(t, w, 60)
	all, _ := w.Gaps(full, time.Now())
	time.Sleep(2 * time.Second) // long enough for a restart on the full disk; the node may also survive it, so there is nothing to wait for
	free()
	p.WaitReady()
	restarts := stop()
	waitWrites(t, w, 30)
	stopWriters(t, w)
	t.Logf("disk full to the last byte: longest write gap %s, the node was started again %d times", all.Round(time.Millisecond), restarts)
	p.Check()
	stopProcesses(p)
}
