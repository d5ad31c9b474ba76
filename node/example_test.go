//go:build !quick

package node_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"ringbin/api"
	"ringbin/node"
)

// A program embeds a single node, which serves every API on a port that the system chooses.
func ExampleOpen() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "ringbin-example")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()

	n, err := node.Open(ctx, node.Config{
		DataDir: dir,
		HTTP:    "127.0.0.1:0",
		RPC:     "127.0.0.1:0",
		Gossip:  "127.0.0.1:0",
	}, api.New)
	if err != nil {
		log.Fatal(err)
	}
	if err := n.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}

	resp, err := http.Get("http://" + n.Addresses().HTTP + "/readyz")
	if err != nil {
		log.Fatal(err)
	}
	_ = resp.Body.Close()
	fmt.Println(resp.Status)

	if err := n.Close(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: 200 OK
}
