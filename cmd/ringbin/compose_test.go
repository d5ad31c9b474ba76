package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"ringbin/cluster"
	"ringbin/testcluster/links"
	"ringbin/testcluster/wait"
)

// composeNode is a node in compose.yaml.
type composeNode struct {
	Command []string `yaml:"command"`
	Ports   []string `yaml:"ports"`
	Grace   string   `yaml:"stop_grace_period"`
	Health  struct {
		Test []string
	} `yaml:"healthcheck"`
}

// composeNodes returns the nodes of compose.yaml by their names.
func composeNodes(t *testing.T) map[string]composeNode {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", "compose.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]composeNode `yaml:"services"`
	}
	if err := yaml.Unmarshal(b, &file); err != nil {
		t.Fatal(err)
	}
	delete(file.Services, "secret") // it makes the secret and ends
	return file.Services
}

// TestComposeLinksOpen starts the nodes of compose.yaml with their flags, but with directories and
// addresses of this test. It sends the form for new pastes to the address that each container
// publishes. A browser that follows the answer must find the paste.
func TestComposeLinksOpen(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte(cluster.NewSecret()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	nodes := composeNodes(t)
	if len(nodes) != 3 {
		t.Fatalf("%d nodes, want 3", len(nodes))
	}
	public, rpc, admin := map[string]string{}, map[string]string{}, map[string]string{}
	var names []string // pairs of an address among containers and the one of this test
	for name := range nodes {
		public[name], rpc[name], admin[name] = links.FreeAddr(t), links.FreeAddr(t), links.FreeAddr(t)
		names = append(names, name+":8081", rpc[name])
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, len(nodes))
	for name, n := range nodes {
		args := []string{"--free-floor-bytes=-1", "--ballast-bytes=0"}
		here := map[string]string{
			"--data-dir": filepath.Join(dir, name), "--cluster-secret-file": secret, "--http": public[name], "--rpc": rpc[name],
			"--gossip": links.FreeAddr(t), "--admin": admin[name], "--advertise-host": "127.0.0.1",
		}
		for _, arg := range n.Command {
			if flag, _, _ := strings.Cut(arg, "="); here[flag] != "" {
				arg = flag + "=" + here[flag]
			}
			args = append(args, strings.NewReplacer(names...).Replace(arg))
		}
		root := newRoot(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
		root.SetArgs(args)
		if healthy(t, n, admin[name]) {
			t.Errorf("%s is healthy before it runs", name)
		}
		go func() { ended <- root.ExecuteContext(ctx) }()
	}
	t.Cleanup(func() {
		cancel()
		for range nodes {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	})
	for name, n := range nodes {
		published, ok := strings.CutSuffix(n.Ports[0], ":8080")
		if host, _, err := net.SplitHostPort(published); !ok || err != nil || host != "127.0.0.1" {
			t.Errorf("%s publishes %q, want port 8080 on loopback", name, n.Ports)
		}
		sendAndFollow(t, public[name], published)
		wait.For(t, scriptWait, name+" healthy", func() bool { return healthy(t, n, admin[name]) })
		if grace, err := time.ParseDuration(n.Grace); err != nil || grace <= closeWithin {
			t.Errorf("%s has %q to stop, and a node may take %s", name, n.Grace, closeWithin)
		}
	}
}

// healthy runs the health check of a container against an admin port.
func healthy(t *testing.T, n composeNode, admin string) bool {
	t.Helper()
	const program = 2 // the words CMD and ringbin
	if len(n.Health.Test) <= program {
		t.Fatalf("the health check is %q", n.Health.Test)
	}
	root := newRoot(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
	root.SetArgs(slices.Concat(n.Health.Test[program:], []string{"--admin-url", "http://" + admin}))
	return root.ExecuteContext(t.Context()) == nil
}

// sendAndFollow sends a form to a node that the client knows under another address, and opens the
// link in the answer.
func sendAndFollow(t *testing.T, node, published string) {
	t.Helper()
	c := &http.Client{
		Timeout:       scriptWait,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	send := func(method, path, body string) *http.Response {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+node+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Host = published
		req.Header.Set("Accept", "text/html")
		if body != "" {
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
		for deadline := time.Now().Add(scriptWait); ; time.Sleep(scriptPollEvery) { // until the cluster is ready
			resp, err := c.Do(req)
			if err == nil && resp.Body.Close() == nil && resp.StatusCode != http.StatusServiceUnavailable {
				return resp
			}
			if time.Now().After(deadline) {
				t.Fatalf("%s %s: %v", method, path, err)
			}
			if req.Body, err = req.GetBody(); err != nil {
				t.Fatal(err)
			}
		}
	}
	sent := send(http.MethodPost, "/p", "content=typed+into+the+form") //nolint:bodyclose // send has closed it
	to, err := url.Parse(sent.Header.Get("Location"))
	if err != nil || to.Scheme != "http" || to.Host != published {
		t.Fatalf("the form at %s is answered with %s and the link %q", published, sent.Status, sent.Header.Get("Location"))
	}
	if opened := send(http.MethodGet, to.RequestURI(), ""); opened.StatusCode != http.StatusOK { //nolint:bodyclose // as above
		t.Errorf("%s is answered with %s", to, opened.Status)
	}
}
