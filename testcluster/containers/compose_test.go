package containers

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/testcluster/wait"
)

// composePorts has the port that each node of compose.yaml publishes.
var composePorts = map[string]string{"n1": "8080", "n2": "8090", "n3": "8100"}

// composeCluster is a project of the shipped compose.yaml.
type composeCluster struct {
	*project
	t *testing.T
}

// newComposeCluster uses the compose.yaml in a directory. Only on a developer's engine does it rename the image,
// which another project may use.
func newComposeCluster(e *engine, dir string, env ...string) composeCluster {
	e.t.Helper()
	env = append(env, "COMPOSE_DISABLE_ENV_FILE=true")
	c := composeCluster{project: e.compose(filepath.Join(dir, "compose.yaml"), env...), t: e.t}

	if e.box == nil {
		c.override("services: {secret: &image {image: '" + c.imageName() + "'}, n1: *image, n2: *image, n3: *image}")
	}
	return c
}

func (c composeCluster) imageName() string {
	if c.e.box == nil {
		return "localhost/" + c.e.name("compose")
	}
	return "docker.io/library/ringbin:local"
}

func (c composeCluster) override(text string) {
	c.t.Helper()
	file := filepath.Join(c.e.dir(), "override.yaml")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
	c.files = append(c.files, file)
}

// up waits for the health checks, because Compose also reports a node that crashes as started.
func (c composeCluster) up() {
	c.t.Helper()
	c.run("up", "--no-build", "--wait", "--wait-timeout", "300")
}

// onSecretVolume runs commands in the volume with the secrets, as the user of the nodes.
func (c composeCluster) onSecretVolume(commands string) string {
	c.t.Helper()
	return c.run("run", "--rm", "--workdir", "/secret", "secret", commands)
}

func (c composeCluster) address(node string) string { return "127.0.0.1:" + composePorts[node] }

// composeContent is large enough to be stored in a file of its own.
func composeContent(name string) string { return strings.Repeat(name, 100_000) }

func (c composeCluster) put(secret, name string) {
	c.t.Helper()
	content := strings.NewReader(composeContent(name))
	_, err := c.e.s3(c.address("n1"), "ringbin", secret).PutObject(c.t.Context(), "files", name, content, content.Size(), minio.PutObjectOptions{})
	if err != nil {
		c.t.Fatalf("uploading %s: %v", name, err)
	}
}

func (c composeCluster) checkAllNodesServe(secret, name string) {
	c.t.Helper()
	for node := range composePorts {
		object, err := c.e.s3(c.address(node), "ringbin", secret).GetObject(c.t.Context(), "files", name, minio.GetObjectOptions{})
		if err != nil {
			c.t.Fatal(err)
		}

		content, err := io.ReadAll(object)
		if err != nil || string(content) != composeContent(name) {
			c.t.Errorf("%s returns %d other bytes for %s: %v", node, len(content), name, err)
		}
		if err := object.Close(); err != nil {
			c.t.Error(err)
		}
	}
}

func (c composeCluster) checkPublishedPorts() {
	c.t.Helper()
	for node := range composePorts {
		if got, want := c.e.docker("port", c.container(node)), "8080/tcp -> "+c.address(node); got != want {
			c.t.Errorf("%s publishes %q, want %q", node, got, want)
		}
	}
}

func (c composeCluster) checkBallast() {
	c.t.Helper()
	wait.Until(c.t, time.Minute, "the ballast has 64 MiB", func() string {
		if size := c.run("exec", "n1", "find", "/data", "-iname", "*ballast", "-printf", "%s"); size != "67108864" {
			return "its size is " + size
		}
		return ""
	})
}

