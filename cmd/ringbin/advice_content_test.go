package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/replica"
	"ringbin/testcluster"
)

// contentAdviceCases are the cases about replicas and backups.
var contentAdviceCases = []adviceCase{
	{
		code: health.CodeLost, name: "on a drive that returns", options: withDrives(2),
		provoke: func(o *operator) { o.pullDrive(o.fullestDrive()) },
		follow: func(o *operator) {
			o.told("mount missing drives")
			o.HealDrives(0)
		},
	},
	{
		code: health.CodeLost, name: "with a backup", options: withDrives(2),
		provoke: func(o *operator) {
			o.cli("backup", "create", o.path("backup"))
			o.pullDrive(o.fullestDrive())
		},
		follow: func(o *operator) {
			d := o.fullestDrive()
			if out, _ := o.try(o.quoted("cluster lost")...); !strings.Contains(out, o.BlobsOnDrive(0, d)[0].String()) {
				o.t.Fatalf("the list lacks the lost content:\n%s", out)
			}
			o.run("backup refill", "SOURCE", o.path("backup"))
			o.waitCleared()
			o.ReplaceDrive(0, d)
			o.cli("drive", "list")
		},
	},
	{
		code: health.CodeLost, name: "that is uploaded again", options: withDrives(1),
		provoke: func(o *operator) {
			o.ReplaceDrive(0, 0)
			o.cli("drive", "list")
		},
		follow: func(o *operator) {
			o.told("Upload again")
			for _, b := range o.contents {
				_, err := o.PutUntil(o.t.Context(), 0, o.key, b, 30)
				o.must(err)
			}
		},
	},
	{
		code: health.CodeSingleCopy, name: "on one node", options: testcluster.Options{Later: 2},
		provoke: func(*operator) {},
		follow: func(o *operator) {
			o.run("backup create", "DIR", o.path("backup"))
			o.told("Add another node, or preferably two")
			o.Join(1)
			o.Join(2)
			o.checkRedundancy()
		},
	},
	{
		code: health.CodeSingleCopy, name: "on purpose",
		provoke: func(*operator) {},
		follow:  func(o *operator) { o.run("settings set single_node_ok") },
	},
	{
		code: health.CodeSingleCopy, name: "by a setting", nodes: 3,
		provoke: func(o *operator) { o.cli("settings", "set", "copies=1", "single_node_ok=true", "--yes") },
		follow: func(o *operator) {
			o.run("settings set copies")
			o.checkRedundancy()
		},
	},
	{
		code: health.CodeCopies, nodes: 3,
		provoke: func(o *operator) {
			o.Stop(2)
			o.storeContent()
			o.Sim().FullDisk(2, true)
			o.Restart(2)
		},
		follow: func(o *operator) {
			o.named("n2")
			o.told("free space on the named nodes")
			o.Sim().FullDisk(2, false)
		},
	},
	{
		code: health.CodeCorrupt, nodes: 3, options: withDrives(1),
		provoke: func(o *operator) {
			o.Stop(0)
			o.FillDrive(0, 0)
			damaged := o.CorruptDrive(0, 0, o.cids()...)
			o.Restart(0)
			o.WaitReady()
			o.WaitDrive(0, 0, storage.DriveOK)
			for _, cid := range damaged {
				_, _ = o.Client(0, "").Get(cid) // the node notices the damage, and may have to abort the response
			}
		},
		follow: func(o *operator) {
			o.named("n0")
			o.told("free space on the named nodes")
			o.HealDrives(0)
			o.cli("drive", "list")
		},
	},
	{
		code: health.CodeRingChange, nodes: 2, options: oneSpareNode, configure: slowRepair,
		provoke: func(o *operator) { o.Join(2) },
		follow: func(o *operator) {
			o.told("Wait")
			o.run("cluster status")
		},
	},
	{
		code: health.CodeRebuild, nodes: 3, configure: shortRebuild,
		provoke: func(o *operator) {
			o.Stop(2)
			o.RotManifest(2)
			o.Restart(2)
		},
		follow: func(o *operator) { o.told("Wait") },
	},
	{
		code: health.CodeRebuildFull, nodes: 3, configure: shortRebuild,
		provoke: func(o *operator) {
			o.Stop(2)
			o.Stop(1)
			o.RotManifest(2)
			o.Sim().FullDisk(2, true)
			o.Restart(2)
		},
		follow: func(o *operator) {
			o.told("Start the members that are down, and wait")
			o.Restart(1)
			o.waitCleared()
			o.Sim().FullDisk(2, false) // a simulated disk does not notice that the old database is gone
		},
	},
	{
		code: health.CodeScrub,
		configure: func(_ *operator, _ int, c *node.Config) {
			c.ScrubEvery, c.ScrubHours = time.Minute, time.Now().Add(5*time.Hour).Format("15:04-")+time.Now().Add(6*time.Hour).Format("15:04")
		},
		provoke: func(*operator) {},
		follow: func(o *operator) {
			o.told("widen --scrub-hours")
			o.restartWith(0, func(c *node.Config) { c.ScrubHours = "" })
		},
	},
	{
		code: health.CodeClockJump, name: "by mistake", nodes: 3,
		provoke: func(o *operator) {
			o.setClocks(40 * day)
			o.WaitFor("content that seems expired", func() bool { _, err := o.Client(0, "").Get(o.cids()[0]); return err != nil })
		},
		follow: func(o *operator) {
			o.told("correct the clocks")
			o.setClocks(0)
		},
	},
	{
		code: health.CodeClockJump, name: "after a long stop",
		provoke: func(o *operator) {
			o.cli("settings", "set", "clock_proof_seconds=60")
			o.Stop(0)
			time.Sleep(day) // the downtime
			o.Restart(0)
		},
		follow: func(o *operator) { o.told("Nothing, if the machines were off") },
	},
	{
		code: health.CodeBackup, configure: skippingTime,
		provoke: func(o *operator) {
			o.WaitFor("the first event, from which backups count", func() bool { return o.cli("cluster", "events", "--output=json") != "[]\n" })
			o.skip(8 * day)
		},
		follow: func(o *operator) { o.run("backup create", "DIR", o.path("backup")) },
	},
	{
		code: health.CodeBackupMissed, realTime: true,
		provoke: func(o *operator) {
			o.write(o.path("volume"), "not a directory")
			o.restartWith(0, func(c *node.Config) {
				c.Backup = node.BackupSchedule{To: o.path("volume/backup"), Every: 4 * time.Second}
			})
		},
		follow: func(o *operator) {
			o.told("Correct the cause")
			o.named(o.path("volume"))
			o.must(os.Remove(o.path("volume")))
			o.waitCleared()
			o.restartWith(0, func(c *node.Config) { c.Backup = node.BackupSchedule{} })
			o.cli("backup", "verify", o.path("volume/backup"))
		},
	},
	{
		code: health.CodeNotPruned, realTime: true,
		provoke: func(o *operator) {
			o.write(o.path("backup/snapshots/1.json"), `{"format": 9}`)
			o.restartWith(0, func(c *node.Config) {
				c.Backup = node.BackupSchedule{To: o.path("backup"), Every: 2 * time.Second, Keep: 2 * time.Second}
			})
			o.WaitReady()
			o.SetGrace(time.Second) // an idle cluster's clock, by which backups expire, advances four times per grace period
		},
		follow: func(o *operator) {
			o.told("Correct the cause")
			o.named("1.json")
			o.must(os.Remove(o.path("backup/snapshots/1.json")))
			o.waitCleared()
			o.restartWith(0, func(c *node.Config) { c.Backup = node.BackupSchedule{} })
			o.cli("backup", "verify", o.path("backup"))
		},
	},
	{
		code: health.CodeFollowerBehind, configure: skippingTime,
		provoke: func(o *operator) {
			o.followInto(o.path("backup"))
			o.restartWith(0, func(c *node.Config) { c.Backup = node.BackupSchedule{} })
			o.WaitReady()
			o.skip(time.Hour)
		},
		follow: func(o *operator) { o.run("backup unfollow", "NAME", o.path("backup")) },
	},
	{
		code: health.CodeBackupGap, configure: skippingTime,
		provoke: func(o *operator) {
			o.followInto(o.path("backup"))
			o.Stop(0)
			segments, _ := filepath.Glob(o.path("backup/log/*/*"))
			for _, file := range segments {
				o.write(file, "damaged")
			}
			o.Restart(0)
		},
		follow: func(o *operator) {
			o.WaitFor("the gap in the list", func() bool { return strings.Contains(o.run("backup list", "DIR", o.path("backup")), "\ngap ") })
			o.told("ends after a day")
			o.skip(day)
		},
	},
	{
		code: health.CodeStandbyBehind, configure: skippingTime, realTime: true,
		provoke: func(o *operator) {
			o.runStandby("-1")
			o.skip(time.Hour)
		},
		follow: func(o *operator) { o.run("backup unfollow", "NAME", "b") },
	},
	{
		code: health.CodeStandbyProblem, realTime: true,
		provoke: func(o *operator) { o.runStandby("1000TiB") },
		follow: func(o *operator) {
			o.told("the step that the reason names")
			o.runStandby("-1")
		},
	},
	{
		code: health.CodeHandedOver, realTime: true,
		provoke: func(o *operator) {
			o.runStandby("-1")
			o.cli("cluster", "handover", "--to", "b")
		},
		follow: func(o *operator) { o.run("cluster handover --cancel") },
	},
	{
		code: health.CodeEventsPaused, realTime: true,
		provoke: func(o *operator) {
			o.cli("s3", "target", "add", "hook", "http://"+o.Addr(0)+"/hook", "--all-accounts") // no bucket sends events to it
			o.cli("backup", "create", o.path("backup"))
			restored := filepath.Join(filepath.Dir(o.DataDir(0)), "restored")
			o.cli("backup", "restore", o.path("backup"), "--data-dir", restored)
			o.restartWith(0, func(c *node.Config) { c.DataDir = restored })
		},
		follow: func(o *operator) { o.run("s3 target resume") },
	},
}

