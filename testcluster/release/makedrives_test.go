//go:build !quick

package release_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// addReleasedDrive makes a directory a drive with the released program, and returns its path.
func addReleasedDrive(t *testing.T, path string) string {
	t.Helper()
	if err := os.MkdirAll(path, 0o700); err != nil {
		t.Fatal(err)
	}
	run(t, releasedBin, "drive", "add", path, "--same-volume", "--min-free", "1", "--data-dir", filepath.Dir(path))
	return path
}

// keepDrives gives the stopped node two drives, and writes the archives of [driveStages]. It leaves the node stopped.
func (f *fixture) keepDrives(t *testing.T, p *processes.Cluster, machine string) {
	t.Helper()
	const mediumBlobs = 40 // in the dialogue "fill-large"
	p.Start(0)
	moveMediumBlobs(t, p, false) // so that each kind of move can be interrupted alone
	p.Stop(0)

	_, drives := machinePaths(machine)
	for _, path := range drives {
		p.SetFlags(0, "--drive", addReleasedDrive(t, path))
	}
	onDrives := func() int { // a kill can leave a second copy
		files := slices.Concat(blobFiles(t, drives[0]), blobFiles(t, drives[1]))
		slices.Sort(files)
		return len(slices.Compact(files))
	}
	p.Start(0)
	killDuringMove(t, p, onDrives, 0)
	moved := onDrives()
	writeArchive(t, machine, f.archive("moving"))

	p.Start(0)
	p.WaitFor("all large blobs on the drives", func() bool {
		metrics, err := p.AdminGet(0, "/metrics")
		return err == nil && p.Ready(0) && strings.Contains(string(metrics), "\nringbin_store_large_blobs 0\n")
	})
	large := onDrives()
	requireInterrupted(t, "to the drives", moved, large)

	moveMediumBlobs(t, p, true)
	killDuringMove(t, p, onDrives, large)
	requireInterrupted(t, "of the medium blobs", onDrives()-large, mediumBlobs)
	writeArchive(t, machine, f.archive("medium"))

	p.Start(0)
	p.WaitFor("all medium blobs on the drives", func() bool {
		s, err := p.Status(0)
		return err == nil && blobsOn(s.Nodes[0].Drives) == int64(large+mediumBlobs)
	})
	p.Stop(0)
	writeArchive(t, machine, f.archive("drives"))

	p.Start(0)
	p.WaitFor("node 0 ready", func() bool { return p.Ready(0) })
	onSecond := func() int { return len(blobFiles(t, drives[1])) }
	toMove, before := len(blobFiles(t, drives[0])), onSecond()
	a, err := p.Client(0, p.OperatorToken()).Do(http.MethodPost, "/api/admin/cluster/nodes/"+f.member(t, p, "n0", "")+"/remove-drive",
		nil, strings.NewReader(fmt.Sprintf(`{"path": %q}`, drives[0])))
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("remove-drive: %v %d %s", err, a.Status, a.Body)
	}
	killDuringMove(t, p, onSecond, before)
	requireInterrupted(t, "off the first drive", onSecond()-before, toMove)
	writeArchive(t, machine, f.archive("removing"))
}

// moveMediumBlobs sets medium_blobs_on_drives, once the node is ready.
func moveMediumBlobs(t *testing.T, p *processes.Cluster, on bool) {
	t.Helper()
	p.WaitFor("node 0 ready", func() bool { return p.Ready(0) })
	attach(p).Call(t, http.MethodPatch, "/api/admin/settings", p.OperatorToken(), fmt.Sprintf(`{"medium_blobs_on_drives": %t}`, on))
}

// killDuringMove kills the node as soon as `count` has risen a little above `before`.
func killDuringMove(t *testing.T, p *processes.Cluster, count func() int, before int) {
	t.Helper()
	waitForSomeMoved(t, count, before)
	p.Kill(0)
}

// waitForSomeMoved waits until `count` has risen a little above `before`. A blob moves in milliseconds, so it polls much
// more often than package wait does.
func waitForSomeMoved(t *testing.T, count func() int, before int) {
	t.Helper()
	const blobs = 4
	for deadline := time.Now().Add(testenv.Scale(time.Minute)); count() < before+blobs; time.Sleep(100 * time.Microsecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the node has moved only %d blobs", count()-before)
		}
	}
}

func requireInterrupted(t *testing.T, move string, moved, all int) {
	t.Helper()
	t.Logf("the move %s was interrupted after %d of %d blobs", move, moved, all)
	if moved >= all {
		t.Fatalf("the move %s finished before the node was killed: remove the archives and run make fixtures again", move)
	}
}

// blobFiles returns the CIDs, as text, of the blobs that have a file on a drive.
func blobFiles(t *testing.T, path string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(path, "*", "??", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for i := range files {
		files[i] = filepath.Base(files[i])
	}
	return files
}
