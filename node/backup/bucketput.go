package backup

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // the checksum that S3 requires
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/storage"
)

// Limits of uploads. An upload holds one part in memory, to compute its checksum and to retry a failed request.
const (
	partBytes    = 8 << 20
	partsMax     = 10_000 // of S3; a snapshot that would need more gets larger parts
	abortTimeout = 3 * time.Second
)

// put splits files into parts itself, because the library holds a whole file in memory for Google Cloud Storage.
func (b *bucket) put(ctx context.Context, name string, body io.Reader, size int64) error {
	const op = "backup.put"
	if err := b.checkLockLease(); err != nil {
		return err
	}
	if size > partBytes {
		return b.putParts(ctx, b.prefix+name, body, size)
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(body, data); err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	sums := b.checksums(data)
	info, err := minio.Core{Client: b.client}.PutObject(ctx, b.name, b.prefix+name, bytes.NewReader(data), size,
		sums.Md5Base64, sums.Sha256Hex, minio.PutObjectOptions{DisableContentSha256: sums.DisableContentSha256})
	if info.VersionID != "" && info.VersionID != "null" {
		b.versioned.Store(true)
	}
	return b.wrapPutError(ctx, op, err)
}

func (b *bucket) putParts(ctx context.Context, key string, body io.Reader, size int64) (err error) {
	const op = "backup.putParts"
	core := minio.Core{Client: b.client}
	upload, err := core.NewMultipartUpload(ctx, b.name, key, minio.PutObjectOptions{})
	if err != nil {
		return b.wrapPutError(ctx, op, err)
	}
	defer func() {
		if err != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			_ = core.AbortMultipartUpload(ctx, b.name, key, upload) // if this fails, a lifecycle rule removes the parts
		}
	}()
	var parts []minio.CompletePart
	data := make([]byte, max(partBytes, size/partsMax+1))
	for left := size; left > 0; left -= int64(len(data)) {
		data = data[:min(left, int64(len(data)))]
		if _, err := io.ReadFull(body, data); err != nil {
			return storage.E(op, storage.KindInternal, err)
		}
		number := len(parts) + 1
		part, err := core.PutObjectPart(ctx, b.name, key, upload, number, bytes.NewReader(data), int64(len(data)), b.checksums(data))
		if err != nil {
			return b.wrapPutError(ctx, op, err)
		}
		parts = append(parts, minio.CompletePart{PartNumber: number, ETag: part.ETag})
	}
	if err := b.checkLockLease(); err != nil {
		return err
	}
	_, err = core.CompleteMultipartUpload(ctx, b.name, key, upload, parts, minio.PutObjectOptions{})
	return b.wrapPutError(ctx, op, err)
}

func (b *bucket) wrapPutError(ctx context.Context, op string, err error) error {
	response := minio.ToErrorResponse(err)
	if !isStoreFull(response) {
		return b.wrapS3Error(ctx, op, err)
	}
	// The store's own message is left out, because it often advises deleting objects.
	return targetFullError("bucket "+b.name+" at "+b.host, fmt.Errorf("%s: no space or quota left", response.Code))
}

// isStoreFull recognizes a full disk or quota. S3 has no code for either, and several stores say it only in the message.
func isStoreFull(r minio.ErrorResponse) bool {
	text := strings.ToLower(r.Code + " " + r.Message)
	namesLimit := strings.Contains(text, "quota") || strings.Contains(text, "storage cap")
	isThrottled := r.StatusCode == http.StatusTooManyRequests || r.StatusCode == http.StatusServiceUnavailable
	return r.StatusCode == http.StatusInsufficientStorage || namesLimit && !isThrottled
}

// checksums returns the checksums for a request body. Buckets with object lock require the MD5. Without TLS the
// signature covers the SHA-256, which replaces the chunked signatures that not all stores support.
func (b *bucket) checksums(data []byte) minio.PutObjectPartOptions {
	sum := md5.Sum(data) //nolint:gosec // the checksum that S3 requires
	o := minio.PutObjectPartOptions{Md5Base64: base64.StdEncoding.EncodeToString(sum[:]), DisableContentSha256: true}
	if !b.secure {
		signed := sha256.Sum256(data)
		o.Sha256Hex = hex.EncodeToString(signed[:])
	}
	return o
}
