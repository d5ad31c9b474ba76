package encryption

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/minio/sio"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/storage"
	"ringbin/storage/meta"
)

const (
	pkg       = meta.PackageBytes
	storedPkg = pkg + meta.PackageOverhead
)

// edgeSizes lie around the sizes at which the format, the inline CIDs or the reader's buffer change.
var edgeSizes = []int{0, 1, 32, 33, pkg - 1, pkg, pkg + 1, 2*pkg - 1, 2 * pkg, 2*pkg + 1, chunkMax, chunkMax + pkg - 1, chunkMax + pkg, chunkMax + pkg + 1, 2*chunkMax + 7}

func randomBytes(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size), byte(size >> 16)}).Read(b)
	return b
}

func encrypt(t *testing.T, k *DataKey, part int, plain []byte) []byte {
	t.Helper()
	b, err := io.ReadAll(k.Encrypt(bytes.NewReader(plain), part, int64(len(plain))))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestSizesAreThoseOfTheLibrary(t *testing.T) {
	t.Parallel()
	k := NewDataKey()
	for _, size := range edgeSizes {
		stored := encrypted.StoredSize(int64(size))
		want, _ := sio.EncryptedSize(uint64(size))
		if got := len(encrypt(t, k, 0, randomBytes(size))); int64(got) != stored || uint64(got) != want || encrypted.PlainSize(stored) != int64(size) {
			t.Errorf("%d bytes become %d, want %d and %d", size, got, stored, want)
		}
	}
}

// TestRanges reads each range between the edges of blobs and packages, with one reader.
func TestRanges(t *testing.T) {
	t.Parallel()
	k := NewDataKey()
	for round, size := range slices.Repeat(edgeSizes, 2) {
		var plain, stored []byte
		var blobs []Blob
		for i, size := range []int{size, 0, pkg + 1, size} {
			part := randomBytes(size + i)[i:]
			b := encrypt(t, k, 3*i, part)
			plain, stored, blobs = append(plain, part...), append(stored, b...), append(blobs, Blob{3 * i, int64(len(b))})
		}
		r := k.NewReader(bytes.NewReader(stored), blobs)
		if round >= len(edgeSizes) {
			r.UseLargeBuffer()
		}
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("size %d: %d of %d bytes, %v", size, len(got), len(plain), err)
		}
		var edges []int
		for _, at := range []int{0, pkg, size, size + pkg, size + pkg + 1, len(plain)} {
			edges = append(edges, max(at-1, 0), min(at, len(plain)), min(at+1, len(plain)))
		}
		for _, from := range edges {
			for _, length := range []int{1, 2, pkg + 1} {
				want := plain[from:min(from+length, len(plain))]
				r.ExpectEnd(int64(from + length%4)) // too early for the longest
				_, seekErr := r.Seek(int64(from), io.SeekStart)
				if got, err := io.ReadAll(io.LimitReader(r, int64(length))); errors.Join(seekErr, err) != nil || !bytes.Equal(got, want) {
					t.Fatalf("size %d, %d bytes at %d: got %d, %v, %v", size, length, from, len(got), seekErr, err)
				}
			}
		}
		if offset, length, _ := r.Part(4); offset != int64(size+pkg+1) || length != int64(size) {
			t.Errorf("size %d: the last part has %d bytes at %d", size, length, offset)
		}
	}
}