// slowRepair makes a rebalance outlast a health check.
func slowRepair(_ *operator, _ int, c *node.Config) { c.RebalanceRate = replica.RateMin }

func shortRebuild(_ *operator, _ int, c *node.Config) { c.RebuildKeep = 30 * time.Second }

func (o *operator) setClocks(ahead time.Duration) {
	for i := range o.Len() {
		o.SetClock(i, ahead)
	}
}

func skippingTime(o *operator, _ int, c *node.Config) {
	c.Monotonic = func() time.Time { return time.Now().Add(time.Duration(o.skipped.Load())) }
}

// skip lets time pass for a cluster that is configured by skippingTime.
func (o *operator) skip(d time.Duration) {
	o.skipped.Store(int64(d))
	o.setClocks(d)
}

func (o *operator) followInto(dir string) {
	o.restartWith(0, func(c *node.Config) { c.Backup = node.BackupSchedule{To: dir, Follow: true} })
	o.WaitReady()
	o.WaitFor("a continuous backup", func() bool { return strings.Contains(o.cli("cluster", "status"), dir+" reaches ") })
}

// runStandby runs a standby with this minimum of free space until it has reported its copy, or that it has no room for one.
func (o *operator) runStandby(floor string) {
	defer runInBackground(o.t.Context(), o.t, "standby", "follow", "--name=b", "--data-dir="+o.path("standby"), "--free-floor-bytes="+floor,
		"--admin=", "--url=http://"+o.Addr(0), "--admin-token="+o.AdminToken())()
	o.WaitFor("the standby's report", func() bool {
		s := o.Status(0)
		if floor != "-1" {
			return strings.Contains(fmt.Sprint(s.Findings), "free some space")
		}
		return len(s.Followers) == 1 && s.Followers[0].Reaches != nil
	})
}
