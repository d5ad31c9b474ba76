package containers

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

// startPublished starts a container with port 8080 published, and without the ballast that would fill the test's disk.
func (e *engine) startPublished(short string, args ...string) string {
	e.t.Helper()
	return e.start(short, append([]string{"-p", "127.0.0.1::8080", "-e", "RINGBIN_BALLAST_BYTES=0"}, args...)...)
}

func TestImageUpgradeOpensNoPort(t *testing.T) {
	e := newEngine(t)
	const key, secret = "admin", "the-secret-of-this-test"
	options := []string{
		"-v", e.name("data") + ":/data",
		"-e", "RINGBIN_INIT_ACCESS_KEY=" + key, "-e", "RINGBIN_INIT_SECRET=" + secret, "-e", "RINGBIN_INIT_BUCKETS=files",
	}
	start := func(short string, args ...string) string {
		return e.startPublished(short, slices.Concat(options, args)...)
	}
	content := strings.Repeat("written by the release\n", 50)

	released := start("released", "-e", "RINGBIN_HTTP=0.0.0.0:8080", "-e", "RINGBIN_BEHIND_TLS=true", e.releasedImage())
	e.awaitPrivate(released)
	client := e.s3(e.address(released, 8080), key, secret)
	if _, err := client.PutObject(t.Context(), "files", "old", strings.NewReader(content), int64(len(content)), minio.PutObjectOptions{}); err != nil {
		t.Fatal(err)
	}
	e.docker("stop", released)

	// These options give a node everything but a reachable address.
	closed := start("closed", "-e", "RINGBIN_BEHIND_TLS=true", e.image(""))
	e.awaitOutput("a published port cannot reach it", "logs", closed)
	if response, err := e.client().Get("http://" + e.address(closed, 8080) + "/livez"); err == nil {
		_ = response.Body.Close() // the test fails anyway
		t.Error("the upgrade has opened the port")
	}
	e.docker("exec", closed, "ringbin", "healthcheck")
	e.docker("exec", closed, "ringbin", "key", "create", "--account", "admin@localhost", "--name", "browser")
	e.docker("stop", closed)

	for name, args := range map[string][]string{
		"unchanged": {"-e", "RINGBIN_HTTP=0.0.0.0:8080", "-e", "RINGBIN_BEHIND_TLS=true", e.image("")},
		"opened":    {e.image(""), "--plain-http"},
	} {
		upgraded := start(name, args...)
		e.awaitPrivate(upgraded)
		e.wantObject(upgraded, key, secret, "old", content)
		e.docker("stop", upgraded)
	}
}

// TestImageWarnsOfAPublicServer uses a volume with an account that init has not created, and follows the advice.
func TestImageWarnsOfAPublicServer(t *testing.T) {
	e := newEngine(t)
	args := []string{"-v", e.name("data") + ":/data", e.image("")}
	closed := e.startPublished("closed", args...)
	e.awaitOutput("no accounts yet", "logs", closed)
	e.docker("exec", closed, "ringbin", "account", "create", "--email", "ada@example.com", "--name", "Ada")
	e.docker("stop", closed)

	opened := e.startPublished("opened", append(args, "--plain-http")...)
	log := e.awaitOutput("cat /data/cluster.secret", "logs", opened)
	advice := regexp.MustCompile(`docker exec CONTAINER ringbin settings .*`).FindString(log)
	if advice == "" || !strings.Contains(log, "init options are ignored") {
		t.Fatal("the log lacks the warnings")
	}

	e.sh(strings.Replace(advice, "CONTAINER", opened, 1))
	e.awaitPrivate(opened)
}

