package replica

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
)

// Limits of reading remnants.
const (
	// remnantTimeout is how long a node may take for one chunk. Pebble examines a corrupt block for seconds.
	remnantTimeout = 30 * time.Second
	chunksKeptMax  = 8 // per reader; decoding uses one chunk of each shard at a time
)

// heldRemnant is a remnant on a certain node.
type heldRemnant struct {
	storage.Remnant
	node storage.NodeID
}

// inventory is every blob that the members have of one content, in the order in which to use them.
type inventory struct {
	content  storage.CID
	remnants []heldRemnant
	// partial has the members that could report only the good copies that the record names, although others might help.
	partial []storage.NodeID
}

func (v inventory) names() []storage.CID {
	names := make([]storage.CID, len(v.remnants))
	for i, h := range v.remnants {
		names[i] = h.Name
	}
	return names
}

// isTooSmall reports whether the different blobs together have fewer bytes than the content.
func (v inventory) isTooSmall() bool {
	var total int64
	for _, name := range slices.Compact(slices.SortedFunc(slices.Values(v.names()), storage.CID.Compare)) {
		total += name.Size()
	}
	return total < v.content.Size()
}

// looksComplete reports whether the blobs without known damage include a whole form.
func (v inventory) looksComplete() bool {
	v.remnants = slices.DeleteFunc(slices.Clone(v.remnants), func(h heldRemnant) bool { return h.Suspect })
	return storage.HasCompleteForm(v.names())
}

// takeInventories asks all members, except those to skip, what they have of some contents. It returns the inventories
// in the same order, and the members that it asked in vain.
func (r *Replicator) takeInventories(ctx context.Context, contents []storage.CID, skip []storage.NodeID) (all []inventory, silent []storage.NodeID) {
	for _, content := range contents {
		all = append(all, inventory{content: content})
	}
	self := r.o.Owner.id
	var mu sync.Mutex // protects the results
	var g errgroup.Group
	g.SetLimit(surveyPeers)
	ids := append(ringMembers(r.o.Placement.Rings()), r.o.Placement.Members()...)
	for _, id := range r.o.Placement.SortAliveFirst(sortedSet(append(ids, self))) {
		if slices.Contains(skip, id) {
			continue
		}
		g.Go(func() error {
			found, partial, err := r.listRemnantsOn(ctx, id, contents)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.o.Logger.Debug("node did not list its replicas and shards", "node", string(id), "contents", len(contents), "err", err)
				silent = append(silent, id)
			}
			for i := range found {
				if partial && contents[i].Size() > storage.PieceBytes {
					all[i].partial = append(all[i].partial, id)
				}
				for _, remnant := range found[i] {
					all[i].remnants = append(all[i].remnants, heldRemnant{remnant, id})
				}
			}
			return nil
		})
	}
	_ = g.Wait() // never fails: the silent members are recorded
	for _, v := range all {
		slices.SortFunc(v.remnants, func(a, b heldRemnant) int {
			return cmp.Or(falseFirst(a.Suspect, b.Suspect), falseFirst(a.node != self, b.node != self), a.Name.Compare(b.Name), cmp.Compare(a.node, b.node))
		})
	}
	return all, silent
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

func sortedSet(ids []storage.NodeID) []storage.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// listRemnantsOn asks one node, which may be this one. After an error, the result covers only the first contents.
// For `partial`, see [inventory].
func (r *Replicator) listRemnantsOn(ctx context.Context, id storage.NodeID, contents []storage.CID) (all [][]storage.Remnant, partial bool, err error) {
	for batch := range slices.Chunk(contents, storage.RemnantQueryMax) {
		var found [][]storage.Remnant
		if id == r.o.Owner.id {
			found, err = r.o.Owner.store.Remnants(ctx, batch)
		} else {
			found, err = r.o.Peers.Remnants(ctx, id, batch)
		}
		// Failures of the network have codes. Without one, the node's index is corrupt.
		if err != nil && storage.CodeOf(err) == "" && ctx.Err() == nil {
			partial = true
			found, err = r.statRecordedNames(ctx, id, batch)
		}
		if err != nil {
			return all, partial, err
		}
		all = append(all, found...)
	}
	return all, partial, nil
}

