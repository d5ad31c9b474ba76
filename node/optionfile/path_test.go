package optionfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPathFault(t *testing.T) {
	t.Parallel()
	literal := filepath.Join(t.TempDir(), "$OLD")
	if err := os.Mkdir(literal, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"", "-", "data", "/var/lib/ringbin", "./~/data", "a~b", "it's", "50%", "a%20b%20c", "/srv/share$/x", literal, literal + "/new"} {
		if want := InvalidPathReason(path); want != "" {
			t.Errorf("%q must be %s", path, want)
		}
	}
	for _, path := range []string{"~", "~/data", "~ann/data", "$HOME/x", "${HOME}/x", "/home/$USER/x", "/srv/n-$(hostname)", `%APPDATA%\x`, `"/srv/x"`, "'x'", " /srv/x", "/srv/x\r"} {
		if InvalidPathReason(path) == "" {
			t.Errorf("%q is accepted", path)
		}
	}
}
