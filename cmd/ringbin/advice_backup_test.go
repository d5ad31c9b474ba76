package main

import (
	"os"
	"strings"
	"time"

	"ringbin/node"
	"ringbin/node/health"
)

// backupTargetAdviceCases are the cases about targets that have lost their backups, or get no new ones.
var backupTargetAdviceCases = []adviceCase{
	{
		code: health.CodeBackupStopped, name: "by mistake", configure: skippingTime,
		provoke: (*operator).stopNightlyBackups,
		follow:  func(o *operator) { o.run("backup create", "DIR", o.path("backup")) },
	},
	{
		code: health.CodeBackupStopped, name: "on purpose", configure: skippingTime,
		provoke: (*operator).stopNightlyBackups,
		follow: func(o *operator) {
			o.run("backup unfollow", "NAME", strings.Fields(o.finding.Text)[0])
			o.restartWith(0, func(*node.Config) {})
		},
	},
	{
		code: health.CodeBackupVanished, name: "by command",
		provoke: func(o *operator) {
			o.cli("backup", "create", o.path("backup"))
			o.must(os.RemoveAll(o.path("backup")))
			for _, target := range []string{"backup", "backup", "other"} { // no later backup hides it
				o.cli("backup", "create", o.path(target))
			}
		},
		follow: func(o *operator) {
			o.named(o.path("backup"))
			o.run("backup create", "DIR", o.path("backup"))
		},
	},
	{
		code: health.CodeBackupVanished, name: "between scheduled backups",
		provoke: func(o *operator) {
			o.restartWith(0, func(c *node.Config) { c.Backup = node.BackupSchedule{To: o.path("backup"), Every: 5 * time.Minute} })
			o.WaitReady()
			o.unmountTarget()
		},
		follow: (*operator).mountTarget,
	},
	{
		code: health.CodeBackupVanished, name: "while following",
		provoke: func(o *operator) {
			o.restartWith(0, func(c *node.Config) {
				c.Backup = node.BackupSchedule{To: o.path("backup"), Every: time.Minute, Follow: true}
			})
			o.WaitReady()
			o.unmountTarget()
			o.storeContent()
		},
		follow: func(o *operator) {
			o.mountTarget()
			o.waitCleared()
			o.cli("backup", "create", o.path("backup"), "--check")
			o.cli("backup", "verify", o.path("backup"))
		},
	},
}

func (o *operator) stopNightlyBackups() {
	for night := range 3 {
		o.skip(time.Duration(night) * day)
		o.cli("backup", "create", o.path("backup"))
	}
	o.skip(4 * day)
}

func (o *operator) unmountTarget() {
	o.WaitFor("a backup", func() bool { return strings.Contains(o.cli("cluster", "status"), "stored in") })
	o.must(os.Rename(o.path("backup"), o.path("disk")))
	o.must(os.Mkdir(o.path("backup"), 0o700))
}

// mountTarget fails if anything was written below the mount point.
func (o *operator) mountTarget() {
	o.told("Mount the disk")
	o.must(os.Remove(o.path("backup")))
	o.must(os.Rename(o.path("disk"), o.path("backup")))
}
