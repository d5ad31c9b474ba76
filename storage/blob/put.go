package blob

import (
	"context"
	"errors"
	"fmt"
	"io"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/pebbledb"
)

// Put reads body to its end, verifies it against cid and stores it. It returns after the fsync. If
// a copy exists already, Put verifies both, and raises the copy's generation (a Raft index) and time
// to the values in m. A corrupt copy is replaced.
//
// If the body has another size or digest, nothing is stored, and the error is KindInvalid with code
// hash_mismatch. An error of body itself is wrapped (errors.Is finds it). The error is KindFull if
// the write would leave less than the minimum of free disk space.
func (s *Store) Put(ctx context.Context, cid storage.CID, body io.Reader, m Mark) (storage.BlobInfo, error) {
	if cid.Inline() {
		return storage.BlobInfo{CID: cid, Generation: m.Generation, Time: m.Time}, s.verifyAndDiscardBody(ctx, cid, body)
	}
	if !cid.Storable() {
		return storage.BlobInfo{}, &storage.Error{Op: "blob.Put", Kind: storage.KindFull, Code: errcode.InsufficientStorage, Err: errors.New("no blob can be that large")}
	}
	if s.lay.isMedium(cid) { // its file can vanish with a drive, so the body is kept until the copy is confirmed
		return s.putMedium(ctx, cid, body, m)
	}
	held, ok, err := s.CheckCopy(cid)
	if err == nil && ok { // wait for an erasure in progress, because the body cannot be read again
		unlock := s.locks.lock(cid)
		held, ok, err = s.Stat(cid)
		unlock()
	}
	if err != nil {
		return storage.BlobInfo{}, err
	}
	switch isStored, isSmall := ok && !held.Corrupt, s.IsSmall(cid); {
	case isStored && isSmall:
		return s.putSmall(ctx, cid, body, m)
	case isStored:
		return s.putExistingBlob(ctx, cid, body, m)
	case isSmall:
		if err := s.space.checkSpaceFor(cid.Size()); err != nil {
			return storage.BlobInfo{}, err
		}
		return s.putSmall(ctx, cid, body, m)
	}
	if err := s.space.checkNotFull(); err != nil { // even a blob on a drive needs an index row
		return storage.BlobInfo{}, err
	}
	return s.putLarge(ctx, cid, body, m)
}

// PutVerified is like Put, but does not hash the body, because its sender does. The body must
// return io.EOF only after the sender has confirmed that all of it matches cid. A checksum must
// have protected each byte on its way here. The caller decides which senders to trust. The blob is
// not visible before the body has ended.
func (s *Store) PutVerified(ctx context.Context, cid storage.CID, body io.Reader, m Mark) (storage.BlobInfo, error) {
	return s.Put(ctx, cid, verifiedBody{body}, m)
}

// verifyAndDiscardBody reads and verifies a body without storing it.
func (s *Store) verifyAndDiscardBody(ctx context.Context, cid storage.CID, body io.Reader) error {
	v := newVerifier(cid, body)
	buf := chunkBuffers.get(s.lay)
	defer chunkBuffers.put(buf)
	for {
		n, err := v.readFull(ctx, buf[:s.lay.chunk])
		if err != nil {
			return err
		}
		if n == 0 {
			return v.checkMatchesCID()
		}
	}
}

// putSmall verifies the body in memory, and stores it through PutAll.
func (s *Store) putSmall(ctx context.Context, cid storage.CID, body io.Reader, m Mark) (storage.BlobInfo, error) {
	v := newVerifier(cid, body)
	content := make([]byte, cid.Size())
	if _, err := v.readFull(ctx, content); err != nil {
		return storage.BlobInfo{}, err
	}
	if _, err := v.readFull(ctx, nil); err != nil {
		return storage.BlobInfo{}, err
	}
	if err := v.checkMatchesCID(); err != nil {
		return storage.BlobInfo{}, err
	}
	r := s.putAll(ctx, []bundledBlob{{cid: cid, content: content}}, m)[0]
	return r.Info, r.Err
}

// smallBatchBytes estimates how many bytes a small blob takes in a batch.
func smallBatchBytes(content []byte) int {
	return len(content) + 5*blobKeyBytes + headerBytes + indexRowBytes
}

