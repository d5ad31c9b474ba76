package node

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"ringbin/node/feed"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

const (
	blobTries      = 5 // attempts to find a copy of a blob
	blobRetryPause = time.Second
)

// backupCaller is the identity under which a node makes its own backups.
var backupCaller = accounts.Caller{Backups: true}

// ownSource is the backup.Source that reads metadata and blobs through this node's own Service.
type ownSource struct {
	s    *Service      // its Operations are built later, and before any backup begins
	full func() string // see Node.Full
}

// closingReader is a reader with a function that closes it.
type closingReader struct {
	io.Reader

	close func() error
}

func (c closingReader) Close() error { return c.close() }

// Snapshot implements backup.Source.
func (o ownSource) Snapshot(ctx context.Context) (io.ReadCloser, string, error) {
	if full := o.full(); full != "" {
		return nil, "", errors.New("the leader has too little free space for a copy of the metadata: " + full)
	}
	snapshot, err := o.s.Operations.Snapshot(ctx, backupCaller)
	if err != nil {
		return nil, "", err
	}
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) }) // never fails
	var writing sync.WaitGroup
	writing.Go(func() {
		defer snapshot.Close()
		_ = w.CloseWithError(snapshot.Write(w)) // never fails
	})
	return closingReader{r, func() error {
		defer writing.Wait()
		stop()
		return r.Close()
	}}, snapshot.Cluster, nil
}

// Blob implements backup.Source. It retries for a few seconds, in case the nodes with the blob are restarting.
func (o ownSource) Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
	for try := 1; ; try++ {
		content, err := o.s.Operations.StoredBlob(ctx, backupCaller, cid)
		switch {
		case err == nil:
			return content, nil
		case storage.CodeOf(err) == errcode.ContentNotFound:
			return nil, storage.E("node.Blob", storage.KindGone, err)
		case ctx.Err() == nil && try == blobTries:
			return nil, storage.E("node.Blob", storage.KindNotFound, err)
		}
		if err := periodic.Sleep(ctx, blobRetryPause); err != nil {
			return nil, err
		}
	}
}

// Log implements feed.Source.
func (o ownSource) Log(ctx context.Context, after feed.Position) (feed.Batch, error) {
	return o.s.Operations.ReadFeed(ctx, backupCaller, after)
}

// Report implements feed.Source.
func (o ownSource) Report(ctx context.Context, p feed.Progress) error {
	p.Level = uint64(o.s.n.fsm.KnownLevel())
	return o.s.Operations.ReportProgress(ctx, backupCaller, p)
}
