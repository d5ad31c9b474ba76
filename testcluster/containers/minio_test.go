package containers

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/testcluster/wait"
)

const (
	minioUser     = "owner"
	minioPassword = "first-password"
	minioRoot     = " -e MINIO_ROOT_USER=" + minioUser + " -e MINIO_ROOT_PASSWORD=" + minioPassword + " "
	minioContent  = "stored in MinIO's place"
)

// minioServer is a container with MinIO's interface.
type minioServer struct {
	e                  *engine
	container, address string
}

// startAsMinIO replaces the test's server. The options and the command are shell words.
func startAsMinIO(e *engine, options, command string) minioServer {
	e.t.Helper()
	name := e.name("server")
	_, _ = e.try("rm", "--force", "--volumes", name) // there may be none
	e.sh(fmt.Sprintf("docker run --detach --name %s -p 127.0.0.1::9000 %s %s %s", name, options, e.image("minio"), command))
	return awaitMinIO(e, name)
}

// awaitMinIO waits only for liveness, as most CI jobs do. The key and the buckets must work from then on.
func awaitMinIO(e *engine, container string) minioServer {
	e.t.Helper()
	s := minioServer{e: e, container: container, address: e.address(container, 9000)}
	wait.For(e.t, 30*time.Second, "the server is live", func() bool {
		status, _ := s.anonymous(http.MethodGet, "/minio/health/live")
		return status == http.StatusOK
	})
	return s
}

// anonymous sends a request from another site's page. The status is 0 if there is no response.
func (s minioServer) anonymous(method, path string) (status int, allowedOrigin string) {
	r, err := http.NewRequest(method, "http://"+s.address+path, nil)
	if err != nil {
		s.e.t.Fatal(err)
	}
	r.Header.Set("Origin", "https://app.example")

	response, err := s.e.client().Do(r)
	if err != nil {
		return 0, ""
	}
	_ = response.Body.Close()
	return response.StatusCode, response.Header.Get("Access-Control-Allow-Origin")
}

func (s minioServer) upload(bucket string) {
	s.e.t.Helper()
	client := s.e.s3(s.address, minioUser, minioPassword)
	_, err := client.PutObject(s.e.t.Context(), bucket, "a", strings.NewReader(minioContent), int64(len(minioContent)), minio.PutObjectOptions{})
	if err != nil {
		s.e.t.Fatalf("upload to %s: %v", bucket, err)
	}
}

// expectRead reads the upload in the bucket "logs". The code is the expected S3 error, or "".
func (s minioServer) expectRead(user, password, code string) {
	s.e.t.Helper()
	object, err := s.e.s3(s.address, user, password).GetObject(s.e.t.Context(), "logs", "a", minio.GetObjectOptions{})
	if err != nil {
		s.e.t.Fatal(err)
	}
	defer func() { _ = object.Close() }()

	got, err := io.ReadAll(object)
	if minio.ToErrorResponse(err).Code != code || code == "" && string(got) != minioContent {
		s.e.t.Errorf("read as %s with %s: got %q and %v, want the code %q", user, password, got, err, code)
	}
}

func (s minioServer) sh(commands string) string {
	s.e.t.Helper()
	return s.e.docker("exec", s.container, "sh", "-ec", commands)
}

func (s minioServer) expectLog(text string) {
	s.e.t.Helper()
	if log, err := s.e.try("logs", s.container); !strings.Contains(log, text) || strings.Contains(log, minioPassword) {
		s.e.t.Errorf("the log lacks %q, or has the password: %v\n%s", text, err, log)
	}
}

func expectMinIORefusal(e *engine, cause string, args ...string) {
	e.t.Helper()
	if out, err := e.try(args...); err == nil || !strings.Contains(out, cause) {
		e.t.Errorf("%q: want a failure with %q, got %v: %s", args, cause, err, out)
	}
}

