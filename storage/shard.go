package storage

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"strings"
)

// Coded content is stored as six shards instead of whole replicas, and any K of them reproduce it. A shard is a blob
// whose name has the type and the size of a CID:
//
//	length:  the size of the whole content
//	payload: 46 bytes of the content's SHA-512, K, the shard's index, 16 bytes of the shard's SHA-256
//
// So a shard is in its content's partition, sorts beside its siblings, leads to its content's record, and can be
// verified without metadata. Every encoding of a name also marks it as a shard, in a way that no valid CID has. Clients
// therefore cannot name a shard, and older versions ignore its file. All of this is a stored format.
const (
	// ShardCount is the number of shards of coded content, with any scheme.
	ShardCount = 6
	// ShardHashBytes is how much of a shard's SHA-256 its name has.
	ShardHashBytes = 16
	// CodedMin is the size in bytes from which content is coded. Each shard is then large enough for a drive.
	CodedMin = 2 << 20

	shardStem   = 46 // bytes of the content's SHA-512 in the payload
	shardFlag   = 1 << 63
	shardKeyBit = 1 << 47 // in the length of a key; see [CID.AppendKey]
	shardByte   = 's'     // follows the binary form
	shardSuffix = ".shard"
)

// Scheme says how content is stored. Its value is K, the number of shards that reproduce the content, or 0.
type Scheme uint8

// The schemes.
const (
	Replicated Scheme = 0 // whole replicas
	Scheme33   Scheme = 3 // three data shards and three parity shards
	Scheme42   Scheme = 4 // four data shards and two parity shards
)

// IsCoded reports whether s is one of the schemes with shards.
func (s Scheme) IsCoded() bool { return s == Scheme33 || s == Scheme42 }

// Data returns K, the number of data shards.
func (s Scheme) Data() int { return int(s) }

// Parity returns M, the number of shards that coded content can lose.
func (s Scheme) Parity() int { return ShardCount - s.Data() }

// ShardSize returns the size of each shard of content with the given size. The scheme must be coded.
func (s Scheme) ShardSize(size int64) int64 { return (size + int64(s) - 1) / int64(s) }

// String returns "off", "4+2" or "3+3".
func (s Scheme) String() string {
	if s == Replicated {
		return "off"
	}
	return fmt.Sprintf("%d+%d", s.Data(), s.Parity())
}

// Form describes the blobs that hold some content.
type Form struct {
	Content CID
	// Scheme is Replicated unless the content's shards are its form.
	Scheme Scheme
	// Shards has the names of the content's most recent shards, by index; nil if it was never coded. While the
	// scheme is Replicated, nothing keeps them, but those that remain are a last resort.
	Shards []CID
}

// Blobs returns the blobs that the cluster must keep for the content.
func (f Form) Blobs() []CID {
	if f.Scheme == Replicated {
		return []CID{f.Content}
	}
	return f.Shards
}

// Shard returns the name of shard i of the content c. The argument `sum` is the shard's SHA-256, or its start.
func (c CID) Shard(s Scheme, i int, sum []byte) CID {
	c.size |= shardFlag
	c.payload[shardStem], c.payload[shardStem+1] = byte(s), byte(i)
	copy(c.payload[shardStem+2:], sum[:ShardHashBytes])
	return c
}

// IsShard reports whether c names a shard. Clients never see such a CID.
func (c CID) IsShard() bool { return c.size&shardFlag != 0 }

// Scheme returns the scheme of a shard, and Replicated for any other CID.
func (c CID) Scheme() Scheme {
	if !c.IsShard() {
		return Replicated
	}
	return Scheme(c.payload[shardStem])
}

// ShardIndex returns which of its content's shards c is. The data shards come first.
func (c CID) ShardIndex() int { return int(c.payload[shardStem+1]) }

// ShardHash returns the part of a shard's name that verifies its bytes.
func (c CID) ShardHash() []byte { return c.payload[shardStem+2:] }

// ContentSize returns the size of the content that a shard belongs to. For any other CID, it equals Size.
func (c CID) ContentSize() int64 { return int64(c.size &^ shardFlag) }

// IsShardOf reports whether c names a shard of the content.
func (c CID) IsShardOf(content CID) bool {
	return c.IsShard() && c.size&^shardFlag == content.size && bytes.Equal(c.payload[:shardStem], content.payload[:shardStem])
}

// ShardSet returns a value that is the same for a shard and its five siblings. It names no blob.
func (c CID) ShardSet() CID {
	clear(c.payload[shardStem+1:])
	return c
}

// ContentPrefix returns the start of the binary CID of a shard's content.
func (c CID) ContentPrefix() []byte { return c.appendFields(nil, c.size)[:lengthBytes+shardStem] }

// SiblingPrefix returns what the keys of a shard and its siblings start with; see [CID.AppendKey].
func (c CID) SiblingPrefix() []byte { return c.AppendKey(nil)[:lengthBytes+shardStem+1] }

// Storable reports whether a blob can have this name. Inline content is never stored. Neither is content of
// 128 TiB or more, because shards have its keys.
func (c CID) Storable() bool {
	return !c.Inline() && (c.IsShard() || c.size < shardKeyBit)
}

// AppendKey appends the name of a storable blob as CIDBinaryMax bytes, which sort like [CID.Compare]. They are the
// binary form, except that a shard is marked by the highest bit of the length.
func (c CID) AppendKey(b []byte) []byte {
	if c.IsShard() {
		return c.appendFields(b, c.size|shardKeyBit)
	}
	return c.appendFields(b, c.size)
}

// CIDFromKey parses the form that [CID.AppendKey] writes. The error is a [CIDError].
func CIDFromKey(b []byte) (CID, error) {
	c, err := CIDFromBinary(b)
	if err != nil || c.size&shardKeyBit == 0 {
		return c, err
	}
	c.size &^= shardKeyBit
	return c.asShard()
}

// ParseBlobName is like [ParseCID], but also accepts the name of a shard. It is for text that the cluster has written.
func ParseBlobName(s string) (CID, error) {
	s, isShard := strings.CutSuffix(s, shardSuffix)
	c, err := ParseCID(s)
	if err != nil || !isShard {
		return c, err
	}
	return c.asShard()
}

// asShard returns the shard that has the same length and payload as c.
func (c CID) asShard() (CID, error) {
	if c.Inline() || c.size >= shardKeyBit || !Scheme(c.payload[shardStem]).IsCoded() || c.ShardIndex() >= ShardCount {
		return CID{}, CIDBadPayloadLength
	}
	c.size |= shardFlag
	return c, nil
}

// appendFields appends the low six bytes of `length`, and the payload.
func (c CID) appendFields(b []byte, length uint64) []byte {
	var field [8]byte
	binary.BigEndian.PutUint64(field[:], length)
	return append(append(b, field[2:]...), c.payload[:c.payloadBytes()]...)
}

// shardHasher computes the name of a shard from its bytes. It uses SHA-256, which current processors compute about three
// times as fast as SHA-512, because coding hashes more bytes than the content has.
type shardHasher struct {
	hash.Hash

	of     CID // the content, or any of its shards
	scheme Scheme
	index  int
}

func newShardHasher(of CID, s Scheme, i int) shardHasher { return shardHasher{sha256.New(), of, s, i} }

func (h shardHasher) CID() (CID, error) { return h.of.Shard(h.scheme, h.index, h.Sum(nil)), nil }
