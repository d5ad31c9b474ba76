package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/testcluster/internal/box"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// engine is one test's use of the container engine. The engine can be a developer's own, so the test must give all
// that it creates a name from the method name. A test with fixed ports must not be parallel.
type engine struct {
	*engineHost
	t      *testing.T
	prefix string
}

var nameCounter atomic.Int64

// newEngine skips the test if no engine is selected, or none works.
func newEngine(t *testing.T) *engine {
	t.Helper()
	err := openSharedHost()
	if errors.Is(err, errNoEngine) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}

	e := &engine{engineHost: &sharedHost, t: t, prefix: fmt.Sprintf("%s-%d-", sharedHost.id, nameCounter.Add(1))}
	t.Cleanup(e.cleanUp)
	return e
}

// name returns this test's name for a container, volume, network or image, which is removed after the test.
func (e *engine) name(short string) string { return e.prefix + short }

// owned returns the lines of a listing that have a name of this test.
func (e *engine) owned(listing ...string) []string {
	e.t.Helper()
	isForeign := func(line string) bool { return !strings.Contains(line, e.prefix) }
	return slices.DeleteFunc(strings.Split(e.docker(listing...), "\n"), isForeign)
}

func (e *engine) cleanUp() {
	// A Compose file can choose the names of its containers, but their labels have the project.
	var containers []string
	for _, line := range e.owned("ps", "--all", "--format", `{{.Names}} {{.Label "com.docker.compose.project"}}`) {
		containers = append(containers, strings.Fields(line)[0])
	}

	if e.t.Failed() {
		for _, container := range containers {
			out, err := e.try("logs", "--tail", "30", container)
			e.t.Logf("the log of %s (error: %v):\n%s", container, err, out)
		}
	}

	e.applyTo(containers, "stop", "-t", "0")
	e.applyTo(containers, "rm", "--force", "--volumes")
	e.applyTo(e.owned("volume", "ls", "--quiet"), "volume", "rm")
	e.applyTo(e.owned("network", "ls", "--format", "{{.Name}}"), "network", "rm")
	if e.box == nil {
		e.applyTo(e.owned("images", "--format", "{{.Repository}}:{{.Tag}}"), "rmi")
	}
	e.removeDirs()
}

func (e *engine) applyTo(names []string, args ...string) {
	if len(names) == 0 {
		return
	}
	if out, err := e.try(slices.Concat(args, names)...); err != nil {
		e.t.Errorf("docker %s %s: %v\n%s", args, names, err, out)
	}
}

// dir returns a new directory that containers can mount.
func (e *engine) dir() string {
	e.t.Helper()
	dir := filepath.Join(e.tmp, e.name("dirs"), fmt.Sprint(nameCounter.Add(1)))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		e.t.Fatal(err)
	}
	return dir
}

// removeDirs uses a container for files that belong to a container's user.
func (e *engine) removeDirs() {
	dirs := filepath.Join(e.tmp, e.name("dirs"))
	if os.RemoveAll(dirs) != nil {
		e.docker("run", "--rm", "--user", "0", "-v", dirs+":/dirs", "--entrypoint", "find", e.image(""), "/dirs", "-mindepth", "1", "-delete")
	}
}

// needBox returns the engine's box, and skips the test if the engine has none.
func (e *engine) needBox() *box.Box {
	e.t.Helper()
	if e.box == nil {
		e.t.Skip("this test needs a machine of its own: set RINGBIN_CONTAINERS=box")
	}
	return e.box
}

// output returns the standard output of a command, which must succeed.
func (e *engine) output(cmd *exec.Cmd) string {
	e.t.Helper()
	out, err := box.Output(cmd)
	if err != nil {
		e.t.Fatalf("%s: %v", cmd, err)
	}
	return out
}

