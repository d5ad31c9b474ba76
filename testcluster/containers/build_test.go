package containers

import (
	"crypto/x509"
	"errors"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// TestBuildStageHasAllSources guards .dockerignore, because the stand-in for Go's image compiles nothing.
func TestBuildStageHasAllSources(t *testing.T) {
	t.Parallel()
	e := newEngine(t)

	var format strings.Builder
	for _, kind := range []string{"Go", "Cgo", "C", "H", "S", "Embed"} {
		format.WriteString("{{range ." + kind + "Files}}{{$.ImportPath}}/{{.}}\n{{end}}")
	}
	listed := e.output(exec.Command("go", "list", "-C", sourceRoot, "-deps", "-f", format.String(), "./cmd/ringbin"))

	needed := []string{
		"Makefile", "api/site/highlight/NOTICE", "cmd/ringbin/package/build.sh", "cmd/ringbin/package/glibc/COPYING.LIB",
		"cmd/ringbin/package/licenses.sh", "cmd/ringbin/package/tags.sh",
	}
	for file := range strings.SplitSeq(listed, "\n") {
		if own, ok := strings.CutPrefix(file, "ringbin/"); ok {
			needed = append(needed, own)
		}
	}
	if !slices.Contains(needed, "cmd/ringbin/main.go") {
		t.Fatalf("go list has found only %q", needed)
	}

	present := strings.Split(e.docker("run", "--rm", e.image("build"), "find", "-printf", `%P\n`), "\n")
	for _, file := range needed {
		if !slices.Contains(present, file) {
			t.Errorf("the stage build lacks %s", file)
		}
	}
}

// TestImagesHaveCACertificates matters because the program has no root certificates of its own.
func TestImagesHaveCACertificates(t *testing.T) {
	t.Parallel()
	e := newEngine(t)
	for _, target := range []string{"", "minio"} {
		bundle := e.docker("run", "--rm", "--entrypoint", "cat", e.image(target), "/etc/ssl/certs/ca-certificates.crt")
		if !x509.NewCertPool().AppendCertsFromPEM([]byte(bundle)) {
			t.Errorf("the target %q has no CA certificates", target)
		}
	}
}

func TestImagesHaveLicenses(t *testing.T) {
	t.Parallel()
	e := newEngine(t)
	for _, target := range []string{"", "minio"} {
		for file, want := range map[string]string{
			"ringbin/LICENSE":                  "Apache License",
			"ringbin/THIRD-PARTY-LICENSES.txt": "Source: https://pkg.go.dev/github.com/hashicorp/raft@",
			"doc/ca-certificates/copyright":    "Mozilla Public License",
		} {
			text := e.docker("run", "--rm", "--entrypoint", "cat", e.image(target), "/usr/share/"+file)
			if !strings.Contains(text, want) {
				t.Errorf("%s in the target %q lacks %q", file, target, want)
			}
		}
	}
}

// TestImageArchives runs the part of make dist that writes the images, and starts a server from each archive.
func TestImageArchives(t *testing.T) {
	t.Parallel()
	e := newEngine(t)
	dir, version := e.dir(), e.name("1.0+dirty")

	const save = `cd "$0" && IMAGE_BUILDER=docker sh cmd/ringbin/package/images.sh "$@"`
	e.output(e.command("env", "-u", "BUILDAH_FORMAT", "sh", "-c", save, sourceRoot, dir, version, "amd64 arm64"))

	for suffix, command := range map[string][]string{"": {"--plain-http"}, "-minio": {"server", "/data"}} {
		image := "docker.io/library/ringbin:" + e.name("1.0-dirty") + suffix
		e.docker("rmi", "--no-prune", image)
		e.docker("load", "--input", filepath.Join(dir, "ringbin"+suffix+"_"+version+"_linux_"+runtime.GOARCH+".image.tar.gz"))

		e.awaitHealthy(e.start("loaded"+suffix, append([]string{image}, command...)...))
	}
}

// TestDistWithoutBuilder runs images.sh with a PATH that has no engine.
func TestDistWithoutBuilder(t *testing.T) {
	t.Parallel()
	const script = `ln -s "$(command -v mktemp)" "$(command -v rm)" "$0"
		exec env -i PATH="$0" $1 /bin/sh cmd/ringbin/package/images.sh "$0" 1.0 amd64`

	for _, c := range []struct {
		variable, want string
		fails          bool
	}{
		{"", "No container images: neither", false},
		{"IMAGE_BUILDER=podman", "make dist IMAGES=", true},
		{"IMAGE_BUILDER=podman IMAGES=", "", false},
	} {
		cmd := exec.Command("sh", "-ec", script, t.TempDir(), c.variable)
		cmd.Dir = sourceRoot

		out, err := allOutput(cmd)
		if (err != nil) != c.fails || !strings.Contains(out, c.want) {
			t.Errorf("with %q: %q and the error %v, want %q", c.variable, out, err, c.want)
		}
	}
}

func TestChooseEngine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ setting, working, probed, want string }{
		{"", "docker", "", "skip"},
		{"auto", "docker podman box", "docker", "docker"},
		{"auto", "podman box", "docker podman", "podman"},
		{"auto", "box", "docker podman box", "box"},
		{"auto", "", "docker podman box", "skip"},
		{"box", "docker box", "box", "box"},
		{"box", "docker", "box", "fail"},
		{"1", "docker", "", "fail"},
	} {
		var probed []string
		got, err := chooseEngine(c.setting, func(kind string) string {
			probed = append(probed, kind)
			if strings.Contains(c.working, kind) {
				return ""
			}
			return kind + " is missing"
		})

		if errors.Is(err, errNoEngine) {
			got = "skip"
		} else if err != nil {
			got = "fail"
		}
		if got != c.want || strings.Join(probed, " ") != c.probed {
			t.Errorf("%+v: got %s after probing %q", c, got, probed)
		}
	}
}
