package main

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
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

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// servedProcess is "ringbin serve" in a process of its own.
type servedProcess struct {
	t      *testing.T
	cmd    *exec.Cmd
	addr   string
	exited chan struct{}
}

// startServe starts a single node, after running `setup` in its shell.
func startServe(t *testing.T, dataDir, setup string, stderr io.Writer) *servedProcess {
	t.Helper()
	p := &servedProcess{t: t, addr: testenv.FreeAddr(t), exited: make(chan struct{})}
	p.cmd = exec.CommandContext(t.Context(), "sh", "-c", setup+`exec ringbin "$@"`, "sh", "serve", "--data-dir", dataDir, "--name", "a",
		"--http", p.addr, "--rpc", testenv.FreeAddr(t), "--gossip", testenv.FreeAddr(t), "--admin", "", "--ballast-bytes", "0", "--free-floor-bytes", "-1")
	p.cmd.Stderr = stderr
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.cmd.Wait() // wait returns the exit code
		close(p.exited)
	}()
	t.Cleanup(func() { <-p.exited })
	return p
}

// request repeats a request until it succeeds.
func (p *servedProcess) request(method, path string, body []byte) {
	p.t.Helper()
	client := http.Client{Timeout: testenv.Scale(10 * time.Second)}
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		req, err := http.NewRequest(method, "http://"+p.addr+path, bytes.NewReader(body))
		if err != nil {
			p.t.Fatal(err)
		}
		resp, err := client.Do(req)
		if err == nil {
			if _ = resp.Body.Close(); resp.StatusCode < http.StatusMultipleChoices {
				return
			}
			err = fmt.Errorf("status %d", resp.StatusCode)
		}
		if time.Since(start) > testenv.Scale(time.Minute) {
			p.t.Fatalf("%s %s: %v", method, path, err)
		}
	}
}

// openForPastes creates the first account, without which a node refuses anonymous pastes.
func (p *servedProcess) openForPastes(dataDir string) {
	p.t.Helper()
	p.request(http.MethodGet, "/readyz", nil)
	create := exec.CommandContext(p.t.Context(), "ringbin", "account", "create", "--email", "ann@example.com",
		"--url", "http://"+p.addr, "--cluster-secret-file", filepath.Join(dataDir, datadir.SecretFile))
	if out, err := create.CombinedOutput(); err != nil {
		p.t.Fatalf("%v: %s", err, out)
	}
}

// wait returns the exit code.
func (p *servedProcess) wait() int {
	p.t.Helper()
	select {
	case <-p.exited:
	case <-time.After(testenv.Scale(2 * cli.CloseWithin)):
		p.t.Fatal("the process does not exit")
	}
	return p.cmd.ProcessState.ExitCode()
}

// fullPipe returns the end for writing of a pipe that is full, and that nothing reads.
func fullPipe(t *testing.T) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	for n := 1; n > 0; {
		_ = w.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		n, _ = w.Write(make([]byte, 1<<20))
	}
	return w
}

func TestServeWorksAndExitsWithAStalledLog(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := startServe(t, t.TempDir(), "", fullPipe(t))
	for range 1000 { // more lines than one buffer takes
		p.request(http.MethodGet, "/readyz", nil)
	}
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	if code := p.wait(); code != exitcode.OK {
		t.Errorf("exit code %d", code)
	}
}

// TestServeExitsAfterAWriteErrorAtItsStart limits the size of files, so that the replayed log cannot be flushed.
func TestServeExitsAfterAWriteErrorAtItsStart(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const limit = "ulimit -f 2048; " // 1 or 2 MiB, depending on the shell
	dir := t.TempDir()
	p := startServe(t, dir, "", io.Discard)
	p.openForPastes(dir)
	for range 10 {
		content := make([]byte, 250_000)
		_, _ = rand.Read(content)
		p.request(http.MethodPut, "/file.bin", content)
	}
	_ = p.cmd.Process.Kill()
	p.wait()
	var log strings.Builder
	if code := startServe(t, dir, limit, &log).wait(); code != exitcode.Failed || !strings.Contains(log.String(), "ringbin: ") || !strings.Contains(log.String(), "file too large") {
		t.Errorf("exit code %d, after:\n%s", code, &log)
	}
	if code := startServe(t, dir, limit, fullPipe(t)).wait(); code != exitcode.Failed {
		t.Errorf("with a stalled log: exit code %d", code)
	}
	startServe(t, dir, "", io.Discard).request(http.MethodGet, "/readyz", nil)
}

