package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"ringbin/cmd/ringbin/internal/cli"
)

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

// TestPackagesNeedCACertificates matters because the program has no root certificates of its own.
func TestPackagesNeedCACertificates(t *testing.T) {
	t.Parallel()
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

func TestComposeLetsNodesStop(t *testing.T) {
	t.Parallel()
	var file struct {
		Services map[string]struct {
			Grace string `yaml:"stop_grace_period"`
		}
	}
	if err := yaml.Unmarshal(readSource(t, "compose.yaml"), &file); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"n1", "n2", "n3"} {
		text := file.Services[name].Grace
		if grace, err := time.ParseDuration(text); err != nil || grace <= cli.CloseWithin {
			t.Errorf("%s has %q to stop, and a node may take %s", name, text, cli.CloseWithin)
		}
	}
}
