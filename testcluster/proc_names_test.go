package testcluster_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// machines are simulated hosts with names. For nodes and for the commands in the
// manual, each has its own /etc, /var/lib and network.
type machines struct {
	*namespaces
	dir   string
	names []string
	known int // number of hosts that the others' /etc/hosts contains
	http  *http.Client
	runs  map[int]*exec.Cmd
}

// Timeouts for the start and the end of a node.
const (
	machineReady = 90 * time.Second
	machineStop  = 40 * time.Second
)

func newMachines(t *testing.T, bin string, known int, names ...string) *machines {
	t.Helper()
	for _, program := range []string{"unshare", "mount", "hostname"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("no %s on this machine: no hosts with names", program)
		}
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can make network namespaces")
	}
	m := &machines{namespaces: newNamespaces(t, len(names)), dir: t.TempDir(), names: names, known: known, runs: map[int]*exec.Cmd{}}
	cert, key := m.certificate()
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(cert)
	m.http = &http.Client{Timeout: testenv.Scale(10 * time.Second), Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: pool, ServerName: names[0], MinVersion: tls.VersionTLS12}, DisableKeepAlives: true,
	}}
	for i := range names {
		for name, content := range map[string][]byte{
			"etc/resolv.conf": nil, // no name server
			"home/cert.pem":   cert, "home/key.pem": key, "var/empty": nil,
		} {
			m.write(i, name, content)
		}
		if err := os.Symlink(bin, m.path(i, "home/ringbin")); err != nil {
			t.Fatal(err)
		}
	}
	m.writeHosts()
	t.Cleanup(func() {
		for i := range names {
			m.stop(i)
			if b, err := os.ReadFile(m.path(i, "log")); err == nil && t.Failed() {
				t.Logf("end of the log of %s:\n%s", names[i], b[max(0, len(b)-4000):])
			}
		}
	})
	return m
}

func (m *machines) path(i int, name string) string { return filepath.Join(m.dir, fmt.Sprint(i), name) }

func (m *machines) write(i int, name string, content []byte) {
	m.t.Helper()
	path := m.path(i, name)
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = os.WriteFile(path, content, 0o600)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

// writeHosts writes each /etc/hosts as Debian does: there, a machine's own name
// has a loopback address.
func (m *machines) writeHosts() {
	m.t.Helper()
	for i := range m.names {
		text := "127.0.0.1 localhost\n"
		for j, name := range m.names {
			switch short, _, _ := strings.Cut(name, "."); {
			case i == j:
				text += "127.0.1.1 " + name + " " + short + "\n"
			case j < m.known:
				text += m.host(j) + " " + name + " " + short + "\n"
			}
		}
		m.write(i, "etc/hosts", []byte(text))
	}
}

// certificate returns a self-signed certificate for all names, and its key.
func (m *machines) certificate() (cert, key []byte) {
	m.t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		m.t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: m.names[0]}, DNSNames: m.names, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		m.t.Fatal(err)
	}
	text, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		m.t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: text})
}

// command returns a shell command that runs on a machine.
func (m *machines) command(i int, line string) *exec.Cmd {
	short, _, _ := strings.Cut(m.names[i], ".")
	setUp := `mount --bind "$1/etc" /etc && mount --bind "$1/var" /var/lib && hostname "$2" && cd "$1/home" && eval "$3"`
	cmd := exec.CommandContext(context.Background(), "ip", "netns", "exec", m.ns(i), "unshare", "-u", "sh", "-ec", setUp, "sh", filepath.Dir(m.path(i, "etc")), short, line)
	cmd.Env = append(testenv.SmallDiskReserves(), "PATH="+m.path(i, "home")+":"+os.Getenv("PATH"), "HOME="+m.path(i, "home"))
	cmd.Env = append(cmd.Env, fmt.Sprint("RINGBIN_RAFT_MULTIPLIER=", testenv.RaftMultiplierFor(len(m.names))))
	return cmd
}

// run runs a shell command on a machine and returns what it prints.
func (m *machines) run(i int, line string) string {
	m.t.Helper()
	var errs bytes.Buffer
	cmd := m.command(i, line)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		m.t.Fatalf("%s: %s\n%v: %s", m.names[i], line, err, errs.Bytes())
	}
	return strings.TrimSpace(string(out))
}

