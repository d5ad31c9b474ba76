//go:build !quick

package release_test

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestFixtureBackupsAsSources gets an account and a bucket back from the backup of each release.
func TestFixtureBackupsAsSources(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	bin, r := processes.Build(t), data.NewFixture(t, func(*node.Config) {})
	operator := []string{"--url=http://" + r.Node.Addresses().HTTP, "--admin-token=" + r.Node.AdminToken()}
	account := strings.TrimSpace(run(t, bin, append([]string{"account", "create", "--email=past@example.com"}, operator...)...))
	key := strings.TrimSpace(run(t, bin, append([]string{"key", "create", "--name=past", "--account=" + account}, operator...)...))
	for _, f := range loadFixtures(t, "testdata/*/bolt.json") {
		release := filepath.Base(filepath.Dir(f.path))
		copies := func(kind string, args ...string) {
			args = append(args, "--from-backup="+extractArchive(t, f.archive("backup")), "--at="+f.Time.Add(time.Hour).Format(time.RFC3339))
			out, _ := exec.CommandContext(t.Context(), bin, args...).CombinedOutput() // the fixtures have takedowns and other items that are left out
			if !regexp.MustCompile(`(?m)^`+kind+` +[1-9]`).Match(out) || bytes.Contains(out, []byte("in the backup")) {
				t.Errorf("%s: %s", release, out)
			}
		}
		copies("bin", "account", "export", t.TempDir(), "--account=ann@example.com")
		if release != "0239ac2" { // it has no S3
			copies("object", append([]string{
				"bucket", "import", "photos", "--as=photos-" + release, "--key=" + key, "--cluster-secret-file=" + tempFile(t, f.Secret), "--version-ids-dir=" + t.TempDir(),
			}, operator...)...)
		}
	}
}
