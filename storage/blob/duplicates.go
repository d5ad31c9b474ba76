package blob

import (
	"bytes"
	"context"
	"errors"
	"io"

	"ringbin/storage"
	"ringbin/storage/progress"
)

// A row or a file of the right size does not prove that a copy is still readable. So the store reads a copy before a
// new reference may rely on it, and replaces a damaged one while the body is at hand. New content costs no read.

// openStored opens a whole copy. Unlike Open, it never reads a spare file.
func (s *Store) openStored(ctx context.Context, cid storage.CID) (*Reader, error) {
	r, err := s.newReader(ctx, cid, 0, -1)
	if err != nil {
		return nil, err
	}
	if err := r.locateCopy(); err != nil {
		_ = r.Close() // never fails
		return nil, err
	}
	return r, nil
}

// isUnreadable reports whether the error of a read means that the store has no good copy.
func isUnreadable(err error) bool {
	return isMissingOrCorrupt(err) || err != nil && storage.KindOf(err) == storage.KindNotFound
}

// IsReadable reads a whole copy, and reports whether it has passed its checksums. It quarantines a damaged one, and
// reports its progress to ctx.
func (s *Store) IsReadable(ctx context.Context, cid storage.CID) (bool, error) {
	stored, err := s.openStored(ctx, cid)
	if err == nil {
		_, err = stored.WriteTo(reportingSink{ctx})
		_ = stored.Close() // never fails
	}
	if isUnreadable(err) {
		return false, nil
	}
	return err == nil, err
}

// reportingSink discards bytes, and reports each write as progress.
type reportingSink struct{ ctx context.Context }

func (w reportingSink) Write(p []byte) (int, error) {
	progress.Report(w.ctx)
	return len(p), nil
}

// putExistingBlob handles a Put of a large blob that is stored already. It verifies and discards the body, and reads the
// copy alongside. Then it records m as the Raft index and time at which the copy was last confirmed.
func (s *Store) putExistingBlob(ctx context.Context, cid storage.CID, body io.Reader, m Mark) (storage.BlobInfo, error) {
	v := newVerifier(cid, body)
	err := s.discardWhileReadable(ctx, v)
	if errors.Is(err, errCopyUnreadable) {
		return s.replaceUnreadable(ctx, v, m)
	}
	if err != nil {
		return storage.BlobInfo{}, err
	}

	info, ok, err := s.Confirm(cid, m)
	if err == nil && !ok {
		err = &storage.Error{Op: "blob.Put", Kind: storage.KindUnavailable, Text: "the stored copy was removed during the upload"}
	}
	return info, err
}

var errCopyUnreadable = errors.New("the stored copy is unreadable")

// discardWhileReadable discards a chunk of the body only after it has read that chunk of the copy. So after
// errCopyUnreadable, the copy has all that v has read, and the body has the rest.
func (s *Store) discardWhileReadable(ctx context.Context, v *verifier) error {
	stored, err := s.openStored(ctx, v.cid)
	if err != nil {
		return markIfUnreadable(err)
	}
	defer func() { _ = stored.Close() }() // never fails

	buf := chunkBuffers.get(s.lay)
	defer chunkBuffers.put(buf)
	for {
		chunk := buf[:min(s.lay.chunk, v.cid.Size()-v.read)]
		if _, err := io.ReadFull(stored, chunk); err != nil {
			return markIfUnreadable(err)
		}

		n, err := v.readFull(ctx, chunk)
		if err != nil {
			return err
		}
		if n == 0 || n < len(chunk) {
			return v.checkMatchesCID()
		}
	}
}

func markIfUnreadable(err error) error {
	if isUnreadable(err) {
		return errCopyUnreadable
	}
	return err
}

// replaceUnreadable stores a blob again, from the intact beginning of its copy and the rest of the body. It hashes both,
// and the damaged copy stays until the new one is durable.
func (s *Store) replaceUnreadable(ctx context.Context, v *verifier, m Mark) (storage.BlobInfo, error) {
	if err := s.space.checkNotFull(); err != nil {
		return storage.BlobInfo{}, err
	}
	if v.read == 0 {
		return s.putLarge(ctx, v.cid, v.body, m)
	}

	beginning, err := s.OpenRemnant(ctx, v.cid, 0, v.read)
	if err != nil {
		const text = "the stored copy became unreadable during the upload"
		return storage.BlobInfo{}, &storage.Error{Op: "blob.Put", Kind: storage.KindUnavailable, Text: text, Err: err}
	}
	defer func() { _ = beginning.Close() }() // never fails
	return s.putLarge(ctx, v.cid, io.MultiReader(beginning, v.body), m)
}

// readCopyStateAndCompare is like readCopyStateAndCheckFile, but also quarantines a small blob's copy that does not have
// the given content. The caller holds the CID's lock.
func (s *Store) readCopyStateAndCompare(ctx context.Context, blob bundledBlob) (copyState, bool, error) {
	held, ok, err := s.readCopyStateAndCheckFile(blob.cid)
	if err != nil || !ok || held.Corrupt {
		return held, ok, err
	}

	fault := s.compareSmall(ctx, held, blob.content)
	switch {
	case fault == nil:
		return held, true, nil
	case !isUnreadable(fault):
		return held, ok, fault
	case isMissingOrCorrupt(fault): // otherwise its drive is out of service
		if err := s.quarantineLocked(blob.cid, fault); err != nil {
			return held, ok, err
		}
	}

	held, ok, err = s.readCopyStateAndCheckFile(blob.cid)
	if err == nil && ok && !held.Corrupt { // the drive has just returned
		err = storage.E("blob.Put", storage.KindUnavailable, fault)
	}
	return held, ok, err
}

// compareSmall returns nil if a small blob's copy has the given content. It takes no lock, and records no damage.
func (s *Store) compareSmall(ctx context.Context, held copyState, content []byte) error {
	const op = "blob.compareSmall"
	differs := storage.E(op, storage.KindCorrupt, errors.New("the copy has other bytes"))
	if held.CID.Size() <= s.lay.tinyMax {
		if !bytes.Equal(held.tiny, content) {
			return differs
		}
		return nil
	}

	d := s.drives.activeDrive(held.place)
	if d == nil && held.place != inDatabase {
		return storage.E(op, storage.KindNotFound, errDriveOut)
	}
	stored, err := s.openSuspect(ctx, d, held.CID, 0, -1)
	if err != nil {
		return err
	}
	defer func() { _ = stored.Close() }() // never fails

	expected := &comparer{rest: content}
	if _, err := stored.WriteTo(expected); err != nil {
		return err
	}
	if expected.differs || len(expected.rest) > 0 {
		return differs
	}
	return nil
}

// comparer compares the bytes that are written with the expected ones.
type comparer struct {
	rest    []byte
	differs bool
}

func (c *comparer) Write(p []byte) (int, error) {
	rest, matches := bytes.CutPrefix(c.rest, p)
	c.rest = rest
	c.differs = c.differs || !matches
	return len(p), nil
}
