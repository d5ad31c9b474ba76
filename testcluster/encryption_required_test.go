//go:build !quick

package testcluster_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/sse"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestSimOutdatedNodeStoresNoPlaintext requires encryption, and immediately uploads through a node that has not applied that.
func TestSimOutdatedNodeStoresNoPlaintext(t *testing.T) {
	testenv.Long(t)
	for name, x := range map[string]struct{ byDefault, cutOff, part bool }{
		"setting, lagging":       {},
		"setting, cut off":       {cutOff: true},
		"setting, cut off, part": {cutOff: true, part: true},
		"default, lagging":       {byDefault: true},
		"default, lagging, part": {byDefault: true, part: true},
		"default, cut off":       {byDefault: true, cutOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulate(t, 1, func(t *testing.T) {
				t.Helper()
				c := testcluster.Start(t, 3, testcluster.Options{})
				must := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				leader, k := c.WaitLeader(), newBucketKey(t, c)
				outdated := (leader + 1) % 3
				first, second := k.client(t, c, leader, ""), k.client(t, c, outdated, "")
				must(first.MakeBucket(t.Context(), "files", minio.MakeBucketOptions{}))
				upload, err := second.NewMultipartUpload(t.Context(), "files", "k", minio.PutObjectOptions{})
				must(err)
				if x.byDefault {
					c.Configure(`{"s3":{"encryption":"requested"}}`)
				}
				must(c.CatchUp(t.Context(), outdated))

				if x.cutOff {
					c.Isolate(outdated)
				} else {
					c.SetLinkFaults(leader, outdated, testcluster.LinkFaults{Delay: 150 * time.Millisecond})
				}
				if x.byDefault {
					must(first.SetBucketEncryption(t.Context(), "files", sse.NewConfigurationSSES3()))
				} else {
					call(t, c.Operator(leader), "PATCH", "/api/admin/settings", `{"s3":{"encryption":"always"}}`, &struct{}{})
				}
				plain := content(1, 3000)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if x.part {
					_, err = second.PutObjectPart(ctx, "files", "k", upload, 1, bytes.NewReader(plain), 3000, minio.PutObjectPartOptions{})
				} else {
					_, err = second.PutObject(ctx, "files", "k", bytes.NewReader(plain), 3000, "", "", minio.PutObjectOptions{})
				}
				if refused := x.cutOff || x.part; refused != (err != nil) {
					t.Errorf("the upload: %v", err)
				}

				c.SetLinkFaults(leader, outdated, testcluster.LinkFaults{})
				c.Heal()
				c.WaitReady()
				for i := range 3 {
					if stored, err := c.Node(i).Service().Operations.StoredBlob(t.Context(), accounts.Caller{Backups: true}, storage.SumCID(plain)); err == nil {
						t.Errorf("node %d reads the plaintext from a disk", i)
						must(stored.Close())
					}
				}
			})
		})
	}
}
