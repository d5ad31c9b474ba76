package mistakes_test

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/klauspost/reedsolomon"

	"ringbin/storage"
)

// This file has what the invariants must know about the forms of content. They never ask a node which form it has.

// form is one way to store some content: a replica, or the shards of a scheme.
type form struct {
	names  []storage.CID
	needed int // so many of them are a copy
}

// piece is a blob that nodes may store: some content, or one of its shards.
type piece struct {
	name  string
	bytes []byte
}

// addForms records the forms of a blob whose replicas have the given bytes. It computes the shards without the help of
// the nodes.
func (s *sequence) addForms(b *blob, cid storage.CID, stored []byte) {
	s.pieces[cid], b.forms = piece{b.name, stored}, []form{{[]storage.CID{cid}, 1}}
	if len(stored) < storage.CodedMin {
		return
	}
	for _, scheme := range codedSchemes {
		var shards [][]byte
		code, err := reedsolomon.New(scheme.Data(), scheme.Parity())
		if err == nil {
			shards, err = code.Split(slices.Clip(stored))
		}
		if err == nil {
			err = code.Encode(shards)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		f := form{needed: scheme.Data()}
		for i, shard := range shards {
			hash := sha256.Sum256(shard)
			f.names = append(f.names, cid.Shard(scheme, i, hash[:]))
			s.pieces[f.names[i]] = piece{fmt.Sprintf("%s.%d/%d", b.name, i, scheme.Data()), shard}
		}
		b.forms = append(b.forms, f)
	}
}

// hasCopy reports whether `has` is true of a blob's replica, or of enough of its shards of one scheme.
func (s *sequence) hasCopy(cid storage.CID, has func(storage.CID) bool) bool {
	return slices.ContainsFunc(s.blobs[cid].forms, func(f form) bool {
		found := 0
		for _, name := range f.names {
			if found < f.needed && has(name) {
				found++
			}
		}
		return found == f.needed
	})
}