// TestBrokenPlaintextIsNotSealed checks that no failure of an upload gives a ciphertext that decrypts as complete.
func TestBrokenPlaintextIsNotSealed(t *testing.T) {
	t.Parallel()
	k := NewDataKey()
	for _, size := range edgeSizes {
		sent := func() io.Reader { return bytes.NewReader(randomBytes(size)) }
		failing := func(err error) io.Reader { return io.MultiReader(sent(), iotest.ErrReader(err)) }
		for name, ciphertext := range map[string]io.Reader{
			"cut":                k.Encrypt(failing(io.ErrUnexpectedEOF), 0, -1),
			"cut with its bytes": k.Encrypt(iotest.DataErrReader(failing(io.ErrUnexpectedEOF)), 0, -1),
			"wrapped EOF":        k.Encrypt(failing(fmt.Errorf("closed: %w", io.EOF)), 0, -1),
			"short":              k.Encrypt(sent(), 0, int64(size)+1),
			"long":               k.Encrypt(io.MultiReader(sent(), bytes.NewReader([]byte{1})), 0, int64(size)),
		} {
			stored, err := io.ReadAll(ciphertext)
			if err == nil || errors.Is(err, io.EOF) {
				t.Errorf("%s after %d bytes: error %v", name, size, err)
			}
			if _, err := io.ReadAll(k.NewReader(bytes.NewReader(stored), []Blob{{Size: int64(len(stored))}})); err == nil && len(stored) > 0 {
				t.Errorf("%s after %d bytes: the ciphertext is complete", name, size)
			}
		}
	}
}

