package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"go.yaml.in/yaml/v4"

	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// composeNode is a node in compose.yaml.
type composeNode struct {
	Command []string          `yaml:"command"`
	Ports   []string          `yaml:"ports"`
	Env     map[string]string `yaml:"environment"`
	Grace   string            `yaml:"stop_grace_period"`
	Health  struct {
		Test []string
	} `yaml:"healthcheck"`
}

// composeDefault matches a variable of Compose with its default value.
var composeDefault = regexp.MustCompile(`^\$\{\w+:-(.*)\}$`)

// readSource returns a file by its path from the root of the repository.
func readSource(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", path))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestComposeBuildsOnce checks that one service builds the image, and that no other tries to pull it. Compose builds
// services concurrently, and the second build of a tag can fail.
func TestComposeBuildsOnce(t *testing.T) {
	t.Parallel()
	var file struct {
		Services map[string]struct {
			Image string
			Build struct{ Context string }
			Pull  string `yaml:"pull_policy"`
		}
	}
	if err := yaml.Unmarshal(readSource(t, "compose.yaml"), &file); err != nil {
		t.Fatal(err)
	}
	builder := file.Services["secret"]
	if builder.Build.Context == "" {
		t.Error("the service secret does not build the image")
	}
	delete(file.Services, "secret")
	for name, s := range file.Services {
		if s.Build.Context != "" || s.Image != builder.Image || s.Pull != "never" {
			t.Errorf("%s is %+v, want the image %s without a build or a pull", name, s, builder.Image)
		}
	}
}

// TestDeploymentsHaveCACertificates checks the image and the packages. The program has no root certificates of its own.
func TestDeploymentsHaveCACertificates(t *testing.T) {
	t.Parallel()
	const bundle = "/etc/ssl/certs/ca-certificates.crt"
	stages := strings.Split(string(readSource(t, "Dockerfile")), "\nFROM ")
	if !strings.Contains(stages[len(stages)-1], "\nCOPY --from=build "+bundle+" "+bundle+"\n") {
		t.Errorf("the last stage of the Dockerfile does not copy %s", bundle)
	}
	var packages struct {
		Overrides map[string]struct{ Depends []string }
	}
	if err := yaml.Unmarshal(readSource(t, "cmd/ringbin/package/nfpm.yaml"), &packages); err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"deb", "rpm"} {
		if depends := packages.Overrides[format].Depends; !slices.Contains(depends, "ca-certificates") {
			t.Errorf("the %s package depends on %q, but not on ca-certificates", format, depends)
		}
	}
}

// composeNodes returns the nodes of compose.yaml by their names.
func composeNodes(t *testing.T) map[string]composeNode {
	t.Helper()
	var file struct {
		Services map[string]composeNode `yaml:"services"`
	}
	if err := yaml.Unmarshal(readSource(t, "compose.yaml"), &file); err != nil {
		t.Fatal(err)
	}
	delete(file.Services, "secret") // see runSecretService
	return file.Services
}

// composeSecrets is where the containers mount the volume with the secrets.
const composeSecrets = "/secret"

// runSecretService runs the service "secret" of compose.yaml, with a directory as its volume. TestMain has put ringbin
// on the PATH.
func runSecretService(t *testing.T, volume string) {
	t.Helper()
	var file struct {
		Services struct {
			Secret struct{ Entrypoint, Command []string }
		}
	}
	if err := yaml.Unmarshal(readSource(t, "compose.yaml"), &file); err != nil {
		t.Fatal(err)
	}

	args := slices.Concat(file.Services.Secret.Entrypoint, file.Services.Secret.Command)
	for i, arg := range args {
		if strings.Contains(strings.ReplaceAll(arg, "$$", ""), "$") {
			t.Fatalf("Compose would interpolate a single $ in %q: write $$", arg)
		}
		args[i] = strings.NewReplacer("$$", "$", composeSecrets, volume).Replace(arg)
	}
	if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("the service secret: %v\n%s", err, out)
	}
}

