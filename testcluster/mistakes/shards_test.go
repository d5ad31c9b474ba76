package mistakes_test

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/klauspost/reedsolomon"

	"ringbin/storage"
)

// This file has what the invariants must know about coded content. For them, any K shards are a copy.

// schemeFor returns the setting erasure_coding of a sequence. Two thirds of those with several nodes use coding.
func schemeFor(seed uint64, nodes int) storage.Scheme {
	if nodes == 1 {
		return storage.Replicated
	}
	return []storage.Scheme{storage.Replicated, storage.Scheme42, storage.Scheme33}[seed%3]
}

// piece is a blob that nodes may store: some content, or one of its shards.
type piece struct {
	name  string
	bytes []byte
}

// addPieces records the blobs of new content. It computes the shards without the help of the nodes.
func (s *sequence) addPieces(cid storage.CID) {
	b := s.blobs[cid]
	s.pieces[cid] = piece{b.name, b.content}
	if !s.scheme.IsCoded() {
		return
	}
	var shards [][]byte
	code, err := reedsolomon.New(s.scheme.Data(), s.scheme.Parity())
	if err == nil {
		shards, err = code.Split(slices.Clip(b.content))
	}
	if err == nil {
		err = code.Encode(shards)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	for i, shard := range shards {
		hash := sha256.Sum256(shard)
		b.shards = append(b.shards, cid.Shard(s.scheme, i, hash[:]))
		s.pieces[b.shards[i]] = piece{fmt.Sprintf("%s.%d", b.name, i), shard}
	}
}

// hasCopy reports whether `has` is true of the content, or of enough of its shards.
func (s *sequence) hasCopy(cid storage.CID, has func(storage.CID) bool) bool {
	if has(cid) {
		return true
	}
	found := 0
	for _, shard := range s.blobs[cid].shards {
		if found < s.scheme.Data() && has(shard) {
			found++
		}
	}
	return found > 0 && found == s.scheme.Data()
}

// wasCoded reports whether the metadata has the names of the shards. Nodes cannot read from those of an unfinished attempt.
func (s *sequence) wasCoded(cid storage.CID) bool {
	form, err := s.Node(0).Form(cid)
	return err == nil && form.Shards != nil
}

// startCoding turns coding on, and waits until the first uploads have no replica left. Later ones are coded amid the mistakes.
func (s *sequence) startCoding() {
	s.note("coding with "+s.scheme.String(), "")
	s.Configure(fmt.Sprintf(`{"erasure_coding":%q}`, s.scheme))
	s.WaitCoded(s.scheme)
	s.requireAllAttached("the content is coded")
}
