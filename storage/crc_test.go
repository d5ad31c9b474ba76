package storage

import (
	"hash/crc32"
	"hash/crc64"
	"testing"

	"pgregory.net/rapid"
)

// TestJoinCRC: the joined CRC of two parts equals the CRC of the whole.
func TestJoinCRC(t *testing.T) {
	t.Parallel()
	whole := content(1, 2*PieceBytes)
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(0, len(whole)).Draw(t, "bytes")
		at := rapid.IntRange(0, n).Draw(t, "cut")
		first, second := crc32.Checksum(whole[:at], crcTable), crc32.Checksum(whole[at:n], crcTable)
		if got, want := CombineCRC(first, second, n-at), crc32.Checksum(whole[:n], crcTable); got != want {
			t.Fatalf("%d bytes cut at %d: %08x, not %08x", n, at, got, want)
		}
	})
}

// TestJoinKinds: CRCs of each length and polynomial can be joined.
func TestJoinKinds(t *testing.T) {
	t.Parallel()
	whole, nvme := content(2, 100_000), crc64.MakeTable(0x9a6c9329ac4bc9b5)
	for name, tt := range map[string]struct {
		kind *CRC
		sum  func([]byte) uint64
	}{
		"CRC-32":      {NewCRC(crc32.IEEE, 32), func(b []byte) uint64 { return uint64(crc32.ChecksumIEEE(b)) }},
		"CRC-64/NVME": {NewCRC(0x9a6c9329ac4bc9b5, 64), func(b []byte) uint64 { return crc64.Checksum(b, nvme) }},
	} {
		for _, at := range []int{0, 1, 50_000, len(whole)} {
			if got, want := tt.kind.Combine(tt.sum(whole[:at]), tt.sum(whole[at:]), int64(len(whole)-at)), tt.sum(whole); got != want {
				t.Errorf("%s cut at %d: %x, not %x", name, at, got, want)
			}
		}
	}
}

func BenchmarkJoinCRC(b *testing.B) {
	for b.Loop() {
		CombineCRC(1, 2, PieceBytes)
	}
}
