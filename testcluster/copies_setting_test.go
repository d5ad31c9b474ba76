//go:build !quick

package testcluster_test

import (
	"net/url"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster"
)

func TestSimSettingsPageWarnsOfFewerReplicas(t *testing.T) {
	withCoded(t, 3, storage.Replicated, testcluster.Options{}, func(c *codedRig) {
		form := url.Values{"do": {"review"}, "set.copies": {"1"}}
		c.mustShow("/admin/settings", form, "gets 1 instead of 3 replicas", "The loss of any one disk then loses content")
	})
}
