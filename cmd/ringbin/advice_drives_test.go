package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster"
)

// driveAdviceCases are the cases about drives.
var driveAdviceCases = []adviceCase{
	{
		code: health.CodeDriveOut, name: "that returns", options: withDrives(2),
		provoke: func(o *operator) { o.pullDrive(0) },
		follow: func(o *operator) {
			o.named(o.DrivePath(0, 0))
			o.told("mounted")
			o.ReturnDrive(0, 0)
		},
	},
	{
		code: health.CodeDriveOut, name: "that is replaced", nodes: 3, options: withDrives(1),
		provoke: func(o *operator) { o.pullDrive(0) },
		follow: func(o *operator) {
			o.quoted("drive add")
			o.ReplaceDrive(0, 0) // it does to a simulated drive what that command does
			o.run("drive list")
		},
	},
	{
		code: health.CodeDriveOut, name: "that is given up", nodes: 3, options: withDrives(2),
		provoke: func(o *operator) { o.pullDrive(0) },
		follow: func(o *operator) {
			o.WaitFor("the end of the repair", func() bool { return o.DriveStatus(0, 0).Blobs == 0 })
			o.run("drive remove", "PATH", o.DrivePath(0, 0))
			o.told("--drive")
			o.unlistDrive(0)
		},
	},
	{
		code: health.CodeDriveForeign, nodes: 3, options: withDrives(1),
		provoke: func(o *operator) { o.exchangeDrives(0, 1) },
		follow: func(o *operator) {
			o.named(o.DrivePath(0, 0))
			o.told("Check that the right drive")
			o.exchangeDrives(0, 1)
		},
	},
	{
		code: health.CodeDriveFull, options: withDrives(1), configure: quickCollection,
		provoke: (*operator).overfillDrive,
		follow: func(o *operator) {
			o.run("drive list")
			o.told("delete content")
			o.SetGrace(time.Minute) // the content is deleted already, and this stands for the wait
			o.waitCleared()
			o.WaitCollected(o.cids()...)
		},
	},
	{
		code: health.CodeDriveUnlisted, name: "by mistake", options: withDrives(1),
		provoke: func(o *operator) { o.unlistDrive(0) },
		follow: func(o *operator) {
			o.told("Add the path to --drive again")
			o.restartWith(0, func(c *node.Config) { c.Drives = []string{o.DrivePath(0, 0)} })
		},
	},
	{
		code: health.CodeDriveUnlisted, name: "on purpose", options: withDrives(1),
		provoke: func(o *operator) { o.unlistDrive(0) },
		follow:  func(o *operator) { o.run("drive remove", "PATH", o.DrivePath(0, 0)) },
	},
	{
		code: health.CodeDriveStuck, options: withDrives(2),
		provoke: func(o *operator) {
			from := o.fullestDrive()
			o.FillDrive(0, 1-from)
			o.cli("drive", "list")
			o.cli("drive", "remove", "--force", o.DrivePath(0, from))
		},
		follow: func(o *operator) {
			o.run("drive list")
			o.told("adding a drive")
			o.addDrive()
		},
	},
	{
		code: health.CodeDriveInUse, options: withDrives(1),
		provoke: func(o *operator) {
			o.Stop(0)
			o.CopyDataDir(0, "/copy")
			o.Readdress() // a copy that finds the original at its last address refuses to start
			o.Restart(0)
			o.WaitReady()
			o.WaitDrive(0, 0, storage.DriveOK)
			second, err := o.StartSecondProcess(0, func(c *node.Config) { c.DataDir = "/copy" })
			o.must(err)
			defer second.Stop() // as the advice says
			o.readAdviceAt(second.Node().Addresses().Admin, health.CodeDriveInUse)
		},
		follow: func(o *operator) { o.told("Stop the process that runs on the copy") },
	},
	{
		code: health.CodeDataDirCopy, name: "with the newer directory at hand", options: withDrives(1),
		provoke: func(o *operator) { o.startOlderCopy((*operator).storeContent) },
		follow: func(o *operator) {
			o.told("start it with the newer data directory")
			o.Stop(0)
			o.MoveDataDir(0, o.DataDir(0), "/older")
			o.MoveDataDir(0, "/newer", o.DataDir(0))
			o.Restart(0)
		},
	},
	{
		code: health.CodeDataDirCopy, name: "after a trial", options: withDrives(1),
		provoke: func(o *operator) { o.startOlderCopy(func(*operator) {}) },
		follow:  (*operator).takeOverDrive,
	},
	{
		code: health.CodeDriveProtected, options: withDrives(1),
		provoke: func(o *operator) {
			o.startOlderCopy(func(*operator) {})
			o.readAdvice(health.CodeDataDirCopy)
			o.takeOverDrive()
			o.followed = false
		},
		follow: func(o *operator) {
			command := o.quoted("drive reclaim", "PATH", o.DrivePath(0, 0))
			if out, err := o.try(command...); !asksForYes(err) {
				o.t.Fatalf("the command does not ask for --yes: %v\n%s", err, out)
			}
			o.cli(append(command, "--yes")...)
		},
	},
	{
		code: health.CodeDriveUnreadable, options: withDrives(1),
		provoke: func(o *operator) {
			o.Stop(0)
			cid := o.BlobsOnDrive(0, 0)[0]
			for name := range o.Drives(0)[0].Files() {
				if strings.HasSuffix(name, cid.String()) {
					o.ReownDrive(0, 0, name)
				}
			}
			o.Restart(0)
			o.WaitReady()
			o.WaitDrive(0, 0, storage.DriveOK)
			_, _ = o.Client(0, "").Get(cid) // it fails, and the node notices
		},
		follow: func(o *operator) {
			o.told("chown -R")
			o.Drives(0)[0].RestoreOwner()
			o.run("drive list")
		},
	},
	{
		code: health.CodeDriveClone, options: withDrives(1),
		provoke: func(o *operator) {
			o.Stop(0)
			o.ListDrive(0, o.MountAnotherDrive(0, o.Drives(0)[0].Clone()))
			o.Restart(0)
		},
		follow: func(o *operator) {
			o.named(o.DrivePath(0, 1))
			o.told("delete the path of the clone from --drive and restart the node")
			o.unlistDrive(1)
		},
	},
	{
		// The drive is real too, because a simulated one would come with a simulated volume of 64 GiB.
		code: health.CodeMediumBlobs, realTime: true, volumeBytes: 256 << 20,
		configure: func(o *operator, _ int, c *node.Config) {
			c.Drives = []string{filepath.Join(c.DataDir, "..", "drive")}
			o.must(os.Mkdir(c.Drives[0], 0o700))
			ringbin(o.t, "", "drive", "add", c.Drives[0], "--same-volume")
		},
		provoke: func(o *operator) {
			o.cli("settings", "set", "medium_blobs_on_drives=false")
			o.Node(0).ProbeDrives(o.t.Context()) // otherwise the node applies the setting only at its next check of the drives
			for range 10 {
				b := randomContent(400_000)
				_, _, err := o.Client(0, o.key).Put(b, 30)
				o.must(err)
				o.contents = append(o.contents, b)
			}
		},
		follow: func(o *operator) {
			o.run("settings set")
			o.WaitFor("the move", func() bool { return o.Node(0).Drives()[0].Blobs >= 10 })
		},
	},
	{
		code:       health.CodeDriveAdvised,
		unprovoked: "it takes 80,000 large blobs, which are 39 GiB",
	},
}

