package bench

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// measureEndpoint runs the workloads against an S3 server that others may use. It removes what it has created, also
// after an error or an interrupt.
func (b *Generator) measureEndpoint(ctx context.Context) error {
	s := &b.o.S3
	temporary := s.Bucket == ""
	if temporary {
		if err := s.CreateBucket(ctx); err != nil {
			return fmt.Errorf("%w; check the credentials and AWS_REGION, or name an existing bucket with --s3-bucket", err)
		}
	}
	return s.withClient(func(c *minio.Client) error {
		own := &ownObjects{client: c, bucket: s.Bucket, prefix: b.prefix}
		cleanup := context.WithoutCancel(ctx)
		err := own.probe(cleanup)
		if err == nil {
			err = errors.Join(b.runClusterWorkloads(ctx), own.remove(cleanup))
		}
		if temporary {
			if left := c.RemoveBucket(cleanup, s.Bucket); left != nil {
				err = errors.Join(err, fmt.Errorf("delete the temporary bucket %s: %w", s.Bucket, left))
			}
		}
		return err
	})
}

// ownObjects are the objects below a generator's prefix.
type ownObjects struct {
	client         *minio.Client
	bucket, prefix string
	versioned      bool // an upload has returned a version id
}

// probe uploads and removes one object, so that a benchmark does not fill a bucket that it cannot clean up.
func (o *ownObjects) probe(ctx context.Context) error {
	const text = "probe"
	info, err := o.client.PutObject(ctx, o.bucket, o.prefix+text, strings.NewReader(text), int64(len(text)), minio.PutObjectOptions{DisableContentSha256: true})
	if err != nil {
		return fmt.Errorf("upload to bucket %s: %w; check the bucket, the credentials and AWS_REGION", o.bucket, err)
	}
	o.versioned = info.VersionID != "" && info.VersionID != "null"
	return o.remove(ctx)
}

// remove deletes the objects with their versions.
func (o *ownObjects) remove(ctx context.Context) error {
	objects, err := o.list(ctx, true)
	// The key may lack the permission to list versions. Garage cannot list them, although it returns version ids.
	if err != nil && (!o.versioned || minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented) {
		objects, err = o.list(ctx, false)
	}
	if err == nil {
		err = o.delete(ctx, objects)
	}
	if err != nil {
		return fmt.Errorf("clean up: %w; delete the objects below %s in bucket %s yourself", err, o.prefix, o.bucket)
	}
	return nil
}

func (o *ownObjects) list(ctx context.Context, versions bool) ([]minio.ObjectInfo, error) {
	var objects []minio.ObjectInfo
	for x := range o.client.ListObjectsIter(ctx, o.bucket, minio.ListObjectsOptions{Prefix: o.prefix, Recursive: true, WithVersions: versions}) {
		if x.Err != nil {
			return nil, x.Err
		}
		if strings.HasPrefix(x.Key, o.prefix) { // other objects must survive a server that ignores the prefix
			objects = append(objects, minio.ObjectInfo{Key: x.Key, VersionID: x.VersionID})
		}
	}
	return objects, nil
}

func (o *ownObjects) delete(ctx context.Context, objects []minio.ObjectInfo) error {
	results, err := o.client.RemoveObjectsWithIter(ctx, o.bucket, slices.Values(objects), minio.RemoveObjectsOptions{})
	if err != nil {
		return err
	}
	for r := range results {
		if err == nil {
			err = r.Err
		}
	}
	return err
}
