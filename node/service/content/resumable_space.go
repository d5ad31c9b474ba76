package content

import (
	"context"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// AskFreeSpace returns how many bytes each of the nodes can store above its minimum free space. It omits those for which
// that is unknown, for example because they are down.
type AskFreeSpace func(ctx context.Context, ids []storage.NodeID) map[storage.NodeID]int64

// spaceForecast predicts whether the owners can hold an upload's content in addition to its pieces. It reserves nothing.
// The zero value knows of no shortage.
type spaceForecast struct {
	ring           *storage.Ring
	partitions     []int // to which the content may belong
	free           map[storage.NodeID]int64
	length, offset int64
}

// forecastSpace asks the possible owners of an upload's content for their free space. An upload within one piece is not
// worth those requests.
func (s *Service) forecastSpace(ctx context.Context, terms meta.ResumableTerms, offset int64) spaceForecast {
	ring, _ := s.state.Applied.Ring()
	if ring == nil || terms.Length <= pieceBytesUsual {
		return spaceForecast{}
	}

	f := spaceForecast{ring: ring, length: terms.Length, offset: offset}
	var owners []storage.NodeID
	for p := range storage.Partitions {
		if terms.CID != nil && terms.CID.Partition() != p {
			continue
		}
		f.partitions = append(f.partitions, p)
		for _, owner := range ring.PartitionOwners(p) {
			owners = append(owners, owner.ID)
		}
	}
	slices.Sort(owners)
	f.free = s.askFreeSpace(ctx, slices.Compact(owners))
	return f
}

// shareOfPieces returns how many of so many bytes of pieces a node can expect. Pieces spread over all partitions.
func (f spaceForecast) shareOfPieces(id storage.NodeID, bytes int64) int64 {
	return bytes / storage.Partitions * int64(f.ring.CountPartitions(id))
}

// ownerSpace is what an owner's free space allows.
type ownerSpace int

const (
	spaceUnknown ownerSpace = iota
	fitsNever
	fitsWithoutPieces
	fitsWithPieces
)

func (f spaceForecast) classifyOwners() map[storage.NodeID]ownerSpace {
	owners := map[storage.NodeID]ownerSpace{}
	for id, free := range f.free {
		switch {
		case free >= f.length+f.shareOfPieces(id, f.length-f.offset):
			owners[id] = fitsWithPieces
		case free >= f.length-f.shareOfPieces(id, f.offset):
			owners[id] = fitsWithoutPieces
		default:
			owners[id] = fitsNever
		}
	}
	return owners
}

// allowsEarlyCopy is false if an owner would accept the content and then lack the space for it, because it checks its
// free space only when a blob begins.
func (f spaceForecast) allowsEarlyCopy() bool {
	for _, space := range f.classifyOwners() {
		if space == fitsWithoutPieces {
			return false
		}
	}
	return true
}

// check returns KindFull (insufficient_storage) if the upload cannot be finished, whichever partition it belongs to. If
// that depends on owners that are down, it does so only if a single request can succeed without them.
func (f spaceForecast) check() error {
	owners := f.classifyOwners()
	mayFinish := func(partition int) bool {
		nodes := f.ring.PartitionOwners(partition)
		count := map[ownerSpace]int{}
		for _, node := range nodes {
			count[owners[node.ID]]++
		}

		quorum := storage.QuorumFor(len(nodes))
		fitsInOneRequest := count[fitsWithPieces]+count[fitsWithoutPieces] >= quorum
		if fitsInOneRequest {
			return count[fitsWithPieces] >= quorum
		}
		return count[fitsWithPieces]+count[spaceUnknown] >= quorum
	}
	if f.ring == nil || slices.ContainsFunc(f.partitions, mayFinish) {
		return nil
	}
	return &storage.Error{
		Op: "content.spaceForecast.check", Kind: storage.KindFull, Code: errcode.InsufficientStorage,
		Text: "There is not enough free disk space for a resumable upload, which needs twice the content's size: use POST /api/content",
	}
}