// addSmallBlobToBatch adds all rows of a small blob to a batch. It builds each value and its checksum directly
// in the batch's memory, which saves a copy.
//
// If the earlier copy `old` is corrupt or has left a mark, the row that holds updates to its header, the blob gets a new
// mark. Deleting the old one would not be enough: Pebble reads past a deleted key into older tables, and would hit the
// corrupt block again.
func (s *Store) addSmallBlobToBatch(b pebbledb.Batch, cid storage.CID, content []byte, m Mark, old copyState) error {
	if old.Corrupt && old.place == inDatabase {
		if err := s.deleteSmallRows(b, old); err != nil {
			return err
		}
	}
	if old.Corrupt || old.marked {
		key, value := s.encodeMarkRow(storage.BlobInfo{CID: cid, Generation: m.Generation, Time: m.Time})
		if err := b.Set(key, value, nil); err != nil {
			return err
		}
	}
	for i := range s.lay.chunkCount(cid.Size()) {
		key := s.lay.chunkKey(cid, i)
		chunk := content[int64(i)*s.lay.chunk : min(cid.Size(), int64(i+1)*s.lay.chunk)]
		set := b.SetDeferred(len(key), len(chunk)+checksumBytes)
		copy(set.Key, key)
		appendChecksum(key, append(set.Value[:0], chunk...))
		if err := set.Finish(); err != nil {
			return fmt.Errorf("write chunk: %w", err)
		}
	}
	s.rows.Add(blobRowHash(cid))
	key := s.lay.chunkKey(cid, headerChunk)
	if cid.Size() > s.lay.tinyMax {
		content = nil
	}
	set := b.SetDeferred(len(key), headerBytes+len(content)+checksumBytes)
	copy(set.Key, key)
	appendChecksum(key, append(appendHeader(set.Value[:0], cid, m), content...))
	if err := set.Finish(); err != nil {
		return fmt.Errorf("write header: %w", err)
	}
	return nil
}

// encodeHeaderRow returns the key and value of a blob's header row, without the checksum. It is only for
// blobs whose content is stored in separate chunk rows, not in the header.
func (s *Store) encodeHeaderRow(cid storage.CID, m Mark) (key, value []byte) {
	s.rows.Add(blobRowHash(cid))
	return s.lay.chunkKey(cid, headerChunk), appendHeader(nil, cid, m)
}

// Confirm raises the generation and time of a good copy to those of m, and returns after the fsync.
// The caller can then give a receipt: this node's confirmation that it stores the blob. The bool is
// false if there is no good copy.
func (s *Store) Confirm(cid storage.CID, m Mark) (storage.BlobInfo, bool, error) {
	unlock := s.locks.lock(cid)
	defer unlock()
	held, ok, err := s.readCopyStateAndCheckFile(cid)
	if err != nil || !ok || held.Corrupt {
		return storage.BlobInfo{}, false, err
	}
	info, err := s.raiseMark(held.BlobInfo, m)
	return info, err == nil, err
}

// raiseMark updates the Raft index and time at which a copy was last confirmed to the values in m. It never
// lowers either. The caller holds the CID's lock.
func (s *Store) raiseMark(held storage.BlobInfo, m Mark) (storage.BlobInfo, error) {
	if m.Generation <= held.Generation && m.Time <= held.Time {
		return held, nil
	}
	held.Generation, held.Time = max(held.Generation, m.Generation), max(held.Time, m.Time)
	if err := s.writeMark(held); err != nil {
		return storage.BlobInfo{}, err
	}
	return held, nil
}

func (s *Store) writeMark(info storage.BlobInfo) error {
	key, value := s.encodeMarkRow(info)
	return storage.Wrap("blob.Put", storage.KindInternal, s.db.Set(key, value, s.sync))
}

// encodeMarkRow returns the key and value of a blob's mark, the row that stores info's Generation, Time and Corrupt.
func (s *Store) encodeMarkRow(info storage.BlobInfo) (key, value []byte) {
	s.rows.Add(markRowHash(info.CID))
	key = markKey(info.CID)
	var flags byte
	if info.Corrupt {
		flags = flagCorrupt
	}
	return key, encodeMarkWithChecksum(key, Mark{Generation: info.Generation, Time: info.Time}, flags)
}
