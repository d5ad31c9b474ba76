package operations

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// Limits of the snapshots that a node keeps for running backups.
const (
	backupSnapshotsMax = 2 // a scheduled backup and a manual one
	// A backup does not report that it is finished, and reads nothing while it compares its snapshot with its files.
	backupIdleMax   = time.Hour
	backupIdleCheck = time.Minute
)

// backupSnapshots keeps the newest metadata snapshots that backups took from this node open, to tell which deleted
// blobs those backups may still have to copy.
type backupSnapshots struct {
	mu       sync.Mutex      // protects the fields below
	kept     []*sharedStream // oldest first
	lastRead time.Time
	stopped  bool
}

// sharedStream is a snapshot that is closed by its last user.
type sharedStream struct {
	stream *meta.Stream
	users  atomic.Int64
}

func (s *sharedStream) release() {
	if s.users.Add(-1) == 0 {
		s.stream.Close()
	}
}

// keep takes over a snapshot. The caller may use it until it calls release.
func (b *backupSnapshots) keep(stream *meta.Stream) (release func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stopped {
		return stream.Close
	}

	shared := &sharedStream{stream: stream}
	shared.users.Store(2) // the caller and b
	b.kept = append(b.kept, shared)
	b.lastRead = time.Now()
	b.trimLocked(backupSnapshotsMax)
	return shared.release
}

func (b *backupSnapshots) trimLocked(n int) {
	for len(b.kept) > n {
		b.kept[0].release()
		b.kept = b.kept[1:]
	}
}

// recordRead records that a backup is still running.
func (b *backupSnapshots) recordRead() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastRead = time.Now()
}

// MarkBackupUses sets uses[i] to BlobInBackup if a running backup may still copy cids[i] through this node.
func (s *Service) MarkBackupUses(cids []storage.CID, uses []storage.BlobUse) error {
	b := s.snapshots
	b.mu.Lock()
	defer b.mu.Unlock()

	for _, kept := range b.kept {
		referenced, err := meta.ReferencedIn(kept.stream, cids)
		if err != nil {
			return err
		}
		for i := range cids {
			if referenced[i] {
				uses[i] = storage.BlobInBackup
			}
		}
	}
	return nil
}

// run releases the snapshots whenever backups are idle, and finally when ctx ends.
func (b *backupSnapshots) run(ctx context.Context) {
	for stopped := false; !stopped; {
		select {
		case <-ctx.Done():
			stopped = true
		case <-time.After(backupIdleCheck):
		}

		b.mu.Lock()
		b.stopped = stopped
		if stopped || time.Since(b.lastRead) >= backupIdleMax {
			b.trimLocked(0)
		}
		b.mu.Unlock()
	}
}
