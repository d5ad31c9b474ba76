package meta

import (
	"math"
	"math/bits"

	"ringbin/storage"
)

// PriceCents returns the price in cents of size bytes for a number of days. p is the price in cents
// of one GiB for a month of 30 days. The price is computed with 128 bits and rounded up once. It is
// 0 if `days` or p is 0, or if the content is small enough to be inlined in its CID.
func PriceCents(size int64, days int, p int64) int64 {
	if size <= storage.InlineMax || days <= 0 || p <= 0 {
		return 0
	}
	const month = 30 << 30 // 2^30 bytes times 30 days
	hi, lo := bits.Mul64(uint64(size), uint64(days)*uint64(p))
	lo, carry := bits.Add64(lo, month-1, 0)
	hi += carry
	if hi >= month {
		return math.MaxInt64
	}
	q, _ := bits.Div64(hi, lo, month)
	return max(1, int64(min(q, math.MaxInt64)))
}
