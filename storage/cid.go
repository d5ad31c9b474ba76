package storage

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"log/slog"
)

// Sizes in the CID format, which the 256t specification defines. A CID consists of LENGTH and
// PAYLOAD, both in base64url without padding. LENGTH is the content's size as six big-endian bytes.
// PAYLOAD is the content itself up to InlineMax bytes, and the SHA-512 of larger content.
const (
	// InlineMax is the size in bytes up to which a CID contains the content itself.
	InlineMax = 64
	// ContentMax is the largest content size in bytes. It is the most that a CID's six-byte length field can hold.
	ContentMax = 1<<48 - 1
	// CIDBinaryMax is the largest size in bytes of a CID in binary form.
	CIDBinaryMax = lengthBytes + sha512.Size

	lengthBytes = 6
	lengthChars = 8
	digestChars = 86
	cidCharsMax = lengthChars + digestChars
)

// CID identifies content by its bytes. Equal contents have equal CIDs, and different contents have
// different ones. A CID is comparable, so it can be a map key. Only [ParseCID], [SumCID],
// [CIDFromBinary] and [Hasher] create CIDs. The zero CID identifies empty content.
//
// Inside the cluster, the type also names the shards of coded content; see [CID.Shard].
type CID struct {
	size    uint64
	payload [sha512.Size]byte // the content, zero-padded, or its digest
}

// CIDError is the reason why a string is not a CID. The 256t specification defines the values.
// ParseCID returns exactly one of these reasons for each invalid string.
type CIDError string

// Reasons why a string is not a CID, in the order in which ParseCID checks them.
//
//nolint:errname // reasons of one error type, named after it
const (
	CIDBadCharacter     CIDError = "bad_character"
	CIDTooShort         CIDError = "too_short"
	CIDTooLong          CIDError = "too_long"
	CIDBadPayloadLength CIDError = "bad_payload_length"
	CIDNotCanonical     CIDError = "not_canonical"
)

// Error returns the reason in words.
func (e CIDError) Error() string {
	switch e {
	case CIDBadCharacter:
		return "cid: bad character"
	case CIDTooShort:
		return "cid: too short"
	case CIDTooLong:
		return "cid: too long"
	case CIDBadPayloadLength:
		return "cid: payload does not fit length"
	case CIDNotCanonical:
		return "cid: not canonical"
	}
	return "cid: " + string(e)
}

var (
	cidText       = base64.RawURLEncoding
	cidTextStrict = base64.RawURLEncoding.Strict()
)

// ParseCID parses a CID. The string must be in the one canonical form: ParseCID does not trim, cut
// or convert it. The error is a [CIDError]. ParseCID does not allocate on success.
func ParseCID(s string) (CID, error) {
	// The alphabet is checked first, because the decoder itself skips CR and LF.
	for i := 0; i < len(s) && i <= cidCharsMax; i++ {
		if !isCIDChar(s[i]) {
			return CID{}, CIDBadCharacter
		}
	}
	switch {
	case len(s) < lengthChars:
		return CID{}, CIDTooShort
	case len(s) > cidCharsMax:
		return CID{}, CIDTooLong
	}
	var text [cidCharsMax]byte
	copy(text[:], s)
	var length [8]byte
	if _, err := cidTextStrict.Decode(length[2:], text[:lengthChars]); err != nil {
		return CID{}, CIDNotCanonical
	}
	c := CID{size: binary.BigEndian.Uint64(length[:])}
	if len(s)-lengthChars != payloadChars(c.size) {
		return CID{}, CIDBadPayloadLength
	}
	if _, err := cidTextStrict.Decode(c.payload[:], text[lengthChars:len(s)]); err != nil {
		return CID{}, CIDNotCanonical
	}
	return c, nil
}

func isCIDChar(b byte) bool {
	return b >= 'A' && b <= 'Z' || b >= 'a' && b <= 'z' || b >= '0' && b <= '9' || b == '-' || b == '_'
}

func payloadChars(size uint64) int {
	if size > InlineMax {
		return digestChars
	}
	return cidText.EncodedLen(int(size))
}

// SumCID returns the CID of content.
func SumCID(content []byte) CID {
	c := CID{size: uint64(len(content))}
	if len(content) <= InlineMax {
		copy(c.payload[:], content)
		return c
	}
	c.payload = sha512.Sum512(content)
	return c
}

// CIDFromBinary parses the form that [CID.AppendBinary] writes. The error is a [CIDError]. For
// stored data, an error means that the data is corrupt.
func CIDFromBinary(b []byte) (CID, error) {
	if len(b) < lengthBytes {
		return CID{}, CIDTooShort
	}
	if len(b) == CIDBinaryMax+1 && b[CIDBinaryMax] == shardByte {
		c, err := CIDFromBinary(b[:CIDBinaryMax])
		if err != nil {
			return CID{}, err
		}
		return c.asShard()
	}
	var length [8]byte
	copy(length[2:], b[:lengthBytes])
	c := CID{size: binary.BigEndian.Uint64(length[:])}
	if len(b)-lengthBytes != c.payloadBytes() {
		return CID{}, CIDBadPayloadLength
	}
	copy(c.payload[:], b[lengthBytes:])
	return c, nil
}

// Size returns the content's size in bytes, 0 to [ContentMax]. For a shard, it returns the size of that shard.
func (c CID) Size() int64 {
	if c.IsShard() {
		return c.Scheme().ShardSize(c.ContentSize())
	}
	return int64(c.size)
}

