package bench

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/cmd/internal/exitcode"
)

// handshakeWithin limits the wait for a port that may not speak TLS.
const handshakeWithin = 3 * time.Second

// measureEndpoint runs the workloads against an S3 server that others may use. It removes what it has created, also
// after an error or an interrupt.
func (b *Generator) measureEndpoint(ctx context.Context) error {
	s := &b.o.S3
	temporary := s.Bucket == ""
	if temporary {
		if err := s.CreateBucket(ctx); err != nil {
			return addAdvice(ctx, s.URLs[0], err, "check the credentials and AWS_REGION, or name an existing bucket with --s3-bucket")
		}
	}

	return s.WithClient(s.URLs[0], func(c *minio.Client) error {
		own := &ownObjects{client: c, bucket: s.Bucket, prefix: b.prefix}
		cleanup := context.WithoutCancel(ctx)
		err := own.probe(cleanup, s)
		if err == nil {
			workloadErr := b.runClusterWorkloads(ctx)
			err = errors.Join(workloadErr, own.remove(cleanup))
		}

		if temporary {
			if left := c.RemoveBucket(cleanup, s.Bucket); left != nil {
				err = errors.Join(err, fmt.Errorf("delete the temporary bucket %s: %w", s.Bucket, left))
			}
		}
		return err
	})
}

// addAdvice adds the next step to the error of a request to address. The argument `refused` is the advice for a
// server that has responded.
func addAdvice(ctx context.Context, address string, err error, refused string) error {
	rest, plain := strings.CutPrefix(address, "http://")
	distrusted, isDistrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, silent := errors.AsType[*url.Error](err)

	// The errors about TLS do not wrap err, because the program would replace them with advice about --url.
	switch {
	case errors.Is(err, http.ErrSchemeMismatch):
		return exitcode.Usagef("%s serves plain HTTP, but the URL is HTTPS: give --s3-url %s", address, strings.Replace(address, "https:", "http:", 1))
	case isDistrusted:
		return exitcode.Attach(exitcode.Denied, fmt.Errorf("%s: %w; give the certificate or its CA with --ca-file, and one of its names in --s3-url", address, distrusted.Err))
	case plain && speaksTLS(ctx, address):
		return exitcode.Usagef("%s requires HTTPS, but the URL is plain HTTP: give --s3-url https://%s", address, rest)
	case silent:
		return fmt.Errorf("%w; check --s3-url, and that a server is running at %s", err, address)
	}
	return fmt.Errorf("%w; %s", err, refused)
}

// speaksTLS reports whether the port of an http:// URL responds to a TLS handshake with a certificate.
func speaksTLS(ctx context.Context, address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, handshakeWithin)
	defer cancel()
	conn, err := (&tls.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
	if err != nil {
		_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
		return distrusted
	}
	_ = conn.Close() // nothing was sent
	return true
}

// ownObjects are the objects below a generator's prefix.
type ownObjects struct {
	client         *minio.Client
	bucket, prefix string
	versioned      bool // an upload has returned a version id
}

// probe uploads and removes one object, so that a benchmark does not fill a bucket that it cannot clean up. In
// between, it looks for the object at the other URLs.
func (o *ownObjects) probe(ctx context.Context, s *S3) error {
	const text = "probe"
	options := minio.PutObjectOptions{DisableContentSha256: true}
	info, err := o.client.PutObject(ctx, o.bucket, o.prefix+text, strings.NewReader(text), int64(len(text)), options)
	if err != nil {
		return addAdvice(ctx, s.URLs[0], fmt.Errorf("upload to bucket %s: %w", o.bucket, err), "check the bucket, the credentials and AWS_REGION")
	}
	o.versioned = info.VersionID != "" && info.VersionID != "null"

	for _, address := range s.URLs[1:] {
		err := s.WithClient(address, func(c *minio.Client) error {
			_, err := c.StatObject(ctx, o.bucket, o.prefix+text, minio.StatObjectOptions{})
			return err
		})
		if err != nil {
			err = fmt.Errorf("read an object at %s: %w", address, err)
			return errors.Join(addAdvice(ctx, address, err, "all URLs of --s3-url must serve the same bucket"), o.remove(ctx))
		}
	}

	return o.remove(ctx)
}

// remove deletes the objects with their versions.
func (o *ownObjects) remove(ctx context.Context) error {
	objects, err := o.list(ctx, true)
	// The key may lack the permission to list versions. Garage cannot list them, although it returns version ids.
	canSkipVersions := err != nil && (!o.versioned || minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented)
	if canSkipVersions {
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
	options := minio.ListObjectsOptions{Prefix: o.prefix, Recursive: true, WithVersions: versions}
	for x := range o.client.ListObjectsIter(ctx, o.bucket, options) {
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