func allOutput(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// docker runs the engine's program, and returns its standard output.
func (e *engine) docker(args ...string) string {
	e.t.Helper()
	return e.output(e.command("docker", args...))
}

// try is like docker, but the command can fail, and the result includes its standard error.
func (e *engine) try(args ...string) (string, error) {
	return allOutput(e.command("docker", args...))
}

// sh runs Bash commands on the engine's machine, and returns their standard output.
func (e *engine) sh(commands string) string {
	e.t.Helper()
	return e.output(e.command("bash", "-euo", "pipefail", "-c", commands))
}

// image returns the image for a target of the Dockerfile. The default target is "".
func (e *engine) image(target string) string {
	e.t.Helper()
	return e.buildOnce(cmp.Or(target, "default"), func() []string { return []string{"--target=" + target, sourceRoot} })
}

// releasedImage returns the image of the newest release.
func (e *engine) releasedImage() string {
	e.t.Helper()
	return e.imageOf(releasedCommit, "RINGBIN_RELEASE_BIN")
}

// imageOf returns the image of a release, built by that release's Dockerfile. The variable can name its program.
func (e *engine) imageOf(commit, variable string) string {
	e.t.Helper()
	return e.buildOnce(commit, func() []string {
		if e.box == nil {
			return []string{e.sourceOf(commit)}
		}

		build := `sh testcluster/release/with-release.sh ` + commit + ` sh -c 'cp "$RINGBIN_RELEASE_BIN" "$0"' "$1"`
		program, err := e.provideProgram(variable, build)
		if err != nil {
			e.t.Fatal(err)
		}

		// The release can name an older Go than the stand-in has.
		builder := regexp.MustCompile(`golang:\S+`).FindString(e.sourceText("Dockerfile"))
		return []string{"--from", builder, "--volume", program + ":/released:ro", e.sourceOf(commit, "Dockerfile", "go.mod", "go.sum")}
	})
}

// sourceText returns a file of the repository.
func (e *engine) sourceText(name string) string {
	e.t.Helper()
	text, err := os.ReadFile(filepath.Join(sourceRoot, name))
	if err != nil {
		e.t.Fatal(err)
	}
	return string(text)
}

// sourceOf returns a directory with the given files of a release, or with all of them.
func (e *engine) sourceOf(commit string, files ...string) string {
	e.t.Helper()
	dir := e.dir()
	archive := filepath.Join(e.dir(), "source.tar")

	e.output(exec.Command("git", append([]string{"-C", sourceRoot, "archive", "--output", archive, commit}, files...)...))
	e.output(exec.Command("tar", "-C", dir, "-xf", archive))
	return dir
}

func (e *engine) buildOnce(tag string, arguments func() []string) string {
	e.t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()

	image := "localhost/" + e.id + ":" + tag
	if !slices.Contains(e.images, image) {
		e.docker(append([]string{"build", "--tag", image}, arguments()...)...)
		e.images = append(e.images, image)
	}
	return image
}

// start runs a container in the background, and returns its full name.
func (e *engine) start(short string, args ...string) string {
	e.t.Helper()
	e.docker(append([]string{"run", "--detach", "--name", e.name(short)}, args...)...)
	return e.name(short)
}

// address returns where dial reaches a published port of a container.
func (e *engine) address(container string, port int) string {
	e.t.Helper()
	first, _, _ := strings.Cut(e.docker("port", container, fmt.Sprint(port, "/tcp")), "\n")
	return strings.Replace(first, "0.0.0.0:", "127.0.0.1:", 1)
}

// awaitHealthy waits until the engine reports that the container's health check passes.
func (e *engine) awaitHealthy(container string) {
	e.t.Helper()
	wait.Until(e.t, time.Minute, container+" is healthy", func() string {
		state := e.docker("inspect", "--format", "{{.State.Status}} {{.State.Health.Status}} {{json .State.Health.Log}}", container)
		if strings.HasPrefix(state, "running healthy ") {
			return ""
		}
		if strings.HasPrefix(state, "exited ") {
			e.t.Fatalf("%s has exited", container)
		}

		time.Sleep(time.Second) // each look starts a large program
		return state
	})
}

// dial connects from the engine's machine.
func (e *engine) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if e.box != nil {
		return e.box.DialContext(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// client returns a client on the engine's machine. It keeps no connections, because tests replace containers.
func (e *engine) client() *http.Client {
	return &http.Client{
		Timeout:   testenv.Scale(time.Minute),
		Transport: &http.Transport{DialContext: e.dial, DisableKeepAlives: true},
	}
}

func (e *engine) s3(address, key, secret string) *minio.Client {
	e.t.Helper()
	client, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(key, secret, ""), Transport: e.client().Transport})
	if err != nil {
		e.t.Fatal(err)
	}
	return client
}

// project is a test's Compose project.
type project struct {
	e     *engine
	files []string
	env   []string
}

// compose returns the test's project, as a file and variables define it. Another call gives the same project a new
// definition, as an upgrade does.
func (e *engine) compose(file string, env ...string) *project {
	return &project{e: e, files: []string{file}, env: env}
}

func (p *project) command(args ...string) *exec.Cmd {
	line := slices.Concat(p.env, []string{"docker", "compose", "--project-name", p.e.name("project")})
	for _, file := range p.files {
		line = append(line, "--file", file)
	}
	return p.e.command("env", append(line, args...)...)
}

func (p *project) run(args ...string) string {
	p.e.t.Helper()
	return p.e.output(p.command(args...))
}

func (p *project) container(service string) string {
	p.e.t.Helper()
	return p.run("ps", "--all", "--quiet", service)
}
