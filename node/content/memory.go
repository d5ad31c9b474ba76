package content

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"ringbin/node/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Records of bins, schemas and notes are kept in memory while a request handles them.
// These limits are the memory budget of all requests together.
const (
	recordBytesMax  = 512 << 20       // bytes of records in the memory of one node
	recordBytesEach = 256 << 20       // bytes for one customer: an account or a client address
	recordsWait     = 5 * time.Second // longest wait for a reservation in the budget
	confirmTimeout  = 2 * time.Second // timeout for owners to confirm that they already have a record
)

// ReserveRecordMemory reserves room for a record of size bytes in the memory budget. If
// size is negative, it reserves room for the largest allowed record. The caller must
// call release when it no longer needs the record. ReserveRecordMemory returns
// KindUnavailable (overloaded) if no memory becomes free in time.
func (s *Service) ReserveRecordMemory(ctx context.Context, size int64) (release func(), err error) {
	return s.ReserveMemory(ctx, "node.ReserveRecordMemory", size, s.state.Settings().JSONBin.RecordMaxBytes)
}

// ReserveMemory reserves room for size bytes of records in the memory budget, but at
// most sizeMax. If size is negative, it reserves sizeMax. The caller must call release
// when it no longer needs the records. ReserveMemory returns KindUnavailable
// (overloaded) if no memory becomes free in time.
func (s *Service) ReserveMemory(ctx context.Context, op string, size, sizeMax int64) (release func(), err error) {
	if size < 0 || size > sizeMax {
		size = sizeMax
	}
	return s.records.Take(ctx, op, size, recordsWait)
}

// CommitRecord is like [CommitContent], for callers with a JSONBin key. If the key became invalid before
// the command was applied, it returns the error for an unknown key (see [accounts.Caller.KeyError]).
func CommitRecord[T any](
	ctx context.Context, s *Service, c accounts.Caller, claim Claim, content []byte, with func(storage.CID, []storage.Receipt) meta.Command,
) (T, error) {
	v, err := CommitContent[T](ctx, s, c, claim, content, with)
	return v, c.KeyError(err)
}

// CommitContent stores content from memory on its owner nodes. It then calls the argument
// `with` to build the command that refers to the content, and proposes that command. If the
// quota or the daily allowance has no room, it returns the same errors as CheckRoom.
func CommitContent[T any](
	ctx context.Context, s *Service, c accounts.Caller, claim Claim, content []byte, with func(storage.CID, []storage.Receipt) meta.Command,
) (T, error) {
	var none T
	release, err := s.AcquireUpload(ctx)
	if err != nil {
		return none, err
	}
	defer release()
	size := int64(len(content))
	unclaim, err := s.claim(ctx, claim, size)
	if err != nil {
		return none, err
	}
	defer unclaim()
	kept, err := s.storeRecord(ctx, content)
	if err != nil {
		s.notSent(ctx, claim, size)
		return none, err
	}
	v, _, err := CommitStored[T](ctx, s, c, kept, nil, func(r []storage.Receipt) meta.Command { return with(kept.CID, r) })
	return v, err
}

// storeRecord stores content on its owners, the nodes that the ring assigns to it. If
// the owners already have the content, for example when a bin gets the same record
// again, they only confirm that. This saves sending the bytes.
func (s *Service) storeRecord(ctx context.Context, content []byte) (*Stored, error) {
	digest := storage.DigestOf(content)
	kept := &Stored{
		CID:   digest.CID,
		again: func(context.Context) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil },
	}
	if kept.CID.Inline() {
		return kept, nil
	}
	b, found, err := s.state.Applied.Blob(kept.CID, s.state.Now())
	if err != nil {
		return nil, err
	}
	if found && b.Alive {
		asked, cancel := context.WithTimeout(ctx, confirmTimeout)
		kept.receipts = s.confirm(asked, kept.CID)
		cancel()
		if s.isQuorum(kept.CID, kept.receipts) {
			return kept, nil
		}
	}
	kept.receipts, err = s.replicateHashed(ctx, digest, bytes.NewReader(content))
	return kept, err
}

// ReadAll returns all bytes of some content, checked against the CID. Callers rely on that check
// before they parse a bin's record, or destroy a burn-after-read note. ReadAll returns
// KindUnavailable if no copy can be read. It returns KindCorrupt if the bytes do not match the CID.
func (s *Service) ReadAll(ctx context.Context, cid storage.CID) ([]byte, error) {
	content := s.Open(ctx, cid, "")
	b := make([]byte, cid.Size())
	if _, err := io.ReadFull(content, b); err != nil {
		_ = content.Close() // the caller gets the read error instead
		return nil, storage.E("node.ReadAll", storage.KindUnavailable, err)
	}
	if storage.SumCID(b) != cid {
		_ = content.Close() // the caller gets KindCorrupt instead
		return nil, storage.E("node.ReadAll", storage.KindCorrupt, errors.New("content is not what its name says"))
	}
	return b, content.Close()
}