func readComposeSecret(t *testing.T, volume, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(volume, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestComposeSecrets runs the service "secret" on the volumes that it can find. A second run must change nothing.
func TestComposeSecrets(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, c := range []struct{ name, found, want string }{
		{"empty", "", `^[0-9a-f]{40}\n$`},
		{"two lines", strings.Repeat("a", 32) + "\nbbbbbbbb\n", `^a{32}b{8}\n$`},
		{"chosen", "a chosen secret\n", `^a chosen secret\n$`},
		{"without a line break", "a chosen secret", `^a chosen secret$`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			volume := t.TempDir()
			if err := os.WriteFile(filepath.Join(volume, "s3.secret"), []byte(c.found), 0o600); err != nil {
				t.Fatal(err)
			}

			runSecretService(t, volume)
			s3Secret, clusterSecret := readComposeSecret(t, volume, "s3.secret"), readComposeSecret(t, volume, "cluster.secret")
			if !regexp.MustCompile(c.want).MatchString(s3Secret) {
				t.Errorf("the S3 secret is %q, want %s", s3Secret, c.want)
			}

			runSecretService(t, volume)
			if readComposeSecret(t, volume, "s3.secret") != s3Secret || readComposeSecret(t, volume, "cluster.secret") != clusterSecret {
				t.Error("the second run has changed a secret")
			}
		})
	}
}

// putWithComposeKey stores an object with the key and the bucket that the comment in compose.yaml names.
func putWithComposeKey(t *testing.T, addr, secret string) {
	t.Helper()
	s3, err := minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4("ringbin", strings.TrimSpace(secret), "")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s3.PutObject(t.Context(), "files", "a", strings.NewReader("a"), 1, minio.PutObjectOptions{}); err != nil {
		t.Errorf("an upload with the generated secret: %v", err)
	}
}

// TestComposeLinksOpen starts the services of compose.yaml with their commands, but with directories and
// addresses of this test. It sends the form for new pastes to the address that each container
// publishes. A browser that follows the response must find the paste.
func TestComposeLinksOpen(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	volume := t.TempDir()
	runSecretService(t, volume)
	secret := filepath.Join(volume, "cluster.secret")
	nodes := composeNodes(t)
	if len(nodes) != 3 {
		t.Fatalf("%d nodes, want 3", len(nodes))
	}
	public, rpc, admin := map[string]string{}, map[string]string{}, map[string]string{}
	names := []string{composeSecrets, volume} // pairs of a path or an address among containers and the one of this test
	for name := range nodes {
		public[name], rpc[name], admin[name] = testenv.FreeAddr(t), testenv.FreeAddr(t), testenv.FreeAddr(t)
		names = append(names, name+":8081", rpc[name])
	}
	inThisTest := strings.NewReplacer(names...)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, len(nodes))
	for name, n := range nodes {
		args := []string{"--free-floor-bytes=-1", "--ballast-bytes=0"}
		args = append(args, fmt.Sprint("--raft-multiplier=", testenv.RaftMultiplierFor(len(nodes))))
		here := map[string]string{
			"--data-dir": filepath.Join(dir, name), "--http": public[name], "--rpc": rpc[name],
			"--gossip": testenv.FreeAddr(t), "--admin": admin[name], "--advertise-host": "127.0.0.1",
		}
		for _, arg := range n.Command {
			if flag, _, _ := strings.Cut(arg, "="); here[flag] != "" {
				arg = flag + "=" + here[flag]
			}
			args = append(args, inThisTest.Replace(arg))
		}
		for variable, value := range n.Env { // the nodes share this process's environment, so they get flags instead
			flag := "--" + strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(variable, envPrefix), "_", "-"))
			if value = composeDefault.ReplaceAllString(value, "$1"); value != "" {
				args = append(args, flag+"="+inThisTest.Replace(value))
			}
		}
		root := newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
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
	operator := func(args ...string) {
		t.Helper()
		root := testRoot()
		root.SetArgs(append(args, "--url", "http://"+admin["n1"], "--cluster-secret-file", secret))
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatalf("%s: %v", args, err)
		}
	}
	wait.For(t, scriptWait, "n1 healthy", func() bool { return healthy(t, nodes["n1"], admin["n1"]) })
	operator("key", "create", "--account", "admin@localhost", "--name", "browser") // as the comment in the file says
	putWithComposeKey(t, public["n1"], readComposeSecret(t, volume, "s3.secret"))
	operator("settings", "set", "paste69.anonymous_uploads=true")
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
	root := newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
	root.SetArgs(slices.Concat(n.Health.Test[program:], []string{"--admin-url", "http://" + admin}))
	return root.ExecuteContext(t.Context()) == nil
}

// sendAndFollow sends a form to a node that the client knows under another address, and opens the
// link in the response.
func sendAndFollow(t *testing.T, node, published string) {
	t.Helper()
	c := &http.Client{
		Timeout:       testenv.Scale(scriptWait),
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
		for deadline := time.Now().Add(testenv.Scale(scriptWait)); ; time.Sleep(scriptPollEvery) { // until this node is ready and has the setting
			resp, err := c.Do(req)
			if err == nil && resp.Body.Close() == nil && resp.StatusCode != http.StatusServiceUnavailable && resp.StatusCode != http.StatusUnauthorized {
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
