package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// machine is a host with a name, a root directory and a network of its own. It has the programs of
// this machine, and ringbin as a package installs it.
type machine struct {
	*shell
	name, addr string
}

// The addresses are those of docs/start/cluster.md.
var hosts = []machine{
	{name: "a.example", addr: "10.0.0.1"},
	{name: "b.example", addr: "10.0.0.2"},
	{name: "c.example", addr: "10.0.0.3"},
	{name: "d.example", addr: "10.0.0.4"},
	{name: "e.example", addr: "10.0.0.5"},
	{name: "f.example", addr: "10.0.0.6"},
	{name: "your computer", addr: "10.0.0.9"},
}

// machinePages are the pages with commands for several machines, in the order in which they are
// tried.
var machinePages = []string{
	clusterPage, "docs/operate/upgrading.md", "docs/operate/security.md", "docs/operate/backup.md", "docs/operate/membership.md", "docs/operate/troubleshooting.md",
}

const (
	clusterPage    = "docs/start/cluster.md"
	minimalHeading = "Minimal cluster" // an alternative to the page's numbered steps
)

// minimalCluster returns the blocks that set up the minimal cluster on machines that know each other's names.
func minimalCluster(t *testing.T) []block {
	t.Helper()
	return slices.Concat(section(t, clusterPage, "2. Copy the cluster secret"), section(t, clusterPage, minimalHeading))
}

// ownMachines are the pages whose commands for machines have a test of their own.
var ownMachines = []string{singleNodePage, proxyPage, monitoringPage, kubernetesPage, standbyPage}

// founds reports whether a machine belongs to the cluster from the beginning.
func founds(m machine) bool { return m.name < "d" }

// machineComment is the comment above the commands for a machine.
var machineComment = regexp.MustCompile(`^# on (each machine|your computer|[a-z]\.example)\b`)

// TestThreeMachines runs the lines for several machines, each where the page says. The machines have
// no network but the one between them.
func TestThreeMachines(t *testing.T) {
	t.Parallel()
	needMachines(t, "openssl", "nft")
	all := startMachines(t, processes.Build(t), hosts)
	for _, m := range all {
		m.must("/usr/share/ringbin/setup.sh") // packages run it
		if !founds(m) {                       // the others get their names from the manual
			m.learnNames(all)
		}
	}

	var typed []block
	for _, page := range machinePages {
		typed = append(typed, blocks(t, page)...)
	}
	alternative := section(t, clusterPage, minimalHeading)
	typed = slices.DeleteFunc(typed, func(b block) bool { return slices.Contains(alternative, b) })
	typeWithCopies(t, all, typed)

	user := all[len(all)-1]
	user.must("</dev/tcp/a.example/443")
	if out, ok := user.run("timeout 2 bash -c '</dev/tcp/a.example/8081'"); ok {
		t.Errorf("a stranger reaches the port for members: %s", out)
	}
	if out, ok := all[0].run("rm /etc/ringbin/cluster.secret; /usr/share/ringbin/setup.sh"); ok || !strings.Contains(out, "is missing") {
		t.Errorf("a package makes a new secret beside the data of a node: %s", out)
	}
}

// needMachines skips a test unless machines were asked for, and this machine has the programs.
func needMachines(t *testing.T, programs ...string) {
	t.Helper()
	if os.Getenv("RINGBIN_MACHINES") == "" {
		t.Skip("make try-cluster runs this")
	}
	lacks := exec.CommandContext(t.Context(), "sh", append([]string{"cmd/ringbin/package/try/lacks.sh", "bash", "ss"}, programs...)...)
	lacks.Dir = root
	if out, err := lacks.CombinedOutput(); err != nil || len(out) > 0 {
		t.Skipf("left out: %s", out)
	}
}

