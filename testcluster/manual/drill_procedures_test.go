package manual

import (
	"strings"
	"time"
)

const (
	backupPage          = "docs/operate/backup.md"
	hardwarePage        = "docs/operate/hardware.md"
	troubleshootingPage = "docs/operate/troubleshooting.md"
)

// procedures are the rows of the drill. Each causes a disaster, and follows the manual out of it.
var procedures = []struct {
	name, disk                string // the disk gets the conditions
	shortCondition, shortUser string // the trial of the short form
	run                       func(*drill)
}{
	{"forced-promotion", "standby", "full", asRoot, (*drill).promoteByForce},
	{"switch-and-back", "standby", "linked", asRoot, (*drill).switchAndReturn},
	{"restore-to", "data", "fresh", asRoot, func(d *drill) { d.restore(dataPath) }},
	{"restore-from", "backup", "full", asService, func(d *drill) { d.restore(backupPath) }},
	{"get-bucket-back", "backup", "read-only", asService, (*drill).getBucketBack},
	{"verify-and-repair", "backup", "linked", asRoot, (*drill).repairBackup},
	{"refill-from-backup", "backup", "unmounted", asRoot, (*drill).refillFromBackup},
	{"refill-from-standby", "standby", "fresh", asService, (*drill).refillFromStandby},
	{"recover", "data", "read-only", asRoot, func(d *drill) { d.recoverAndRejoin(0) }},
	{"rejoin", "data", "unmounted", asService, func(d *drill) { d.recoverAndRejoin(1) }},
	{"fsck", "data", "full", asRoot, (*drill).checkDataDir},
}

func (d *drill) restore(doomed string) {
	a, _ := d.startNodeWithBackup()
	a.killNode()
	disk{a, dataPath}.replace()

	d.doomed = &disk{a, doomed}
	d.follow(backupPage, "On the same machine")
	d.finish(a)
	a.must("sudo -u ringbin ringbin backup verify")
}

func (d *drill) getBucketBack() {
	a, target := d.startNodeWithBackup()
	d.examples = append(d.examples, "2026-12-30T14:00:00Z", time.Now().UTC().Format(time.RFC3339Nano))
	a.must("rclone delete rb:photos/2026")
	d.examples = append(d.examples, "2026-12-30T15:00:00Z", time.Now().UTC().Format(time.RFC3339Nano)+" --yes")
	a.must("rclone mkdir rb:later") // so that the backup reaches beyond that time
	d.awaitFollower(a, "continuous backup")

	d.doomed = &target
	d.follow(backupPage, "Undo from a backup")
	d.follow(backupPage, "Get a bucket back")
	a.must("find ada -type f -exec cmp -s {} " + journalPath + `/upload-2 \; -print | grep .`)
	d.finish(a)
}

func (d *drill) repairBackup() {
	a, target := d.startNodeWithBackup()
	target.must(`for blob in $(find $dir/blobs -type f -size +600k); do dd if=/dev/zero of=$blob bs=1k seek=9 count=1 conv=notrunc; done`)

	d.doomed = &target
	d.follow(backupPage, "Repair a backup")
	d.cure()

	// Only a restore shows that the repaired backup has the journal's data.
	a.killNode()
	disk{a, dataPath}.replace()
	d.prepare(section(d.t, backupPage, "On the same machine")...)
	d.finish(a)
}

// loseDrive replaces a node's drive, and checks that doctor names the way to get its content back.
func (d *drill) loseDrive(drive disk, advice string) {
	m := drive.on
	m.killNode()
	drive.replace()
	m.startNode()
	d.prepare(section(d.t, hardwarePage, "Replace a failed drive")...)
	m.eventually("ringbin cluster lost | grep 700000")
	m.eventually("ringbin doctor | tr -s ' \n' ' ' | grep '" + advice + "'")
}

func (d *drill) refillFromBackup() {
	a, target := d.startNodeWithBackup()
	drive := d.addDrive(a)
	d.awaitFollower(a, "continuous backup")
	d.loseDrive(drive, "backup refill")

	d.doomed = &target
	d.follow(backupPage, "Recover lost content")
	d.finish(a)
}

func (d *drill) refillFromStandby() {
	a, b := d.startSites()
	drive := d.addDrive(a)
	d.awaitFollower(a, "standby b")
	d.loseDrive(drive, "standby")

	d.doomed = &disk{b, dataPath}
	d.follow(standbyPage, "Refill lost content")
	d.finish(a)
}

func (d *drill) recoverAndRejoin(doomed int) {
	d.startCluster()
	a, b, c := d.machines[0], d.machines[1], d.machines[2]
	d.journal.compare(a)
	b.killNode()
	c.killNode()

	d.doomed = &disk{d.machines[doomed], dataPath}
	d.follow(troubleshootingPage, "Recover from quorum loss")
	d.journal.write(a)
	d.follow(troubleshootingPage, "Rejoin a node")
	d.finish(b)
}

func (d *drill) checkDataDir() {
	a := d.startSingleNode()
	d.addDrive(a)
	a.killNode()

	d.doomed = &disk{a, dataPath}
	d.follow(troubleshootingPage, "Check a data directory")
	d.finish(a)
}

func (d *drill) switchAndReturn() {
	a, b := d.startSites()
	d.follow(standbyPage, "Rehearse")

	d.doomed = &disk{b, dataPath}
	d.follow(standbyPage, "Switch without a loss")
	b.awaitReady()
	d.journal.write(b)
	d.follow(standbyPage, "Switch back")
	d.finish(a)
}

func (d *drill) promoteByForce() {
	a, b := d.startSites()
	d.awaitFollower(a, "standby b")
	d.configureBackup(b)

	// The standby is off, so this write stays at the primary.
	const last = "/photos/2026/12/last"
	a.must("head -c 9000 /dev/urandom >" + journalPath + last + "; rclone copyto " + journalPath + last + " rb:" + strings.TrimPrefix(last, "/"))
	a.killNode()

	d.doomed = &disk{b, dataPath}
	d.follow(standbyPage, "After a disaster")
	a.must("systemctl start ringbin")
	a.eventually("grep 'the node does not serve.*--reuse' /run/ringbin.unit/log")
	d.follow(standbyPage, "When the old primary returns")

	a.must("systemctl stop ringbin; echo $RINGBIN_KEY >/srv/operator/key")
	d.examples = append(d.examples, "KEY-FILE", "/srv/operator/key")
	d.follow(standbyPage, "Retrieve the last writes")
	b.must("rclone copy --ignore-existing rb:photos-found rb:photos")
	d.finish(b)
	d.awaitFollower(b, "standby a")
}
