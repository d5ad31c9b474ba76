package main

import (
	"net/http"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
)

func bucketCommand() *cobra.Command {
	return groupCommand("bucket", "Buckets of S3", bucketListCommand())
}

// bucketListCommand returns the command that lists buckets with their sizes. All other bucket operations
// are left to S3 clients.
func bucketListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the account's buckets and the size of their current and old versions", Args: cobra.NoArgs}
	o := addClientFlags(cmd)
	o.setRunWithClient(o.accountClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		type bucket struct {
			Name       string    `json:"name"`
			Created    time.Time `json:"created"`
			Versioning string    `json:"versioning"`
			Objects    int64     `json:"objects"`
			Bytes      int64     `json:"bytes"`
			OldBytes   int64     `json:"old_bytes"`
		}
		var r struct {
			Buckets []bucket `json:"buckets"`
		}
		if err := c.Call(cmd.Context(), http.MethodGet, "/api/buckets", nil, &r); err != nil {
			return err
		}
		return printList(cmd, r.Buckets, "NAME\tOBJECTS\tSIZE\tOLD VERSIONS\tVERSIONING", func(b bucket) []any {
			return []any{b.Name, b.Objects, humanize.IBytes(uint64(b.Bytes)), humanize.IBytes(uint64(b.OldBytes)), b.Versioning}
		})
	})
	return cmd
}
