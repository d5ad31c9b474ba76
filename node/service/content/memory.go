package content

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

const confirmTimeout = 2 * time.Second // timeout for owners to confirm that they already have a record

// RequestMemory returns the pool in which each request has its memory reservation.
func (s *Service) RequestMemory() *fairshare.Pool { return s.records }

// ReserveRecordMemory reserves size bytes of the node's memory budget for a JSON document (a JSONBin
// record). If size is negative, it reserves the largest allowed record size. The caller must call
// release when it no longer needs the record. The error is KindUnavailable (overloaded) if no memory
// becomes free in time.
func (s *Service) ReserveRecordMemory(ctx context.Context, size int64) (release func(), err error) {
	return s.ReserveMemory(ctx, "content.ReserveRecordMemory", size, s.state.Settings().JSONBin.RecordMaxBytes)
}

// ReserveMemory reserves room for size bytes of records in the memory budget, but at
// most sizeMax. If size is negative, it reserves sizeMax. The caller must call release
// when it no longer needs the records. ReserveMemory returns KindUnavailable
// (overloaded) if no memory becomes free in time.
func (s *Service) ReserveMemory(ctx context.Context, op string, size, sizeMax int64) (release func(), err error) {
	if size < 0 || size > sizeMax {
		size = sizeMax
	}
	return s.records.Acquire(ctx, op, size, fairshare.MemoryWait)
}

// CommitRecord is like [Commit] for content in memory, and for callers that authenticate with a key of the JSONBin API. If the key became
// invalid before the command was applied, it returns the error for an unknown key (see [accounts.Caller.KeyError]).
func CommitRecord[T any](
	ctx context.Context, s *Service, c accounts.Caller, claim Claim, content []byte, with func(storage.CID, []storage.Receipt) meta.Command,
) (T, error) {
	v, err := Commit[T](ctx, s, c, claim, Bytes(content), with)
	return v, c.KeyError(err)
}

// storeRecord stores content on the nodes that the hash ring assigns to it. These nodes may already
// have the content, for example when a client saves an unchanged document. In that case it only asks
// them to confirm their copies, and does not send the bytes.
func (s *Service) storeRecord(ctx context.Context, content []byte) (*storedContent, error) {
	digest := storage.DigestOf(content)
	kept := &storedContent{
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
		kept.receipts = s.CollectReceipts(asked, kept.CID)
		cancel()
		if s.hasWriteQuorum(kept.CID, kept.receipts) {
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
		return nil, storage.E("content.ReadAll", storage.KindUnavailable, err)
	}
	if storage.SumCID(b) != cid {
		_ = content.Close() // the caller gets KindCorrupt instead
		return nil, storage.E("content.ReadAll", storage.KindCorrupt, errors.New("content does not match its CID"))
	}
	return b, content.Close()
}
