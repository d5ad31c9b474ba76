package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/restic/chunker"
	"golang.org/x/sync/errgroup"

	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// From formatChunked on, the file of a snapshot is only a [chunkIndex]. The bytes are in compressed chunks, which are named
// by their CID. Their boundaries depend on their content, so snapshots share every chunk in which no record has changed.
//
// All new backups have this format. The lower ones are only read: in backups of clusters below Level6, the file is the
// snapshot itself.
const formatChunked = 4

// Sizes of chunks before compression. Changing them costs only the sharing with earlier snapshots.
const (
	chunkPolynomial  = 0x3DA3358B4DC173
	chunkMin         = 32 << 10
	chunkAverageBits = 16
	chunkMax         = 1 << 20
	chunkCIDs        = 1024 // the average of a chunk that lists blobs
)

// chunkIndex lists the chunks of a snapshot, in order.
type chunkIndex struct {
	State packedCIDs `cbor:"1,keyasint"` // the metadata, in Raft's snapshot format
	Blobs packedCIDs `cbor:"2,keyasint"` // its live blobs, so that pruning need not load it; each chunk is a packedCIDs
}

// packedCIDs are CIDs in binary form, one after the other.
type packedCIDs []byte

func (p packedCIDs) with(cid storage.CID) packedCIDs {
	p, _ = cid.AppendBinary(p) // never fails
	return p
}

func (p packedCIDs) unpack() (all []storage.CID, err error) {
	for len(p) > 0 {
		n := min(max(storage.CIDBinaryLen(p), 0), len(p))
		cid, err := storage.CIDFromBinary(p[:n])
		if err != nil {
			return nil, storage.E("backup.unpack", storage.KindCorrupt, err)
		}
		all, p = append(all, cid), p[n:]
	}
	return all, nil
}

func newCompressor() *zstd.Encoder {
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(chunkMax)) // the options are valid
	return e
}

func decompress(data []byte, limit uint64) ([]byte, error) {
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(limit)) // the options are valid
	defer d.Close()
	data, err := d.DecodeAll(data, nil)
	return data, storage.Wrap("backup.decompress", storage.KindCorrupt, err)
}

// chunkWriter stores chunks concurrently.
type chunkWriter struct {
	*target

	compressor *zstd.Encoder
	writes     *errgroup.Group
}

// add appends a chunk to a list, and begins to store it. A chunk that the target has is read and checked instead, because
// damage to it would affect every later snapshot.
func (w chunkWriter) add(ctx context.Context, list *packedCIDs, plain []byte) error {
	data := w.compressor.EncodeAll(plain, nil)
	cid := storage.SumCID(data)
	*list = list.with(cid)
	w.writes.Go(func() error {
		name := w.contentName(chunksDir, cid)
		if size, err := w.files.size(ctx, w.storedName(name)); err != nil {
			return err
		} else if size >= 0 && w.checkFile(ctx, name, cid) == nil {
			return nil
		}
		if err := w.writeFile(ctx, name, bytes.NewReader(data), cid.Size()); err != nil {
			return err
		}
		return w.checkFile(ctx, name, cid)
	})
	return context.Cause(ctx)
}

// storeChunks stores the local snapshot, and the list of the blobs in fsm. It returns the encoded [chunkIndex].
func (tg *target) storeChunks(ctx context.Context, fsm *meta.FSM) ([]byte, error) {
	writes, ctx := errgroup.WithContext(ctx)
	writes.SetLimit(fetchersMax)
	w := chunkWriter{tg, newCompressor(), writes}
	var index chunkIndex
	err := w.addState(ctx, &index.State)
	if err == nil {
		err = w.addBlobList(ctx, &index.Blobs, fsm)
	}
	if err = cmp.Or(writes.Wait(), err); err != nil {
		return nil, err
	}
	return table.Marshal(index)
}

func (w chunkWriter) addState(ctx context.Context, list *packedCIDs) error {
	const op = "backup.addState"
	f, err := os.Open(w.localSnapshotPath())
	if err != nil {
		return blob.DiskError(op, err)
	}
	defer func() { _ = f.Close() }() // it was only read
	cutter, buffer := chunker.NewWithBoundaries(f, chunkPolynomial, chunkMin, chunkMax), make([]byte, chunkMax)
	cutter.SetAverageBits(chunkAverageBits)
	for {
		chunk, err := cutter.Next(buffer)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return blob.DiskError(op, err)
		}
		if err := w.add(ctx, list, chunk.Data); err != nil {
			return err
		}
	}
}

func (w chunkWriter) addBlobList(ctx context.Context, list *packedCIDs, fsm *meta.FSM) error {
	var chunk packedCIDs
	err := stores.ForEachLiveBlob(ctx, fsm, func(b meta.Blob) (err error) {
		chunk = chunk.with(b.CID)
		if binary.BigEndian.Uint16(chunk[len(chunk)-2:])%chunkCIDs == 0 || len(chunk) > chunkMax/2 {
			err = w.add(ctx, list, chunk)
			chunk = nil
		}
		return err
	})
	if err != nil || chunk == nil {
		return err
	}
	return w.add(ctx, list, chunk)
}

// readChunkIndex returns the chunks of a snapshot's state, and those of its list of blobs.
func (tg *target) readChunkIndex(ctx context.Context, m Manifest) (state, blobs []storage.CID, err error) {
	var index chunkIndex
	err = tg.readFile(ctx, m.snapshotName(), func(r io.Reader) error {
		var data bytes.Buffer
		if err := m.checkSnapshot(io.TeeReader(r, &data)); err != nil {
			return err
		}
		return storage.Wrap("backup.readChunkIndex", storage.KindCorrupt, table.Unmarshal(data.Bytes(), &index))
	})
	state, stateErr := index.State.unpack()
	blobs, blobsErr := index.Blobs.unpack()
	return state, blobs, cmp.Or(err, stateErr, blobsErr)
}

func (tg *target) readChunk(ctx context.Context, cid storage.CID) (plain []byte, err error) {
	name := tg.contentName(chunksDir, cid)
	err = tg.readFile(ctx, name, func(r io.Reader) (err error) {
		data, _ := io.ReadAll(io.LimitReader(r, cid.Size()+1)) // readFile reports the errors of r
		if storage.SumCID(data) != cid {
			return &storage.Error{Op: "backup.readChunk", Kind: storage.KindCorrupt, Text: tg.storedName(name) + " " + errOtherBytes.Error()}
		}
		plain, err = decompress(data, 2*chunkMax)
		return err
	})
	return plain, err
}

// joinChunks writes the state of a chunked snapshot to the local file.
func (tg *target) joinChunks(ctx context.Context, m Manifest) error {
	state, _, err := tg.readChunkIndex(ctx, m)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(tg.localSnapshotPath(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return workDirError(tg.work, err)
	}
	return errors.Join(readInOrder(ctx, state, fetchersMax, tg.readChunk, func(plain []byte) error {
		if _, err := f.Write(plain); err != nil {
			return workDirError(tg.work, err)
		}
		return nil
	}), f.Close())
}

// readInOrder reads several files at a time, and passes them to `use` in order, up to the first that fails.
func readInOrder[N, F any](ctx context.Context, names []N, atOnce int, read func(context.Context, N) (F, error), use func(F) error) error {
	for some := range slices.Chunk(names, atOnce) {
		files, errs := make([]F, len(some)), make([]error, len(some))
		var reads sync.WaitGroup
		for i := range some {
			reads.Go(func() { files[i], errs[i] = read(ctx, some[i]) })
		}
		reads.Wait()
		for i, err := range errs {
			if err == nil {
				err = use(files[i])
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
