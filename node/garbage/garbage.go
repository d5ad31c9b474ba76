// Package garbage reports why each blob is still on a node's disk: it is in use, or awaits garbage collection.
package garbage

import (
	"context"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// Holdings counts the blobs on a node's disk, grouped by their garbage collection state.
type Holdings struct {
	Live    Holding // this node owns them, and a reference names them
	Waiting Holding // without a live reference or taken down, and not yet marked for erasure on all nodes
	Grace   Holding // stored or confirmed within the deletion grace period, but no reference names them or this node does not own them
	ToErase Holding // the next pass erases them; moved copies only after their new owners have confirmed good copies
}

// Holding is the number and total size of a node's blobs that are in one garbage collection state.
type Holding struct {
	Blobs, Bytes int64
	CIDs         []storage.CID // at most holdingMax
}

const (
	holdingPage = 1000
	holdingMax  = 10_000 // CIDs listed for each reason
)

func (h *Holding) add(cid storage.CID) {
	h.Blobs++
	h.Bytes += cid.Size()
	if len(h.CIDs) < holdingMax {
		h.CIDs = append(h.CIDs, cid)
	}
}

// Count groups all blobs in a node's store by their garbage collection state. Once a cluster has been idle for long
// enough, all blobs are in Holdings.Live or Holdings.Grace.
func Count(ctx context.Context, self storage.NodeID, store *blob.Store, fsm *meta.FSM) (Holdings, error) {
	var all Holdings
	for after := (*storage.CID)(nil); ; {
		page, err := store.List(after, holdingPage)
		if err != nil {
			return all, err
		}
		cids := make([]storage.CID, len(page))
		for i := range page {
			cids[i] = page[i].CID
		}
		standings, err := fsm.Standings(self, cids)
		if err != nil {
			return all, err
		}
		for i, st := range standings {
			switch {
			case st.Fate(page[i]) != storage.FateKeep:
				all.ToErase.add(cids[i])
			case st.Waiting:
				all.Waiting.add(cids[i])
			case st.Referenced && st.Owned:
				all.Live.add(cids[i])
			default:
				all.Grace.add(cids[i])
			}
		}
		if len(page) < holdingPage {
			return all, nil
		}
		if err := ctx.Err(); err != nil {
			return all, storage.E("garbage.Count", storage.KindUnavailable, err)
		}
		after = &cids[len(cids)-1]
	}
}