func TestSecondSignalExitsImmediately(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	p := startServe(t, dir, "", fullPipe(t))
	p.openForPastes(dir)
	upload, err := net.Dial("tcp", p.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = upload.Close() }()
	_, _ = io.WriteString(upload, "PUT /file.bin HTTP/1.1\r\nHost: "+p.addr+"\r\nContent-Length: 100\r\nExpect: 100-continue\r\n\r\n")
	if line, err := bufio.NewReader(upload).ReadString('\n'); !strings.Contains(line, "100") { // the shutdown waits for this request
		t.Fatalf("the response: %q, %v", line, err)
	}
	for p.cmd.Process.Signal(syscall.SIGTERM) == nil {
		time.Sleep(100 * time.Millisecond)
	}
	if code := p.wait(); code != exitcode.Interrupted {
		t.Errorf("exit code %d", code)
	}
}

// TestServeAsAService gives the node what its unit does: a socket for notifications, and a copy of the packaged secret.
func TestServeAsAService(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	data, own := filepath.Join(dir, "data"), cluster.NewSecret()
	socket, wantMessage := listenAsSystemd(t)
	if err := os.WriteFile(filepath.Join(dir, datadir.SecretFile), []byte(cluster.NewSecret()), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(variables, want string) *servedProcess {
		t.Helper()
		p := startServe(t, data, fmt.Sprintf(`export NOTIFY_SOCKET=%s CREDENTIALS_DIRECTORY=%s %s; set -- "$@" --cluster-secret-file %[2]s/cluster.secret; `, socket, dir, variables), nil)
		wantMessage(want)
		return p
	}
	for variables, want := range map[string]string{"RINGBIN_RAFT_LOG=paper": "STATUS=raft-log", "RINGBIN_GEOIP_FILE=/missing": "STATUS=geoip-file"} {
		if code := start(variables, want).wait(); code != exitcode.Config {
			t.Errorf("%s: exit code %d", variables, code)
		}
	}

	packaged := datadir.Identity{Format: datadir.FormatLeveled, Node: "n", SecretMarks: marksOfSecret(t, "", filepath.Join(dir, datadir.SecretFile))}
	data = t.TempDir()
	if err := datadir.WriteIdentity(vfs.Default, data, packaged); err != nil {
		t.Fatal(err)
	}
	if code := start("RINGBIN_CLUSTER_SECRET="+own, "STATUS=cluster-secret-file: the node's data depends on").wait(); code != exitcode.Config {
		t.Errorf("another secret than the data's: exit code %d", code)
	}

	data = t.TempDir()
	start("RINGBIN_CLUSTER_SECRET="+own, "READY=1")
	wait.For(t, time.Minute, "the configured secret", func() bool { return slices.Equal(datadir.PeekIdentity(data).SecretMarks, marksOfSecret(t, own, "")) })
}

// listenAsSystemd returns a socket for notifications, and a function that checks how the next one begins.
func listenAsSystemd(t *testing.T) (socket string, wantMessage func(prefix string)) {
	t.Helper()
	socket = "@ringbin-test-" + rand.Text()
	manager, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = manager.Close() })

	return socket, func(prefix string) {
		t.Helper()
		message := make([]byte, 4096)
		_ = manager.SetDeadline(time.Now().Add(testenv.Scale(time.Minute)))
		if n, _, err := manager.ReadFrom(message); err != nil || !strings.HasPrefix(string(message[:n]), prefix) {
			t.Fatalf("systemd gets %q, want %q: %v", message[:n], prefix, err)
		}
	}
}

// TestStandbyAsAService has no primary at its URL, which must not fail the start.
func TestStandbyAsAService(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	socket, wantMessage := listenAsSystemd(t)
	start := func(variables ...string) *exec.Cmd {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "ringbin", "standby", "follow", "--data-dir", t.TempDir(), "--admin", "", "--url", "http://"+testenv.FreeAddr(t))
		cmd.Env = slices.Concat(os.Environ(), variables, []string{"NOTIFY_SOCKET=" + socket})
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
		return cmd
	}

	misconfigured := start("RINGBIN_ADMIN_TOKEN_FILE=/missing")
	wantMessage("STATUS=admin-token-file")
	if err := misconfigured.Wait(); misconfigured.ProcessState.ExitCode() != exitcode.Config {
		t.Errorf("without its token: %v", err)
	}

	start("RINGBIN_ADMIN_TOKEN=token")
	wantMessage("READY=1")
}

// marksOfSecret returns what a node that uses a secret, or the one in a file, writes into its identity.
func marksOfSecret(t *testing.T, secret, file string) []string {
	t.Helper()
	trust, err := optionfile.LoadClusterSecret([]byte(secret), file)
	if err != nil {
		t.Fatal(err)
	}
	return trust.Fingerprints()
}
