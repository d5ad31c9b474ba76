package bench

import (
	"context"
	"errors"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/client"
	"ringbin/api/s3"
)

// bucket is the bucket of all objects. An object's name is the CID of its content.
const bucket = "/bench"

// s3Key is an access key of S3.
type s3Key struct{ id, secret string }

// sign returns the headers that authenticate an S3 request. The signature omits the body, as is usual over HTTPS.
func (k s3Key) sign(method, url string) (http.Header, error) {
	req, err := http.NewRequest(method, url, http.NoBody) //nolint:noctx // it is only signed
	if err != nil {
		return nil, err
	}
	req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	return signer.SignV4(*req, k.id, k.secret, "", s3.Region).Header, nil
}

func (k s3Key) makeBucket(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, url+bucket, http.NoBody)
	if err != nil {
		return err
	}
	if req.Header, err = k.sign(req.Method, url+bucket); err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req) //nolint:forbidigo // the context of the request bounds it
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return errors.Join(client.ReadError(resp), resp.Body.Close())
	}
	return resp.Body.Close()
}

// putObjectRequest returns a function that uploads one new object through the S3 API.
func (c *content) putObjectRequest(w *loadWorker) (send, error) {
	cid, tail, err := c.template.nextContent()
	if err != nil {
		return nil, err
	}
	url := c.nextNodeURL(w) + bucket + "/" + cid.String()
	header, err := c.o.s3.sign(http.MethodPut, url)
	return func(ctx context.Context) error {
		return c.recordStored(cid, c.client.upload(ctx, http.MethodPut, url, header, c.template.head, tail))
	}, err
}

// getObjectRequest returns a function that downloads one random object through the S3 API.
func (c *content) getObjectRequest(w *loadWorker) (send, error) {
	cid := c.cidAt(c.choose(w.rng))
	url := c.nextNodeURL(w) + bucket + "/" + cid.String()
	header, err := c.o.s3.sign(http.MethodGet, url)
	return func(ctx context.Context) error { return c.client.get(ctx, url, header, cid.Size()) }, err
}
