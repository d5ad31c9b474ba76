package containers

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/testcluster/wait"
)

// guideReader types the blocks of commands on a page. Only the name "ringbin" changes, to one that belongs to the test.
type guideReader struct {
	*engine
	server  string   // the name of the image, the container and its volume
	home    string   // the shell's directory
	pending []string // the blocks that have not run yet
}

var indentedBlock = regexp.MustCompile(`(?m)(^    .*\n)+`)

func indentedBlocks(t *testing.T, page string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(sourceRoot, page))
	if err != nil {
		t.Fatal(err)
	}
	return indentedBlock.FindAllString(string(text), -1)
}

// take returns the first pending block that contains a text.
func (r *guideReader) take(text string) string {
	r.t.Helper()
	i := slices.IndexFunc(r.pending, func(block string) bool { return strings.Contains(block, text) })
	if i < 0 {
		r.t.Fatalf("the page has no block with %q", text)
	}

	block := r.pending[i]
	r.pending = slices.Delete(r.pending, i, i+1)
	return block
}

// enter runs commands, and returns both of their output streams.
func (r *guideReader) enter(commands string) string {
	r.t.Helper()
	names := strings.NewReplacer(
		"build -t ringbin .", "tag "+r.image("")+" "+r.server, // the same build, which all tests share
		"exec ringbin ringbin", "exec "+r.server+" ringbin",
		" ringbin ringbin undo", " "+r.server+" ringbin undo",
		"ringbin", r.server,
	)

	out, err := allOutput(r.command("bash", "-euc", `cd "$0"`+"\n"+names.Replace(commands), r.home))
	if err != nil {
		r.t.Fatalf("%s%v\n%s", commands, err, out)
	}
	r.t.Logf("ran:\n%s", commands)
	return out
}

// awaitOutput repeats a command of the engine until its output contains a text.
func (e *engine) awaitOutput(text string, args ...string) (out string) {
	e.t.Helper()
	wait.Until(e.t, time.Minute, "output with "+text, func() string {
		if out, _ = e.try(args...); strings.Contains(out, text) { // a container that is starting fails commands
			return ""
		}
		time.Sleep(time.Second / 2) // each look starts a large program
		return "the output is: " + out
	})
	return out
}

// awaitPrivate sends anonymous pastes to a starting node until it refuses one. It must never accept one.
func (e *engine) awaitPrivate(container string) {
	e.t.Helper()
	url := "http://" + e.address(container, 8080) + "/p"
	wait.Until(e.t, time.Minute, "a refused paste", func() string {
		response, err := e.client().Post(url, "text/plain", strings.NewReader("anonymous"))
		if err != nil {
			return err.Error()
		}
		_ = response.Body.Close() // only the status matters

		if response.StatusCode < http.StatusBadRequest {
			e.t.Fatalf("%s accepts an anonymous paste", container)
		}
		if response.StatusCode != http.StatusUnauthorized {
			return response.Status
		}
		return ""
	})
}

// wantObject reads an object of the bucket "files" through a container's published port.
func (e *engine) wantObject(container, key, secret, name, want string) {
	e.t.Helper()
	link, err := e.s3(e.address(container, 8080), key, secret).PresignedGetObject(e.t.Context(), "files", name, time.Hour, nil)
	if err != nil {
		e.t.Fatal(err)
	}
	wantDownload(e.t, e.client(), link.String(), want)
}

func wantDownload(t *testing.T, client *http.Client, url, want string) {
	t.Helper()
	response, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }() // it was only read

	if got, err := io.ReadAll(response.Body); err != nil || string(got) != want {
		t.Fatalf("the download has the status %s and the body %.300q: %v", response.Status, got, err)
	}
}

// startFromREADME runs the README's recipe, with which the guide must begin, and returns the printed keys.
func (r *guideReader) startFromREADME() map[string]string {
	r.t.Helper()
	start, printKeys := r.take("docker build"), r.take("keys.env")
	if !slices.Contains(indentedBlocks(r.t, "README.md"), start+printKeys) {
		r.t.Fatalf("the README's recipe is not the guide's:\n%s", start+printKeys)
	}

	r.enter(start)
	r.awaitPrivate(r.server)
	r.awaitHealthy(r.server)

	keys := map[string]string{}
	log := r.awaitOutput("cat /data/cluster.secret", "logs", r.server)
	for line := range strings.FieldsSeq(r.enter(printKeys)) {
		name, value, _ := strings.Cut(line, "=")
		keys[name] = value
		if strings.Contains(log, value) {
			r.t.Errorf("the log contains the value of %s", name)
		}
	}
	return keys
}

