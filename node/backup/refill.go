package backup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"

	"ringbin/storage"
)

// Outcome is the result of refilling one blob.
type Outcome string

// The outcomes of a refill. The values appear in the output of "ringbin backup refill".
const (
	Refilled    Outcome = "refilled"
	Deleted     Outcome = "deleted"       // the cluster no longer refers to the blob
	NoRoom      Outcome = "no_room"       // no node that owns the blob has room for it
	NoOwner     Outcome = "no_owner"      // no node that owns the blob could store it
	NotInBackup Outcome = "not_in_backup" // no backup at the target has the blob
	Damaged     Outcome = "damaged"       // the backup's file does not match the CID
	Forbidden   Outcome = "forbidden"     // the backup's file may not be read
)

// Upload sends a blob to a running cluster, and is called from several goroutines. It calls `open` for each attempt.
// If `open` or its reader fails, the error of Upload must wrap that error. Any other error ends the refill.
type Upload func(ctx context.Context, cid storage.CID, open func() (io.ReadCloser, error)) (Outcome, error)

// Refiller copies blobs from a backup target into a running cluster.
//
// All backups at a target share their blob files, and a file's name follows from its CID. So a Refiller finds content of
// any of them without reading their metadata. It takes no lock either, because files appear atomically and are hashed:
// it works on a read-only target, and while a backup is running.
type Refiller struct{ tg *target }

// OpenRefiller opens the target at an address. The caller must close the result.
func OpenRefiller(ctx context.Context, address string, access Access, logger *slog.Logger) (*Refiller, error) {
	tg, err := openTarget(address, access, logger)
	if err != nil {
		return nil, err
	}
	_, err = tg.latestManifest(ctx)
	if isMissingOrCorrupt(err) && tg.hasBlobFiles(ctx) {
		tg.logger.Warn("the target has no readable manifest, but its content is used", "err", ErrorMessage(err))
		err = nil
	}
	if err != nil {
		tg.files.close()
		return nil, err
	}
	return &Refiller{tg}, nil
}

// hasBlobFiles reports whether the target has a blob that is encrypted if and only if the target has a key.
func (tg *target) hasBlobFiles(ctx context.Context) (found bool) {
	_ = tg.files.list(ctx, blobsDir, func(name string, _ int64) error { // if the listing fails, none is found
		if isBlob, encrypted := classifyBlobFile(name); isBlob {
			found = encrypted == (tg.key != nil)
			return io.EOF // ends the listing
		}
		return nil
	})
	return found
}

// Close closes the connections to the target.
func (r *Refiller) Close() { r.tg.files.close() }

// Refill uploads distinct blobs concurrently, and returns the outcome for each. A file that is missing or damaged costs
// only its own blob. After an error, the result has the blobs that were finished.
func (r *Refiller) Refill(ctx context.Context, cids []storage.CID, upload Upload) (map[storage.CID]Outcome, error) {
	return refillAll(ctx, r.tg.openBlob, cids, upload)
}

// blobOpener opens a blob as [target.openBlob] does.
type blobOpener func(context.Context, storage.CID) (io.ReadCloser, error)

func refillAll(ctx context.Context, open blobOpener, cids []storage.CID, upload Upload) (map[storage.CID]Outcome, error) {
	var mu sync.Mutex // protects outcomes
	outcomes := map[storage.CID]Outcome{}
	err := forEachOfBlobsParallel(ctx, cids, func(ctx context.Context, cid storage.CID) error {
		outcome, err := refillBlob(ctx, open, cid, upload)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		outcomes[cid] = outcome
		return nil
	})
	return outcomes, err
}

func refillBlob(ctx context.Context, open blobOpener, cid storage.CID, upload Upload) (Outcome, error) {
	for try := 1; ; try++ {
		outcome, err := upload(ctx, cid, func() (io.ReadCloser, error) { return open(ctx, cid) })
		source, ok := errors.AsType[sourceError](err)
		if !ok || ctx.Err() != nil {
			return outcome, err
		}
		switch kind := storage.KindOf(source.error); {
		case kind == storage.KindNotFound:
			return NotInBackup, nil
		case kind == storage.KindCorrupt:
			return Damaged, nil
		case kind == storage.KindForbidden: // also how S3 reports a missing object to a key that may not list
			return Forbidden, nil
		case kind != storage.KindUnavailable || try == fetchTriesMax:
			return "", source.error
		}
	}
}

// sourceError marks an error as one of the backup, so that it can be told from an error of the cluster.
type sourceError struct{ error }

// openBlob opens a blob for a reader that may be another goroutine. All errors are of type sourceError, with the kinds
// of [target.readFile]. The reader withholds the last bytes of a damaged blob.
func (tg *target) openBlob(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
	f, err := tg.openFile(ctx, tg.blobName(cid))
	if err != nil {
		return nil, sourceError{err}
	}
	if err := f.fault(); err != nil {
		_ = f.body.Close() // it was only read, so an error does no harm
		return nil, sourceError{err}
	}
	return &openedBlob{file: f, checked: newBlobReader(f.plain, cid)}, nil
}

type openedBlob struct {
	file    *openedFile
	checked *blobReader
}

// Read implements io.Reader.
func (b *openedBlob) Read(p []byte) (int, error) {
	n, err := b.checked.Read(p)
	if b.checked.err == nil {
		return n, err
	}
	if fault := b.file.fault(); fault != nil {
		return n, sourceError{fault}
	}
	return n, sourceError{storage.E("backup.openBlob", storage.KindCorrupt, err)}
}

// Close implements io.Closer.
func (b *openedBlob) Close() error { return b.file.body.Close() }