// adviceDriveBytes is so small that a case can fill a drive.
const adviceDriveBytes = 32 << 20

func withDrives(n int) testcluster.Options {
	return testcluster.Options{Drives: func(int) []int64 { return slices.Repeat([]int64{adviceDriveBytes}, n) }}
}

// The functions below act on the drives of the first node.

// pullDrive unplugs a drive, and makes the node notice.
func (o *operator) pullDrive(d int) {
	o.t.Helper()
	o.PullDrive(0, d)
	o.cli("drive", "list")
}

func (o *operator) addDrive() {
	o.t.Helper()
	o.Stop(0)
	d := o.AddDrive(0, adviceDriveBytes)
	o.Restart(0)
	o.WaitDrive(0, d, storage.DriveOK)
}

func (o *operator) unlistDrive(d int) {
	o.t.Helper()
	o.restartWith(0, func(c *node.Config) {
		c.Drives = slices.DeleteFunc(slices.Clone(c.Drives), func(path string) bool { return path == o.DrivePath(0, d) })
	})
}

// startOlderCopy copies the data directory, runs the node once more, and then starts it on the copy. The directory that
// it has used last is at /newer.
func (o *operator) startOlderCopy(meanwhile func(*operator)) {
	o.t.Helper()
	o.Stop(0)
	o.CopyDataDir(0, "/older")
	o.Restart(0)
	o.WaitReady()
	o.WaitDrive(0, 0, storage.DriveOK)
	meanwhile(o)
	o.Stop(0)
	o.MoveDataDir(0, o.DataDir(0), "/newer")
	o.MoveDataDir(0, "/older", o.DataDir(0))
	o.Restart(0)
}

func (o *operator) takeOverDrive() {
	o.t.Helper()
	o.quoted("drive add PATH --take-over")
	o.must(o.TakeOverDrive(0, 0)) // it does to a simulated drive what that command does
	o.run("drive list")
}

// fullestDrive returns the one of two drives that has more blobs.
func (o *operator) fullestDrive() int {
	if len(o.BlobsOnDrive(0, 1)) > len(o.BlobsOnDrive(0, 0)) {
		return 1
	}
	return 0
}

// exchangeDrives stops two nodes, exchanges their first drives and starts them.
func (o *operator) exchangeDrives(i, j int) {
	o.t.Helper()
	o.Stop(i)
	o.Stop(j)
	o.MountDrive(j, 0, o.MountDrive(i, 0, o.Drives(j)[0]))
	o.Restart(i)
	o.Restart(j)
}
