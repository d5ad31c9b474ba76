package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/node"
)

// setEncryption sends a value of s3.encryption to the first node, and checks the response.
func (c *codedRig) setEncryption(to string, status int, parts ...string) {
	c.t.Helper()
	a, err := c.Operator(0).Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(fmt.Sprintf(`{"s3":{"encryption":%q}}`, to)))
	if err != nil || a.Status != status {
		c.t.Fatalf("s3.encryption=%s: %v, %d %s", to, err, a.Status, a.Body)
	}
	for _, want := range parts {
		if !strings.Contains(string(a.Body), want) {
			c.t.Errorf("the response to s3.encryption=%s lacks %q: %s", to, want, a.Body)
		}
	}
}

// TestEncryptionNeedsSecretApartFromData asks node 0, while the secret of node 1 is in several places.
func TestEncryptionNeedsSecretApartFromData(t *testing.T) {
	c, drives := startCodedOnDisk(t, 0)
	secret, elsewhere := c.Config(1).Secret, t.TempDir()
	generated, onDrive, moved := filepath.Join(c.DataDir(1), "cluster.secret"), filepath.Join(drives[1], "secret"), filepath.Join(elsewhere, "secret")
	if err := errors.Join(
		os.WriteFile(generated, secret, 0o600), os.WriteFile(onDrive, secret, 0o600), os.WriteFile(moved, secret, 0o600),
		os.Symlink(generated, filepath.Join(elsewhere, "file")), os.Symlink(c.DataDir(1), filepath.Join(elsewhere, "dir")),
	); err != nil {
		t.Fatal(err)
	}
	readFrom := func(file string) {
		c.restartWith(1, func(cfg *node.Config) { cfg.Secret, cfg.SecretFile = nil, file })
	}
	const refusal = "n1 reads it from the data directory"
	form := url.Values{"do": {"review"}, "set.s3.encryption": {"always"}}
	for _, file := range []string{generated, filepath.Join(elsewhere, "file"), filepath.Join(elsewhere, "dir", "cluster.secret"), onDrive} {
		readFrom(file)
		c.setEncryption("always", http.StatusConflict, refusal, "--cluster-secret-file")
	}
	if err := os.Remove(onDrive); err != nil { // the node now has it only in memory
		t.Fatal(err)
	}
	c.mustShow("/admin/settings", form, refusal)

	readFrom(moved)
	c.mustShow("/admin/settings", form, "The cluster secret is now the key to the encrypted objects", "The data directory of n1 still has a copy")
	c.setEncryption("always", http.StatusOK, `"encryption":"always"`)
}
