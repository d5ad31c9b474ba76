package replica

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/erasure"
	"ringbin/storage/errcode"
)

// Salvage is the last resort of reads and repair, when the good copies that a content's record names are not enough. A
// record can be older than the drives, and it forgets the shards of an earlier scheme. So salvage asks every member for
// all its blobs of the content, damaged or not, and uses them only after they have reproduced the CID.

// Limits of salvage.
const (
	proofsMax        = 4       // running concurrently for repair, and as many for clients
	verdictsMax      = 2048    // more than lostListMax, because the listed contents are checked periodically
	verdictBytesMax  = 1 << 40 // of content; a proof has 4 bytes for each piece, so this is 16 MiB
	verdictFor       = 10 * time.Minute
	verdictWorkShare = 20 // a verdict also lasts so many times as long as it took
)

// verdict is the result of trying to restore content from an inventory.
type verdict struct {
	inventory
	proof  *erasure.Proof   // nil if the attempt has failed
	err    error            // why it has failed
	silent []storage.NodeID // nodes that stopped answering; with any, a failure proves nothing
	until  time.Time
}

// holdsFor reports whether another attempt, with a newer inventory, would be a waste.
func (v *verdict) holdsFor(now inventory) bool {
	switch {
	case !time.Now().Before(v.until):
		return false
	case v.proof != nil:
		return !slices.ContainsFunc(v.proof.Used, func(blob int) bool { return !slices.Contains(now.remnants, v.remnants[blob]) })
	}
	return errors.Is(v.err, erasure.ErrMismatch) && slices.Equal(v.remnants, now.remnants)
}

// salvages limits the attempts to restore content, and remembers their verdicts.
type salvages struct {
	cidLocks
	pacedSlots, urgentSlots chan struct{}

	mu       sync.Mutex // protects the fields below
	verdicts map[storage.CID]*verdict
	bytes    int64 // of the contents that were recorded since verdicts was empty
}

func newSalvages() *salvages {
	return &salvages{pacedSlots: make(chan struct{}, proofsMax), urgentSlots: make(chan struct{}, proofsMax), verdicts: map[storage.CID]*verdict{}}
}

func (s *salvages) lastVerdict(content storage.CID) *verdict {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.verdicts[content]
}

func (s *salvages) record(v *verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.verdicts) >= verdictsMax || s.bytes >= verdictBytesMax {
		clear(s.verdicts)
		s.bytes = 0
	}
	s.verdicts[v.content], s.bytes = v, s.bytes+v.content.Size()
}

func (s *salvages) forget(v *verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.verdicts[v.content] == v {
		delete(s.verdicts, v.content)
	}
}

