//go:build !quick

package testcluster_test

import (
	"bytes"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestSimAccountDeletionOutlivesTheLeader kills the leader between two steps of a deletion. The next leader finishes it,
// and the nodes erase the account's content, except what another account has too.
func TestSimAccountDeletionOutlivesTheLeader(t *testing.T) {
	testenv.Long(t)
	const objects = 600
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		c.SetGrace(time.Second)
		deleted, other := newBucketKey(t, c), newBucketKey(t, c)
		fill := func(k bucketKey, bucket string, n int) {
			t.Helper()
			s := k.client(t, c, c.WaitLeader(), "")
			var g errgroup.Group
			g.SetLimit(16)
			err := s.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{})
			for i := 0; i < n && err == nil; i++ {
				g.Go(func() error {
					_, err := s.PutObject(t.Context(), bucket, fmt.Sprint(i), bytes.NewReader(content(uint64(i), 100)), 100, "", "", minio.PutObjectOptions{})
					return err
				})
			}
			if failed := g.Wait(); err != nil || failed != nil {
				t.Fatal(err, failed)
			}
		}
		fill(deleted, "photos", objects)
		fill(other, "shared", 1)

		leader := c.WaitLeader()
		survivor, path := c.Operator((leader+1)%3), "/api/admin/accounts/"+deleted.Account
		var a struct {
			Contents struct{ Objects int }
			Deletion struct{ State string }
		}
		call(t, survivor, http.MethodDelete, path, "", nil)
		c.ForgetAccount(deleted.APIKey)
		c.Sim().SlowDisk(leader, 50*time.Millisecond) // so that the steps take time
		c.WaitFor("the removal to begin", func() bool {
			call(t, c.Operator(leader), http.MethodGet, path, "", &a)
			return a.Contents.Objects < objects
		})
		c.Kill(leader)
		if a.Contents.Objects == 0 {
			t.Fatal("the removal finished before the leader was killed")
		}
		c.Sim().SlowDisk(leader, 0)
		c.WaitFor("the deletion to finish", func() bool {
			r, err := survivor.Do(http.MethodGet, path, nil, nil)
			return err == nil && r.Status == http.StatusOK && r.JSON(&a) == nil && a.Deletion.State == "finished"
		})
		c.Restart(leader)
		c.WaitReady()
		fill(other, "photos", 0)
		c.WaitCollected(storage.SumCID(content(0, 100)))
	})
}
