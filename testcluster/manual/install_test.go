package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/internal/box"
)

const installPage = "docs/start/install.md"

// installCommands returns the commands below a heading, without those for RPM, because the boxes run Debian.
func installCommands(t *testing.T, heading string) (commands []string) {
	t.Helper()
	for _, b := range section(t, installPage, heading) {
		for _, s := range b.commands() {
			if !strings.HasPrefix(s.command, "sudo rpm") {
				commands = append(commands, s.command)
			}
		}
	}
	return commands
}

func TestEachInstallationIsTried(t *testing.T) {
	var tried []block
	for _, heading := range []string{"Package", "Archive", "Source", "Upgrade and removal", "Container"} { // testcluster/containers has the last
		tried = append(tried, section(t, installPage, heading)...)
	}
	for _, b := range blocks(t, installPage) {
		if !slices.Contains(tried, b) {
			t.Errorf("%s:%d: make try-install does not run these commands", b.page, b.line)
		}
	}
}

// typeInstallation runs commands that end with init, and then the first upload of the next guide.
func (m machine) typeInstallation(commands []string) {
	m.t.Helper()
	for _, command := range commands {
		m.pasteExports(m.must(command))
	}
	m.must(section(m.t, singleNodePage, "Store an object")[0].text)
	m.wantObjects("os-release")

	m.wantOutput("systemctl is-enabled ringbin", "enabled")
	m.wantOutput("stat -c '%U %a' /etc/ringbin/cluster.secret /var/lib/ringbin", "ringbin 600\nringbin 700")
	m.wantOutput("find /var/lib/ringbin -perm /077", "")

	manual := m.must("ringbin --help | sed -n 's/^The manual is in //p'")
	m.must("test -s " + manual + "/operate/troubleshooting.md; test -s " + manual + "/monitoring/alerts.yml")
}

func TestPackageUnderSystemd(t *testing.T) {
	m := bootNode(t)
	m.must("echo '# edited' >>/etc/ringbin/ringbin.toml")
	m.wantRestartBy(nodeUnit, installPackage)
	m.wantObjects("os-release")

	removal := installCommands(t, "Upgrade and removal")
	m.must(removal[0])
	m.must("test ! -e /usr/bin/ringbin")
	m.wantOutput(property(nodeUnit, "ActiveState"), "inactive")

	m.must(installPackage + "; systemctl enable --now ringbin; grep '# edited' /etc/ringbin/ringbin.toml")
	m.wantObjects("os-release")

	m.must(strings.Join(removal, "\n"))
	m.must("test ! -e /var/lib/ringbin; test ! -e /etc/ringbin")
}

func TestArchiveUnderSystemd(t *testing.T) {
	m := bootMachines(t, hosts[:1])[0]
	m.typeInstallation(installCommands(t, "Archive"))
	m.wantRefusedStart(standbyUnit, "standby.toml") // so this unit finds the program, too
}

// TestSourceUnderSystemd compiles on this machine, which has the compilers and their caches, and installs in a box.
func TestSourceUnderSystemd(t *testing.T) {
	m := bootMachines(t, hosts[:1])[0]
	clone := filepath.Join(m.dir, "ringbin")
	if _, err := box.Output(exec.Command("git", "clone", "file://"+box.SourceRoot, clone)); err != nil {
		t.Fatal(err)
	}
	m.must("cd " + m.inside + "/ringbin")

	withoutTags := regexp.MustCompile(`-tags=\S*`).ReplaceAllString(os.Getenv("GOFLAGS"), "") // as a plain "go install"
	for _, command := range installCommands(t, "Source") {
		if strings.HasPrefix(command, "sudo ") {
			m.must(command)
			continue
		}
		build := exec.CommandContext(t.Context(), "sh", "-ec", command)
		build.Dir = clone
		build.Env = append(os.Environ(), "GOFLAGS="+withoutTags, "GOBIN="+filepath.Join(clone, "gobin"))
		if _, err := box.Output(build); err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
	if _, err := box.Output(exec.Command(filepath.Join(clone, "gobin", "ringbin"), "version")); err != nil {
		t.Fatal(err)
	}

	afterUnpacking := installCommands(t, "Archive")[1:]
	m.typeInstallation(afterUnpacking)
}