// TestDamageEndsWithAnError checks that a reader fails before the end, and returns only right bytes until then.
func TestDamageEndsWithAnError(t *testing.T) {
	t.Parallel()
	k, plain := NewDataKey(), randomBytes(5*pkg)
	good, again := encrypt(t, k, 1, plain), encrypt(t, k, 1, plain)
	flipped := func(at int) []byte {
		b := slices.Clone(good)
		b[at] ^= 0x80
		return b
	}
	for name, stored := range map[string][]byte{
		"header":              flipped(storedPkg),
		"final flag":          flipped(4*storedPkg + 4),
		"payload":             flipped(2*storedPkg + 100),
		"last tag":            flipped(len(good) - 1),
		"swapped packages":    slices.Concat(good[:storedPkg], good[2*storedPkg:3*storedPkg], good[storedPkg:2*storedPkg], good[3*storedPkg:]),
		"one package":         good[:storedPkg],
		"cut at a package":    good[:4*storedPkg],
		"cut inside one":      good[:len(good)-100],
		"extended":            slices.Concat(good, good[:storedPkg]),
		"of another upload":   slices.Concat(good[:storedPkg], again[storedPkg:]),
		"of another part":     encrypt(t, k, 2, plain),
		"of another data key": encrypt(t, NewDataKey(), 1, plain),
	} {
		r := k.NewReader(bytes.NewReader(stored), []Blob{{1, int64(len(stored))}})
		got, err := io.ReadAll(r)
		if storage.KindOf(err) != storage.KindCorrupt || errors.Is(err, io.EOF) || !bytes.HasPrefix(plain, got) || int64(len(got)) == r.Size() {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
	}
}

func TestFailureOfTheCiphertextKeepsItsKind(t *testing.T) {
	t.Parallel()
	k := NewDataKey()
	stored := encrypt(t, k, 0, randomBytes(3*pkg))
	source := struct {
		io.Reader
		io.Seeker
	}{io.MultiReader(bytes.NewReader(stored[:storedPkg]), iotest.ErrReader(storage.E("test", storage.KindUnavailable, nil))), bytes.NewReader(nil)}
	if got, err := io.ReadAll(k.NewReader(source, []Blob{{Size: int64(len(stored))}})); storage.KindOf(err) != storage.KindUnavailable || len(got) != pkg {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func TestWrapping(t *testing.T) {
	t.Parallel()
	k, right, wrong := NewDataKey(), &WrappingKey{1}, &WrappingKey{2}
	wrapped := right.Wrap(k)
	if got, err := right.Unwrap(wrapped); err != nil || *got != *k || bytes.Equal(wrapped[saltBytes:], right.Wrap(k)[saltBytes:]) {
		t.Errorf("not unwrapped, or wrapped the same way twice: %v", err)
	}
	if _, err := wrong.Unwrap(wrapped); !errors.Is(err, ErrWrongKey) {
		t.Error(err)
	}
	for n := range wrapped {
		if _, err := right.Unwrap(wrapped[:n]); !errors.Is(err, ErrWrongKey) {
			t.Error(n, err)
		}
	}
}

// TestStoredFormat decrypts values that the first version with encryption has written. They must never change.
func TestStoredFormat(t *testing.T) {
	t.Parallel()
	const (
		sealedMaster = "010000000177b96d67578bcde5697cb8f30b3ae79a4e6a653c1a3f3435332d7825661a956d28bda6419b595e0c54c96270fca2a124426b8c7410fee3b0f6db33a1"
		byMaster     = "7ccb1b5560dc5174084bd1831d40fd54416c1d5fb7ae677349c7a5430c5df47a5cbeffedd059b600d519385d28518bcb1e9d9b60b89e2efa9aa92b1e7d86a8c86da449ad7f6bac55921c6c5c7e04d713"
		byClient     = "724ac03233d64de5899f798b5bee053bf4ec29847c6b9bc71e357c46b553f2d5d175b8b9bfbda8d80702c5a20601fb30efca07ad97cdf4be07bc737fc4e61a6ff13e064821da25ed6e1859a71982e78e"
		part7        = "200004009bdd1a57136ad564963879d410f72653c4a9e8d3e33514da8e488e1144ec268240"
		checksum     = "OHQXz2hQB3SMLJNVIRvfaFKg+5qChmHCVhyKEoaftEir1K+C"
		hiddenETag   = "48db2000cbf35cfacfbf58f7d6d67398"
	)
	decode := func(text string) []byte { return must(hex.DecodeString(text)) }
	sealer := must(secrets.New([]cluster.SealKey{{Epoch: 1, Key: make([]byte, KeyBytes)}}))
	master, _, err := OpenMasterKey(sealer, meta.MasterKey{Number: 2, Sealed: decode(sealedMaster)})
	if err != nil {
		t.Fatal(err)
	}
	for wrapped, with := range map[string]*WrappingKey{byMaster: master, byClient: {1}} {
		k, err := with.Unwrap(decode(wrapped))
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(k.NewReader(bytes.NewReader(decode(part7)), []Blob{{7, int64(len(part7) / 2)}}))
		sum, sumErr := k.OpenChecksum(meta.ObjectChecksum{Algorithm: "crc32", Value: checksum})
		if string(text) != "hello" || sum.Value != "NhCmhg==" || k.HideETag(7, "etag") != hiddenETag {
			t.Errorf("%q, %+v, %s: %v, %v", text, sum, k.HideETag(7, "etag"), err, sumErr)
		}
	}
	if _, _, err := OpenMasterKey(sealer, meta.MasterKey{Number: 1, Sealed: decode(sealedMaster)}); err == nil {
		t.Error("a master key opens under another number")
	}
}

// rawCiphertext has a second copy for unchecked reads.
type rawCiphertext struct {
	*bytes.Reader

	unchecked []byte
}

func (c rawCiphertext) ReadUnchecked(offset, length int64) []byte {
	return c.unchecked[offset:][:length]
}

// TestUncheckedRangeIsAuthenticated (invariant I2) damages the copy that a small range reads first.
func TestUncheckedRangeIsAuthenticated(t *testing.T) {
	t.Parallel()
	k, plain := NewDataKey(), randomBytes(5*pkg)
	good := encrypt(t, k, 1, plain)
	for _, damagedAt := range []int{0, storedPkg + 100, 2*storedPkg + 100} {
		source := rawCiphertext{bytes.NewReader(good), slices.Clone(good)}
		source.unchecked[damagedAt] ^= 1
		const from, end = 2*pkg - 10, 2*pkg + 200
		r := k.NewReader(source, []Blob{{1, int64(len(good))}})
		r.ExpectEnd(end)
		_, seekErr := r.Seek(from, io.SeekStart)
		if got, err := io.ReadAll(io.LimitReader(r, end-from)); errors.Join(seekErr, err) != nil || !bytes.Equal(got, plain[from:end]) {
			t.Errorf("damage at %d: %d bytes, %v, %v", damagedAt, len(got), seekErr, err)
		}
		if read := len(good) - source.Len(); read != min(damagedAt, 1)*3*storedPkg {
			t.Errorf("damage at %d: the checked copy was read up to %d", damagedAt, read)
		}
	}
}
