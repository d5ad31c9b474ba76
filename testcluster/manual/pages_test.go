// Package manual runs the commands of README.md and docs, as somebody who types each line, and
// compares their output with what the pages show.
//
// A block of commands runs on a cluster of "ringbin dev" unless leftOut names it with the reason. One
// that begins with "# on each machine" or the like runs on machines of its own.
package manual

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// leftOut are the blocks that TestPages does not run: those that begin with a text, or all of a
// page.
var leftOut = []struct{ page, begins, why string }{
	{"README.md", "make dev", "startDev stands for it"},
	{"README.md", "docker build", "TestContainerGuide in testcluster/containers runs them"},
	{"docs/start/container.md", "", "TestContainerGuide in testcluster/containers runs them, and fails if it leaves one out"},
	{"docs/start/cluster.md", "ringbin secret -o /etc/ringbin.secret", "TestProcessFaults runs them on machines with names"},
	{"docs/start/install.md", "", "make try-install runs them, and fails if it leaves one out"},
	{standbyPage, "ringbin bucket import", "it needs lost writes, which TestStandbySwitchesAndReturns has"},
	{standbyPage, "ringbin account export", "it needs a former state; TestDrill runs it"},
	{"docs/start/quickstart.md", "make dev", "startDev stands for it"},
	{"docs/use/s3-clients.md", "rclone", "the client may not be installed"},
	{"docs/use/s3-clients.md", "restic", "the client may not be installed"},
	{"docs/use/s3-clients.md", "aws", "the client may not be installed"},
	{"docs/use/s3-clients.md", "s3cmd", "the client may not be installed"},
	{"docs/use/s3-clients.md", "export AWS_ACCESS_KEY_ID=ID", "ID stands for the reader's key"},
	{"docs/use/s3.md", "ringbin serve", "it runs until it is stopped"},
	{"docs/use/s3.md", "aws", "the client may not be installed"},
	{"docs/use/s3.md", "mc", "the client may not be installed"},
	{"docs/use/access.md", "", "it needs files with policies, an identity provider and several people; TestOneKeyIsEnough and TestTeamInBrowser do the same"},
	{"docs/use/migration.md", "", "TestMigrationPage runs them with a second cluster"},
	{"docs/operate/audit-log.md", "", "TestAuditLogPage runs them on nodes with audit logs"},
	{"docs/operate/security.md", "docker compose", "TestImportFromMinIOWithCompose in testcluster/containers runs it"},
	{"docs/operate/backup.md", "ringbin bucket import", "it needs a past; TestBucketFromBackup runs it"},
	{"docs/operate/backup.md", "ringbin account export", "it needs a past; TestAccountFromBackup runs it"},
	{backupPage, "ringbin undo", "TestDrill runs it"},
	{backupPage, "# on a node", "TestDrill runs them"},
	{troubleshootingPage, "# on a node", "TestDrill runs them"},
	{troubleshootingPage, "ringbin settings set deletion_grace_seconds", "it asks on a terminal; the advice for a full disk has the same command, and its test runs it"},
	{"docs/operate/hardware.md", "", "they need spare disks; the script drives.txtar runs the commands of ringbin"},
	{"docs/operate/erasure-coding.md", "cd /srv/ringbin", "it needs spare disks"},
	{"docs/operate/encryption.md", "s3() { aws", "the client may not be installed"},
	{"docs/operate/encryption.md", "aws", "the client may not be installed"},
	{"docs/use/go.md", "go mod", "it needs a module of the reader's"},
	{"docs/internals/development.md", "make build", "processes.Build does the same"},
	{"docs/internals/development.md", "[[mutant.edit]]", "it is no configuration of a node"},
	{"docs/internals/development.md", "make suites", "it needs a clone of the suite"},
}

// counts are commands whose figures depend on the moment.
var counts = []string{"ringbin cluster status", "ringbin cluster locate"}

