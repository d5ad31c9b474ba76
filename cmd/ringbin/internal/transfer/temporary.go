package transfer

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/client"
)

// renewEvery is how often a run replaces its temporary credentials. They last a week, so many attempts may fail.
const renewEvery = time.Hour

// s3Credentials are a key or temporary credentials, as the API returns them.
type s3Credentials struct{ ID, Key, Token string }

// temporaryCredentials keeps credentials of the account's key valid. They are stored nowhere, so a killed run leaves nothing behind.
type temporaryCredentials struct {
	c      *client.Client
	scopes []string

	mu      sync.Mutex // protects the fields below
	current s3Credentials
	asked   time.Time
}

func (t *temporaryCredentials) renew(ctx context.Context) error {
	var made s3Credentials
	t.asked = time.Now().Round(0) // the monotonic clock stops while a laptop sleeps
	err := t.c.Call(ctx, http.MethodPost, "/api/auth/temporary-credentials", map[string][]string{"scopes": t.scopes}, &made)
	if err == nil {
		t.current = made
	}
	return err
}

func (t *temporaryCredentials) get(ctx context.Context) s3Credentials {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.asked) >= renewEvery {
		_ = t.renew(ctx) // the current ones are still valid, or the request reports that they are not
	}
	return t.current
}

// withS3Client calls `use` with an S3 client for the account.
func (r *run) withS3Client(ctx context.Context, c *client.Client, scopes []string, use func(s3 *client.Client) error) error {
	t := &temporaryCredentials{c: c, scopes: scopes}
	if err := t.renew(ctx); err != nil {
		return fmt.Errorf("credentials for the buckets: %w", err)
	}
	return use(r.signingClient(t.get))
}

func (r *run) signingClient(credentials func(context.Context) s3Credentials) *client.Client {
	keyless := r.Client.Clone()
	keyless.Key = ""
	return r.rateLimitedClient(keyless, func(req *http.Request) *http.Request {
		req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD") // uploads have Content-MD5
		with := credentials(req.Context())
		return signer.SignV4(*req, with.ID, with.Key, with.Token, "ringbin")
	})
}
