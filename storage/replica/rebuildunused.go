package replica

import (
	"slices"

	"ringbin/storage"
)

// saveUnusedContent copies content that was deleted or has expired, but can still return, from the database that is being
// replaced. Repair ignores such content, so removing that database would erase it before its grace period is over.
//
// It reports false if the only replica of some content could not be saved.
func (p *pass) saveUnusedContent() (isSafe bool, err error) {
	r := p.r
	if !r.IsRebuilding() || r.o.Unused == nil {
		return true, nil
	}

	isSafe = true
	for after := (*storage.CID)(nil); ; {
		names, next, err := r.o.Unused(after, pageSize)
		if err != nil {
			return false, err
		}
		unsaved := p.salvageAll(names)
		isSafe = isSafe && !slices.ContainsFunc(unsaved, p.hasOneReplica)
		if err := p.ctx.Err(); err != nil || next == nil {
			return isSafe && err == nil, err
		}
		after = next
	}
}

// salvageAll copies blobs from the replaced database, and returns the intact ones that it could not copy.
func (p *pass) salvageAll(names []storage.CID) (unsaved []storage.CID) {
	store := p.r.o.Owner.store
	needsNoCopy := func(cid storage.CID) bool {
		info, held, err := store.Stat(cid)
		return err == nil && held && !info.Corrupt || !p.r.isOnlyInOldStore(cid)
	}

	names = slices.DeleteFunc(names, needsNoCopy)
	store.SalvageSmall(p.ctx, names)
	for _, cid := range slices.DeleteFunc(names, needsNoCopy) {
		err := store.SalvageBlob(p.ctx, cid)
		if err != nil && storage.KindOf(err) != storage.KindCorrupt && storage.KindOf(err) != storage.KindNotFound {
			unsaved = append(unsaved, cid)
		}
	}
	return unsaved
}

func (p *pass) hasOneReplica(cid storage.CID) bool {
	return !cid.IsShard() && len(p.cur.OwnersOf(cid)) == 1
}