// soon are commands that show an event within seconds. They are repeated until they do.
var soon = []string{"ringbin cluster status", "ringbin cluster locate", "ringbin doctor", "/stats", "/v3/l", "/api/v1/logs.php", "ringbin admin reports"}

// files are the sample files that the pages on using and operating ringbin assume.
var files = map[string]string{
	"notes.txt":   "Notes of somebody who types each command, and then looks at the answer.\n",
	"export.json": `{"todos":[{"id":"4","done":true},{"id":"5","done":false}]}`,
}

// filesFor returns the files that a page's commands start with. The README and the introductory pages must work
// in a clean clone, so they get only the repository's own top-level files.
func filesFor(t *testing.T, page string) map[string]string {
	t.Helper()
	if page == chaosPage {
		return pythonExamples(t, page)
	}
	if page != "README.md" && !strings.HasPrefix(page, "docs/start/") {
		return files
	}
	entries, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	clone := map[string]string{}
	for _, e := range entries {
		if e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".") {
			clone[e.Name()] = string(read(t, e.Name()))
		}
	}
	return clone
}

// left returns why a block is left out, or an empty string. It marks the entry as used.
func left(b block, used map[int]bool) string {
	for i, l := range leftOut {
		if l.page == b.page && strings.HasPrefix(b.text, l.begins) {
			used[i] = true
			return l.why
		}
	}
	return ""
}

// onMachines reports whether a test with machines runs a block.
func onMachines(t *testing.T, b block) bool {
	t.Helper()
	found := machineComment.MatchString(b.text)
	if found && !slices.Contains(machinePages, b.page) && !slices.Contains(ownMachines, b.page) {
		t.Errorf("%s has commands for several machines, and is not in machinePages", b.page)
	}
	return found
}

// TestPages runs the blocks of each page on a new cluster.
func TestPages(t *testing.T) {
	testenv.Long(t)
	for _, program := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("no %s on this machine: the commands of the manual need it", program)
		}
	}
	bin := processes.Build(t)
	used := map[int]bool{}
	for _, page := range pages(t) {
		var steps []step
		typed := blocks(t, page)
		if page == "README.md" { // its readers continue with the quick start, on the same cluster
			typed = append(typed, blocks(t, "docs/start/quickstart.md")...)
		}
		for _, b := range typed {
			if !onMachines(t, b) && left(b, used) == "" {
				steps = append(steps, b.steps()...)
			}
		}
		if len(steps) > 0 {
			t.Run(page, func(t *testing.T) {
				t.Parallel()
				d := startDev(t, bin)
				d.writeFiles(t, filesFor(t, page))
				tryAll(t, steps, func(step) []*shell { return []*shell{d.shell} }, d.translate)
				if page == quickStartPage {
					checkOnlyPartMoved(t, d)
				}
			})
		}
	}
	for i, l := range leftOut {
		if !used[i] {
			t.Errorf("%s has no block that begins with %q: take it out of leftOut", l.page, l.begins)
		}
	}
}

// tryAll runs steps, each in the shells that on returns, and compares the output with the page.
// here changes what differs between the page and this machine.
func tryAll(t *testing.T, steps []step, on func(step) []*shell, here func(string) string) {
	t.Helper()
	known := names{}
	for _, s := range steps {
		for _, sh := range on(s) {
			output, ok := sh.run(known.in(here(s.command)))
			where := fmt.Sprintf("%s:%d: %s", s.page, s.line, s.command)
			if fails := strings.Contains("\n"+s.shown, "\nringbin: "); ok == fails {
				t.Fatalf("%s\nsucceeds: %t. Output:\n%s", where, ok, output)
			}
			if strings.TrimSpace(s.shown) == "" {
				continue
			}
			matches := func() bool { return known.learn(here(s.shown), output, has(counts, s.command)) }
			for end := time.Now().Add(testenv.Scale(soonWait)); !matches() && has(soon, s.command) && time.Now().Before(end); {
				time.Sleep(pollEvery)
				output, _ = sh.run(known.in(here(s.command)))
			}
			if !matches() {
				t.Errorf("%s\nprints:\n%s\nThe page shows:\n%s", where, output, s.shown)
			}
		}
	}
}

