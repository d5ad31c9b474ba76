// Package containers tests the shipped Dockerfile, compose.yaml and chart in real containers.
//
// RINGBIN_CONTAINERS selects the engine. Without it, the tests are skipped.
//
//	docker, podman  that program, which pulls the base images and compiles ringbin
//	box             Podman in a box, with stand-ins for the base images and a program that the host has compiled
//	auto            the first of these that works; if none does, the tests are skipped
//
// For a box, RINGBIN_BINARY and RINGBIN_RELEASE_BIN can name programs of this tree and of the newest release.
package containers

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/testcluster/internal/box"
)

// The releases from which the tests upgrade.
const (
	releasedCommit = "f1a9cef9" // the last one
	refusedCommit  = "0b7e62e4" // this version refuses to start beside it
)

var sourceRoot = box.SourceRoot

var errNoEngine = errors.New("no container engine")

// engineHost is the machine with the engine. All tests of a process share it, and the images that it has built.
type engineHost struct {
	box *box.Box // nil if the engine is this machine's
	id  string   // begins every name that this process gives out
	tmp string   // has the same path for the tests and for the engine
	env []string // for all commands

	mu     sync.Mutex
	images []string
}

var (
	sharedHost     engineHost
	openSharedHost = sync.OnceValue(sharedHost.open)
)

func TestMain(m *testing.M) {
	status := m.Run()
	if err := sharedHost.close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		status = 1
	}
	os.Exit(status)
}

// chooseEngine returns the engine for a value of RINGBIN_CONTAINERS. It probes no engine but the one that is named.
func chooseEngine(setting string, lacks func(string) string) (string, error) {
	candidates := []string{"docker", "podman", "box"}
	switch {
	case setting == "":
		return "", fmt.Errorf("%w is selected: run make try-containers", errNoEngine)
	case slices.Contains(candidates, setting):
		if reason := lacks(setting); reason != "" {
			return "", fmt.Errorf("RINGBIN_CONTAINERS is %s, but %s", setting, reason)
		}
		return setting, nil
	case setting != "auto":
		return "", fmt.Errorf("RINGBIN_CONTAINERS is %q: use auto, docker, podman or box", setting)
	}

	var reasons []string
	for _, candidate := range candidates {
		reason := lacks(candidate)
		if reason == "" {
			return candidate, nil
		}
		reasons = append(reasons, reason)
	}
	return "", fmt.Errorf("%w: %s", errNoEngine, strings.Join(reasons, "; "))
}

func engineLacks(kind string) string {
	if kind == "box" {
		return box.Lacks("podman")
	}
	if _, err := exec.LookPath(kind); err != nil {
		return kind + " is not installed"
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, probe := range []string{"info", "compose ls"} {
		if exec.CommandContext(ctx, kind, strings.Fields(probe)...).Run() != nil {
			return fmt.Sprintf("%q fails", kind+" "+probe)
		}
	}
	return ""
}

func (h *engineHost) open() error {
	kind, err := chooseEngine(os.Getenv("RINGBIN_CONTAINERS"), engineLacks)
	if err != nil {
		return err
	}

	h.id = "rbtest-" + strings.ToLower(rand.Text()[:6])
	h.env = []string{"BUILDAH_FORMAT=docker"} // Podman's default format has no health checks
	h.tmp, err = os.MkdirTemp("", "ringbin-containers-")
	if err != nil {
		return err
	}

	if kind == "box" {
		return h.startBox()
	}
	return h.useInstalled(kind)
}

// useInstalled makes an engine of this machine available as "docker", which is what the manual's commands call.
func (h *engineHost) useInstalled(kind string) error {
	program, err := exec.LookPath(kind)
	if err != nil {
		return err
	}

	h.env = append(h.env, "PATH="+h.tmp+string(os.PathListSeparator)+os.Getenv("PATH"))
	return os.Symlink(program, filepath.Join(h.tmp, "docker"))
}

func (h *engineHost) startBox() error {
	program, err := h.provideProgram("RINGBIN_BINARY", `sh cmd/ringbin/package/build.sh "$1"`)
	if err != nil {
		return err
	}
	licenses := filepath.Join(h.tmp, "licenses")
	generate := exec.Command("sh", "cmd/ringbin/package/licenses.sh", licenses)
	generate.Dir = sourceRoot
	if _, err := box.Output(generate); err != nil {
		return fmt.Errorf("%s: %w", generate, err)
	}

	cache, err := box.Cache()
	if err != nil {
		return err
	}

	h.box, err = box.New(box.Options{Name: "engine", Mounts: []box.Mount{
		{From: sourceRoot, ReadOnly: true},
		{From: cache, ReadOnly: true},
		{From: program, To: "/prebuilt", ReadOnly: true},
		{From: licenses, To: "/prebuilt.licenses", ReadOnly: true},
		{From: h.tmp},
	}})
	if err != nil {
		return err
	}

	h.env = append(h.env, "DOCKER_HOST=unix:///run/podman/podman.sock", "PODMAN_IGNORE_CGROUPSV1_WARNING=1")
	setup := filepath.Join(sourceRoot, "testcluster/containers/testdata/engine/podman.sh")
	if _, err := box.Output(h.command("bash", setup, cache, filepath.Join(sourceRoot, "Dockerfile"))); err != nil {
		return fmt.Errorf("starting Podman: %w", err)
	}
	return nil
}

// provideProgram returns a copy of the program that a variable names. If it is empty, a script builds the program as $1.
func (h *engineHost) provideProgram(variable, build string) (string, error) {
	program := filepath.Join(h.tmp, variable)
	cmd := exec.Command("sh", "-c", build, "sh", program)
	if prebuilt := os.Getenv(variable); prebuilt != "" {
		cmd = exec.Command("cp", prebuilt, program)
	}
	cmd.Dir = sourceRoot

	if _, err := box.Output(cmd); err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return program, nil
}

// command returns a command for the engine's machine. Arguments of the form NAME=VALUE can precede the program.
func (h *engineHost) command(program string, args ...string) *exec.Cmd {
	args = slices.Concat(h.env, []string{program}, args)
	if h.box != nil {
		return h.box.Command(args...)
	}

	cmd := exec.Command("env", args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "RINGBIN_") || strings.HasPrefix(variable, "COMPOSE_")
	})
	return cmd
}

func (h *engineHost) close() error {
	var err error
	if h.box != nil {
		err = h.box.Close()
	} else if len(h.images) > 0 {
		_, err = box.Output(h.command("docker", append([]string{"rmi"}, h.images...)...))
	}
	return errors.Join(err, os.RemoveAll(h.tmp))
}