// TestContainerGuide follows the README and the container guide, with a browser on another machine.
func TestContainerGuide(t *testing.T) {
	e := newEngine(t)
	laptop := startLaptop(t, e.needBox())
	r := &guideReader{engine: e, server: e.name("server"), home: e.dir(), pending: indentedBlocks(t, "docs/start/container.md")}
	r.pending = slices.DeleteFunc(r.pending, usesDrive) // TestContainerGuideWithDrive runs them
	content := strings.Repeat("A text that is too long to be stored in its CID.\n", 50)

	keys := r.startFromREADME()
	r.enter(r.take("admin token"))
	r.enter("RINGBIN_KEY=" + keys["RINGBIN_KEY"] + "\n" + r.take("undo"))
	laptop.logIn(keys["RINGBIN_KEY"])
	laptop.upload("notes.txt", content)
	link := laptop.share("notes.txt")
	laptop.checkForeignFormIsRefused(e)

	checkServer := func(when string) {
		r.awaitPrivate(r.server)
		laptop.logIn(keys["RINGBIN_KEY"])
		wantDownload(t, laptop.client, link, content)
		r.wantObject(r.server, keys["AWS_ACCESS_KEY_ID"], keys["AWS_SECRET_ACCESS_KEY"], "notes.txt", content)
		t.Logf("%s: the login, the shared link and the S3 key work", when)
	}
	checkServer("first start")

	r.enter(r.take(">cluster.secret"))
	r.enter(r.take("--backup-to"))
	checkServer("new container")
	r.awaitOutput("restorable", "exec", r.server, "ringbin", "backup", "list")
	r.enter(r.take("backup verify"))

	const warning = "S3 keys"
	if out := r.enter(r.take("backup restore")); strings.Contains(out, warning) {
		t.Errorf("a restore with the secret warns:\n%s", out)
	}
	checkServer("restored volume")
	r.enter(r.take("--adopt"))

	out := r.enter(`docker run --rm -v ringbin-backup:/backup ringbin backup restore /backup --data-dir /data || echo "status $?"`)
	if !strings.Contains(out, warning) || !strings.Contains(out, "status 3") {
		t.Errorf("a restore without the secret is not refused:\n%s", out)
	}

	const secretElsewhere = `--user 0 -v "$PWD/cluster.secret:/secret/key:ro" ringbin backup restore /backup --data-dir /data --cluster-secret-file /secret/key`
	r.enter("docker run --rm -v ringbin-backup:/backup " + secretElsewhere)

	r.enter("docker stop ringbin; docker rm ringbin")
	r.enter(r.take("--user"))
	r.awaitPrivate(r.server)

	if len(r.pending) > 0 {
		t.Errorf("these blocks of the guide were not run: %q", r.pending)
	}
}

func usesDrive(block string) bool { return strings.Contains(block, ":/drive") }

// TestContainerGuideWithDrive adds a drive that belongs to root, and restores the server with it.
func TestContainerGuideWithDrive(t *testing.T) {
	e := newEngine(t)
	e.needBox() // the drive is below /mnt
	r := &guideReader{engine: e, server: e.name("server"), home: e.dir(), pending: indentedBlocks(t, "docs/start/container.md")}
	content := strings.Repeat("A text that is long enough to be stored on a drive.\n", 20_000)

	keys := r.startFromREADME()
	key, secret := keys["AWS_ACCESS_KEY_ID"], keys["AWS_SECRET_ACCESS_KEY"]
	upload := func(name string) {
		client := e.s3(e.address(r.server, 8080), key, secret)
		if _, err := client.PutObject(t.Context(), "files", name, strings.NewReader(name+content), int64(len(name+content)), minio.PutObjectOptions{}); err != nil {
			t.Fatalf("upload of %s: %v", name, err)
		}
	}
	upload("before")
	r.enter(r.take(">cluster.secret"))

	r.enter("mkdir -p /mnt/ringbin-drive")
	r.enter(r.take("drive add"))
	r.awaitPrivate(r.server)
	r.awaitOutput("restorable", "exec", r.server, "ringbin", "backup", "list")

	if out := r.enter(r.take("--take-over")); !strings.Contains(out, "keep the node stopped") {
		t.Errorf("the takeover does not warn of a restart:\n%s", out)
	}
	r.awaitPrivate(r.server)
	r.enter(r.take("--adopt"))
	upload("after")
	for _, name := range []string{"before", "after"} {
		r.wantObject(r.server, key, secret, name, name+content)
	}

	if slices.ContainsFunc(r.pending, usesDrive) {
		t.Errorf("a block with a drive was not run: %q", r.pending)
	}
}

// TestAdviceForDisksOfRoot runs the commands that the messages name.
func TestAdviceForDisksOfRoot(t *testing.T) {
	e := newEngine(t)
	server := e.start("server", "-v", e.name("data")+":/data", "-v", e.dir()+":/backup", "-v", e.dir()+":/drive", e.image(""), "--plain-http", "--backup-to", "/backup")
	follow := func(message string) {
		command := regexp.MustCompile(`docker exec -u 0 CONTAINER [^"\\]+`).FindString(message)
		if command == "" {
			t.Fatalf("no command for the host in: %s", message)
		}
		e.sh(strings.Replace(command, "CONTAINER", server, 1))
	}

	follow(e.awaitOutput("chown", "logs", server))
	e.docker("exec", server, "touch", "/backup/probe")

	refusal, _ := e.try("exec", server, "ringbin", "drive", "add", "/drive", "--same-volume") // follow checks the message
	follow(refusal)
	e.docker("exec", server, "touch", "/drive/probe")
}