// statRecordedNames returns the remnants of a node that cannot list them, as far as the records name them.
func (r *Replicator) statRecordedNames(ctx context.Context, id storage.NodeID, contents []storage.CID) ([][]storage.Remnant, error) {
	var names []storage.CID
	var of []int
	for i, content := range contents {
		form, err := r.formOf(content)
		if err != nil {
			return nil, err
		}
		for _, name := range append([]storage.CID{content}, form.Shards...) {
			names, of = append(names, name), append(of, i)
		}
	}
	statuses, err := r.statBlobsOn(ctx, id, names)
	if err != nil {
		return nil, err
	}
	found := make([][]storage.Remnant, len(contents))
	for i, status := range statuses {
		if status != storage.CopyMissing {
			found[of[i]] = append(found[of[i]], storage.Remnant{Name: names[i], Suspect: status != storage.CopyGood})
		}
	}
	return found, nil
}

// remnantReader implements erasure.Remnants for an inventory. It fetches one chunk at a time, so damage costs only that chunk.
type remnantReader struct {
	r        *Replicator
	ctx      context.Context // erasure.Remnants has no context parameter
	remnants []heldRemnant
	paced    bool // the rate limit applies

	kept   []keptChunk // oldest first
	bad    map[chunkID]bool
	failed map[storage.NodeID]error // nodes that gave no answer about a chunk; they are not asked again
}

type chunkID struct {
	blob  int
	start int64
}

type keptChunk struct {
	chunkID
	bytes []byte
}

func (r *Replicator) newRemnantReader(ctx context.Context, v inventory, paced bool) *remnantReader {
	return &remnantReader{r: r, ctx: ctx, remnants: v.remnants, paced: paced, bad: map[chunkID]bool{}, failed: map[storage.NodeID]error{}}
}

// silentNodes returns the nodes whose chunks may be intact although BytesAt has not returned them.
func (m *remnantReader) silentNodes() []storage.NodeID { return slices.Sorted(maps.Keys(m.failed)) }

// BytesAt implements erasure.Remnants.
func (m *remnantReader) BytesAt(blob int, offset int64) []byte {
	id, held := chunkID{blob, offset - offset%storage.PieceBytes}, m.remnants[blob]
	if i := slices.IndexFunc(m.kept, func(c keptChunk) bool { return c.chunkID == id }); i >= 0 {
		return m.kept[i].bytes[offset-id.start:]
	}
	if m.bad[id] || m.failed[held.node] != nil {
		return nil
	}
	var room []byte
	if len(m.kept) == chunksKeptMax {
		room, m.kept = m.kept[0].bytes[:0], m.kept[1:]
	}
	n := int(min(storage.PieceBytes, held.Name.Size()-id.start))
	room = slices.Grow(room, n)[:n]
	err := m.fetch(held, room, id.start)
	switch kind := storage.KindOf(err); {
	case err == nil:
		m.kept = append(m.kept, keptChunk{id, room})
		return room[offset-id.start:]
	case m.ctx.Err() == nil && (kind == storage.KindCorrupt || kind == storage.KindNotFound):
		m.bad[id] = true
	default:
		m.r.o.Logger.Debug("node did not send a chunk", "node", string(held.node), "blob", held.Name, "err", err)
		m.failed[held.node] = err
	}
	return nil
}

// fetch fills b with the chunk at an offset.
func (m *remnantReader) fetch(held heldRemnant, b []byte, offset int64) (err error) {
	var body storage.PieceReader
	r, length := m.r, int64(len(b))
	if held.node == r.o.Owner.id {
		ctx, cancel := context.WithTimeout(m.ctx, remnantTimeout)
		defer cancel()
		body, err = r.o.Owner.store.OpenRemnant(ctx, held.Name, offset, length)
	} else {
		body, err = openFramed(m.ctx, held.Name, offset, length, remnantTimeout, func(ctx context.Context) (io.ReadCloser, error) {
			return r.o.Peers.OpenRemnant(ctx, held.node, held.Name, offset, length)
		})
	}
	if err != nil {
		return err
	}
	if m.paced {
		body = r.RateLimited(m.ctx, body, &r.pulls.bytes)
	}
	defer func() { _ = body.Close() }() // it was only read
	if _, err = io.ReadFull(body, b); err != nil {
		// The node has read the chunk, so even a wrong checksum is the fault of the transfer.
		return storage.E("replica.fetch", storage.KindUnavailable, storage.WithoutEOF(err))
	}
	return nil
}

var errNoRemnants = errors.New("the members have too few replicas and shards of any scheme")
