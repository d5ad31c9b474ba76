package replica

import (
	"context"
	"errors"
	"io"
	"slices"

	"ringbin/storage"
	"ringbin/storage/erasure"
)

// A blob of content that is or was coded can be reconstructed when no node has a copy of it: from K shards, or from a
// whole replica. It does not matter which of them is the content's form, or which nodes they are on.

// remains is what the nodes have of some content that is or was coded.
type remains struct {
	form   storage.Form
	shards []*missingCopy // by index
	whole  *missingCopy   // is not asked for if there are enough shards
}

// spareShards returns how many more shards the content can lose. It is negative if there are too few.
func (m *remains) spareShards() int {
	good := 0
	for _, l := range m.shards {
		if len(l.good) > 0 {
			good++
		}
	}
	return good - m.form.Shards[0].Scheme().Data()
}

// isReadable reports whether the nodes that answered can reproduce the content.
func (m *remains) isReadable() bool { return m.spareShards() >= 0 || len(m.whole.good) > 0 }

// isLost reports whether the content is unreadable, whatever the owners that did not answer have.
func (m *remains) isLost() bool {
	possible := m.spareShards()
	for _, l := range m.shards {
		if len(l.good) == 0 && !l.isLost() {
			possible++
		}
	}
	return possible < 0 && m.whole.isLost()
}

// silentNodes returns the sorted nodes that could have a missing part of the content, but did not answer.
func (m *remains) silentNodes() []storage.NodeID {
	ids := slices.Clone(m.whole.silent)
	for _, l := range m.shards {
		if len(l.good) == 0 {
			ids = append(ids, l.silent...)
		}
	}
	return sortedSet(ids)
}

// firstMissing returns the first blob of the content's form that has no good copy. Its first owner counts the content
// as lost, so that the cluster counts it once.
func (m *remains) firstMissing() storage.CID {
	if i := slices.IndexFunc(m.shards, func(l *missingCopy) bool { return len(l.good) == 0 }); i >= 0 && m.form.Scheme.IsCoded() {
		return m.shards[i].cid
	}
	return m.form.Content
}

// locateSources is like locateGoodReplicas. For the blobs without a good copy, it also finds the remains of their
// content, and if those are not enough, what salvage can use.
func (r *Replicator) locateSources(ctx context.Context, window []*missingCopy) error {
	if err := r.locateGoodReplicas(ctx, window); err != nil {
		return err
	}
	if err := r.locateRemains(ctx, slices.DeleteFunc(slices.Clone(window), func(l *missingCopy) bool { return len(l.good) > 0 })); err != nil {
		return err
	}
	return r.locateSalvage(ctx, window, true)
}

// locateRemains sets the field `remains` of the blobs whose content is or was coded.
func (r *Replicator) locateRemains(ctx context.Context, window []*missingCopy) error {
	byContent := map[storage.CID]*remains{}
	var all []*remains
	var shards, wholes []*missingCopy
	for _, l := range window {
		if !r.mayBeCoded(l.cid) {
			continue
		}
		form, err := r.o.Form(l.cid)
		if err != nil {
			return err
		}
		if form.Shards == nil {
			continue
		}
		if l.remains = byContent[form.Content]; l.remains != nil {
			continue
		}
		l.remains = &remains{form: form, whole: &missingCopy{cid: form.Content}}
		for _, name := range form.Shards {
			l.remains.shards = append(l.remains.shards, &missingCopy{cid: name})
		}
		byContent[form.Content], all, shards = l.remains, append(all, l.remains), append(shards, l.remains.shards...)
	}
	if err := r.locateAll(ctx, shards); err != nil {
		return err
	}
	for _, m := range all {
		if m.spareShards() < 0 {
			wholes = append(wholes, m.whole)
		}
	}
	return r.locateAll(ctx, wholes)
}

// locateAll is locateGoodReplicas for any number of blobs.
func (r *Replicator) locateAll(ctx context.Context, copies []*missingCopy) error {
	for window := range slices.Chunk(copies, windowMax) {
		if err := r.locateGoodReplicas(ctx, window); err != nil {
			return err
		}
	}
	return nil
}

