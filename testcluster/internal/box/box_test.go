package box

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func startIfSelected(t *testing.T, options Options) *Box {
	t.Helper()
	if os.Getenv("RINGBIN_CONTAINERS") == "" {
		t.Skip("make try-containers runs this test")
	}
	return Start(t, options)
}

func TestBoxIsSeparate(t *testing.T) {
	first, second := startIfSelected(t, Options{}), startIfSelected(t, Options{})
	first.Sh(t, "touch /etc/first")
	second.Sh(t, "test ! -e /etc/first")

	if routes := first.Sh(t, "ip route"); routes != "" {
		t.Errorf("the box has the routes %s", routes)
	}
	for _, path := range []string{"/sys/kernel", "/proc/sys/kernel", "/proc/sys/vm"} {
		if options := first.Sh(t, "findmnt -n -o OPTIONS --target "+path); !strings.HasPrefix(options, "ro,") {
			t.Errorf("%s is mounted with %s", path, options)
		}
	}
}

func TestCloseLeavesOnlyMountedFiles(t *testing.T) {
	shared := t.TempDir()
	b := startIfSelected(t, Options{Mounts: []Mount{{From: shared, To: "/shared"}}})
	b.Sh(t, "touch /shared/kept; setsid sleep infinity >/dev/null 2>&1 &")

	cgroups, err := os.ReadFile(filepath.Join(b.dir, "cgroups"))
	if err != nil {
		t.Fatal(err)
	}
	traces := []string{b.dir, b.network()}
	for line := range strings.Lines(string(cgroups)) {
		traces = append(traces, strings.Fields(line)[1])
	}

	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	for _, path := range traces {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s remains: %v", path, err)
		}
	}
	if _, err := os.Stat(filepath.Join(shared, "kept")); err != nil {
		t.Error(err)
	}
}
