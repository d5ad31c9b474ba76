//go:build !quick

package testcluster_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"ringbin/cluster"
	nodehealth "ringbin/node/health"
)

// filesWith returns the files below dir that contain some bytes.
func filesWith(t *testing.T, dir string, wanted []byte) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		if bytes.Contains(text, wanted) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestRetiredSecretOpensNothingOnDisk searches the data directories for the master key as the old secret has sealed it.
func TestRetiredSecretOpensNothingOnDisk(t *testing.T) {
	v, _ := startVault(t)
	old, next := string(v.Config(0).Secret), numberedSecret(2, cluster.NewSecret())
	v.succeed(v.put(0, "first", encrypt.NewSSE(), 1000))
	masters, _ := v.records()
	search := func(allowed func(found []string) bool, secrets ...string) {
		t.Helper()
		running := v.running()
		for _, i := range running {
			v.Stop(i)
		}
		for _, i := range running {
			if found := filesWith(t, v.DataDir(i), masters[0].Sealed); !allowed(found) {
				t.Errorf("node %d has the sealed key in %q", i, found)
			}
			v.Reconfigure(i, setSecrets(secrets))
		}
		for _, i := range running {
			v.Restart(i)
		}
		v.UseSecret(secrets[0])
		v.WaitReady()
	}
	search(func(found []string) bool { return len(found) > 0 }, next, old)
	v.waitAllReport(nodehealth.CodeSecretRetired)
	search(func(found []string) bool { // Pebble keeps its write-ahead logs for reuse until the last restart of the rotation
		return !slices.ContainsFunc(found, func(path string) bool { return filepath.Ext(path) != ".log" })
	}, next)
	search(func(found []string) bool { return len(found) == 0 }, next)
	v.readObjects()
}
