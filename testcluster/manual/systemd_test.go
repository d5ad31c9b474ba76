package manual

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/internal/box"
)

const (
	nodeUnit    = "ringbin"
	standbyUnit = "ringbin-standby"

	installPackage         = "dpkg -i /srv/dist/ringbin_*_amd64.deb"
	installReleasedPackage = "dpkg -i /srv/released/ringbin_*_amd64.deb"
)

// bootMachines starts boxes with systemd and without ringbin. Their shells begin among the files of "make dist".
func bootMachines(t *testing.T, some []machine) []machine {
	t.Helper()
	released := os.Getenv("RINGBIN_RELEASE_DIST")
	if released == "" {
		t.Skip("make try-install runs this")
	}
	shared := t.TempDir()
	mounts := []box.Mount{
		{From: shared, To: "/srv/shared"},
		{From: released, To: "/srv/released", ReadOnly: true},
		{From: filepath.Join(box.SourceRoot, "dist"), To: "/srv/dist", ReadOnly: true},
		{From: filepath.Join(box.SourceRoot, "cmd/ringbin/package/try/bin/scp"), To: "/usr/local/bin/scp", ReadOnly: true},
	}

	var hub *box.Box
	all := slices.Clone(some)
	for i := range all {
		m := &all[i]
		name, _, _ := strings.Cut(m.name, ".")
		b := box.Start(t, box.Options{Name: name, Systemd: true, Mounts: mounts})
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("the journal of %s:\n%s", name, b.Sh(t, "journalctl -n 60 -u ringbin -u ringbin-standby"))
			}
		})
		if hub == nil {
			hub = b
		} else {
			box.Link(t, hub, all[0].addr+"/24", b, m.addr+"/24")
		}

		b.Sh(t, "mkdir /srv/shared/"+name)
		m.shell = startShell(t, b.Command("bash", "--norc", "--noprofile"), filepath.Join(shared, name), "/srv/shared/"+name)
		m.must("cd /srv/dist")
		m.learnNames(all)
	}
	return all
}

// bootNode returns a machine whose packaged node has an object.
func bootNode(t *testing.T) machine {
	t.Helper()
	m := bootMachines(t, hosts[:1])[0]
	m.typeInstallation(installCommands(t, "Package"))
	return m
}

// bootSites returns a primary that has an object, and a machine whose services have not started.
func bootSites(t *testing.T, install string) (a, b machine) {
	t.Helper()
	all := bootMachines(t, hosts[:2])
	for _, m := range all {
		m.must(install)
		m.configureHTTPS()
	}

	printed := all[0].must("systemctl enable --now ringbin; ringbin init")
	for _, m := range all {
		m.pasteExports(printed)
		m.must("export AWS_ENDPOINT_URL=https://" + m.name + " CURL_CA_BUNDLE=/etc/ringbin/cert.pem")
	}
	all[0].putObject("first")
	return all[0], all[1]
}

// pasteExports sets the variables for S3 that init has printed.
func (m machine) pasteExports(printed string) {
	m.t.Helper()
	for line := range strings.Lines(printed) {
		if strings.HasPrefix(line, "  export AWS_") {
			m.must(line)
		}
	}
}

const signedCurl = `curl -fsS --aws-sigv4 aws:amz:ringbin:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD `

func (m machine) putObject(key string) {
	m.t.Helper()
	m.awaitReady()
	m.must(signedCurl + "-T /etc/os-release $AWS_ENDPOINT_URL/files/" + key)
}

func (m machine) wantObjects(keys ...string) {
	m.t.Helper()
	m.awaitReady()
	for _, key := range keys {
		m.must(signedCurl + "$AWS_ENDPOINT_URL/files/" + key + " | cmp - /etc/os-release")
	}
}

func (m machine) wantOutput(command, want string) {
	m.t.Helper()
	if got := m.must(command); got != want {
		m.t.Fatalf("%s: %s prints %q, want %q", m.name, command, got, want)
	}
}