// serve starts a shell command that runs until the machine is stopped.
func (m *machines) serve(i int, line string) {
	m.t.Helper()
	log, err := os.OpenFile(m.path(i, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		m.t.Fatal(err)
	}
	defer func() { _ = log.Close() }() // the process keeps its own descriptor
	cmd := m.command(i, "exec "+line)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.runs[i] = cmd
}

func (m *machines) stop(i int) {
	m.t.Helper()
	cmd := m.runs[i]
	if cmd == nil {
		return
	}
	delete(m.runs, i)
	_ = cmd.Process.Signal(syscall.SIGTERM) // the process may have ended already
	late := time.AfterFunc(testenv.Scale(machineStop), func() { _ = cmd.Process.Kill() })
	defer late.Stop()
	if err := cmd.Wait(); err != nil {
		m.t.Errorf("%s was told to stop: %v", m.names[i], err)
	}
}

// ask sends a request to a machine's public port, and returns status and body.
func (m *machines) ask(i int, method, path, key, body string) (int, []byte, error) {
	req, err := http.NewRequestWithContext(context.Background(), method, "https://"+net.JoinHostPort(m.host(i), "8080")+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
		req.Header.Set("Content-Type", "text/plain")
	}
	resp, err := m.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, b, errors.Join(err, resp.Body.Close())
}

func (m *machines) until(what string, holds func() bool) {
	m.t.Helper()
	wait.For(m.t, machineReady, what, holds)
}

func (m *machines) waitReady(machines ...int) {
	m.t.Helper()
	for _, i := range machines {
		m.until(m.names[i]+" is ready", func() bool {
			status, _, err := m.ask(i, http.MethodGet, "/readyz", "", "")
			return err == nil && status == http.StatusOK
		})
	}
}

// manualLines returns the commands in a section of the manual.
func manualLines(t *testing.T, page, heading string) []string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(b), "\n"+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var lines []string
	for line := range strings.Lines(strings.ReplaceAll(section, "\\\n", "")) {
		if command, ok := strings.CutPrefix(line, "    "); ok {
			lines = append(lines, strings.TrimSpace(command))
		}
	}
	return lines
}

// manualOnMachines runs the manual's commands for a cluster on three machines
// with host names. A fourth machine, whose name the others can't resolve, joins
// later. Then its address changes while it runs, and finally all machines move to
// another subnet.
func manualOnMachines(t *testing.T, bin string) {
	t.Helper()
	m := newMachines(t, bin, 3, "a.example", "b.example", "c.example", "d.example")
	lines := manualLines(t, "docs/start/cluster.md", "## Without the package")
	at := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "ringbin serve ") })
	if at != len(lines)-1 || !strings.Contains(lines[at], " --bootstrap-expect 3 ") {
		t.Fatalf("the manual has other lines: %q", lines)
	}
	m.run(0, strings.Join(lines[:at], "\n"))
	secret, err := os.ReadFile(m.path(0, "etc/ringbin.secret"))
	if err != nil {
		t.Fatal(err)
	}
	serve := []string{lines[at], lines[at], lines[at], strings.Replace(lines[at], " --bootstrap-expect 3 ", " ", 1)}
	for i := range serve {
		m.write(i, "etc/ringbin.secret", secret)
	}
	for i := range 3 {
		m.serve(i, serve[i])
	}
	m.waitReady(0, 1, 2)
	key := m.run(0, `export RINGBIN_CLUSTER_SECRET_FILE=/etc/ringbin.secret RINGBIN_URL=http://127.0.0.1:8083
		ringbin key create --name laptop --account "$(ringbin account create --email a@example.com --name A --balance-cents 1000)"`)

	var stored struct{ CID string }
	status, b, err := m.ask(0, http.MethodPost, "/api/content?retention_months=1", key, strings.Repeat("on each machine ", 100))
	if err = errors.Join(err, json.Unmarshal(b, &stored)); err != nil || stored.CID == "" {
		t.Fatalf("written through %s: %d %s %v", m.names[0], status, b, err)
	}
	read := func(machines ...int) {
		t.Helper()
		for _, i := range machines {
			if status, b, err := m.ask(i, http.MethodGet, "/"+stored.CID, "", ""); err != nil || status != http.StatusOK {
				t.Errorf("read through %s: %d %.100s %v", m.names[i], status, b, err)
			}
		}
	}
	read(1, 2)

	m.serve(3, serve[3])
	m.waitReady(3)
	read(3)
	booked := func() string {
		return m.run(1, "ringbin cluster status --url http://127.0.0.1:8083 --cluster-secret-file /etc/ringbin.secret")
	}
	names := func(addrs ...string) func() bool {
		return func() bool {
			text := booked()
			return !strings.Contains(text, "127.0.") && strings.Count(text, " up ") == len(addrs) &&
				!slices.ContainsFunc(addrs, func(a string) bool { return !strings.Contains(text, " "+a+":8081 ") })
		}
	}
	m.until("the address book names machines as --join does, and the fourth by its address", names("a.example", "b.example", "c.example", m.host(3)))

	m.move(3)
	m.until("the address book follows a machine that moves while it runs", names("a.example", "b.example", "c.example", m.host(3)))

	for i := range serve {
		m.stop(i)
	}
	m.moveAll(len(serve))
	m.writeHosts()
	for i := range serve {
		m.serve(i, serve[i])
	}
	m.waitReady(0, 1, 2, 3)
	read(0, 1, 2, 3)
	m.until("the address book follows to the new subnet", names("a.example", "b.example", "c.example", m.host(3)))
}
