package storage

import (
	"errors"
	"hash/crc32"
	"io"

	"ringbin/storage/errcode"
)

// Digest is the CID of some content together with a CRC-32C of the same bytes. A node that has hashed a
// body and reads it a second time compares only the CRC, which is far cheaper than SHA-512.
type Digest struct {
	CID CID
	crc uint32
}

// Digester computes the [Digest] of the bytes that are written to it.
type Digester struct {
	hash namer
	crc  uint32
}

// namer computes the name of the bytes that are written to it: a CID, or the name of a shard.
type namer interface {
	io.Writer
	CID() (CID, error)
}

// NewShardDigester returns an empty Digester for shard i of some content.
func NewShardDigester(content CID, s Scheme, i int) *Digester {
	return &Digester{hash: newShardHasher(content, s, i)}
}

// NewDigester returns an empty Digester.
func NewDigester() *Digester { return &Digester{hash: NewHasher()} }

// Write adds p to the content, and never fails.
func (d *Digester) Write(p []byte) (int, error) {
	d.crc = crc32.Update(d.crc, crcTable, p) // first, so that a bit that flips in between fails the CRC later
	return d.hash.Write(p)
}

// Digest returns the digest of the bytes written so far. The error is that of [Hasher.CID].
func (d *Digester) Digest() (Digest, error) {
	cid, err := d.hash.CID()
	return Digest{CID: cid, crc: d.crc}, err
}

// DigestOf returns the digest of content in memory.
func DigestOf(content []byte) Digest {
	crc := crc32.Checksum(content, crcTable)
	return Digest{CID: SumCID(content), crc: crc}
}

// Check compares the bytes that are written to it with a CID.
type Check struct {
	want Digest
	hash namer // nil: the CRC in `want` is compared instead
	crc  uint32
	size int64
}

// NewHashCheck returns a Check that hashes the bytes. Use it for bytes from a client.
func NewHashCheck(cid CID) *Check {
	if cid.IsShard() {
		return &Check{want: Digest{CID: cid}, hash: newShardHasher(cid, cid.Scheme(), cid.ShardIndex())}
	}
	return &Check{want: Digest{CID: cid}, hash: NewHasher()}
}

// NewCRCCheck returns a Check that only compares the CRC. Use it for bytes that this node has hashed before.
func NewCRCCheck(d Digest) *Check { return &Check{want: d} }

// CID returns the CID that the bytes must match.
func (c *Check) CID() CID { return c.want.CID }

// Size returns the number of bytes written so far.
func (c *Check) Size() int64 { return c.size }

// Write adds p to the content, and never fails.
func (c *Check) Write(p []byte) (int, error) {
	c.size += int64(len(p))
	if c.hash != nil {
		return c.hash.Write(p)
	}
	c.crc = crc32.Update(c.crc, crcTable, p)
	return len(p), nil
}

var errChanged = errors.New("the body has changed in this node's memory or on its disk since it was hashed")

// Err returns nil if the bytes written so far are the whole content. A wrong length or hash is KindInvalid
// with code hash_mismatch. A wrong CRC is KindCorrupt, because it is not the client's fault.
func (c *Check) Err() error {
	cid := c.want.CID
	switch {
	case c.size != cid.Size():
		return LengthMismatchError(cid.Size(), c.size)
	case c.hash == nil && c.crc != c.want.crc:
		return E("storage.VerifyCRC", KindCorrupt, errChanged)
	case c.hash == nil:
		return nil
	}
	got, err := c.hash.CID()
	if err == nil && got != cid {
		err = DigestMismatchError(cid, got)
	}
	return err
}

// LengthMismatchError returns the error for a body that is longer or shorter than its CID says. The
// argument `actual` is the number of bytes read so far.
func LengthMismatchError(expected, actual int64) error {
	return &Error{
		Op: "storage.LengthMismatchError", Kind: KindInvalid, Code: errcode.HashMismatch,
		Details: map[string]any{"reason": "length", "expected": expected, "actual": actual},
	}
}

// DigestMismatchError returns the error for a body that has the right length but a wrong digest.
func DigestMismatchError(expected, actual CID) error {
	return &Error{
		Op: "storage.DigestMismatchError", Kind: KindInvalid, Code: errcode.HashMismatch,
		Details: map[string]any{"reason": "digest", "expected": expected.String(), "actual": actual.String()},
	}
}
