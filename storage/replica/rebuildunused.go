package replica

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// saveUnusedContent copies content that was deleted or has expired, but can still return, from the database that is being
// replaced. Repair ignores such content, so removing that database would erase it before its grace period is over.
//
// After an error, that database must stay. Until it goes, an undo fetches the content from it.
func (p *pass) saveUnusedContent() error {
	if p.r.o.Unused == nil {
		return nil
	}

	for after := (*storage.CID)(nil); p.ctx.Err() == nil; {
		names, next, err := p.r.o.Unused(after, pageSize)
		if err != nil {
			return err
		}
		if err := p.salvageAll(names); err != nil || next == nil {
			return err
		}
		after = next
	}
	return p.ctx.Err()
}

// salvageAll copies blobs from the replaced database. It stops at the first that may be intact there, but that it can
// neither copy nor find on other nodes.
func (p *pass) salvageAll(names []storage.CID) error {
	store := p.r.o.Owner.store
	isSaved := func(cid storage.CID) bool {
		info, held, err := store.Stat(cid)
		return err == nil && held && !info.Corrupt
	}

	names = slices.DeleteFunc(names, isSaved)
	for small := slices.DeleteFunc(missingCopiesOf(names), p.r.isTooLargeForBundle); len(small) > 0; {
		bundle := firstBundle(small, storage.FetchBytesMax)
		store.SalvageSmall(p.ctx, bundle)
		small = small[len(bundle):]
	}

	for _, cid := range slices.DeleteFunc(names, isSaved) {
		err := store.SalvageBlob(p.ctx, cid)
		if err != nil && !blob.ProvesNoGoodCopy(err) && !p.isOnOtherNodes(cid) {
			return err
		}
	}
	return nil
}

// isOnOtherNodes reports whether other nodes confirm that they can restore a blob. Owning it proves nothing, because
// repair and rebalancing ignore unused content.
func (p *pass) isOnOtherNodes(cid storage.CID) bool {
	if cid.IsShard() {
		return p.hasSiblingsOnOtherNodes(&missingCopy{cid: cid})
	}
	return slices.ContainsFunc(p.r.peersToReadFrom(cid), func(id storage.NodeID) bool {
		return p.r.areWitnessesGood(p.ctx, []storage.Witness{{Node: id, CID: cid}})
	})
}
