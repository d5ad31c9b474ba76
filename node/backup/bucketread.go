package backup

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"ringbin/storage"
)

// toEnd as the end of a range stands for the end of the file.
const toEnd = -1

func (b *bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.openRange(ctx, name, 0, toEnd)
}

// openRange reads an object from an offset, at least up to `end`. If the download breaks off, it requests the rest.
func (b *bucket) openRange(ctx context.Context, name string, offset, end int64) (io.ReadCloser, error) {
	d := &objectDownload{bucket: b, key: b.prefix + name, end: end}
	return b.retries().Open(ctx, d.request, offset)
}

// objectDownload is a series of requests for one object.
type objectDownload struct {
	bucket *bucket
	key    string
	end    int64
	etag   string // of the first response
}

func (d *objectDownload) request(ctx context.Context, offset int64) (io.ReadCloser, error) {
	const op = "backup.open"
	b := d.bucket
	var options minio.GetObjectOptions
	if d.end != toEnd {
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, d.end-1))
	} else if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}

	raw, info, header, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, d.key, options)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return http.NoBody, nil // the object ends before the offset
	}
	if err != nil {
		return nil, b.wrapS3Error(ctx, op, err)
	}
	body := objectBody{raw, func(err error) error { return storeFaultError{b.wrapS3Error(ctx, op, err), faultInterrupted} }}

	if d.etag != "" && d.etag != info.ETag { // the halves of two versions would look like damage
		_ = body.Close() // it was only read
		return nil, &storage.Error{Op: op, Kind: storage.KindUnavailable, Text: d.key + " was replaced during its download: try again"}
	}
	d.etag = info.ETag

	if header.Get("Content-Range") == "" { // a proxy may ignore the range
		if _, err := io.Copy(io.Discard, io.LimitReader(body, offset)); err != nil {
			_ = body.Close() // it was only read
			return nil, err
		}
	}
	return body, nil
}

// objectBody wraps the body of an S3 download. It reports read errors as failures of the
// S3 store, not as damaged files.
type objectBody struct {
	io.ReadCloser

	failure func(error) error
}

func (o objectBody) Read(p []byte) (int, error) {
	n, err := o.ReadCloser.Read(p)
	if err == nil || err == io.EOF {
		return n, err // unwrapped, because callers compare it with io.EOF
	}
	return n, o.failure(err)
}

// listObjects calls `each` for the objects whose names begin with `start`, or for all their versions and delete markers.
func (b *bucket) listObjects(ctx context.Context, start string, versions bool, each func(minio.ObjectInfo) error) error {
	options := minio.ListObjectsOptions{Prefix: b.prefix + start, Recursive: true, WithVersions: versions}
	var final error // an error after which the listing cannot continue
	err := b.retries().Do(ctx, func() error {
		for o := range b.client.ListObjectsIter(ctx, b.name, options) {
			if o.Err != nil {
				err := b.wrapS3Error(ctx, "backup.list", o.Err)
				if !versions {
					return err
				}
				final = err // a name is no position among versions
				break
			}

			options.StartAfter = o.Key
			o.Key = strings.TrimPrefix(o.Key, b.prefix)
			if final = each(o); final != nil {
				break
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if final != nil {
		return final
	}
	return context.Cause(ctx) // when ctx ends, the library stops listing without an error
}
