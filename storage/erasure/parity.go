package erasure

import (
	"errors"
	"fmt"

	"ringbin/storage"
)

// ErrWrongParity means that shards do not belong together, although each of them has passed its checksums.
var ErrWrongParity = errors.New("the parity shards do not reproduce the data shards")

// VerifyParity computes the first M data shards from the other K shards, which include all parity, and compares them with
// the hashes in their names. It reads each of those K shards once.
func VerifyParity(source Source, shards []storage.CID) error {
	scheme, size := shards[0].Scheme(), shards[0].Size()
	var from [storage.ShardCount]storage.PieceReader
	var checks []*storage.Check
	for i, name := range shards {
		if i < scheme.Parity() {
			checks = append(checks, storage.NewHashCheck(name))
			continue
		}
		r, err := source.OpenShard(name, 0, size)
		if err != nil {
			return err
		}
		defer func() { _ = r.Close() }() // it was only read
		from[i] = r
	}
	var b buffers
	defer b.release()
	for left := size; left > 0; left -= storage.PieceBytes {
		stripe, culprit, err := b.reconstruct(scheme, &from, min(left, storage.PieceBytes), 0, len(checks))
		if err != nil {
			return fmt.Errorf("shard %d: %w", culprit, err)
		}
		for i, check := range checks {
			_, _ = check.Write(stripe[i]) // never fails
		}
	}
	for _, check := range checks {
		if check.Err() != nil {
			return ErrWrongParity
		}
	}
	return nil
}
