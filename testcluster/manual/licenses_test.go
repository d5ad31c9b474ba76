package manual

import (
	"debug/buildinfo"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestInstallationHasLicenses compares the installed file with the modules that the program itself lists.
func TestInstallationHasLicenses(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	bin := processes.Build(t)
	info, err := buildinfo.ReadFile(bin)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(packageFiles(t, bin), "usr/share/ringbin/THIRD-PARTY-LICENSES.txt"))
	if err != nil {
		t.Fatal(err)
	}

	wanted := []string{
		"Source: https://go.dev/dl/\n\n--- LICENSE ---\n\nCopyright 2009 The Go Authors", "Mozilla Public License", "--- NOTICE ---",
		"GitHub Linguist", "Public Suffix List",
	}
	for _, module := range info.Deps {
		wanted = append(wanted, "Source: https://pkg.go.dev/"+module.Path+"@"+module.Version+"\n\n--- ")
	}
	for _, want := range wanted {
		if !strings.Contains(string(text), want) {
			t.Errorf("the licenses lack %q", want)
		}
	}
}

// TestLicenseOfCLibrary expects glibc's license exactly if the program includes glibc.
func TestLicenseOfCLibrary(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	if exec.CommandContext(t.Context(), "sh", "-c", `getconf GNU_LIBC_VERSION && test -f "$(gcc -print-file-name=libc.a)"`).Run() != nil {
		t.Skip("no static glibc on this machine")
	}

	for cgo, isLinked := range map[string]bool{"1": true, "0": false} {
		const script = `CGO_ENABLED=$1 sh cmd/ringbin/package/licenses.sh "$2" && cat "$2"`
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", cgo, filepath.Join(t.TempDir(), "licenses"))
		cmd.Dir = root
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}

		for _, text := range []string{"Source: https://ftp.gnu.org/gnu/glibc/glibc-2.", "--- COPYING.LIB ---", "--- LICENSES ---"} {
			if strings.Contains(string(out), text) != isLinked {
				t.Errorf("with CGO_ENABLED=%s, the presence of %q is not %t", cgo, text, isLinked)
			}
		}
	}
}

// TestModuleWithoutLicense generates the file for a small program, before and after its library loses its license.
func TestModuleWithoutLicense(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	dir := filepath.Join(t.TempDir(), "with space")
	for name, text := range map[string]string{
		"go.mod": "module ringbin\ngo 1.26\nrequire (\nexample.com/lib v1.0.0\ngolang.org/x/sys v0.1.0\n)\n" +
			"replace example.com/lib => ./lib\nreplace golang.org/x/sys => ./sys\n",
		"cmd/ringbin/main.go": "package main\nimport (_ \"example.com/lib\"; _ \"golang.org/x/sys\")\n",
		"sys/go.mod":          "module golang.org/x/sys\n",
		"sys/sys.go":          "package sys\n",
		"sys/LICENSE":         "terms of Go",
		"lib/go.mod":          "module example.com/lib\n",
		"lib/license.go":      "package lib\n",
		"lib/COPYING":         "terms of the library",
		"lib/NOTICE":          "notice of the library",
		"lib/part/LICENSE.md": "terms of a part",
		"lib/licenses/BSD":    "terms in a folder",
		"lib/ATTRIB":          "terms of ported code",
		"cmd/ringbin/NOTICE":  "terms of a table",
	} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	script, err := filepath.Abs(filepath.Join(root, "cmd/ringbin/package/licenses.sh"))
	if err != nil {
		t.Fatal(err)
	}
	generate := func() ([]byte, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", `sh "$0" licenses && cat licenses`, script)
		cmd.Dir = dir
		return cmd.CombinedOutput()
	}

	out, err := generate()
	for _, want := range []string{
		"terms of the library", "notice of the library", "terms of a part", "terms in a folder", "terms of ported code", "terms of a table",
	} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("want %q, got %v: %s", want, err, out)
		}
	}

	if err := os.Remove(filepath.Join(dir, "lib/COPYING")); err != nil {
		t.Fatal(err)
	}
	out, err = generate()
	if err == nil || !strings.Contains(string(out), "example.com/lib v1.0.0 has no license file") {
		t.Errorf("want a refusal, got %v: %s", err, out)
	}
}
