package replica

import (
	"context"
	"errors"
	"slices"

	"ringbin/storage"
	"ringbin/storage/progress"
)

// pullSmall fetches the small blobs among some missing copies in bundles, each with one request to a node and one fsync.
// It calls `restored` for each copy that is here afterwards, and returns the others. Those need a survey, which finds
// further sources and the cause of a failure.
func (r *Replicator) pullSmall(ctx context.Context, window []*missingCopy, restored func(*missingCopy)) []*missingCopy {
	bytesMax := int64(storage.FetchBytesMax)
	if r.pulls.rate != nil { // a second's worth, so that the rate stays even
		bytesMax = min(bytesMax, int64(r.pulls.rate.Limit()))
	}
	b := &pullBundle{r: r, stored: map[storage.CID]bool{}, failed: map[storage.NodeID]bool{}, owners: map[int][]storage.NodeID{}}
	for small := slices.DeleteFunc(slices.Clone(window), r.isTooLargeForBundle); len(small) > 0 && ctx.Err() == nil; {
		cids := firstBundle(small, bytesMax)
		b.pull(ctx, slices.Clone(cids))
		for _, l := range small[:len(cids)] {
			if b.stored[l.cid] {
				restored(l)
			}
		}
		small = small[len(cids):]
	}
	return slices.DeleteFunc(window, func(l *missingCopy) bool { return b.stored[l.cid] })
}

// firstBundle returns the first blob, and as many of the next ones as fit.
func firstBundle(copies []*missingCopy, bytesMax int64) (cids []storage.CID) {
	for _, l := range copies[:min(len(copies), storage.CopyStatusMax)] {
		if bytesMax -= l.cid.Size(); bytesMax < 0 && len(cids) > 0 {
			break
		}
		cids = append(cids, l.cid)
	}
	return cids
}

// pullBundle is the state of one call of pullSmall.
type pullBundle struct {
	r      *Replicator
	stored map[storage.CID]bool
	failed map[storage.NodeID]bool  // nodes that are not asked again
	owners map[int][]storage.NodeID // by partition, in the order in which to ask them
}

func (r *Replicator) isTooLargeForBundle(l *missingCopy) bool {
	return l.cid.IsShard() || !r.o.Owner.store.IsSmall(l.cid)
}

// pull fetches and stores one bundle. A node works on one at a time, which bounds the memory, and keeps repair and a
// ring change from fetching the same blobs.
func (b *pullBundle) pull(ctx context.Context, cids []storage.CID) {
	r := b.r
	if len(cids) < 2 || r.o.Owner.store.CheckFreeSpace() != nil {
		return
	}
	select {
	case r.pulls.bundle <- struct{}{}:
		defer func() { <-r.pulls.bundle }()
	case <-ctx.Done():
		return
	}
	r.o.Owner.store.SalvageSmall(ctx, cids)
	cids = slices.DeleteFunc(cids, func(cid storage.CID) bool {
		info, held, err := r.o.Owner.store.Stat(cid)
		b.stored[cid] = err == nil && held && !info.Corrupt
		return b.stored[cid] || r.o.Owner.store.CheckRepairRoom(cid) != nil
	})
	var blobs []storage.VerifiedBlob
	for choice := 0; len(cids) > 0 && ctx.Err() == nil; choice++ {
		asked := b.groupByOwner(cids, choice)
		cids = nil
		for id, wanted := range asked {
			good, rest := b.fetchFrom(ctx, id, wanted)
			blobs, cids = append(blobs, good...), append(cids, rest...)
		}
	}
	for i, reply := range r.o.Owner.ReceiveAll(ctx, blobs) {
		if reply.Err == nil {
			b.stored[blobs[i].CID()] = true
			r.pulls.blobs.Add(1)
		}
	}
}

// groupByOwner assigns each blob to its owner with the number `choice`, and omits those that have no more owners.
func (b *pullBundle) groupByOwner(cids []storage.CID, choice int) map[storage.NodeID][]storage.CID {
	groups := map[storage.NodeID][]storage.CID{}
	for _, cid := range cids {
		owners, known := b.owners[cid.Partition()]
		if !known {
			owners = b.r.peersToReadFrom(cid)
			b.owners[cid.Partition()] = owners
		}
		if choice < len(owners) {
			groups[owners[choice]] = append(groups[owners[choice]], cid)
		}
	}
	return groups
}

// fetchFrom returns the blobs that a node has sent intact, and the others.
func (b *pullBundle) fetchFrom(ctx context.Context, id storage.NodeID, cids []storage.CID) (good []storage.VerifiedBlob, rest []storage.CID) {
	r := b.r
	if b.failed[id] || !r.o.Placement.Alive(id) {
		return nil, cids
	}
	fetching, cancel := progress.WithTimeout(ctx, nextByteTimeout)
	defer cancel()
	contents, err := r.o.Peers.FetchBlobs(fetching, id, cids)
	if b.failed[id] = err != nil; err != nil {
		if errors.Is(context.Cause(fetching), progress.ErrStalled) {
			r.late.add(id, false)
		}
		r.o.Logger.Debug("node did not send its replicas", "node", string(id), "blobs", len(cids), "err", err)
		return nil, cids
	}
	bytes := 0
	for i, cid := range cids {
		bytes += len(contents[i])
		if blob, err := storage.VerifyBlob(cid, contents[i]); err == nil {
			good = append(good, blob)
		} else {
			rest = append(rest, cid)
		}
	}
	r.pulls.bytes.Add(int64(bytes))
	for ; bytes > 0 && r.pulls.rate != nil; bytes -= storage.PieceBytes {
		_ = r.pulls.rate.WaitN(ctx, min(bytes, storage.PieceBytes)) // fails only because of ctx
	}
	return good, rest
}

// missingCopiesOf returns a window of blobs whose sources are not known yet.
func missingCopiesOf(cids []storage.CID) []*missingCopy {
	window := make([]*missingCopy, len(cids))
	for i, cid := range cids {
		window[i] = &missingCopy{cid: cid}
	}
	return window
}