// typePage runs the blocks of a page that are for machines and that pass a filter.
func typePage(t *testing.T, page string, all []machine, filter func(text string) bool) {
	t.Helper()
	var steps []step
	on := map[step][]*shell{}
	for _, b := range blocks(t, page) {
		m := machineComment.FindStringSubmatch(b.text)
		if m == nil || !filter(b.text) {
			continue
		}
		at := slices.IndexFunc(all, func(h machine) bool { return h.name == m[1] })
		if at < 0 {
			t.Fatalf("%s:%d: the test has no machine %q", page, b.line, m[1])
		}
		for _, s := range b.steps() {
			steps, on[s] = append(steps, s), []*shell{all[at].shell}
		}
	}
	if len(steps) == 0 {
		t.Fatalf("%s has none of the commands that the test is about", page)
	}
	tryAll(t, steps, func(s step) []*shell { return on[s] }, func(text string) string { return text })
}

// must runs a command that can't fail, and returns its output without the last line break.
func (m machine) must(command string) string {
	m.t.Helper()
	out, ok := m.run(command)
	if !ok {
		m.t.Fatalf("%s: %s: %s", m.name, command, out)
	}
	return strings.TrimSuffix(out, "\n")
}

// eventually repeats a command until it succeeds, and returns its output.
func (m machine) eventually(command string) (out string) {
	m.t.Helper()
	wait.Until(m.t, commandWait, m.name+": "+command, func() string {
		var ok bool
		if out, ok = m.run(command); ok {
			return ""
		}
		time.Sleep(pollEvery) // each try starts processes
		return "it fails: " + out
	})
	return strings.TrimSuffix(out, "\n")
}

// bring makes programs of this machine available on m, wherever they are installed.
func (m machine) bring(programs ...string) {
	m.t.Helper()
	for _, name := range programs {
		path, err := exec.LookPath(name)
		if err != nil {
			m.t.Fatal(err)
		}
		if out, err := exec.Command("cp", path, m.dir).CombinedOutput(); err != nil {
			m.t.Fatalf("%v: %s", err, out)
		}
		m.must(fmt.Sprintf("ln -sf %s/%s /usr/local/bin/", m.inside, name))
	}
}

// networks counts the calls of startMachines, so that concurrent tests get different namespaces.
var networks atomic.Int64

// startMachines starts some hosts, with a shell on each.
func startMachines(t *testing.T, bin string, some []machine) []machine {
	t.Helper()
	return startMachinesWith(t, packageFiles(t, bin), some)
}

// packageFiles returns a directory with the files that a package installs.
func packageFiles(t *testing.T, bin string) string {
	t.Helper()
	files := filepath.Join(t.TempDir(), "files")
	install := exec.CommandContext(t.Context(), "sh", "cmd/ringbin/package/install.sh", bin)
	install.Dir, install.Env = root, append(os.Environ(), "PREFIX=/usr", "DESTDIR="+files)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("install: %v: %s", err, out)
	}
	return files
}

func startMachinesWith(t *testing.T, files string, some []machine) []machine {
	t.Helper()
	work, prefix := t.TempDir(), fmt.Sprintf("rbm%d-%d", os.Getpid(), networks.Add(1))
	if err := os.Symlink(files, filepath.Join(work, "files")); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(work, "shared"), 0o700); err != nil {
		t.Fatal(err)
	}

	// The switch is in a namespace too: this machine has no address in the network.
	hub := prefix + "-hub"
	ip := func(args ...string) error {
		out, err := exec.Command("ip", args...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, out)
		}
		return nil
	}
	must := func(args ...string) {
		if err := ip(args...); err != nil {
			t.Fatal(err)
		}
	}
	must("netns", "add", hub)
	t.Cleanup(func() { must("netns", "del", hub) })
	must("-n", hub, "link", "add", "switch", "type", "bridge")
	must("-n", hub, "link", "set", "switch", "up")
	all := slices.Clone(some)
	for i, h := range all {
		ns, port := fmt.Sprintf("%s-%d", prefix, i), fmt.Sprintf("port%d", i)
		must("netns", "add", ns)
		t.Cleanup(func() { must("netns", "del", ns) })
		must("-n", hub, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", ns)
		must("-n", hub, "link", "set", port, "master", "switch", "up")
		must("-n", ns, "addr", "add", h.addr+"/24", "dev", "eth0")
		must("-n", ns, "link", "set", "eth0", "up")
		name, _, _ := strings.Cut(h.name, ".")
		cmd := exec.Command("ip", "netns", "exec", ns, "unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child",
			"sh", "cmd/ringbin/package/try/root.sh", work, strings.ReplaceAll(name, " ", "-"))
		cmd.Dir = root
		scripts := filepath.Join(work, "shared", fmt.Sprintf("scripts-%d", i))
		if err := os.Mkdir(scripts, 0o700); err != nil {
			t.Fatal(err)
		}
		all[i].shell = startShell(t, cmd, scripts, "/srv/shared/"+filepath.Base(scripts))
		all[i].must("export " + raftVariable(len(all)))
	}
	return all
}

