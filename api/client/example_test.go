package client_test

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"ringbin/api"
	"ringbin/api/client"
	"ringbin/node"
)

// A client uploads content, keeps it for 30 days, and downloads it by its CID.
func Example() {
	ctx := context.Background()
	url, key, stop := startNode(ctx)
	defer stop()

	c, err := client.New([]string{url}, key, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	content := strings.Repeat("Hello, ringbin.\n", 100)
	cid, err := c.Put(ctx, strings.NewReader(content), 30)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("uploaded", cid.Size(), "bytes")

	var downloaded bytes.Buffer
	if err := c.Get(ctx, cid, &downloaded); err != nil {
		log.Fatal(err)
	}
	fmt.Println("downloaded the same bytes:", downloaded.String() == content)
	// Output:
	// uploaded 1600 bytes
	// downloaded the same bytes: true
}

// startNode starts a temporary node and returns its URL and the API key of a new account. With a
// real cluster, you get both from its operator.
func startNode(ctx context.Context) (url, key string, stop func()) {
	dir, err := os.MkdirTemp("", "ringbin-example")
	check(err)
	const anyPort = "127.0.0.1:0"
	n, err := node.Open(ctx, node.Config{DataDir: dir, HTTP: anyPort, RPC: anyPort, Gossip: anyPort, FreeFloorBytes: -1}, api.New)
	check(err)
	check(n.WaitReady(ctx))
	url = "http://" + n.Addresses().HTTP

	operator, err := client.New([]string{url}, n.AdminToken(), time.Minute)
	check(err)
	var created struct {
		ID  string `json:"id"`
		Key string `json:"key"`
	}
	account := map[string]any{"name": "Ada", "email": "ada@example.com", "balance_cents": 1000}
	check(operator.Call(ctx, http.MethodPost, "/api/admin/accounts", account, &created))
	check(operator.Call(ctx, http.MethodPost, "/api/admin/accounts/"+created.ID+"/apikeys", map[string]string{"name": "example"}, &created))
	return url, created.Key, func() {
		check(n.Close(ctx))
		check(os.RemoveAll(dir))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
