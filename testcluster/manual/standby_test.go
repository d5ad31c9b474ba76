package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
)

const standbyPage = "docs/operate/standby.md"

func typeStandbySections(t *testing.T, all []machine, headings ...string) {
	t.Helper()
	for _, heading := range headings {
		for _, b := range section(t, standbyPage, heading) {
			if machineComment.MatchString(b.text) {
				typePage(t, standbyPage, all, func(text string) bool { return text == b.text })
			}
		}
	}
}

// TestCommandsOfASwitch counts each part of a list, a pipeline or a loop as a command.
func TestCommandsOfASwitch(t *testing.T) {
	const commandsMax = 10
	separator := regexp.MustCompile(`[\n;&|]+|\$\(`)
	var commands []string
	for _, b := range append(section(t, standbyPage, "Switch without a loss"), section(t, standbyPage, "Switch back")...) {
		for _, s := range b.steps() {
			for _, command := range separator.Split(s.command, -1) {
				if command != "" && !strings.HasPrefix(command, "#") {
					commands = append(commands, command)
				}
			}
		}
	}
	if len(commands) == 0 || len(commands) > commandsMax {
		t.Errorf("a switch and back takes %d commands: %q", len(commands), commands)
	}
}

// TestSetUpKeepsAName edits files with and without a name. The guide of 1.3.0 and the cluster guide leave one there.
func TestSetUpKeepsAName(t *testing.T) {
	t.Parallel()
	const stubs = "set -e; cd() { :; }; scp() { :; }; systemctl() { :; }; curl() { :; }\n"
	for _, b := range section(t, standbyPage, "Set up") {
		for before, want := range map[string]string{"": `^[ab]$`, "name = \"old\"\n": `^old$`} {
			dir := t.TempDir()
			path := filepath.Join(dir, "ringbin.toml")
			if err := os.WriteFile(path, []byte(before), 0o600); err != nil {
				t.Fatal(err)
			}
			shell := exec.CommandContext(t.Context(), "bash", "-c", stubs+b.text)
			shell.Dir = dir
			if out, err := shell.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}

			var file struct{ Name string }
			if _, err := toml.DecodeFile(path, &file); err != nil || !regexp.MustCompile(want).MatchString(file.Name) {
				t.Errorf("a file with %q has the name %q afterwards: %v", before, file.Name, err)
			}
		}
	}
}

// startTwoSites returns two machines that are configured for HTTPS, and have not started.
func startTwoSites(t *testing.T) []machine {
	t.Helper()
	needMachines(t, "openssl")
	all := startInstalledMachines(t, hosts[:2])
	for _, m := range all {
		m.configureHTTPS()
	}
	return all
}

// TestStandbyOnMachines types the page with the packaged service. Both sites back up to one target. TestDrill has the disaster.
func TestStandbyOnMachines(t *testing.T) {
	t.Parallel()
	all := startTwoSites(t)
	a, b := all[0], all[1]
	for _, m := range all {
		m.must(`chmod 755 /srv/shared; install -d -o ringbin /srv/shared/backup
			printf 'backup-to = "/srv/shared/backup"\nbackup-follow = true\n' >>ringbin.toml`)
	}
	a.must("systemctl start ringbin; ringbin init; ringbin s3 target add hook https://a.example/hook --all-accounts")
	wantPrimary := func(m machine, standby string) {
		t.Helper()
		m.eventually("ringbin cluster status | grep 'standby " + standby + " reaches'")
		m.eventually("ringbin cluster status | grep '/srv/shared/backup.* reaches'")
		if out := m.must("ringbin s3 target list"); !strings.Contains(out, "false") || strings.Contains(out, "true") {
			t.Errorf("%s sends no events: %s", m.name, out)
		}
	}

	typeStandbySections(t, all, "Set up", "Rehearse", "Refill lost content")
	wantPrimary(a, "b")
	b.must("chown root: key.pem cluster.secret") // the unit passes a copy of the secret
	if out, ok := b.run("ringbin standby promote --config ringbin.toml --dry-run"); ok || !strings.Contains(out, "key.pem") {
		t.Errorf("root's rehearsal accepts a key that the service cannot read: %s", out)
	}
	b.must("chown ringbin: key.pem")

	typeStandbySections(t, all, "Switch without a loss")
	b.must("ringbin s3 target add added-at-b https://b.example/hook --all-accounts")
	typeStandbySections(t, all, "Switch back")
	wantPrimary(a, "b")
	a.must("ringbin s3 target list | grep added-at-b")
}

// TestReleasedStandbyGuideOnMachines uses both services and both files, up to the old primary following the new one.
func TestReleasedStandbyGuideOnMachines(t *testing.T) {
	t.Parallel()
	all := startTwoSites(t)
	all[0].must("systemctl start ringbin; ringbin init")
	typeWithCopies(t, all, blocks(t, "testcluster/manual/testdata/standby-1.3.0.txt"))
	all[1].eventually("ringbin cluster status | grep 'standby a reaches'")
}