func (m machine) wantFailure(command, message string) {
	m.t.Helper()
	if out, ok := m.run(command); ok || !strings.Contains(out, message) {
		m.t.Fatalf("%s: %s must fail with %q, but succeeds: %t, and prints: %s", m.name, command, message, ok, out)
	}
}

// property returns the command that prints a property of a unit.
func property(unit, name string) string { return "systemctl show --value -p " + name + " " + unit }

// wantRefusedStart checks that a unit fails to start, shows the cause, and is not restarted.
func (m machine) wantRefusedStart(unit, cause string) {
	m.t.Helper()
	m.wantFailure("systemctl enable --now "+unit, "failed")
	m.wantOutput(property(unit, "ExecMainStatus"), "78")
	m.wantOutput(property(unit, "SubState"), "failed")
	m.wantFailure("systemctl status --full --lines=0 "+unit, cause)
	m.must("systemctl reset-failed " + unit) // a test starts it more often than systemd allows
}

// wantRestartBy checks that a command gives a unit a new process, which runs the installed program.
func (m machine) wantRestartBy(unit, command string) {
	m.t.Helper()
	pid := property(unit, "MainPID")
	old := m.must(pid)
	m.must(command)
	m.eventually("[ $(" + pid + ") != " + old + " ]; systemctl is-active " + unit)
	m.wantOutput("readlink /proc/$("+pid+")/exe", "/usr/bin/ringbin")
}

func (m machine) wantRestartAfterKill(unit string) {
	m.t.Helper()
	m.wantRestartBy(unit, "systemctl kill --kill-whom=main --signal=KILL "+unit)
}

// mountNewDisk makes a path a mount point that belongs to root, like a new file system.
func (m machine) mountNewDisk(path string) {
	m.t.Helper()
	m.must("disk=$(mktemp -d -p /var/tmp); chmod 755 $disk; mkdir -m 700 $disk/lost+found; mount --mkdir --bind $disk " + path)
}

func TestNodeUnderSystemd(t *testing.T) {
	m := bootNode(t)
	m.wantRestartAfterKill(nodeUnit)
	m.wantObjects("os-release")

	m.must("systemctl disable --now ringbin; cd /etc/ringbin; cp ringbin.toml good.toml")
	m.must("install -m 600 /etc/hostname password; install -d -o ringbin /opt/logs")
	for line, cause := range map[string]string{
		`raft-log = "paper"`:                           "raft-log",
		`smtp-password-file = "/etc/ringbin/password"`: "chown",
		`audit-log = "/opt/logs/audit.log"`:            "ReadWritePaths=",
	} {
		m.must("echo '" + line + "' | cat good.toml - >ringbin.toml")
		m.wantFailure("sudo ringbin config check", cause)
		m.wantFailure("install -D /usr/bin/ringbin /tmp/new/ringbin; sudo /tmp/new/ringbin config check", cause)
		m.wantRefusedStart(nodeUnit, cause)
	}

	m.must("cp good.toml ringbin.toml; sudo ringbin config check; systemctl enable --now ringbin; systemctl reload ringbin")
	m.wantObjects("os-release")
}

func TestBackupUnderSystemd(t *testing.T) {
	m := bootNode(t)
	m.wantFailure("sudo -u ringbin ringbin backup create /backup", "permission denied: run the command as")

	m.mountNewDisk("/srv/ringbin/backup")
	options := section(t, backupPage, "One node, to a local disk")[0].text
	m.must("chown ringbin: /srv/ringbin/backup; echo '" + options + "' >>/etc/ringbin/ringbin.toml; systemctl restart ringbin")
	m.eventually("ringbin cluster status | grep '/srv/ringbin/backup.* reaches'")
	m.putObject("later")
	m.must("sudo -u ringbin ringbin backup create --check; sudo -u ringbin ringbin backup verify")

	m.must("systemctl stop ringbin; chown root: /var/lib/ringbin/meta /var/lib/ringbin/blobs")
	for _, command := range []string{"fsck", "cluster recover"} {
		out, ok := m.run("sudo -u ringbin ringbin " + command + " --data-dir /var/lib/ringbin")
		if ok || !strings.Contains(out, "run the command as") || strings.Contains(out, "internal fault") {
			t.Errorf("%s does not explain the missing permission: %s", command, out)
		}
	}

	m.mountNewDisk(dataPath)
	for _, s := range section(t, backupPage, "On the same machine")[0].commands() {
		m.must(s.command)
	}
	m.wantObjects("os-release", "later")
	m.wantOutput("find /var/lib/ringbin /srv/ringbin/backup -user root ! -name lost+found", "")
}

