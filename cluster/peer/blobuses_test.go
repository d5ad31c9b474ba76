package peer

import (
	"context"

	"ringbin/storage"
)

func (s *stub) BlobUses(_ context.Context, cids []storage.CID) ([]storage.BlobUse, error) {
	return make([]storage.BlobUse, len(cids)), s.err
}