// Inline reports whether the CID contains the content. Such content is never
// stored.
func (c CID) Inline() bool { return c.size <= InlineMax }

// Content returns a copy of the content of an inline CID, and nil for any other CID.
func (c CID) Content() []byte {
	if !c.Inline() {
		return nil
	}
	return bytes.Clone(c.payload[:c.size:c.size])
}

// Digest returns the SHA-512 of the content. Short content is embedded in its CID, and Digest hashes it.
// Any other CID already contains the hash.
func (c CID) Digest() [sha512.Size]byte {
	if c.Inline() {
		return sha512.Sum512(c.payload[:c.size])
	}
	return c.payload
}

func (c CID) payloadBytes() int {
	if c.Inline() {
		return int(c.size)
	}
	return sha512.Size
}

// String returns the CID's one textual form.
func (c CID) String() string {
	var b [cidCharsMax + len(shardSuffix)]byte
	return string(c.appendText(b[:0]))
}

// logNameBytes is how many bytes of a CID's hash identify a blob in log messages. That is enough to tell
// the blobs of a cluster apart.
const logNameBytes = 8

// LogValue returns a name for logs: the first bytes of a hash of the CID. The CID itself must not
// appear in a log. It may contain the content, and everyone who knows it can read public content.
func (c CID) LogValue() slog.Value {
	var b [CIDBinaryMax]byte
	bin, _ := c.AppendBinary(b[:0])
	sum := sha256.Sum256(bin)
	return slog.StringValue(hex.EncodeToString(sum[:logNameBytes]))
}

func (c CID) appendText(b []byte) []byte {
	var length [8]byte
	binary.BigEndian.PutUint64(length[:], c.size)
	b = cidText.AppendEncode(b, length[2:])
	b = cidText.AppendEncode(b, c.payload[:c.payloadBytes()])
	if c.IsShard() {
		return append(b, shardSuffix...)
	}
	return b
}

// AppendBinary appends the CID's binary form, 6 to 70 bytes: the content's size, then the payload (the content
// or its hash). Binary forms sort by size, then by payload. None is a prefix of another one.
// None of this holds for a shard, which has one more byte; see [CID.AppendKey].
func (c CID) AppendBinary(b []byte) ([]byte, error) {
	if b = c.appendFields(b, c.size); c.IsShard() {
		b = append(b, shardByte)
	}
	return b, nil
}

// MarshalBinary returns the CID's binary form; see [CID.AppendBinary].
func (c CID) MarshalBinary() ([]byte, error) { return c.AppendBinary(nil) }

// UnmarshalBinary parses the binary form that [CID.AppendBinary] writes.
func (c *CID) UnmarshalBinary(b []byte) error {
	v, err := CIDFromBinary(b)
	if err != nil {
		return err
	}
	*c = v
	return nil
}

// MarshalText returns the same text as [CID.String].
func (c CID) MarshalText() ([]byte, error) { return c.appendText(nil), nil }

// UnmarshalText parses a CID's text, as [ParseCID] does.
func (c *CID) UnmarshalText(b []byte) error {
	v, err := ParseCID(string(b))
	if err != nil {
		return err
	}
	*c = v
	return nil
}

// Compare orders CIDs by size, then by payload. Their binary forms sort in the same order. Shards come last.
func (c CID) Compare(d CID) int {
	switch {
	case c.size < d.size:
		return -1
	case c.size > d.size:
		return 1
	}
	return bytes.Compare(c.payload[:], d.payload[:])
}

// Hasher computes the CID of the bytes that are written to it, in one pass. It keeps only the first
// InlineMax bytes in memory.
type Hasher struct {
	sum   hash.Hash
	size  uint64
	first [InlineMax]byte
}

// NewHasher returns an empty Hasher.
func NewHasher() *Hasher { return &Hasher{sum: sha512.New()} }

// Write adds p to the content, and never fails. Content larger than ContentMax has no CID;
// Hasher.CID returns the error.
func (h *Hasher) Write(p []byte) (int, error) {
	if h.size < InlineMax {
		copy(h.first[h.size:], p)
	}
	h.size += uint64(len(p))
	return h.sum.Write(p)
}

// Size returns the number of bytes written so far.
func (h *Hasher) Size() int64 { return int64(h.size) }

// CID returns the CID of the bytes written so far.
func (h *Hasher) CID() (CID, error) {
	if h.size > ContentMax {
		return CID{}, E("storage.CID", KindTooLarge, fmt.Errorf("%d bytes have no CID", h.size))
	}
	c := CID{size: h.size}
	if c.Inline() {
		copy(c.payload[:], h.first[:h.size])
		return c, nil
	}
	h.sum.Sum(c.payload[:0])
	return c, nil
}

// Reset empties the Hasher for new content.
func (h *Hasher) Reset() {
	h.sum.Reset()
	h.size = 0
}

// CIDBinaryLen returns the length of the binary CID at the start of b, or -1 if b is too short to
// contain the length field.
func CIDBinaryLen(b []byte) int {
	if len(b) < lengthBytes {
		return -1
	}
	var length [8]byte
	copy(length[2:], b[:lengthBytes])
	return lengthBytes + CID{size: binary.BigEndian.Uint64(length[:])}.payloadBytes()
}
