package erasure

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"ringbin/storage"
)

var schemes = []storage.Scheme{storage.Scheme42, storage.Scheme33}

// testContent returns bytes that do not depend on any library.
func testContent(size int) []byte {
	b, x := make([]byte, size), uint32(1)
	for i := range b {
		x = x*1664525 + 1013904223
		b[i] = byte(x >> 24)
	}
	return b
}

type pieces struct {
	*storage.Pieces

	open *int
}

func (p pieces) Close() error {
	*p.open--
	return nil
}

var errBroken = errors.New("broken")

// memory is a Source with the shards of one content.
type memory struct {
	names   []storage.CID
	shards  [storage.ShardCount][]byte
	failAt  map[int]int64 // by shard: the offset from which it cannot be read
	slow    []int
	asleep  map[int]bool // the first attempt to open these fails
	dropAll bool         // every transfer fails after its first piece
	opened  []int
	open    int
}

// reader returns b in pieces of an odd size, and then an error.
func (m *memory) reader(b []byte, end error) storage.PieceReader {
	m.open++
	return pieces{open: &m.open, Pieces: storage.NewPieces(func() ([]byte, error) {
		if len(b) == 0 {
			return nil, end
		}
		piece := b[:min(len(b), 100_001)]
		b = b[len(piece):]
		return piece, nil
	})}
}

func (m *memory) OpenShard(shard storage.CID, offset, length int64) (storage.PieceReader, error) {
	i := shard.ShardIndex()
	m.opened = append(m.opened, i)
	at, fails := m.failAt[i]
	switch {
	case m.asleep[i]:
		delete(m.asleep, i)
		return nil, errBroken
	case fails && at <= offset:
		return nil, fmt.Errorf("connection closed: %w", io.EOF)
	case fails && at < offset+length:
		return m.reader(m.shards[i][offset:at], []error{errBroken, io.EOF}[i%2]), nil
	case m.dropAll && length > storage.PieceBytes:
		return m.reader(m.shards[i][offset:][:storage.PieceBytes], errBroken), nil
	}
	return m.reader(m.shards[i][offset:][:length], io.EOF), nil
}

func (m *memory) IsSlow(shard storage.CID) bool { return slices.Contains(m.slow, shard.ShardIndex()) }

func encode(t *testing.T, s storage.Scheme, content []byte) *memory {
	t.Helper()
	m := &memory{}
	e, err := NewEncoder(s, int64(len(content)), func(offset, length int64) (storage.PieceReader, error) {
		return m.reader(content[offset:][:length], io.EOF), nil
	})
	for err == nil {
		var stripe [][]byte
		stripe, err = e.NextStripe()
		for i := range stripe {
			m.shards[i] = append(m.shards[i], stripe[i]...)
		}
	}
	if !errors.Is(err, io.EOF) || e.Close() != nil {
		t.Fatal(err)
	}
	cid := storage.SumCID(content)
	for i, shard := range m.shards {
		hash := sha256.Sum256(shard)
		m.names = append(m.names, cid.Shard(s, i, hash[:]))
	}
	return m
}

func (m *memory) read(t *testing.T, offset, length int64) ([]byte, error) {
	t.Helper()
	m.opened = nil
	r := NewReader(m, m.names, offset, length)
	var b bytes.Buffer
	_, err := r.WriteTo(&b)
	if _ = r.Close(); m.open != 0 {
		t.Fatalf("%d readers are still open", m.open)
	}
	return b.Bytes(), err
}

// TestGoldenShards pins the matrices. If a new version of the library fails it, stored shards cannot be read any more.
func TestGoldenShards(t *testing.T) {
	t.Parallel()
	for s, want := range map[storage.Scheme]string{
		storage.Scheme42: "1ecc759af9683e6a064af357a6d8749aef94f921e3f6307367e5d6b041b5d272",
		storage.Scheme33: "edb6da15e9e7b510eb30eae97644d6a5d14514e3935822138de60259c4495ef2",
	} {
		content := testContent(storage.PieceBytes*4 + 1001)
		m := encode(t, s, content)
		if sum := sha256.Sum256(slices.Concat(m.shards[:]...)); hex.EncodeToString(sum[:]) != want {
			t.Errorf("the shards of %v have the SHA-256 %x", s, sum)
		}
		if data := slices.Concat(m.shards[:s.Data()]...); !bytes.Equal(data[:len(content)], content) {
			t.Errorf("the data shards of %v are not ranges of the content", s)
		}
	}
}

