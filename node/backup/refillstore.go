package backup

import (
	"context"
	"io"
	"sync"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// RefillFromStore is like [Refiller.Refill], but reads the blob store of a standby.
func RefillFromStore(ctx context.Context, store *blob.Store, cids []storage.CID, upload Upload) (map[storage.CID]Outcome, error) {
	open := func(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
		r, err := store.Open(ctx, cid, 0, -1)
		if err != nil {
			return nil, sourceError{err}
		}
		return &storedBlob{stored: r, checked: newBlobReader(r, cid)}, nil
	}
	return refillAll(ctx, open, cids, upload)
}

// storedBlob is an [openedBlob] for a blob store.
type storedBlob struct {
	mu      sync.Mutex // an HTTP client may close a request's body during a read
	stored  *blob.Reader
	checked *blobReader
}

// Read implements io.Reader.
func (b *storedBlob) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	n, err := b.checked.Read(p)
	if b.checked.err != nil {
		return n, sourceError{storage.E("backup.RefillFromStore", storage.KindCorrupt, err)}
	}
	return n, err
}

// Close implements io.Closer.
func (b *storedBlob) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stored.Close()
}
