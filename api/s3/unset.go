package s3

import "net/http"

// deletable lists the bucket configurations for which DELETE succeeds even if this server does not support them.
// Provisioning tools delete them without checking first, and Amazon S3 returns no error if they are not set.
var deletable = []string{"cors", "encryption", "policy", "publicAccessBlock", "replication", "tagging", "website"}

func (c *call) deleteUnsupportedConfig() error {
	if err := c.requireExists(); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusNoContent)
}
