package content

import (
	"context"
	"time"

	"ringbin/node/fairshare"
)

// Limits of the uploads whose bytes are being sent to their owners.
const (
	slotBytes     = 2 << 20 // the buffers of a large upload
	buffersFactor = 4       // those of a small one, as a multiple of its size
	uploadsMax    = 256     // concurrent ones of any size, because each owner's queue is limited
	uploadsWait   = 5 * time.Second
)

// uploadSlots weighs uploads by their memory. Small ones share their fsyncs only if enough of them run concurrently.
type uploadSlots struct {
	pool     *fairshare.Pool // in bytes
	bytesMin int64
}

func newUploadSlots(slots int64) uploadSlots {
	total := slots * slotBytes
	return uploadSlots{pool: fairshare.New(total, total/2), bytesMin: total / uploadsMax}
}

func (u uploadSlots) weigh(size int64) int64 {
	return min(max(buffersFactor*size, u.bytesMin), slotBytes)
}

// acquireUploadSlot takes one of this node's upload slots (see [Resources]) for content of some size. It returns
// KindUnavailable if no slot became free in time (overloaded), or there is no leader (no_leader).
func (s *Service) acquireUploadSlot(ctx context.Context, size int64) (release func(), err error) {
	if err := s.CheckLeader(); err != nil {
		return nil, err
	}
	return s.uploads.pool.Acquire(ctx, "content.acquireUploadSlot", s.uploads.weigh(size), uploadsWait)
}
