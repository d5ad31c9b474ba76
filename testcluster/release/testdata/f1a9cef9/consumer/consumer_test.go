package consumer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/api/client"
	"ringbin/storage"
	"ringbin/testcluster"
)

func TestLeaderFails(t *testing.T) {
	c := testcluster.Start(t, 3, testcluster.Options{})
	app, err := client.New(c.URLs(), c.Key(testcluster.HashBin).Secret, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	// Content of up to 64 bytes is a part of its CID, so use more.
	cid, err := app.Put(t.Context(), strings.NewReader(strings.Repeat("data", 100)), 30)
	if err != nil {
		t.Fatal(err)
	}

	c.Kill(c.WaitLeader())
	if err := app.Get(t.Context(), cid, io.Discard); err != nil {
		t.Fatal(err)
	}
}

func TestObjectsSurviveChaos(t *testing.T) {
	c := testcluster.Start(t, 3, testcluster.Options{})
	key := c.Key(testcluster.S3)
	s3, err := minio.New(c.Addr(0), &minio.Options{Creds: credentials.NewStaticV4(key.ID, key.Secret, ""), Region: "us-east-1"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s3.MakeBucket(t.Context(), "photos", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}

	var acknowledged []string // needs a mutex if several workloads share it
	upload := func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		name := fmt.Sprint("photo-", len(acknowledged))
		_, err := s3.PutObject(ctx, "photos", name, strings.NewReader(name), int64(len(name)), minio.PutObjectOptions{})
		if err == nil { // otherwise the next call repeats this upload
			acknowledged = append(acknowledged, name)
		}
		return nil
	}
	c.RunChaos(testcluster.Chaos{
		Only:      []string{"kill", "isolated"},
		Workloads: []func(context.Context) error{upload},
	})

	// The workloads have stopped, and all nodes are ready.
	if len(acknowledged) == 0 {
		t.Fatal("no upload succeeded")
	}
	for _, name := range acknowledged {
		if _, err := s3.StatObject(t.Context(), "photos", name, minio.StatObjectOptions{}); err != nil {
			t.Errorf("%s is lost: %v", name, err)
		}
	}
}

func TestPowerFailure(t *testing.T) {
	testcluster.Simulate(t, 1, func(t *testing.T) {
		c := testcluster.Start(t, 3, testcluster.Options{})
		app := &http.Client{Transport: c.Transport(), Timeout: 5 * time.Second}

		c.PowerLoss(0)
		time.Sleep(time.Minute)
		resp, err := app.Get(c.URLs()[1] + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Fatal(resp.Status)
		}
	})
}

// A node inside another program, which calls it with the Go client.
func TestEmbeddedNode(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n, err := startNode(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	}()

	urls := []string{"http://" + n.Addresses().HTTP}
	operator, err := client.New(urls, n.AdminToken(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	var account struct{ ID string }
	if err := operator.Call(ctx, http.MethodPost, "/api/admin/accounts", map[string]any{"email": "ann@example.com", "name": "Ann", "balance_cents": 10}, &account); err != nil {
		t.Fatal(err)
	}
	var key struct{ Key string }
	if err := operator.Clone().CallOnce(ctx, http.MethodPost, "/api/admin/accounts/"+account.ID+"/apikeys", map[string]string{"name": "program"}, &key); err != nil {
		t.Fatal(err)
	}
	if err := roundTrip(ctx, urls, key.Key); err != nil {
		t.Error(err)
	}

	err = operator.Get(ctx, storage.SumCID(make([]byte, 100)), io.Discard)
	var refused *client.Error
	if !errors.As(err, &refused) || refused.Code() != "content_not_found" || errors.Is(err, client.ErrCorrupt) {
		t.Errorf("missing content: %v", err)
	}
}

func TestCIDs(t *testing.T) {
	content := strings.Repeat("data", 100)
	cid, err := cidOf(strings.NewReader(content))
	if err != nil || cid != storage.SumCID([]byte(content)) {
		t.Fatalf("%v: %v", cid, err)
	}
	if parsed, err := storage.ParseCID(cid.String()); err != nil || parsed != cid {
		t.Errorf("%v: %v", parsed, err)
	}
}
