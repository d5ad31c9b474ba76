// Package garbage determines why a node keeps each of its copies of blobs.
package garbage

import (
	"context"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// Holdings counts all copies on a node by the reason why the node has them.
type Holdings struct {
	Live    Holding // this node owns them, and a reference names them
	Waiting Holding // without a live reference or taken down, and not yet marked for erasure on all nodes
	Grace   Holding // stored or confirmed within the deletion grace period, but no reference names them or this node does not own them
	ToErase Holding // the next pass erases them; moved copies only after their new owners have confirmed good copies
}

// Holding sums up the copies of blobs that a node keeps for one reason.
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

// Count checks all copies in the store of a node, and counts them by the reason why the node has
// them. In a cluster that has been idle for long enough, only Holdings.Live and Holdings.Grace have
// copies.
func Count(ctx context.Context, self storage.NodeID, store *storage.Store, fsm *meta.FSM) (Holdings, error) {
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
			return all, storage.E("node.Holdings", storage.KindUnavailable, err)
		}
		after = &cids[len(cids)-1]
	}
}
