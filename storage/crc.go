package storage

import (
	"errors"
	"hash/crc32"
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

var errBadCRC = errors.New("checksum does not match")

// CRC combines the checksums of adjacent pieces of data, for one polynomial of hash/crc32 or hash/crc64.
//
// A checksum is a polynomial over GF(2), modulo the generator polynomial. Its highest bit is the coefficient of x^0.
// Values are kept in the high bits of a uint64, so that the same multiplication works for 32 and 64 bits.
type CRC struct {
	low     int    // number of unused low bits in a uint64
	poly    uint64 // the generator polynomial, without its highest term
	squares [64]uint64
}

// NewCRC returns a CRC for the generator polynomial poly. The checksums have 32 or 64 bits.
func NewCRC(poly uint64, bits int) *CRC {
	c := &CRC{low: 64 - bits, poly: poly << (64 - bits)}
	// The powers x^8, x^16, x^32 and so on, each the square of the previous one. Join multiplies some of them to get any
	// power x^8n.
	c.squares[0] = 1 << (63 - 8)
	for i := 1; i < len(c.squares); i++ {
		c.squares[i] = c.multiply(c.squares[i-1], c.squares[i-1])
	}
	return c
}

// Combine returns the CRC of two adjacent pieces of data. It needs only the CRC of each, and n, the length in bytes of
// the second piece.
func (c *CRC) Combine(first, second uint64, n int64) uint64 {
	// Multiplying a CRC by x^8n appends n zero bytes.
	product := first << c.low
	for i := 0; n > 0; i, n = i+1, n>>1 {
		if n&1 != 0 {
			product = c.multiply(product, c.squares[i])
		}
	}
	return product>>c.low ^ second
}

func (c *CRC) multiply(a, b uint64) uint64 {
	last := uint64(1) << c.low // the coefficient of the highest power
	var product uint64
	for ; a != 0; a <<= 1 {
		if a>>63 != 0 {
			product ^= b
		}
		if b&last != 0 {
			b = (b^last)>>1 ^ c.poly
		} else {
			b >>= 1
		}
	}
	return product
}

var castagnoli = NewCRC(crc32.Castagnoli, 32)

// CombineCRC returns the CRC-32C of two adjacent byte ranges, given the CRC of each and the length n of the second.
// Each chunk of a large blob is covered by three checksums: of the network frame, of the stored value, and of the
// SSTable block. With CombineCRC, one pass over the chunk is enough for all three.
func CombineCRC(first, second uint32, n int) uint32 {
	return uint32(castagnoli.Combine(uint64(first), uint64(second), int64(n)))
}
