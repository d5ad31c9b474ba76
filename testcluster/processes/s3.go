package processes

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"

	"ringbin/testcluster/client"
)

// S3Key is an access key of the S3 API.
type S3Key struct{ ID, Key string }

// Client returns a client of one node that signs its requests. The node may belong to a restored copy of the cluster.
func (k S3Key) Client(p *Cluster, i int) *client.Client {
	c := p.Client(i, k.Key)
	c.KeyID = k.ID
	return c
}

// CreateBucket creates an account with a bucket, and returns its access key.
func (p *Cluster) CreateBucket(name string) (key S3Key) {
	p.tb.Helper()
	post := func(path, body string, into any) {
		a, err := p.clients.Operator(0).Do(http.MethodPost, path, map[string]string{"Idempotency-Key": rand.Text()}, strings.NewReader(body))
		if err != nil || a.Status >= http.StatusBadRequest || a.JSON(into) != nil {
			p.tb.Fatalf("POST %s: %v, %d %s", path, err, a.Status, a.Body)
		}
	}
	var account struct{ ID string }
	post("/api/admin/accounts", fmt.Sprintf(`{"email":"%s@example.com","name":"Test"}`, rand.Text()), &account)
	post("/api/admin/accounts/"+account.ID+"/apikeys", `{"name":"test","api":"s3"}`, &key)
	if a, err := key.Client(p, 0).Do(http.MethodPut, "/"+name, nil, bytes.NewReader(nil)); err != nil || a.Status != http.StatusOK {
		p.tb.Fatalf("create the bucket %s: %v, %d %s", name, err, a.Status, a.Body)
	}
	return key
}
