package testcluster_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sync/errgroup"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// bucketKey is an S3 key of an account, with the account's HashBin key.
type bucketKey struct{ Account, ID, Secret, APIKey string }

func newBucketKey(t *testing.T, c *testcluster.Cluster) bucketKey {
	t.Helper()
	k := bucketKey{}
	k.Account, k.APIKey = c.Account(0)
	var made struct{ ID, Key string }
	call(t, c.Operator(0), http.MethodPost, "/api/admin/accounts/"+k.Account+"/apikeys", `{"name":"test","api":"s3"}`, &made)
	k.ID, k.Secret = made.ID, made.Key
	return k
}

// sdkCall is a transport that marks all tries of one call, as Amazon's SDKs do.
type sdkCall struct {
	http.RoundTripper

	id string
}

func (c sdkCall) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Amz-Sdk-Invocation-Id", c.id)
	return c.RoundTripper.RoundTrip(r)
}

// client returns a client of S3 for one node, which does not repeat requests by itself. invocation may
// be "".
func (k bucketKey) client(t *testing.T, c *testcluster.Cluster, node int, invocation string) minio.Core {
	t.Helper()
	transport := c.Transport()
	if invocation != "" {
		transport = sdkCall{transport, invocation}
	}
	s, err := minio.NewCore(c.Addr(node), &minio.Options{
		Creds: credentials.NewStaticV4(k.ID, k.Secret, ""), Region: "ringbin", BucketLookup: minio.BucketLookupPath, Transport: transport, MaxRetries: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	return *s
}

// TestOneConditionalWriteWins kills the leader while clients write an object that must not exist yet,
// through all nodes. Each client repeats its call until it gets an answer. One of them succeeds, and
// the object is its.
func TestOneConditionalWriteWins(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	k := newBucketKey(t, c)
	if err := k.client(t, c, 0, "").MakeBucket(t.Context(), "locks", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	leader := c.WaitLeader()
	const writers = 8
	text := func(i int) []byte { return bytes.Repeat([]byte{byte('a' + i)}, 200) }
	codes := make([]string, writers)
	var group errgroup.Group
	for i := range writers {
		group.Go(func() error {
			o := minio.PutObjectOptions{}
			o.SetMatchETagExcept("*")
			for node, end := i, time.Now().Add(testenv.Scale(time.Minute)); time.Now().Before(end); node++ {
				_, err := k.client(t, c, node%3, "call"+string(rune('a'+i))).Client.PutObject(t.Context(), "locks", "state", bytes.NewReader(text(i)), 200, o)
				response := minio.ToErrorResponse(err)
				if err == nil || response.StatusCode >= http.StatusBadRequest && response.StatusCode < http.StatusInternalServerError {
					codes[i] = response.Code
					return nil
				}
				time.Sleep(wait.PollEvery)
			}
			return errors.New("a writer got no answer")
		})
	}
	c.Kill(leader)
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	winner := -1
	for i, code := range codes {
		switch {
		case code == "" && winner < 0:
			winner = i
		case code != "PreconditionFailed":
			t.Errorf("writer %d got %q, and writer %d succeeded", i, code, winner)
		}
	}
	if winner < 0 {
		t.Fatal("nobody succeeded")
	}
	for i := range 3 {
		if i != leader {
			k.wants(t, c, i, "locks", "state", text(winner))
		}
	}
}

// wants checks the bytes of an object through one node.
func (k bucketKey) wants(t *testing.T, c *testcluster.Cluster, node int, bucket, name string, want []byte) {
	t.Helper()
	o, err := k.client(t, c, node, "").Client.GetObject(t.Context(), bucket, name, minio.GetObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(o)
	if err = errors.Join(err, o.Close()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("node %d has %d bytes of %s, want %d: %v", node, len(got), name, len(want), err)
	}
}

// TestUploadOutlivesItsNode begins an upload on one node, sends parts to the others, and completes it
// when the first one is dead.
func TestUploadOutlivesItsNode(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	k := newBucketKey(t, c)
	first := k.client(t, c, 0, "")
	if err := first.MakeBucket(t.Context(), "films", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	id, err := first.NewMultipartUpload(t.Context(), "films", "a.mov", minio.PutObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	parts := [][]byte{content(1, 5<<20), content(2, 1<<20)}
	var sent []minio.CompletePart
	for i, bytesOf := range parts {
		p, err := k.client(t, c, i+1, "").PutObjectPart(t.Context(), "films", "a.mov", id, i+1, bytes.NewReader(bytesOf), int64(len(bytesOf)), minio.PutObjectPartOptions{})
		if err != nil {
			t.Fatal(err)
		}
		sent = append(sent, minio.CompletePart{PartNumber: p.PartNumber, ETag: p.ETag})
	}
	c.Kill(0)
	wait.Until(t, time.Minute, "completed upload", func() string { // the cluster may have to choose a leader
		if _, err := k.client(t, c, 1, "").CompleteMultipartUpload(t.Context(), "films", "a.mov", id, sent, minio.PutObjectOptions{}); err != nil {
			return err.Error()
		}
		return ""
	})
	k.wants(t, c, 2, "films", "a.mov", bytes.Join(parts, nil))
}

// TestS3KeyIsRevoked revokes a key of S3. No node may then accept it, nor a URL that it signed.
func TestS3KeyIsRevoked(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	k := newBucketKey(t, c)
	ctx := t.Context()
	if err := k.client(t, c, 0, "").MakeBucket(ctx, "photos", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := k.client(t, c, 1, "").Client.PutObject(ctx, "photos", "a.txt", strings.NewReader("hello"), 5, minio.PutObjectOptions{}); err != nil {
		t.Fatal(err)
	}
	status := func(node int) int {
		link, err := k.client(t, c, node, "").PresignedGetObject(ctx, "photos", "a.txt", time.Hour, nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, link.String(), http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		a, err := c.Transport().RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = a.Body.Close()
		return a.StatusCode
	}
	for i := range 3 {
		if got := status(i); got != http.StatusOK {
			t.Errorf("node %d: a signed URL gets %d", i, got)
		}
	}
	call(t, c.Operator(0), http.MethodDelete, "/api/admin/accounts/"+k.Account+"/credentials/"+k.ID, "", nil)
	for i := range 3 {
		wait.For(t, 10*time.Second, "refusal of a revoked key", func() bool { return status(i) == http.StatusForbidden })
		_, err := k.client(t, c, i, "").Client.PutObject(ctx, "photos", "b.txt", strings.NewReader("hello"), 5, minio.PutObjectOptions{})
		if code := minio.ToErrorResponse(err).Code; code != "InvalidAccessKeyId" {
			t.Errorf("node %d takes an upload: %v", i, err)
		}
	}
}
