package backup

import (
	"context"
	"sync"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// contentChecker hashes each blob once, however many snapshots and segments need it.
type contentChecker struct {
	*target

	read    inventory
	mu      sync.Mutex // protects damaged, and the stretch that is being checked
	damaged map[storage.CID]error
}

// newContentChecker returns a checker, which the caller must close.
func (tg *target) newContentChecker() (*contentChecker, error) {
	read, err := tg.newInventory()
	return &contentChecker{target: tg, read: read, damaged: map[storage.CID]error{}}, err
}

func (c *contentChecker) close() { _ = c.read.close() } // it is thrown away

// checkSnapshot checks the blobs of a snapshot, and the list of them on which pruning relies.
func (c *contentChecker) checkSnapshot(ctx context.Context, fsm *meta.FSM, s *stretch) error {
	if err := forEachLiveBlobParallel(ctx, fsm, c.checkerFor(s)); err != nil || s.Format < formatChunked {
		return err
	}

	_, lists, err := c.readChunkIndex(ctx, s.Manifest)
	if err == nil {
		err = readInOrder(ctx, lists, fetchersMax, c.readChunk, func([]byte) error { return nil })
	}
	if isMissingOrCorrupt(err) {
		s.addProblem("snapshot %s: its list of blobs: %s", s.Snapshot, ErrorMessage(err))
		return nil
	}
	return err
}

// checkerFor returns a function that adds the state of a blob to s. It may be called concurrently for different blobs.
func (c *contentChecker) checkerFor(s *stretch) func(context.Context, storage.CID) error {
	return func(ctx context.Context, cid storage.CID) error {
		if s.omits(cid) {
			return nil
		}
		if err := c.readOnce(ctx, cid, s); err != nil {
			return err
		}

		c.mu.Lock()
		defer c.mu.Unlock()
		switch damage := c.damaged[cid]; {
		case damage == nil:
		case s.excused[cid] && storage.KindOf(damage) == storage.KindNotFound:
			s.lacking++
		default:
			s.addProblem("blob %s: %s", cid, ErrorMessage(damage))
		}
		return nil
	}
}

func (c *contentChecker) readOnce(ctx context.Context, cid storage.CID, s *stretch) error {
	file, err := c.read.get(cid.String())
	if err != nil || file.state == fileChecked {
		return err
	}
	err = c.checkBlob(ctx, cid)
	if err != nil && !isMissingOrCorrupt(err) {
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	s.Checked++
	s.CheckedBytes += cid.Size()
	if err != nil {
		c.damaged[cid] = err
	}
	return c.read.set(cid.String(), fileInfo{state: fileChecked})
}