// submit sends a form from a page of a site, and follows redirects. It returns the last status and URL.
func (c composeCluster) submit(client *http.Client, site, path, contentType, form string) (int, string) {
	c.t.Helper()
	request, err := http.NewRequest(http.MethodPost, site+path, strings.NewReader(form))
	if err != nil {
		c.t.Fatal(err)
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("Accept", "text/html")
	request.Header.Set("Origin", site)

	response, err := client.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	if err := response.Body.Close(); err != nil {
		c.t.Error(err)
	}
	return response.StatusCode, response.Request.URL.String()
}

// checkPages checks that each node is private, accepts a login, and gives a paste a link that opens.
func (c composeCluster) checkPages(key string) {
	c.t.Helper()
	const (
		encoded   = "application/x-www-form-urlencoded"
		multipart = "multipart/form-data; boundary=b"
		paste     = "--b\r\nContent-Disposition: form-data; name=content\r\n\r\ntyped into the form\r\n--b--\r\n"
	)

	for node := range composePorts {
		jar, err := cookiejar.New(nil)
		if err != nil {
			c.t.Fatal(err)
		}
		client, site := c.e.client(), "http://"+c.address(node)
		client.Jar = jar

		if status, _ := c.submit(client, site, "/p", encoded, "content=anonymous"); status != http.StatusUnauthorized {
			c.t.Errorf("an anonymous paste at %s gets the status %d", site, status)
		}
		if status, at := c.submit(client, site, "/login", encoded, "key="+key); status != http.StatusOK || strings.Contains(at, "/login") {
			c.t.Errorf("the login ends at %s with the status %d", at, status)
		}
		if status, at := c.submit(client, site, "/submit", multipart, paste); status != http.StatusOK || !strings.HasPrefix(at, site+"/") || at == site+"/submit" {
			c.t.Errorf("a paste ends at %s with the status %d", at, status)
		}
	}
}

// followManual runs the Compose commands of the installation guide, and returns the S3 secret and the login key.
func (c composeCluster) followManual() (secret, key string) {
	c.t.Helper()
	commands := regexp.MustCompile(`(?m)^    docker compose (.*)$`).FindAllStringSubmatch(c.e.sourceText("docs/start/install.md"), -1)
	if len(commands) != 3 {
		c.t.Fatalf("install.md has the commands %q, want those for the start, the secret and the key", commands)
	}
	for _, command := range commands {
		if !strings.Contains(c.e.sourceText("compose.yaml"), "docker compose "+command[1]+"\n") {
			c.t.Errorf("the comment in compose.yaml lacks %q", command[1])
		}
	}

	c.run(strings.Fields(commands[0][1])...)
	for node := range composePorts {
		c.e.awaitHealthy(c.container(node))
	}

	secret = c.run(strings.Fields(commands[1][1])...)
	created := c.run(strings.Fields(commands[2][1])...)
	return secret, regexp.MustCompile(`hb_\S+`).FindString(created)
}

// TestComposeCluster follows the manual, and restores the cluster after the loss of all its data.
func TestComposeCluster(t *testing.T) {
	e := newEngine(t)
	c := newComposeCluster(e, sourceRoot)

	secret, key := c.followManual()
	if !regexp.MustCompile(`^[0-9a-f]{40}$`).MatchString(secret) {
		t.Errorf("the S3 secret has %d characters, want 40 hexadecimal digits", len(secret))
	}
	c.checkPublishedPorts()
	c.checkBallast()
	c.checkPages(key)
	c.put(secret, "first")

	// The backup's volume is the only addition.
	c.override("{services: {n1: {volumes: ['backup:/backup']}}, volumes: {backup: {}}}")
	c.up()
	c.checkAllNodesServe(secret, "first")

	c.run("exec", "n1", "ringbin", "backup", "create", "/backup")
	c.run("down", "--timeout", "0")
	for node := range composePorts {
		e.docker("volume", "rm", e.name("project_"+node))
	}

	c.run("run", "--rm", "n1", "backup", "restore", "/backup", "--data-dir", "/data")
	c.up()
	c.checkAllNodesServe(secret, "first")
	c.put(secret, "second")
	c.checkAllNodesServe(secret, "second")
}

// TestComposeSecrets runs the service "secret" on the volumes that it can find.
func TestComposeSecrets(t *testing.T) {
	e := newEngine(t)
	c := newComposeCluster(e, sourceRoot)
	e.docker("tag", e.image(""), c.imageName())
	c.onSecretVolume("printf kept >cluster.secret")

	for found, want := range map[string]string{
		"aaaaaaaa\nbbbb\n":  "aaaaaaaabbbb\n",
		"a chosen secret\n": "a chosen secret\n",
		"a chosen secret":   "a chosen secret",
	} {
		c.onSecretVolume("printf '" + found + "' >s3.secret")
		c.run("run", "--rm", "secret")
		if got := c.onSecretVolume("cat s3.secret cluster.secret"); got != want+"kept" {
			t.Errorf("after %q, the two secrets are %q, want %q", found, got, want+"kept")
		}
	}
}

// TestComposeUpgrade begins with the released file and image.
func TestComposeUpgrade(t *testing.T) {
	const secret = "a-secret-that-the-user-has-chosen"
	e := newEngine(t)
	released := newComposeCluster(e, e.sourceOf(releasedCommit, "compose.yaml"), "RINGBIN_INIT_SECRET="+secret)
	e.docker("tag", e.releasedImage(), released.imageName())
	released.up()
	released.put(secret, "old")

	c := newComposeCluster(e, sourceRoot, "RINGBIN_INIT_SECRET="+secret)
	c.run("up", "--build", "--wait", "--wait-timeout", "300")
	c.checkPublishedPorts()
	c.checkBallast()
	c.checkAllNodesServe(secret, "old")
}