// TestEveryLossOfShards reads the content and all six shards from each set of shards.
func TestEveryLossOfShards(t *testing.T) {
	t.Parallel()
	for _, s := range schemes {
		content := testContent(storage.PieceBytes*4 + 1001)
		m := encode(t, s, content)
		for lost := range uint(1 << storage.ShardCount) {
			m.failAt = map[int]int64{}
			for i := range storage.ShardCount {
				if lost&(1<<i) != 0 {
					m.failAt[i] = 0
				}
			}
			got, err := m.read(t, 0, int64(len(content)))
			all, _ := m.read(t, 0, m.names[0].Size()*storage.ShardCount)
			switch {
			case bits.OnesCount(lost) <= s.Parity():
				if err != nil || !bytes.Equal(got, content) || !bytes.Equal(all, slices.Concat(m.shards[:]...)) {
					t.Errorf("%v without %06b: wrong bytes, or %v", s, lost, err)
				}
			case lost&(1<<s.Data()-1) != 0 && (storage.CodeOf(err) != "content_unavailable" || !bytes.HasPrefix(content, got)):
				t.Errorf("%v without %06b: %v after %d bytes", s, lost, err, len(got))
			}
		}
	}
}

func TestRangesWhileShardsFailInTheMiddle(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	for _, s := range schemes {
		for _, size := range []int64{storage.CodedMin, storage.PieceBytes*int64(s.Data())*2 + 1, 3_000_001} {
			content := testContent(int(size))
			m := encode(t, s, content)
			for round := range 30 {
				m.failAt, m.dropAll = map[int]int64{}, round%3 == 0
				for _, i := range rng.Perm(storage.ShardCount)[:s.Parity()] {
					m.failAt[i] = rng.Int64N(m.names[0].Size())
				}
				offset := rng.Int64N(size) * int64(round%2)
				length := size - offset - rng.Int64N(size-offset)*int64(round%4/2)
				if got, err := m.read(t, offset, length); err != nil || !bytes.Equal(got, content[offset:][:length]) {
					t.Fatalf("%v, %d bytes from %d of %d, failing at %v: got %d bytes, %v", s, length, offset, size, m.failAt, len(got), err)
				}
			}
		}
	}
}

func TestWhichShardsAreOpened(t *testing.T) {
	t.Parallel()
	m := encode(t, storage.Scheme42, testContent(storage.CodedMin))
	for name, c := range map[string]struct {
		slow   []int
		failAt map[int]int64
		want   []int
	}{
		"a small range needs one":   {want: []int{1}},
		"a slow one is avoided":     {slow: []int{1, 3}, want: []int{2, 4, 5, 0}},
		"unless there are too few":  {slow: []int{1, 3}, failAt: map[int]int64{0: 0}, want: []int{2, 4, 5, 0, 1}},
		"slow ones are last resort": {slow: []int{3}, failAt: map[int]int64{1: 0, 5: 0}, want: []int{1, 2, 4, 5, 0, 3}},
	} {
		m.slow, m.failAt = c.slow, c.failAt
		got, err := m.read(t, storage.CodedMin/4+5, 4096)
		if err != nil || !bytes.Equal(got, m.shards[1][5:][:4096]) || !slices.Equal(m.opened, c.want) {
			t.Errorf("%s: opened %v, %v", name, m.opened, err)
		}
	}
}

func TestShardsOnSleepingDrivesGetASecondTry(t *testing.T) {
	t.Parallel()
	content := testContent(storage.CodedMin)
	m := encode(t, storage.Scheme42, content)
	m.asleep = map[int]bool{0: true, 1: true, 2: true, 3: true, 4: true, 5: true}
	if got, err := m.read(t, 0, storage.CodedMin); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d bytes: %v", len(got), err)
	}
}

// TestWrongShardNeverCompletesARead covers damage that no checksum can see.
func TestWrongShardNeverCompletesARead(t *testing.T) {
	t.Parallel()
	content := testContent(storage.CodedMin + 1)
	for missing := range storage.Scheme42.Data() {
		m := encode(t, storage.Scheme42, content)
		m.failAt = map[int]int64{missing: 0, 5: 0}
		m.shards[4][17]++
		if got, err := m.read(t, 0, int64(len(content))); storage.KindOf(err) != storage.KindCorrupt || len(got) == len(content) {
			t.Errorf("without shard %d: %d bytes, %v", missing, len(got), err)
		}
	}
}

func TestEncoderFailsOnShortContent(t *testing.T) {
	t.Parallel()
	m := &memory{}
	e, err := NewEncoder(storage.Scheme33, storage.CodedMin, func(_, _ int64) (storage.PieceReader, error) { return m.reader(nil, io.EOF), nil })
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.NextStripe(); err == nil || errors.Is(err, io.EOF) || e.Close() != nil || m.open != 0 {
		t.Errorf("got %v, with %d readers open", err, m.open)
	}
}