func TestMinIOSetups(t *testing.T) {
	const alias = "mc alias set local http://localhost:9000 " + minioUser + " " + minioPassword + "; "
	for _, setup := range []struct{ name, options, command, inside, owner string }{
		{
			"old variables and a volume of root", "-v VOLUME:/export -e MINIO_ACCESS_KEY=" + minioUser + " -e MINIO_SECRET_KEY=" + minioPassword,
			"minio server /export", alias + "mc mb local/logs; curl -f localhost:9000/minio/health/live; cd /export", "10001",
		},
		{
			"folders from a shell", minioRoot + "--entrypoint sh",
			"-c 'mkdir /data/logs && exec /usr/bin/docker-entrypoint.sh minio server --console-address :8083 /data'",
			"mc ready local; ringbin cluster status; cd /data", "10001",
		},
		{
			"a shell without exec", minioRoot + "--entrypoint sh",
			"-c 'mkdir -p /data/logs && minio server /data'", "cd /data", "10001",
		},
		{
			"Bitnami's service", minioRoot + "--user 1001 -v VOLUME:/bitnami/minio/data -e MINIO_DEFAULT_BUCKETS=logs",
			"", "mc ls local/logs; cd /bitnami/minio/data", "1001",
		},
		{
			"hardened on a small tmpfs", minioRoot + "--cap-drop ALL --read-only --tmpfs /small:size=256m -e MINIO_DEFAULT_BUCKETS=logs",
			"server /small", "wget -q --spider localhost:9000/minio/health/live; cd /small", "0",
		},
	} {
		t.Run(setup.name, func(t *testing.T) {
			e := newEngine(t)
			s := startAsMinIO(e, strings.ReplaceAll(setup.options, "VOLUME", e.name("data")), setup.command)
			if out := s.sh(setup.inside + "; stat -c owner=%u .ringbin/node.json"); !strings.HasSuffix(out, "owner="+setup.owner) {
				t.Errorf("want the owner %s, got %s", setup.owner, out)
			}

			s.upload("logs")
			s.expectRead(minioUser, minioPassword, "")
			e.awaitHealthy(s.container)

			e.docker("stop", "-t", "40", s.container)
			if code := e.docker("inspect", "--format", "{{.State.ExitCode}}", s.container); code != "0" {
				t.Errorf("a stop ends the container with the status %s", code)
			}
		})
	}
}

func TestMinIOAccess(t *testing.T) {
	e := newEngine(t)
	s := startAsMinIO(e, minioRoot+"-e MINIO_DEFAULT_BUCKETS=logs,site:download -e MINIO_COMPRESSION_ENABLE=on", "")
	s.upload("logs")
	s.upload("site")
	s.expectLog("MINIO_COMPRESSION_ENABLE has no effect")

	expectMinIORefusal(e, "MinIO's admin API", "exec", s.container, "mc", "admin", "user", "list", "local")
	expectMinIORefusal(e, "Anonymous clients can only read", "exec", s.container, "mc", "anonymous", "set", "public", "local/site")
	expectMinIORefusal(e, "MINIO_KMS_AUTO_ENCRYPTION", "run", "--name", e.name("kms"), "-e", "MINIO_KMS_AUTO_ENCRYPTION=on", e.image("minio"))
	expectMinIORefusal(e, "user 1000 cannot write to /srv", "run", "--name", e.name("user"), "--user", "1000", e.image("minio"), "server", "/srv")
	expectMinIORefusal(e, "is a link", "exec", s.container, "sh", "-c", "ln -s /opt /mnt/.ringbin && minio server /mnt")
	expectMinIORefusal(e, "http is not available", "exec", s.container, "sh", "-c", `echo 'http = ":1"' >/tmp/c && RINGBIN_CONFIG=/tmp/c minio server /srv`)

	for request, want := range map[string]int{"GET /site/a": 200, "GET /logs/a": 403, "PUT /site/b": 403, "OPTIONS /logs/a": 204} {
		method, path, _ := strings.Cut(request, " ")
		if status, origin := s.anonymous(method, path); status != want || origin != "*" {
			t.Errorf("%s: status %d for the origin %q, want %d for all", request, status, origin, want)
		}
	}

	s.sh("mc mb --with-lock local/held; mc cp --legal-hold on /etc/passwd local/held/a; mc legalhold clear local/held/a; mc rm --versions --force local/held/a")

	s.sh("mkdir /data/late")
	wait.For(t, 10*time.Second, "the new folder is a bucket", func() bool {
		exists, _ := e.s3(s.address, minioUser, minioPassword).BucketExists(t.Context(), "late")
		return exists
	})
}

func TestMinIOCredentialsChange(t *testing.T) {
	e := newEngine(t)
	restart := func(options string) minioServer {
		return startAsMinIO(e, "-v "+e.name("data")+":/data "+options, "server /data")
	}

	s := restart("")
	s.expectRead("minioadmin", "minioadmin", "NoSuchBucket")
	s.expectLog("default credentials")
	s.sh("ringbin settings set cors_origins=")

	s = restart(minioRoot + "-e MINIO_DEFAULT_BUCKETS=logs")
	s.expectRead("minioadmin", "minioadmin", "InvalidAccessKeyId")
	s.upload("logs")
	if _, origin := s.anonymous(http.MethodOptions, "/logs/a"); origin != "" {
		t.Errorf("the restart has allowed the origin %q again", origin)
	}

	s = restart("-e MINIO_ROOT_USER=" + minioUser + " -e MINIO_ROOT_PASSWORD=second-password")
	s.expectRead(minioUser, minioPassword, "SignatureDoesNotMatch")
	s.expectRead(minioUser, "second-password", "")

	s = restart("")
	s.expectRead("minioadmin", "minioadmin", "InvalidAccessKeyId")
	s.expectRead(minioUser, "second-password", "")
}

