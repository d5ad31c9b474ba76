package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster"
)

// diskAdviceCases are the cases about disks that are full, slow or damaged.
var diskAdviceCases = []adviceCase{
	{
		code: health.CodeDisk, name: "by other files", nodes: 3,
		provoke: func(o *operator) { o.Sim().FullDisk(2, true) },
		follow:  func(o *operator) { o.named("n2"); o.freeVolume(2) },
	},
	{
		code: health.CodeDisk, name: "by deleted content", options: withDrives(1), configure: quickCollection,
		provoke: (*operator).overfillDrive,
		follow:  (*operator).eraseDeletedContent,
	},
	{
		code: health.CodeDiskSoon, options: withDrives(1), configure: quickCollection,
		provoke: (*operator).fillWithDeletedContent,
		follow:  (*operator).eraseDeletedContent,
	},
	{
		code: health.CodeNoRoom, name: "by other files",
		provoke: func(o *operator) { o.Sim().FullDisk(0, true) },
		follow:  func(o *operator) { o.freeVolume(0) },
	},
	{
		code: health.CodeNoRoom, name: "on full drives", options: withDrives(1),
		provoke: (*operator).overfillDrive,
		follow: func(o *operator) {
			o.told("add drives")
			o.addDrive()
		},
	},
	{
		code: health.CodeNoRoom, name: "in the data directory, beside an empty drive", options: withDrives(1),
		provoke: func(o *operator) { o.Sim().FullDisk(0, true) },
		follow: func(o *operator) {
			o.told("it is the data directory")
			o.notTold("add drives")
			if status := o.cli("cluster", "status"); !strings.Contains(status, ", 0 B free, limited by n0\n  its data directory fills") {
				o.t.Errorf("the status shows free space:\n%s", status)
			}
			o.freeVolume(0)
		},
	},
	{
		code:      health.CodeBallast,
		configure: func(_ *operator, _ int, c *node.Config) { c.BallastBytes = 1 << 20 },
		provoke:   func(o *operator) { o.Sim().FullDisk(0, true) },
		follow:    func(o *operator) { o.freeVolume(0) },
	},
	{
		code: health.CodeLogFull, realTime: true, volumeBytes: 128 << 20,
		// A failed write to Pebble's WAL ends the process. The Raft log leaves it an eighth of the ballast, which must
		// last for all entries that still fit into the log's file.
		configure: func(_ *operator, _ int, c *node.Config) { c.BallastBytes = 8 << 20 },
		provoke: func(o *operator) {
			other, err := os.Create(filepath.Join(o.DataDir(0), "..", "other"))
			o.must(err)
			defer func() { o.must(other.Close()) }()
			writes := 0
			o.until("full Raft log", func() string {
				for accepted := true; accepted; writes++ { // until the log has used its share of the ballast
					for err = nil; err == nil; {
						_, err = other.Write(make([]byte, 64<<10))
					}
					if !errors.Is(err, syscall.ENOSPC) {
						o.must(err)
					}
					a, err := o.Operator(0).Do(http.MethodPatch, "/api/admin/settings", jsonBody, strings.NewReader(fmt.Sprintf(`{"contact":"a%d@example.com"}`, writes)))
					accepted = err == nil && a.Status == http.StatusOK
				}
				if findings := o.checkNow(0); !hasFinding(findings, health.CodeLogFull) {
					return describeFindings(findings)
				}
				return ""
			})
		},
		follow: func(o *operator) {
			o.told("Remove other files")
			o.must(os.Remove(filepath.Join(o.DataDir(0), "..", "other")))
		},
	},
	{
		code: health.CodeLogLong, realTime: true,
		configure: func(_ *operator, _ int, c *node.Config) {
			c.LongLogEntries, c.Raft = 100, cluster.Tuning{SnapshotThreshold: 10, SnapshotInterval: 100 * time.Millisecond, TrailingLogs: 10}
		},
		provoke: func(o *operator) {
			o.must(os.Rename(o.snapshotsDir(), o.path("snapshots")))
			o.write(o.snapshotsDir(), "not a directory")
			for i := range 2 * o.Config(0).LongLogEntries {
				o.cli("settings", "set", fmt.Sprintf("contact=a%d@example.com", i))
			}
		},
		follow: func(o *operator) {
			o.told(`Search its log for "snapshot", and correct the cause`)
			o.WaitFor("the cause in the log", func() bool { return o.log.has("snapshot", o.snapshotsDir()) })
			o.must(errors.Join(os.Remove(o.snapshotsDir()), os.Rename(o.path("snapshots"), o.snapshotsDir())))
		},
	},
	{
		code: health.CodeDiskSlow, nodes: 3,
		provoke: func(o *operator) {
			o.Sim().SlowDisk(2, 2*time.Second)
			for range 5 {
				o.storeContent()
			}
		},
		follow: func(o *operator) {
			o.named("n2")
			o.told("Check what else is using the disk")
			o.Sim().SlowDisk(2, 0)
		},
	},
	{
		code: health.CodeMemberSlow, nodes: 3,
		provoke: func(o *operator) {
			o.SetLinkFaults(0, 2, testcluster.LinkFaults{BytesPerSecond: 1 << 20})
			for range 3 {
				b := randomContent(12 << 20)
				_, _, err := o.Client(0, o.key).Put(b, 30)
				o.must(err)
				o.contents = append(o.contents, b)
			}
		},
		follow: func(o *operator) {
			o.named("n2")
			o.told("its link")
			o.SetLinkFaults(0, 2, testcluster.LinkFaults{})
			time.Sleep(10 * time.Minute)
		},
	},
	{
		code: health.CodeRequestLog, realTime: true,
		provoke: func(o *operator) {
			o.Stop(0)
			manifests, err := filepath.Glob(filepath.Join(o.DataDir(0), "logs", "MANIFEST-*"))
			o.must(err)
			for _, path := range manifests {
				o.write(path, strings.Repeat("damaged", 10))
			}
			o.Restart(0)
		},
		follow: func(o *operator) {
			o.told(`Search its log for "request log"`)
			o.WaitFor("the cause in the log", func() bool { return o.log.has("request log") })
			o.told("logs.bad-N in the data directory; delete it")
			o.must(os.RemoveAll(filepath.Join(o.DataDir(0), "logs.bad-1")))
		},
	},
}