// has reports whether a command contains one of some texts.
func has(texts []string, command string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(command, text) })
}

// dev is a cluster of "ringbin dev", and a shell with its export lines.
type dev struct {
	*shell
	home string // the shell's initial directory
	port int    // public port of the first node; it is 8080 in the manual
}

var (
	firstURL   = regexp.MustCompile(`n1 +http://127\.0\.0\.1:(\d+)`)
	exportLine = regexp.MustCompile(`^ +export (\w+)=['"](.*)['"]$`)
	manualPort = regexp.MustCompile(`\b(127\.0\.0\.1|localhost):(8[01]\d\d)\b`)
)

const (
	devPort  = 8080
	devPorts = 50 // ten for each node, including the two that the quick start adds
	devReady = 90 * time.Second
	devStop  = 40 * time.Second

	soonWait  = 20 * time.Second
	pollEvery = 200 * time.Millisecond
)

func startDev(t *testing.T, bin string) *dev {
	t.Helper()
	dir := t.TempDir()
	home := filepath.Join(dir, "home")
	if err := os.Mkdir(home, 0o700); err != nil {
		t.Fatal(err)
	}
	base := strconv.Itoa(testenv.FreePorts(t, devPorts))
	cmd := exec.Command(bin, "dev", "--data-dir", filepath.Join(dir, "dev"), "--http-base-port", base)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	drained := make(chan struct{})
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
		late := time.AfterFunc(testenv.Scale(devStop), func() { _ = cmd.Process.Kill() })
		defer late.Stop()
		<-drained
		if err := cmd.Wait(); err != nil {
			t.Errorf("ringbin dev: %v", err)
		}
	})
	late := time.AfterFunc(testenv.Scale(devReady), func() { _ = cmd.Process.Kill() })
	defer late.Stop()

	d := &dev{}
	env := []string{"HOME=" + home, "PATH=" + filepath.Dir(bin) + ":" + os.Getenv("PATH")}
	var printed strings.Builder
	lines := bufio.NewScanner(out)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ctrl-C") {
		printed.WriteString(lines.Text() + "\n")
		if m := firstURL.FindStringSubmatch(lines.Text()); m != nil {
			d.port, _ = strconv.Atoi(m[1]) // digits
		}
		if m := exportLine.FindStringSubmatch(lines.Text()); m != nil && m[1] != "PATH" {
			env = append(env, m[1]+"="+m[2])
		}
	}
	if d.port == 0 {
		close(drained)
		t.Fatalf("ringbin dev has printed:\n%s", printed.String())
	}
	env = append(env, d.translate("RINGBIN_ADMIN_URL=http://127.0.0.1:8083"))
	go func() { // what it logs from now on
		defer close(drained)
		_, _ = io.Copy(io.Discard, out)
	}()
	d.shell, d.home = bash(t, home, env), home
	return d
}

// writeFiles creates files in the shell's initial directory.
func (d *dev) writeFiles(t *testing.T, contents map[string]string) {
	t.Helper()
	for name, text := range contents {
		if err := os.WriteFile(filepath.Join(d.home, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// translate replaces the ports of the manual, and the API of its public service, by those of this cluster.
func (d *dev) translate(text string) string {
	text = strings.ReplaceAll(text, "https://bin.example/api/admin/", "http://127.0.0.1:8080/api/admin/")
	return manualPort.ReplaceAllStringFunc(text, func(addr string) string {
		host, port, _ := strings.Cut(addr, ":")
		n, _ := strconv.Atoi(port) // digits
		return host + ":" + strconv.Itoa(n-devPort+d.port)
	})
}
