//go:build !quick

package testcluster_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

const teamObjectBytes = 100

func putTeamObject(ctx context.Context, s3 minio.Core, key, content int) error {
	body := fmt.Sprintf("%*d", teamObjectBytes, content)
	_, err := s3.PutObject(ctx, "team", strconv.Itoa(key), strings.NewReader(body), teamObjectBytes, "", "", minio.PutObjectOptions{DisableContentSha256: true})
	return err
}

func rewriteTeamObject(ctx context.Context, s3 minio.Core, key, content int) error {
	if err := putTeamObject(ctx, s3, key, content); err != nil {
		return err
	}
	body, _, _, err := s3.GetObject(ctx, "team", strconv.Itoa(key), minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	got, err := io.ReadAll(body)
	if err == nil && strings.TrimSpace(string(got)) != strconv.Itoa(content) {
		err = fmt.Errorf("object %d is %q, want %d", key, got, content)
	}
	return errors.Join(err, body.Close())
}

// TestTransferOutlivesItsLeader kills the leader halfway through a transfer, while a member who never repeats a request
// overwrites objects on both sides of its position. RINGBIN_OBJECTS sets the size of the bucket.
func TestTransferOutlivesItsLeader(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	n, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_OBJECTS"), "2000"))
	if err != nil {
		t.Fatal(err)
	}
	c := testcluster.Start(t, 3, testcluster.Options{})
	c.Configure(`{"free_quota_bytes":0}`)
	former, heir, member := newBucketKey(t, c), newBucketKey(t, c), newBucketKey(t, c)
	owner := former.client(t, c, c.WaitLeader(), "")
	if err := owner.MakeBucket(t.Context(), "team", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	var clients errgroup.Group
	clients.SetLimit(32)
	for i := range n {
		clients.Go(func() error { return putTeamObject(t.Context(), owner, i, i) })
	}
	if err := clients.Wait(); err != nil {
		t.Fatal(err)
	}
	leader := c.WaitLeader()
	other, rewritten := (leader+1)%3, 0
	call(t, c.Operator(other), http.MethodPatch, "/api/admin/buckets/team/members", `{"write":["`+member.Account+`"]}`, nil)
	s3 := member.client(t, c, other, "")
	working, stop := context.WithCancel(t.Context())
	defer func() { stop(); _ = clients.Wait() }() // after a failure
	clients.Go(func() (err error) {
		for ; err == nil && working.Err() == nil; rewritten++ {
			err = rewriteTeamObject(t.Context(), s3, rewritten*7919%n, n+rewritten)
		}
		return err
	})
	call(t, c.Operator(other), http.MethodPost, "/api/admin/buckets/team/transfer", `{"account":"`+heir.Account+`"}`, nil)
	var b struct {
		Transfer *struct {
			Moved int `json:"moved_versions"`
		}
	}
	awaitMoved := func(versions int) {
		c.WaitFor("the transfer", func() bool {
			b.Transfer = nil
			call(t, c.Operator(other), http.MethodGet, "/api/admin/buckets/team", "", &b)
			return b.Transfer == nil || b.Transfer.Moved >= versions
		})
	}
	awaitMoved(n / 2)
	c.Kill(leader)
	if awaitMoved(0); b.Transfer != nil { // on a busy machine, a small transfer can end first
		t.Logf("killed the leader after %d of %d objects", b.Transfer.Moved, n)
	}
	awaitMoved(2 * n)
	if stop(); clients.Wait() != nil {
		t.Errorf("the member failed: %v", clients.Wait())
	}
	if err := putTeamObject(t.Context(), former.client(t, c, other, ""), 0, 0); minio.ToErrorResponse(err).Code != "AccessDenied" {
		t.Errorf("the former owner got %v", err)
	}
	for account, want := range map[string]int{former.Account: 0, member.Account: 0, heir.Account: n * teamObjectBytes} {
		var a struct {
			Used int `json:"used_bytes"`
		}
		if call(t, c.Operator(other), http.MethodGet, "/api/admin/accounts/"+account, "", &a); a.Used != want {
			t.Errorf("%s uses %d bytes, want %d", account, a.Used, want)
		}
	}
	c.Restart(leader)
	c.Check()
	audit, err := c.Node(leader).Audit(t.Context())
	if err != nil || audit.References != int64(n) {
		t.Fatalf("audit: %+v, %v", audit, err)
	}
	t.Logf("the member wrote and read %d objects meanwhile; the audit of %d references is clean", rewritten, audit.References)
}
