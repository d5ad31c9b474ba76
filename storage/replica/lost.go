package replica

import (
	"slices"
	"time"

	"ringbin/storage"
)

// Progress counts the copies that the running repair pass has restored so far. If no pass is running,
// it describes the last one.
type Progress struct {
	ToRestore     int64 // copies found missing or corrupt so far
	Restored      int64 // the part of ToRestore that is restored
	RestoredBytes int64
}

func (r *Replicator) updateProgress(change func(*Progress)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.status.Progress)
}

// countLost counts a blob for which no node has a good copy.
func (p *pass) countLost(cid storage.CID) {
	p.lost++
	if p.cur.OwnersOf(cid)[0].ID == p.r.o.Owner.id {
		p.lostFirst++
	}
	if len(p.lostCIDs) < lostListMax {
		p.lostCIDs = append(p.lostCIDs, cid)
	}
	p.r.o.Logger.Error("lost: no owner has a good replica", "blob", cid)
}

// setLost records the blobs for which a repair pass found no good copy on any node, and stores their count
// in st. `whole` is true if the pass checked every blob and its result is certain. After any other pass,
// setLost keeps the previous count if that is higher.
func (r *Replicator) setLost(p *pass, whole bool, st *Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	st.Lost, st.LostFirst, st.LostSince = p.lost, p.lostFirst, r.status.LostSince
	if !whole && r.status.Lost > p.lost {
		st.Lost, st.LostFirst = r.status.Lost, r.status.LostFirst
		return
	}
	slices.SortFunc(p.lostCIDs, storage.CID.Compare)
	r.lost = p.lostCIDs
	switch {
	case p.lost == 0:
		st.LostSince = time.Time{}
	case st.LostSince.IsZero():
		st.LostSince = time.Now()
	}
}

// clearLost is called when this node has a good copy of a blob again. If the blob was listed as lost,
// clearLost schedules a repair pass, which updates that list and its alarm.
func (r *Replicator) clearLost(cid storage.CID) {
	r.mu.Lock()
	_, lost := slices.BinarySearchFunc(r.lost, cid, storage.CID.Compare)
	r.mu.Unlock()
	if lost {
		r.ScheduleReconcile()
	}
}

// LostBlobs returns up to 1000 blobs for which the last repair pass found no good copy on any node.
// [Status] has the number of all such blobs.
func (r *Replicator) LostBlobs() []storage.CID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lost)
}
