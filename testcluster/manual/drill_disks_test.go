package manual

import (
	"fmt"
	"os/exec"
	"path"
	"regexp"
	"testing"
)

// The mount points of the manual.
const (
	dataPath   = "/var/lib/ringbin"
	backupPath = "/srv/ringbin/backup"
	drivePath  = "/srv/ringbin/1"
)

// condition is a state in which a procedure finds a disk. In its scripts, $dir is the mount point and $image the device.
type condition struct {
	name, cause string
	advice      *regexp.Regexp // what a command must say if the condition stops it; nil: it must not stop any
	cure        string         // what an operator does on that advice
}

var conditions = []condition{
	{name: "fresh"},
	{
		name: "full",
		cause: `for size in 256M 16M 1M 64K 4K; do
				while fallocate -l $size $dir/lost+found/filler-$((++fillers)); do :; done
			done
			[ $(stat -f -c %a $dir) = 0 ]`,
		advice: regexp.MustCompile(`(?i)\bfree (some |up )?space|\benlarge\b`),
		cure:   "rm $dir/lost+found/filler-*; sync -f $dir",
	},
	{
		name:   "read-only",
		cause:  "mount -o remount,ro $dir",
		advice: regexp.MustCompile(`(?i)\bmount \S+ (writable|for writing)|\bremount\b`),
		cure:   "mount -o remount,rw $dir",
	},
	{
		name:   "unmounted",
		cause:  "umount $dir",
		advice: regexp.MustCompile(`(?i)\bmount(ed)?\b`),
		cure: `if find $dir -type f -size +0 | grep .; then echo these files went to the system disk; false; fi
			mount $dir`,
	},
	{
		name: "linked",
		cause: `umount $dir; rmdir $dir; mkdir -p /srv/ringbin/moved; ln -s /srv/ringbin/moved $dir
			sed -i "s| $dir | /srv/ringbin/moved |" /etc/fstab; mount /srv/ringbin/moved`,
	},
}

// disk is an ext4 file system that is mounted on a machine. The mount and its loop device end with the machine.
type disk struct {
	on  machine
	dir string
}

const formatDisk = "rm -f $image; truncate -s 4G $image; mkfs.ext4 -q -J size=16 -E lazy_journal_init=1 $image"

func needLoopDevices(t *testing.T) {
	t.Helper()
	try := exec.Command("unshare", "--mount", "sh", "-ec", "image=image; "+formatDisk+"; mkdir dir; mount -o loop,noinit_itable $image dir")
	try.Dir = t.TempDir()
	if out, err := try.CombinedOutput(); err != nil {
		t.Skipf("left out: this machine cannot mount a loop device: %s", out)
	}
}

// mountDisk mounts a newly formatted disk, which belongs to root.
func mountDisk(m machine, dir string) disk {
	m.t.Helper()
	d := disk{m, dir}
	d.must(formatDisk + `; mkdir -p $dir; echo "$image $dir ext4 loop,noinit_itable,nofail 0 2" >>/etc/fstab; mount $dir`)
	return d
}

func (d disk) must(script string) string {
	d.on.t.Helper()
	return d.on.must(fmt.Sprintf("dir=%s image=%s/%s.img\n%s", d.dir, d.on.inside, path.Base(d.dir), script))
}

// replace puts a newly formatted disk in the place of this one.
func (d disk) replace() {
	d.on.t.Helper()
	d.must("umount $dir; " + formatDisk + "; mount $dir")
}

// filesOfRoot lists the files that the service cannot use.
func (d disk) filesOfRoot() string {
	d.on.t.Helper()
	return d.must("find $dir/ -name lost+found -prune -o -user root -print 2>/dev/null | head") // a running node removes files
}