// judge finds out whether an inventory restores its content, which can mean reading all of it. That continues after ctx
// has ended, so that a client that times out succeeds when it retries. The rate limit applies if `paced` is true.
func (r *Replicator) judge(ctx context.Context, v inventory, paced bool) (*verdict, error) {
	if v.isTooSmall() {
		return &verdict{inventory: v, err: errNoRemnants}, nil
	}
	unlock, err := r.salvages.lock(ctx, v.content)
	if err != nil {
		return nil, err
	}
	if known := r.reuseVerdict(ctx, v, paced); known != nil {
		unlock()
		return known, context.Cause(ctx)
	}
	slots := r.salvages.urgentSlots
	if paced {
		slots = r.salvages.pacedSlots
	}
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		unlock()
		return nil, context.Cause(ctx)
	}
	result := make(chan *verdict, 1)
	r.wg.Go(func() {
		defer unlock()
		defer func() { <-slots }()
		result <- r.prove(v, paced)
	})
	select {
	case found := <-result:
		return found, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// reuseVerdict returns a verdict without reading all the content, or nil. Files come back, so a gap is always read again.
func (r *Replicator) reuseVerdict(ctx context.Context, v inventory, paced bool) *verdict {
	last := r.salvages.lastVerdict(v.content)
	if last == nil || last.holdsFor(v) {
		return last
	}
	from := r.newRemnantReader(ctx, v, paced)
	if gap, ok := errors.AsType[erasure.GapError](last.err); ok && gap.Persists(v.content, v.names(), from) {
		return &verdict{inventory: v, err: gap, silent: from.silentNodes()}
	}
	return nil
}

func (r *Replicator) prove(v inventory, paced bool) *verdict {
	began, from := time.Now(), r.newRemnantReader(r.ctx, v, paced)
	found := &verdict{inventory: v}
	found.proof, found.err = erasure.Prove(v.content, v.names(), from)
	found.silent, found.until = from.silentNodes(), time.Now().Add(max(verdictFor, verdictWorkShare*time.Since(began)))
	if found.proof != nil {
		r.o.Logger.Warn("content was salvaged from damaged or unrecorded replicas and shards, and matches its CID", "blob", v.content, "used", len(found.proof.Used))
	}
	if found.proof != nil || len(found.silent) == 0 {
		r.salvages.record(found)
	}
	return found
}

// openSalvaged opens a range of content from whatever the members have. Its errors are those of [Replicator.OpenBlob].
func (r *Replicator) openSalvaged(ctx context.Context, content storage.CID, offset, length int64) (storage.PieceReader, error) {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	found, _ := r.takeInventories(asking, []storage.CID{content}, nil)
	cancel()
	return r.openInventory(ctx, found[0], offset, length, false)
}

func (r *Replicator) openInventory(ctx context.Context, v inventory, offset, length int64, paced bool) (storage.PieceReader, error) {
	found, err := r.judge(ctx, v, paced)
	if err != nil {
		return nil, err
	}
	if found.proof == nil {
		return nil, unavailable(found.err)
	}
	body := found.proof.Open(r.newRemnantReader(ctx, found.inventory, paced), offset, length)
	return closingPieces{Closer: body, Pieces: storage.NewPieces(func() ([]byte, error) {
		piece, err := body.Next()
		switch {
		case err == nil || errors.Is(err, io.EOF):
			return piece, err
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		}
		r.salvages.forget(found) // the blobs have changed since the proof
		return nil, unavailable(err)
	})}, nil
}

func unavailable(cause error) error {
	return &storage.Error{Op: "replica.Open", Kind: storage.KindUnavailable, Code: errcode.ContentUnavailable, Err: cause}
}

// locateSalvage sets the field `salvage` of the blobs that have no other source, if the members' remnants restore their
// content. Like a good copy, a whole form without known damage counts unread, until reading it has failed.
func (r *Replicator) locateSalvage(ctx context.Context, window []*missingCopy, paced bool) error {
	byContent := map[storage.CID][]*missingCopy{}
	var contents []storage.CID
	var skip []storage.NodeID // they have just failed to answer
	for _, l := range window {
		if l.sources() > 0 {
			continue
		}
		form, err := r.formOf(l.cid)
		if err != nil {
			return err
		}
		if !l.cid.IsPartOf(form.Content) { // a shard whose record is gone
			continue
		}
		if byContent[form.Content] == nil {
			contents = append(contents, form.Content)
		}
		byContent[form.Content], skip = append(byContent[form.Content], l), sortedSet(append(skip, l.silentNodes()...))
	}
	if len(contents) == 0 {
		return nil
	}
	// Content of one partition is in one directory of a drive, which a member may have to list for each request.
	slices.SortFunc(contents, func(a, b storage.CID) int { return a.Partition() - b.Partition() })
	inventories, silent := r.takeInventories(ctx, contents, skip)
	for _, v := range inventories {
		restores, stalled, err := r.isRestorable(ctx, v, paced)
		if err != nil {
			return err
		}
		for _, l := range byContent[v.content] {
			if restores {
				l.salvage = &v
				continue
			}
			l.silent = slices.Concat(l.silent, skip, v.partial)
			for _, id := range slices.Concat(silent, stalled) { // a member that is alive will answer the next pass
				l.recordSilence(id, r.o.Placement.Alive(id) && !r.o.Placement.WasRemoved(id))
			}
		}
	}
	return context.Cause(ctx)
}

// isRestorable also returns the nodes that stopped answering while their blobs were read.
func (r *Replicator) isRestorable(ctx context.Context, v inventory, paced bool) (bool, []storage.NodeID, error) {
	if last := r.salvages.lastVerdict(v.content); v.looksComplete() && (last == nil || last.proof != nil) {
		return true, nil, nil
	}
	found, err := r.judge(ctx, v, paced)
	if err != nil {
		return false, nil, err
	}
	return found.proof != nil, found.silent, nil
}
