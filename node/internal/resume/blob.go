package resume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"ringbin/storage"
)

// A download from a cluster outlasts the restart of a node or of a router.
const (
	blobTries    = 3
	blobPatience = 2 * time.Minute
)

// ErrInterrupted means that the connection to a cluster has failed for too long. It says nothing about the content.
var ErrInterrupted = errors.New("the download was interrupted")

// Cluster opens blobs. It returns KindGone for content that it has erased, and KindNotFound for content that it cannot read.
type Cluster interface {
	Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error)
}

// RemoteCluster is a Cluster behind a network.
type RemoteCluster interface {
	BlobFrom(ctx context.Context, cid storage.CID, offset int64) (io.ReadCloser, error)
}

// OpenBlob is from.Blob with a reader that resumes if the cluster is remote. A node also ends its response early at damage,
// and only its response to the next request tells that from a broken connection. So a read then fails with KindGone,
// KindNotFound or ErrInterrupted.
func OpenBlob(ctx context.Context, from Cluster, cid storage.CID) (io.ReadCloser, error) {
	remote, ok := from.(RemoteCluster)
	if !ok {
		return from.Blob(ctx, cid)
	}
	return OpenBlobFrom(ctx, remote, cid, 0)
}

// OpenBlobFrom is like [OpenBlob], but begins at an offset.
func OpenBlobFrom(ctx context.Context, remote RemoteCluster, cid storage.CID, start int64) (io.ReadCloser, error) {
	begun := false
	open := func(ctx context.Context, offset int64) (io.ReadCloser, error) {
		body, err := remote.BlobFrom(ctx, cid, offset)
		broken := begun || errors.Is(err, io.EOF)
		if err != nil && broken && !isAboutContent(err) {
			return nil, interruptedBy(err)
		}
		if err != nil {
			return nil, err
		}
		begun = true
		return &blobBody{ReadCloser: body, left: cid.Size() - offset}, nil
	}
	isInterrupted := func(err error) bool { return errors.Is(err, ErrInterrupted) }
	return Policy{IsTemporary: isInterrupted, Tries: blobTries, Patience: blobPatience}.Open(ctx, open, start)
}

func isAboutContent(err error) bool {
	kind := storage.KindOf(err)
	return kind == storage.KindGone || kind == storage.KindNotFound
}

// interruptedBy does not wrap the cause, because that may be io.EOF, which would look like the end of a short blob.
func interruptedBy(cause error) error { return fmt.Errorf("%w: %s", ErrInterrupted, cause.Error()) }

// blobBody recognizes the end of a blob by its size, because a proxy may end a broken response without an error.
type blobBody struct {
	io.ReadCloser

	left int64
}

// Read implements io.Reader.
func (b *blobBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.left -= int64(n)
	switch {
	case err == nil:
		return n, nil
	case b.left <= 0:
		return n, io.EOF
	}
	return n, interruptedBy(err)
}
