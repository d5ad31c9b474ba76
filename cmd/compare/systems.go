package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringbin/cmd/internal/bench"
)

// Names of the systems.
const (
	ringbin1, ringbin3   = "ringbin-1", "ringbin-3"
	baseline1, baseline3 = "baseline-1", "baseline-3"
	minIO, minIO3        = "minio", "minio-3"
	seaweedFS            = "seaweedfs"
	garage               = "garage"
)

// system is a server that can be measured.
type system struct {
	name, product string
	replicas      int
	program       string
	nodeArgs      []string
	versionArg    string
	// start starts o.Program, and stores in o how to reach it. S3 may not be ready yet.
	start func(ctx context.Context, s *bench.Servers, o *bench.Options) error
}

// allSystems returns the systems in the order of the first run, in which those that are compared are neighbors.
func allSystems(o *options) []system {
	return []system{
		{baseline1, "baseline", 1, o.baseline, nil, "version", bench.StartCluster},
		{ringbin1, "ringbin", 1, o.ringbin, o.nodeArgs, "version", bench.StartCluster},
		{minIO, "MinIO", 1, "minio", nil, "--version", startMinIO},
		{baseline3, "baseline", 3, o.baseline, nil, "version", bench.StartCluster},
		{ringbin3, "ringbin", 3, o.ringbin, o.nodeArgs, "version", bench.StartCluster},
		{minIO3, "MinIO", 3, "minio", nil, "--version", startMinIO},
		{seaweedFS, "SeaweedFS", 3, "weed", nil, "version", startSeaweedFS},
		{garage, "Garage", 3, "garage", nil, "--version", startGarage},
	}
}

func systemNames() []string {
	var names []string
	for _, s := range allSystems(&options{}) {
		names = append(names, s.name)
	}
	return names
}

func systemNamed(name string) system {
	for _, s := range allSystems(&options{}) {
		if s.name == name {
			return s
		}
	}
	return system{name: name, product: name}
}

func (s system) isBaseline() bool { return s.name == baseline1 || s.name == baseline3 }

func (s system) isRingbin() bool { return s.name == ringbin1 || s.name == ringbin3 || s.isBaseline() }

// title returns the heading of the system's column.
func (s system) title() string {
	if s.replicas == 1 {
		return s.product + ", 1 node"
	}
	return fmt.Sprintf("%s, %d nodes", s.product, s.replicas)
}

// selectSystems returns the systems that the options name, or else those that are installed.
func selectSystems(o *options, notes io.Writer) ([]system, error) {
	var selected []system
	for _, s := range allSystems(o) {
		named := slices.Contains(o.systems, s.name)
		if !named && (o.systems != nil || s.program == "") {
			continue
		}

		_, err := exec.LookPath(s.program)
		switch {
		case s.program == "":
			return nil, fmt.Errorf("-systems: %s requires -baseline", s.name)
		case err != nil && (named || s.isRingbin()):
			return nil, fmt.Errorf("%s: %w", s.name, err)
		case err != nil:
			_, _ = fmt.Fprintf(notes, "Skipping %s: %s is not on PATH.\n", s.product, s.program)
		case !s.isRingbin() && !hasOnlyLoopback():
			return nil, fmt.Errorf("%s runs only in a network namespace without other interfaces than loopback; use make compare", s.product)
		default:
			selected = append(selected, s)
		}
	}
	return selected, nil
}

// copyPrograms makes the builds of ringbin run from copies in dir. Linux maps a program in pages of 2 MiB or of 4 KiB,
// depending on how its file was written and last read, which changes its resident memory.
func copyPrograms(systems []system, dir string) error {
	for i, s := range systems {
		if !s.isRingbin() {
			continue
		}
		systems[i].program = filepath.Join(dir, s.name)
		if err := copyProgram(s.program, systems[i].program); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

func copyProgram(name, to string) error {
	from, err := exec.LookPath(name)
	if err != nil {
		return err
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o700)
}

func hasOnlyLoopback() bool {
	all, err := net.Interfaces()
	if err != nil {
		return false
	}

	isOtherAndUp := func(i net.Interface) bool { return i.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp }
	return !slices.ContainsFunc(all, isOtherAndUp)
}

// versionPattern matches 1.2.0, MinIO's RELEASE.DATE, and Garage's git:COMMIT.
var versionPattern = regexp.MustCompile(`RELEASE\.\S+|git:[0-9a-f]+\b|\d+(\.\d+)+`)

// version returns the version that a program prints, or its whole first line.
func version(ctx context.Context, program, arg string) (string, error) {
	out, err := command(ctx, bench.Environment(os.TempDir()), "", program, arg)
	line, _, _ := strings.Cut(out, "\n")
	line, _, _ = strings.Cut(line, " go1.") // the version of Go is not that of the program
	if v := versionPattern.FindString(line); v != "" {
		return v, err
	}
	return line, err
}

// command runs a command line with the given environment and input, and returns its output.
func command(ctx context.Context, env []string, input string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = env
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		if text := strings.TrimSpace(stderr.String()); text != "" {
			err = fmt.Errorf("%w: %s", err, text)
		}
		return "", errors.Join(fmt.Errorf("%s %s: %w", args[0], args[1], err), ctx.Err())
	}
	return strings.TrimSpace(string(out)), nil
}
