package s3

import "net/http"

// deletable lists the configurations that S3 deletes without an error if they are not set. Provisioning tools
// delete them without checking first. So DELETE also succeeds for configurations that this server does not
// support.
var deletable = []string{"cors", "encryption", "ownershipControls", "policy", "publicAccessBlock", "replication", "tagging", "website"}

func (c *call) deleteUnset() error {
	if err := c.exists(); err != nil {
		return err
	}
	return c.ok(http.StatusNoContent)
}
