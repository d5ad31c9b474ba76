// Package consumer has the examples of docs/use/go.md as f1a9cef9 showed them. Its tests add those of
// docs/use/chaos-testing.md. It is never changed.
package consumer

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"ringbin/api"
	"ringbin/api/client"
	"ringbin/node"
	"ringbin/storage"
)

func roundTrip(ctx context.Context, urls []string, key string) error {
	c, err := client.New(urls, key, time.Minute)
	if err != nil {
		return err
	}
	cid, err := c.Put(ctx, strings.NewReader("Hello, ringbin.\n"), 30) // keep for 30 days
	if err != nil {
		return err
	}
	return c.Get(ctx, cid, os.Stdout)
}

func cidOf(r io.Reader) (storage.CID, error) {
	h := storage.NewHasher()
	if _, err := io.Copy(h, r); err != nil {
		return storage.CID{}, err
	}
	return h.CID()
}

func startNode(ctx context.Context, dir string) (*node.Node, error) {
	n, err := node.Open(ctx, node.Config{
		DataDir: dir,
		HTTP:    "127.0.0.1:0", // port 0 selects a free port
		RPC:     "127.0.0.1:0",
		Gossip:  "127.0.0.1:0",
	}, api.New)
	if err != nil {
		return nil, err
	}
	if err := n.WaitReady(ctx); err != nil {
		return nil, errors.Join(err, n.Close(ctx))
	}
	return n, nil
}