// reconstruct computes a blob from the remains of its content or by salvage, and stores it. The store accepts the bytes
// only if they match the blob's name. The rate limit counts the bytes that are read.
func (r *Replicator) reconstruct(ctx context.Context, l *missingCopy) error {
	body, err := r.openReconstruction(ctx, l)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // it was only read
	if _, err = r.o.Owner.Receive(ctx, l.cid, body); err == nil {
		r.pulls.blobs.Add(1)
	}
	return err
}

func (r *Replicator) openReconstruction(ctx context.Context, l *missingCopy) (io.ReadCloser, error) {
	cid, m := l.cid, l.remains
	if l.salvage != nil {
		return openFromContent(cid, func(offset, length int64) (storage.PieceReader, error) {
			return r.openInventory(ctx, *l.salvage, offset, length, true)
		})
	}
	from := locatedBlobs{r, ctx, m}
	if m.spareShards() >= 0 && (!cid.IsShard() || slices.Contains(m.form.Shards, cid)) {
		offset := int64(0)
		if cid.IsShard() {
			offset = int64(cid.ShardIndex()) * cid.Size()
		}
		body := erasure.NewReader(from, m.form.Shards, offset, cid.Size())
		body.SkipHashes = true
		return body, nil
	}
	return openFromContent(cid, func(offset, length int64) (storage.PieceReader, error) { return from.open(m.whole, offset, length) })
}

// openFromContent computes a replica or a shard. The function `open` opens a range of its content.
func openFromContent(cid storage.CID, open func(offset, length int64) (storage.PieceReader, error)) (io.ReadCloser, error) {
	if !cid.IsShard() {
		return open(0, cid.Size())
	}
	e, err := erasure.NewEncoder(cid.Scheme(), cid.ContentSize(), open)
	if err != nil {
		return nil, err
	}
	return closingPieces{Closer: e, Pieces: storage.NewPieces(func() ([]byte, error) {
		stripe, err := e.NextStripe()
		if err != nil {
			return nil, err
		}
		return stripe[cid.ShardIndex()], nil
	})}, nil
}

// locatedBlobs reads the remains of content from the nodes that have reported them, within the rate limit.
type locatedBlobs struct {
	r   *Replicator
	ctx context.Context // erasure.Source has no context parameter
	m   *remains
}

var errNoGoodCopy = errors.New("no node has a good copy")

func (b locatedBlobs) open(l *missingCopy, offset, length int64) (storage.PieceReader, error) {
	if len(l.good) == 0 {
		return nil, errNoGoodCopy
	}
	body, err := b.r.openOn(b.ctx, l.good, l.cid, offset, length)
	if err != nil {
		return nil, err
	}
	return b.r.RateLimited(b.ctx, body, &b.r.pulls.bytes), nil
}

func (b locatedBlobs) OpenShard(shard storage.CID, offset, length int64) (storage.PieceReader, error) {
	return b.open(b.m.shards[shard.ShardIndex()], offset, length)
}

// IsSlow is false, because the nodes have just answered.
func (locatedBlobs) IsSlow(storage.CID) bool { return false }

// countShardsLacking sets the field siblingsLacking of the missing copies, and raises [Status].ShardsLacking.
func (r *Replicator) countShardsLacking(window []*missingCopy) {
	bySet := map[storage.CID][]*missingCopy{}
	for _, l := range window {
		if l.cid.IsShard() && !l.isLost() && (l.corrupt || r.o.Owner.store.DriveIDOf(l.cid) == 0) {
			bySet[l.cid.ShardSet()] = append(bySet[l.cid.ShardSet()], l)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, siblings := range bySet {
		for _, l := range siblings {
			l.siblingsLacking = int64(len(siblings))
		}
		r.status.ShardsLacking = max(r.status.ShardsLacking, int64(len(siblings)))
	}
}
