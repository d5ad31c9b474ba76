package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"ringbin/cmd/internal/bench"
)

const concurrentRequests = 16

// client sends S3 requests to the nodes, without retries.
type client struct {
	nodes   []*minio.Core
	bucket  string
	objects int
}

func newClient(s bench.S3, objects int) (*client, error) {
	c := &client{bucket: s.Bucket, objects: objects}
	for _, url := range s.URLs {
		node, err := minio.NewCore(strings.TrimPrefix(url, "http://"), &minio.Options{
			Creds:      credentials.NewStaticV4(s.AccessKey, s.Secret, ""),
			Region:     s.Region,
			MaxRetries: 1,
		})
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, node)
	}
	return c, nil
}

func (c *client) put(ctx context.Context, node int, key string) error {
	body := bytes.NewReader(contentOf(rand.Uint64()))
	_, err := c.nodes[node].PutObject(ctx, c.bucket, key, body, objectBytes, "", "", minio.PutObjectOptions{DisableContentSha256: true})
	return err
}

// upload adds an object between two random others.
func (c *client) upload(ctx context.Context, node int) error {
	return c.put(ctx, node, fmt.Sprintf("%s-%x", keyOf(rand.N(c.objects)), rand.Uint64()))
}

// download reads a random object of the fill.
func (c *client) download(ctx context.Context, node int) error {
	body, _, _, err := c.nodes[node].GetObject(ctx, c.bucket, keyOf(rand.N(c.objects)), minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // it was only read

	_, err = io.Copy(io.Discard, body)
	return err
}

// list reads a random page of 1,000 names.
func (c *client) list(_ context.Context, node int) error {
	_, err := c.nodes[node].ListObjectsV2(c.bucket, "", keyOf(rand.N(c.objects)), "", "", 1000)
	return err
}

// repeat sends a request so many times, through all nodes in turn.
func (c *client) repeat(ctx context.Context, count int, request func(context.Context, int) error) error {
	g, sending := errgroup.WithContext(ctx)
	g.SetLimit(concurrentRequests)
	for i := 0; i < count && sending.Err() == nil; i++ {
		g.Go(func() error { return request(sending, i%len(c.nodes)) })
	}
	return g.Wait()
}

// whileWriting calls work while one client uploads through a node, and returns its longest wait. A failed upload is an error.
func (c *client) whileWriting(ctx context.Context, node int, perSecond float64, work func(context.Context) error) (longest time.Duration, err error) {
	g, running := errgroup.WithContext(ctx)
	writing, stop := context.WithCancel(running)

	g.Go(func() error {
		pace := rate.NewLimiter(rate.Limit(perSecond), 1)
		for pace.Wait(writing) == nil {
			began := time.Now()
			if err := c.upload(running, node); err != nil {
				return fmt.Errorf("an upload failed after %v: %w", time.Since(began), err)
			}
			longest = max(longest, time.Since(began))
		}
		return nil
	})
	g.Go(func() error {
		defer stop()
		return work(running)
	})

	err = g.Wait()
	return longest, err
}