// TestAuditLogOutlivesContainer uses the paths that the audit log's guide recommends.
func TestAuditLogOutlivesContainer(t *testing.T) {
	e := newEngine(t)
	options := minioRoot + "-v " + e.name("data") + ":/data -e MINIO_DEFAULT_BUCKETS=logs -e RINGBIN_AUDIT_LOG=/data/.ringbin/audit.log"
	s := startAsMinIO(e, options, "server /data")
	s.upload("logs")
	e.docker("stop", "-t", "40", s.container)
	startAsMinIO(e, options, "server /data").sh("grep PutObject /data/.ringbin/audit.log")

	server := e.start("main", "-v", e.name("main-data")+":/data", "-e", "RINGBIN_AUDIT_LOG=/data/audit.log", "-p", "127.0.0.1::8080", e.image(""), "--plain-http")
	e.awaitPrivate(server)
	e.awaitOutput("POST", "exec", server, "cat", "/data/audit.log")
}

// TestImportFromMinIOWithCompose follows the migration guide. MINIO can name MinIO's program.
func TestImportFromMinIOWithCompose(t *testing.T) {
	program, err := exec.LookPath(cmp.Or(os.Getenv("MINIO"), "minio"))
	if err != nil {
		t.Skip("MinIO is not installed")
	}
	e := newEngine(t)
	dir, original := e.dir(), "localhost/"+e.name("original")
	file, commands := importInGuide(t)
	file = strings.NewReplacer(
		"image: ringbin-minio", "image: "+e.image("minio"), "image: minio/minio", "image: "+original,
		"9000:9000", "127.0.0.1::9000", "9001:9001", "127.0.0.1::9001",
	).Replace(file)

	dockerfile := "FROM " + e.image("minio") + "\nCOPY minio /usr/local/bin/\nENV MINIO_UPDATE=off\nHEALTHCHECK NONE\n"
	err = errors.Join(
		exec.Command("cp", program, filepath.Join(dir, "minio")).Run(),
		os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(dockerfile), 0o600),
		os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(file), 0o600),
		os.WriteFile(filepath.Join(dir, ".env"), []byte(strings.ReplaceAll(minioRoot, " -e ", "\n")), 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
	e.docker("build", "--tag", original, dir)

	p := e.compose(filepath.Join(dir, "compose.yaml"))
	p.run("run", "--detach", "--name", e.name("before"), "-p", "127.0.0.1::9000", "old")
	before := awaitMinIO(e, e.name("before"))
	before.sh("mc ready local; mc alias set local http://localhost:9000 $MINIO_ROOT_USER $MINIO_ROOT_PASSWORD; mc mb --with-versioning local/logs")
	before.sh("mc admin user add local gallery gallery-password; mc admin policy attach local readwrite --user gallery")
	before.upload("logs")
	e.docker("stop", before.container)

	expectMinIOVolumeRefused(e, before.container)

	inProject := "cd " + dir + "; export COMPOSE_PROJECT_NAME=" + e.name("project") + "\n"
	report := e.sh(inProject + commands)
	if !strings.Contains(report, "EQUAL") || strings.Contains(report, "Last-Modified") {
		t.Errorf("want verified copies with their original times, got:\n%s", report)
	}

	p.run("stop", "old")
	after := awaitMinIO(e, p.container("minio"))
	after.expectRead(minioUser, minioPassword, "")
	after.expectRead("gallery", "gallery-password", "")

	rotate := regexp.MustCompile(`docker compose .* key rotate .*`).FindString(e.sourceText("docs/operate/security.md"))
	id, secret, _ := strings.Cut(e.sh(inProject+rotate), " ")
	after.expectRead(id, secret, "")
	after.expectRead("gallery", "gallery-password", "SignatureDoesNotMatch")
}

// importInGuide returns the Compose file of the migration guide, and the commands after it.
func importInGuide(t *testing.T) (file, commands string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(sourceRoot, "docs/use/migration.md"))
	if err != nil {
		t.Fatal(err)
	}

	_, rest, _ := strings.Cut(string(page), "```yaml\n")
	file, rest, _ = strings.Cut(rest, "```")
	section, _, _ := strings.Cut(rest, "\n## ")
	return file, strings.Join(indentedBlock.FindAllString(section, -1), "")
}

// expectMinIOVolumeRefused starts both images on the volume of a stopped MinIO.
func expectMinIOVolumeRefused(e *engine, container string) {
	e.t.Helper()
	run := []string{"run", "--rm", "--name", e.name("refused"), "--volumes-from", container}
	list := slices.Concat(run, []string{e.image("minio"), "find", "/data", "-printf", `%p %U:%G %m %s %C@\n`})
	before := e.docker(list...)

	for _, start := range [][]string{{e.image("minio"), "server", "/data"}, {e.image("minio")}, {e.image("")}, {"--user", "0", e.image(""), "--plain-http"}} {
		expectMinIORefusal(e, "ringbin bucket import", slices.Concat(run, start)...)
	}
	if after := e.docker(list...); after != before {
		e.t.Errorf("MinIO's volume has changed from\n%s\nto\n%s", before, after)
	}
}