// raftVariable returns the environment variable that scales Raft's timeouts without changing a page's commands.
func raftVariable(machines int) string {
	nodes := machines
	if machines == 2 {
		nodes = 1 // the other machine is a standby or a client
	}
	return fmt.Sprint("RINGBIN_RAFT_MULTIPLIER=", testenv.RaftMultiplierFor(nodes))
}

// typeWithCopies runs those blocks that are for machines, and carries the files of scp between them.
func typeWithCopies(t *testing.T, all []machine, typed []block) {
	t.Helper()
	var steps []step
	on := map[step][]*shell{}
	for _, b := range typed {
		m := machineComment.FindStringSubmatch(b.text)
		if m == nil {
			continue
		}
		for _, s := range b.steps() {
			steps = append(steps, s)
			for _, h := range all {
				if h.name == m[1] || m[1] == "each machine" && founds(h) {
					on[s] = append(on[s], h.shell)
				}
			}
		}
	}
	deliver := func(s step) []*shell {
		for _, m := range all {
			if strings.Contains(s.command, "cluster recover") && !slices.Contains(on[s], m.shell) {
				m.must("systemctl stop ringbin") // the page is about the day on which all others are lost
			}
			m.exchangeCopies()
		}
		return on[s]
	}
	tryAll(t, steps, deliver, func(text string) string { return text })
}

// exchangeCopies serves scp, which puts files into /srv/shared/to/HOST, and fetches them from /srv/shared/from/HOST.
func (m machine) exchangeCopies() {
	m.t.Helper()
	m.must(`from="/srv/shared/from/` + m.name + `/etc" to="/srv/shared/to/` + m.name + `"
		if [ -d "$to" ]; then cp -r "$to/." / && rm -r "$to"; fi
		mkdir -p "$from" && cp -r /etc/ringbin "$from/"`)
}

// configureHTTPS gives the packaged node a self-signed certificate, which other machines can fetch.
func (m machine) configureHTTPS() {
	m.t.Helper()
	m.must(`cd /etc/ringbin
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -subj /CN=x -addext subjectAltName=DNS:` + m.name + ` -keyout key.pem -out cert.pem
		chown ringbin: key.pem
		sed -i '/^http/d; s/^# \(http\|tls-\)/\1/' ringbin.toml`)
	m.exchangeCopies()
}

// startInstalledMachines starts machines that have the package and know each other's names.
func startInstalledMachines(t *testing.T, some []machine) []machine {
	t.Helper()
	return installOn(startMachines(t, processes.Build(t), some))
}

func installOn(all []machine) []machine {
	for _, m := range all {
		m.must("/usr/share/ringbin/setup.sh")
		m.learnNames(all)
	}
	return all
}

func (m machine) learnNames(all []machine) {
	m.t.Helper()
	for _, h := range all {
		m.must("echo " + h.addr + " " + h.name + " >>/etc/hosts")
	}
}

func TestMinimalClusterOnMachines(t *testing.T) {
	t.Parallel()
	needMachines(t)
	all := startInstalledMachines(t, hosts[:3])
	typeWithCopies(t, all, minimalCluster(t))
	all[2].eventually("[ $(ringbin cluster status | grep -c ' up ') = 3 ]")
}
