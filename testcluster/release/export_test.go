//go:build !quick

package release_test

import (
	"maps"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// encryptedText is the content of a fixture's encrypted paste.
const encryptedText = "only the whole link opens this paste\n"

// pasteEncrypted creates an encrypted paste with the released program, and keeps the two parts of its link.
func (f *fixture) pasteEncrypted(t *testing.T, p *processes.Cluster) {
	t.Helper()
	link := run(t, releasedBin, "paste", tempFile(t, encryptedText), "--encrypt", "--name", "plan.txt", "--expires", "never",
		"--url", "http://"+p.Addr(0), "--paste-key-file", tempFile(t, f.Vars["FAYPASTEKEY"]))
	f.Vars["ENCRYPTED"], f.Vars["ENCRYPTEDKEY"], _ = strings.Cut(path.Base(strings.TrimSpace(link)), "#")
}

// export keeps an export of Fay's account. An import skips items that have expired by the real clock, so that account
// has none that expire within decades.
func (f *fixture) export(t *testing.T, p *processes.Cluster) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "export")
	run(t, releasedBin, "account", "export", dir, "--url", "http://"+p.Addr(0), "--key-file", tempFile(t, f.Vars["FAYKEY"]))
	writeArchive(t, dir, f.archive("export"))
}

// checkImport imports the fixture's export into the empty node at addr, and decrypts the encrypted paste from there.
func (f *fixture) checkImport(t *testing.T, bin string, r *dialogue.Fixture, addr string) {
	t.Helper()
	url, vars := "http://"+addr, maps.Clone(f.Vars)
	data.RunFile(t, r, f.script("import"), vars)
	run(t, bin, "account", "import", extractArchive(t, f.archive("export")),
		"--url", url, "--key-file", tempFile(t, vars["NEWKEY"]), "--admin-token-file", tempFile(t, vars["OPERATOR"]))
	data.RunFile(t, r, f.script("imported"), vars)
	if got := run(t, bin, "get", url+"/"+vars["ENCRYPTED"]+"#"+vars["ENCRYPTEDKEY"], "--url", url); got != encryptedText {
		t.Errorf("the encrypted paste reads %q, want %q", got, encryptedText)
	}
}

// TestFixtureExports checks that this version imports the exports of releases and decrypts their encrypted pastes.
func TestFixtureExports(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	bin := processes.Build(t)
	for name, f := range fixtures(t) {
		if f.Vars["ENCRYPTED"] == "" { // the release has neither exports nor encrypted pastes
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := data.NewFixture(t, func(c *node.Config) { c.S3Domain = s3Domain })
			f.checkImport(t, bin, r, r.Node.Addresses().HTTP)
		})
	}
}