var jsonBody = map[string]string{"Content-Type": "application/json"}

func hasFinding(findings []health.Finding, code string) bool {
	return slices.ContainsFunc(findings, func(f health.Finding) bool { return f.Code == code })
}

func quickCollection(_ *operator, _ int, c *node.Config) { c.CollectEvery = 30 * time.Second }

func (o *operator) snapshotsDir() string {
	return filepath.Join(o.DataDir(0), datadir.Raft, "snapshots")
}

func (o *operator) freeVolume(i int) {
	o.t.Helper()
	o.told("Free space on the volume")
	o.Sim().FullDisk(i, false)
}

// fillWithDeletedContent fills the first drive with deleted content, as far as the node allows.
func (o *operator) fillWithDeletedContent() {
	o.t.Helper()
	for {
		b := randomContent(largeBlobBytes)
		_, a, err := o.Client(0, o.key).Put(b, 30)
		if a.Status == http.StatusInsufficientStorage {
			return
		}
		o.must(err)
		o.must(o.Client(0, o.key).Delete(storage.SumCID(b)))
	}
}

// overfillDrive also takes the rest of the first drive's room, which is too small for another blob.
func (o *operator) overfillDrive() {
	o.t.Helper()
	o.fillWithDeletedContent()
	f, err := o.Drives(0)[0].Contents().Create("/other", vfs.WriteCategoryUnspecified)
	o.must(err)
	_, err = f.Write(make([]byte, largeBlobBytes+smallBlobBytes))
	o.must(errors.Join(err, f.Sync(), f.Close()))
	o.cli("drive", "list")
}

func (o *operator) eraseDeletedContent() {
	o.t.Helper()
	time.Sleep(2 * time.Minute) // the command asks only if the shorter period makes a deletion final
	command := o.quoted("settings set deletion_grace_seconds")
	if out, err := o.try(command...); err == nil || !strings.Contains(out+err.Error(), "--yes") {
		o.t.Fatalf("the command does not ask for --yes: %v\n%s", err, out)
	}
	o.cli(append(command, "--yes")...)
	o.waitCleared()
	o.WaitCollected(o.cids()...)
	o.told("restore the old value")
	o.SetGrace(day)
}