func TestStandbyGuideUnderSystemd(t *testing.T) {
	a, b := bootSites(t, installPackage)
	all := []machine{a, b}
	typeStandbySections(t, all, "Set up", "Rehearse", "Refill lost content", "Switch without a loss")
	b.putObject("second")

	typeStandbySections(t, all, "Switch back")
	a.wantObjects("first", "second")
}

// switchToStandbyUnit promotes a standby that has no secret, as the guide describes.
func switchToStandbyUnit(a, b machine) {
	a.t.Helper()
	b.eventually("curl -fsS http://127.0.0.1:8083/healthz")
	a.eventually("ringbin cluster handover --to b")
	b.must(`scp root@a.example:/etc/ringbin/cluster.secret /etc/ringbin/
		systemctl disable --now ringbin-standby
		ringbin standby promote --config /etc/ringbin/ringbin.toml
		systemctl enable --now ringbin`)
}

// configureStandbyUnit gives b the guide's file, and a token that only root can read.
func configureStandbyUnit(a, b machine) {
	a.t.Helper()
	a.must("(umask 077; ringbin backup token --cluster-secret-file cluster.secret >backup.token)")
	a.exchangeCopies()
	b.must("scp root@a.example:/etc/ringbin/backup.token .; scp root@a.example:/etc/ringbin/cert.pem other-site.pem")
	b.must("echo '" + section(b.t, standbyPage, "A standby without the secret")[0].text + "' >standby.toml")
}

func TestStandbyUnitUnderSystemd(t *testing.T) {
	a, b := bootSites(t, installPackage)
	b.wantRefusedStart(standbyUnit, "standby.toml")

	configureStandbyUnit(a, b)
	b.wantFailure("ringbin config check /etc/ringbin/standby.toml", "chown")
	b.wantRefusedStart(standbyUnit, "chown -R ringbin: /etc/ringbin/backup.token")
	setUp := section(t, standbyPage, "Set up")[0].text
	awaitFirstCopy := setUp[strings.LastIndex(setUp, "\n"):]
	b.wantFailure(awaitFirstCopy, "connect")

	b.must("chown ringbin: backup.token; cp backup.token good.token; : >backup.token")
	b.wantRefusedStart(standbyUnit, "backup.token")
	b.must("ringbin backup token --cluster-secret-file cluster.secret >backup.token") // not the primary's secret
	b.wantFailure("systemctl start ringbin-standby", "failed")
	b.must("systemctl stop ringbin-standby; cp good.token backup.token")

	// The standby is new the first time, and has a copy the second time.
	for range 2 {
		a.must("systemctl stop ringbin")
		b.must("systemctl restart ringbin-standby; systemctl is-active ringbin-standby")
		a.startNode()
		b.must(awaitFirstCopy)
	}

	b.wantRestartAfterKill(standbyUnit)
	a.putObject("second")
	switchToStandbyUnit(a, b)
	b.wantObjects("first", "second")
}

func TestUpgradeUnderSystemd(t *testing.T) {
	a, b := bootSites(t, installReleasedPackage)
	configureStandbyUnit(a, b)
	b.must("chown ringbin: backup.token; systemctl enable --now ringbin-standby")
	b.eventually("curl -fsS http://127.0.0.1:8083/healthz")

	b.wantRestartBy(standbyUnit, installPackage)
	b.wantOutput(property(standbyUnit, "Type"), "notify")
	b.wantOutput(property(nodeUnit, "ActiveState"), "inactive")
	a.wantRestartBy(nodeUnit, installPackage)
	a.putObject("second")

	switchToStandbyUnit(a, b)
	b.wantObjects("first", "second")
}
