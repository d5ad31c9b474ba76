package blob

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
)

// verifiedBody is a body whose hash is checked by its sender. It returns io.EOF only if the hash matched.
type verifiedBody struct{ io.Reader }

// lastReadCRC returns the CRC of the n bytes that the last read returned. The bool is false if the body
// has no CRC of exactly these bytes.
func (b verifiedBody) lastReadCRC(n int) (uint32, bool) {
	u, ok := b.Reader.(*storage.Unframer)
	if !ok {
		return 0, false
	}
	return u.LastCRC(n)
}

// verifier reads a body and compares it with a CID.
type verifier struct {
	cid  storage.CID
	body io.Reader
	hash *storage.Check // nil if the sender hashes the body
	read int64
	done bool // the body has ended
}

func newVerifier(cid storage.CID, body io.Reader) *verifier {
	v := &verifier{cid: cid, body: body}
	if _, ok := body.(verifiedBody); !ok {
		v.hash = storage.NewHashCheck(cid)
	}
	return v
}

// readFull reads up to len(p) bytes; 0 means that the body has ended. It fails at the first byte beyond
// the CID's size, so that it does not read an endless body.
func (v *verifier) readFull(ctx context.Context, p []byte) (int, error) {
	left := v.cid.Size() - v.read
	if left == 0 || len(p) == 0 {
		return 0, v.checkEOF(ctx)
	}
	p = p[:min(int64(len(p)), left)]
	n := 0
	for n < len(p) && !v.done {
		if err := ctx.Err(); err != nil {
			return 0, fmt.Errorf("blob.Put: %w", context.Cause(ctx))
		}
		k, err := v.body.Read(p[n:])
		n += k
		if errors.Is(err, io.EOF) {
			v.done = true
		} else if err != nil {
			return 0, fmt.Errorf("blob.Put: reading the body: %w", err)
		}
	}
	v.read += int64(n)
	if v.hash != nil {
		_, _ = v.hash.Write(p[:n]) // never fails
	}
	return n, nil
}

// crcOfLastRead returns the CRC of p, the bytes that v.readFull has just read. If they came from another node with a
// CRC over exactly these bytes, crcOfLastRead reuses that CRC instead of computing it.
func (v *verifier) crcOfLastRead(p []byte) uint32 {
	if b, ok := v.body.(verifiedBody); ok {
		if sum, ok := b.lastReadCRC(len(p)); ok {
			return sum
		}
	}
	return crc32.Checksum(p, crcTable)
}

// checkEOF checks that the body has ended.
func (v *verifier) checkEOF(ctx context.Context) error {
	var one [1]byte
	for !v.done {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("blob.Put: %w", context.Cause(ctx))
		}
		n, err := v.body.Read(one[:])
		switch {
		case n > 0:
			return storage.LengthMismatchError(v.cid.Size(), v.read+1)
		case errors.Is(err, io.EOF):
			v.done = true
		case err != nil:
			return fmt.Errorf("blob.Put: reading the body: %w", err)
		}
	}
	return nil
}

// checkMatchesCID returns nil if the body matches the CID.
func (v *verifier) checkMatchesCID() error {
	if v.read != v.cid.Size() {
		return storage.LengthMismatchError(v.cid.Size(), v.read)
	}
	if v.hash == nil {
		if !v.done { // the sender confirms the hash only with the end of the stream
			return storage.E("blob.Put", storage.KindInternal, errors.New("the body's end was not seen"))
		}
		return nil
	}
	return v.hash.Err()
}

// Verify reads a whole copy and checks its digest against the CID, not only its checksums. The bool
// is false if there is no good copy. If the copy is corrupt, Verify quarantines it and returns
// KindCorrupt. If a quarantined file matches again, Verify ends its quarantine.
//
// Blocks that are in the block cache are not read from the disk.
func (s *Store) Verify(ctx context.Context, cid storage.CID) (bool, error) {
	if info, held, _ := s.Stat(cid); held && info.Corrupt && s.Recheck(ctx, cid) { // locateCopy returns an error again
		return true, nil
	}
	r, err := s.newReader(ctx, cid, 0, -1)
	if err == nil {
		err = r.locateCopy()
	}
	switch {
	case err != nil && storage.KindOf(err) == storage.KindNotFound:
		return false, nil
	case err != nil:
		return false, err
	}
	defer func() { _ = r.Close() }()
	r.scrub = true
	hash := storage.NewHashCheck(cid)
	if _, err := r.WriteTo(hash); err != nil {
		return false, err
	}
	if err := hash.Err(); err != nil {
		return false, s.quarantineCorrupt(cid, err)
	}
	if err := s.verifyFirstAndLastRow(cid); err != nil {
		return false, err
	}
	return true, nil
}

// verifyFirstAndLastRow checks the first and the last row of a large blob's table in the database.
// Compactions read them, but reading the content does not. Older tables have no lead.
func (s *Store) verifyFirstAndLastRow(cid storage.CID) error {
	if s.lay.sizeClass(cid.Size()) != classLarge || s.DriveIDOf(cid) != inDatabase {
		return nil
	}
	key := s.lay.firstTableKey(cid)
	err := s.readRow(cid, key, func(v []byte) error {
		_, err := verifyAndStripChecksum(key, v)
		return err
	})
	if err == nil || errors.Is(err, pebble.ErrNotFound) {
		err = s.readHeader(&copyState{BlobInfo: storage.BlobInfo{CID: cid}})
	}
	switch {
	case err == nil, errors.Is(err, pebble.ErrNotFound):
		return nil
	case storage.KindOf(err) == storage.KindCorrupt:
		return s.quarantineCorrupt(cid, err)
	}
	return err
}