// TestImageAsAnotherUser follows the advice for a directory that the container's user cannot write to.
func TestImageAsAnotherUser(t *testing.T) {
	e := newEngine(t)
	restricted := []string{"--user", "4321:4321", "--read-only", "--cap-drop", "ALL"}
	if e.box != nil { // Podman would add a writable /tmp
		restricted = append(restricted, "--read-only-tmpfs=false")
	}
	dir := e.dir()
	args := slices.Concat(restricted, []string{"-v", dir + ":/data", e.image(""), "--plain-http"})

	out, err := e.try(append([]string{"run", "--rm"}, args...)...)
	advice := regexp.MustCompile(`"(docker run .*?)"`).FindStringSubmatch(out)
	if err == nil || advice == nil {
		t.Fatalf("the node gives no command for the host: %v\n%s", err, out)
	}
	e.sh(strings.NewReplacer("SOURCE", dir, "IMAGE", e.image("")).Replace(advice[1]))

	bound := e.startPublished("bound", args...)
	e.awaitPrivate(bound)
	e.docker("exec", bound, "ringbin", "cluster", "status")
	if out, err := e.try("exec", bound, "ringbin", "backup", "create", "/backup"); err == nil || !strings.Contains(out, "no volume is mounted") {
		t.Errorf("a backup without its volume is not refused: %v\n%s", err, out)
	}

	// Docker gives a new volume the owner and the mode of the image's directory, whereas Podman gives it to the user.
	copied := e.dir()
	e.docker("run", "--rm", "--user", "0", "-v", copied+":/copy", "--entrypoint", "sh", e.image(""), "-c", "chmod --reference /data /copy && chown 10001:10001 /copy")
	e.awaitPrivate(e.startPublished("copied", slices.Concat(restricted, []string{"-v", copied + ":/data", e.image(""), "--plain-http"})...))
}

// TestImageFindsItsNode uses options that "docker exec" does not inherit.
func TestImageFindsItsNode(t *testing.T) {
	e := newEngine(t)
	config := filepath.Join(e.dir(), "node.toml")
	if err := os.WriteFile(config, []byte("data-dir = '/data/node'\nhttp = '127.0.0.1:9000'\nlog-format = 'json'\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	server := e.startPublished("server", "--init", "-v", config+":/node.toml:ro", e.image(""), "serve", "--config", "/node.toml", "--admin=")

	for line := range strings.Lines(e.awaitOutput("/data/node/cluster.secret", "logs", server)) {
		if !json.Valid([]byte(line)) {
			t.Errorf("the JSON log has the line %q", line)
		}
	}
	e.docker("exec", server, "sh", "-ec", "ringbin init; ringbin admin token; ringbin account list; ringbin doctor --ready; ringbin healthcheck")

	neighbor := []string{"run", "--rm", "--volumes-from", server, "--network", "container:" + server, "--pid", "container:" + server, e.image("")}
	for _, args := range [][]string{
		{"exec", server, "ringbin", "cluster", "status", "--url", "http://127.0.0.1:8080", "--timeout", "1s"},
		append(neighbor, "cluster", "status", "--url", "http://127.0.0.1:9000"),
	} {
		if out, _ := e.try(args...); !strings.Contains(out, "one is required") { // the message shows the failure
			t.Errorf("%s does not ask for a credential:\n%s", args, out)
		}
	}

	// The check follows the file to a port at which nothing responds.
	if err := os.WriteFile(config, []byte("http = '127.0.0.1:9001'\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := e.try("exec", server, "ringbin", "healthcheck"); err == nil || !strings.Contains(out, "does not respond") {
		t.Errorf("the health check does not notice a closed port: %v\n%s", err, out)
	}
}

// TestImageWithAnotherSite follows the advice for a secret that the node cannot read, and for its closed port.
func TestImageWithAnotherSite(t *testing.T) {
	e := newEngine(t)
	volume := e.name("data") + ":/data"
	first := e.startPublished("first", "-v", volume, e.image(""), "--plain-http")
	e.awaitPrivate(first)

	secret := filepath.Join(e.dir(), "cluster.secret")
	if err := os.WriteFile(secret, []byte(e.docker("exec", first, "cat", "/data/cluster.secret")), 0o600); err != nil {
		t.Fatal(err)
	}
	e.docker("stop", first)

	args := []string{
		"-v", volume, "-v", secret + ":/secret/key:ro", e.image(""),
		"--plain-http", "--other-site", "http://127.0.0.1:1", "--cluster-secret-file", "/secret/key",
	}
	if out, err := e.try(append([]string{"run", "--rm"}, args...)...); err == nil || !strings.Contains(out, "runs as user 10001") {
		t.Errorf("the message does not name the user who cannot read the secret: %v\n%s", err, out)
	}
	if err := os.Chmod(secret, 0o644); err != nil {
		t.Fatal(err)
	}

	closed := e.startPublished("closed", args...)
	e.awaitOutput("Add --http 0.0.0.0:8080", "logs", closed)
	e.docker("stop", closed)

	e.awaitPrivate(e.startPublished("open", append(args, "--http", "0.0.0.0:8080")...))
}
