//go:build !quick

package release_test

import (
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node/health"
	"ringbin/testcluster/processes"
)

// newSecondSecret returns the secret that follows a cluster's first in a rotation.
func newSecondSecret() string { return "2:" + strings.TrimPrefix(cluster.NewSecret(), "1:") + "\n" }

// bothSecrets returns the secret file of the last step of a rotation, after which the old secret is removed.
func (f *fixture) bothSecrets() string { return f.Secret + f.OldSecret }

// rotateSecret starts the stopped nodes with a new secret before the old one, and waits until they no longer need the
// old one. It stays in their file, because the test's admin token is derived from it.
func (f *fixture) rotateSecret(t *testing.T, p *processes.Cluster) {
	t.Helper()
	f.Secret, f.OldSecret = newSecondSecret(), f.Secret
	for i := range p.Len() {
		p.SetFlags(i, "--cluster-secret-file", tempFile(t, f.bothSecrets()))
		p.Start(i)
	}
	p.WaitReady()
	for i := range p.Len() {
		p.WaitFor("the retirement of the old secret", func() bool {
			reasons, err := p.Reasons(i)
			return err == nil && reasons[health.CodeSecretRetired] == 1
		})
	}
}
