package manual

import (
	"os"
	"regexp"
	"strings"
	"time"

	"ringbin/testcluster/wait"
)

// startMachines starts machines that have the package, and a disk for the data directory.
func (d *drill) startMachines(n int) {
	d.t.Helper()
	d.machines = installOn(startMachinesWith(d.t, d.files, hosts[:n]))
	for _, m := range d.machines {
		if _, installed := m.run("command -v rclone"); !installed {
			m.bring("rclone")
		}
		m.must("install -d -o ringbin /srv/operator; cd /srv/operator")
		d.mount(m, dataPath).must("chown ringbin: $dir") // as the unit's StateDirectory does

		m.must("mkdir /run/ringbin.unit; ln -s " + m.inside + "/log /run/ringbin.unit/log")
		d.t.Cleanup(func() {
			const shownBytes = 3000
			if log, err := os.ReadFile(m.dir + "/log"); err == nil && d.t.Failed() {
				d.t.Logf("the log of %s ends with:\n%s", m.name, log[max(0, len(log)-shownBytes):])
			}
		})
	}
}

func (d *drill) mount(m machine, dir string) disk {
	d.t.Helper()
	mounted := mountDisk(m, dir)
	d.disks = append(d.disks, mounted)
	return mounted
}

// createAccount gives each machine the keys of a new account, for its own node.
func (d *drill) createAccount() {
	d.t.Helper()
	exports := d.machines[0].must("ringbin init 2>&1 | grep '^  export.*KEY'")
	for _, m := range d.machines {
		m.must(exports + `
			rclone config create rb s3 provider=Other env_auth=true region=ringbin endpoint=${endpoint:-http://127.0.0.1:8080}`)
	}
	d.examples = append(d.examples, "ada@example.com", "admin@localhost")
	d.journal.write(d.machines[0])
}

func (d *drill) startSingleNode() machine {
	d.t.Helper()
	d.startMachines(1)
	d.machines[0].startNode()
	d.createAccount()
	return d.machines[0]
}

// configureBackup stops a node, and sets up a continuous backup to a disk. Root's is encrypted, because root also writes the key.
func (d *drill) configureBackup(m machine) disk {
	d.t.Helper()
	target := d.mount(m, backupPath)
	target.must("chown ringbin: $dir")
	m.must("cat >>/etc/ringbin/ringbin.toml <<'EOF'\n" + section(d.t, backupPage, "One node, to a local disk")[0].text + "\nEOF")
	if d.user == asRoot {
		m.must(`ringbin backup key -o /etc/ringbin/backup.key
			echo 'backup-key-file = "/etc/ringbin/backup.key"' >>/etc/ringbin/ringbin.toml`)
	}
	m.must("systemctl stop ringbin")
	return target
}

// startNodeWithBackup returns a node whose backup has a part of the journal in a snapshot, and a part in the log.
func (d *drill) startNodeWithBackup() (machine, disk) {
	d.t.Helper()
	a := d.startSingleNode()
	target := d.configureBackup(a)
	a.startNode()
	a.eventually("ringbin cluster status | grep '^last backup 2'")
	d.journal.write(a)
	d.awaitFollower(a, "continuous backup")
	return a, target
}

// startCluster types the manual's commands for three nodes.
func (d *drill) startCluster() {
	d.t.Helper()
	d.startMachines(3)
	for _, b := range minimalCluster(d.t) {
		if machineComment.MatchString(b.text) && !strings.Contains(b.text, "ringbin init") {
			d.prepare(b)
		}
	}
	d.createAccount()
}

// startSites returns a primary and its standby.
func (d *drill) startSites() (a, b machine) {
	d.t.Helper()
	d.startMachines(2)
	for _, m := range d.machines {
		m.configureHTTPS()
		m.must(`endpoint=https://` + m.name + `; client="--url $endpoint"
			mkdir -p /srv/shared/trusted; chmod 755 /srv/shared; cp /etc/ringbin/cert.pem /srv/shared/trusted/` + m.name + `
			export SSL_CERT_DIR=/srv/shared/trusted`)
	}
	a, b = d.machines[0], d.machines[1]
	a.startNode()
	d.createAccount()
	d.prepare(section(d.t, standbyPage, "Set up")...)
	a.awaitReady()
	d.journal.write(a)
	return a, b
}

// addDrive gives a node a drive with some of the journal's content.
func (d *drill) addDrive(m machine) disk {
	d.t.Helper()
	drive := d.mount(m, drivePath) // in place of the first block, which formats /dev/sdb
	d.prepare(section(d.t, hardwarePage, "Add a drive")[1:]...)
	m.awaitReady()
	d.journal.write(m)
	return drive
}

// awaitFollower waits until the status says that a backup or a standby has all writes so far.
func (d *drill) awaitFollower(m machine, follower string) {
	d.t.Helper()
	now := time.Now().UTC().Format(time.RFC3339)
	reaches := regexp.MustCompile(follower + `.* reaches (\S+Z)`)
	wait.Until(d.t, commandWait, follower+" after "+now, func() string {
		status := m.eventually("ringbin cluster status")
		if found := reaches.FindStringSubmatch(status); found != nil && found[1] > now {
			return ""
		}
		time.Sleep(time.Second) // the resolution of the status

		m.must("ringbin account create --email $(date +%s%N)@example.com") // an idle backup advances only once a minute
		return status
	})
}
