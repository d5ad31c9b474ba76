package spool

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/semaphore"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

const allMemoryMax = 2 * fileMemoryMax

// volume has free space until full is called.
type volume struct{ full func() bool }

func (v volume) FreeBytes() (free, total int64, err error) {
	if v.full != nil && v.full() {
		return 0, 1 << 40, nil
	}
	return 1 << 40, 1 << 40, nil
}

func (volume) FloorBytes() int64 { return 10 }

func open(t *testing.T, dir string, v volume) *Spool {
	t.Helper()
	s, err := Open(vfs.Default, dir, v, allMemoryMax, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func wantEmpty(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%d files left, %v", len(left), err)
	}
}

// TestReadTwice: a body comes back whole, however much of it was read before, and frees its memory and its file.
func TestReadTwice(t *testing.T) {
	t.Parallel()
	body := make([]byte, 3*scarcePiece)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body)
	for _, memory := range []int64{0, 2 * twicePiece, allMemoryMax} {
		for _, first := range []int{0, 1, twicePiece, twicePiece + 1, twicePiece + 2, len(body)} {
			for _, twice := range []bool{false, true} {
				dir := t.TempDir()
				s := open(t, dir, volume{})
				s.memory = semaphore.NewWeighted(memory)
				b := s.NewTwiceRead(t.Context(), iotest.HalfReader(bytes.NewReader(body)))
				if _, err := io.CopyN(io.Discard, b, int64(first)); err != nil {
					t.Fatal(err)
				}
				if twice {
					again, err := b.Again()
					if err != nil {
						t.Fatal(err)
					}
					if got, err := io.ReadAll(again); !bytes.Equal(got, body) || err != nil {
						t.Errorf("memory %d, after %d bytes: %d bytes, %v", memory, first, len(got), err)
					}
				}
				b.Close()
				if wantEmpty(t, dir); !s.memory.TryAcquire(memory) {
					t.Errorf("memory %d, after %d bytes: some is still reserved", memory, first)
				}
			}
		}
	}
}

// A body that can't be kept is a fault of the server.
func TestNoDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/spool"
	s := open(t, dir, volume{})
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	b := s.NewTwiceRead(t.Context(), bytes.NewReader(make([]byte, 2*fileMemoryMax)))
	defer b.Close()
	if _, err := io.Copy(io.Discard, b); err == nil || b.Err() == nil || storage.KindOf(err) == storage.KindInvalid {
		t.Error(err)
	}
}

// Bodies are refused before the disk is full: when a file is created, and while
// it grows.
func TestStopsBeforeTheDiskIsFull(t *testing.T) {
	t.Parallel()
	for asked, want := range map[int]int{1: 0, 2: spaceCheckBytes} {
		dir, looks := t.TempDir(), 0
		s := open(t, dir, volume{full: func() bool { looks++; return looks >= asked }})
		s.memory = semaphore.NewWeighted(0)
		b := s.NewTwiceRead(t.Context(), strings.NewReader(strings.Repeat("x", 3*spaceCheckBytes)))
		n, err := io.Copy(io.Discard, b)
		if storage.KindOf(err) != storage.KindFull || n > int64(want)+2*twicePiece {
			t.Errorf("full at look %d: %d bytes kept, %v", asked, n, err)
		}
		b.Close()
		wantEmpty(t, dir)
	}
}

// TestOneTenantLeavesSpace: the bodies of one tenant take half of the free space,
// and another tenant still gets some.
func TestOneTenantLeavesSpace(t *testing.T) {
	t.Parallel()
	s := open(t, t.TempDir(), volume{})
	s.volume, s.memory = smallVolume{}, semaphore.NewWeighted(0)
	greedy, other := fairshare.WithTenant(t.Context(), fairshare.AccountTenant("greedy")), fairshare.WithTenant(t.Context(), fairshare.AccountTenant("other"))
	body := func() io.Reader { return strings.NewReader(strings.Repeat("x", 4*spaceCheckBytes)) }
	first, err := s.WriteBody(greedy, body(), 1<<30, -1)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.WriteBody(greedy, body(), 1<<30, -1); storage.KindOf(err) != storage.KindFull {
		t.Error("a customer took more than half:", err)
	}
	if f, err := s.WriteBody(other, body(), 1<<30, -1); err != nil {
		t.Error("nothing was left:", err)
	} else {
		f.Close()
	}
	first.Close()
	if len(s.held) != 0 {
		t.Errorf("still counted: %v", s.held)
	}
}

// smallVolume always has 6 MiB left.
type smallVolume struct{}

func (smallVolume) FreeBytes() (free, total int64, err error) { return 6 << 20, 1 << 30, nil }

func (smallVolume) FloorBytes() int64 { return 0 }

// TestWrite: a body gets its CID, and one that is too large leaves nothing.
func TestWrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := open(t, dir, volume{})
	f, err := s.WriteBody(t.Context(), strings.NewReader("hello"), 5, -1)
	if err != nil {
		t.Fatal(err)
	}
	r, err := f.Open()
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(r)
	if err != nil || string(got) != "hello" || f.CID != storage.SumCID([]byte("hello")) {
		t.Errorf("%q, %v, %v", got, f.CID, err)
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	f.Close()
	for _, declared := range []int64{-1, 6} {
		if _, err := s.WriteBody(t.Context(), strings.NewReader("hello!"), 5, declared); storage.KindOf(err) != storage.KindTooLarge {
			t.Errorf("declared %d: %v", declared, err)
		}
	}
	wantEmpty(t, dir)
}

// TestMemoryThenDisk: a body comes back whole, however it is divided between memory and disk, and frees both.
func TestMemoryThenDisk(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const piece = storage.PieceBytes
	for name, c := range map[string]struct {
		size, declared, memory int64
		files                  int
	}{
		"empty":                {0, 0, piece, 0},
		"small":                {100, 100, 101, 0},
		"whole pieces":         {2 * piece, 2 * piece, 2 * piece, 0},
		"unknown size":         {2*piece + 1, -1, 3 * piece, 0},
		"longer than declared": {piece + 5, 3, 3 * piece, 0},
		"no memory":            {100, 100, 0, 1},
		"memory runs out":      {3 * piece, 3 * piece, piece, 1},
		"too large for memory": {fileMemoryMax + 1, -1, allMemoryMax, 1},
	} {
		dir, b := t.TempDir(), make([]byte, c.size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(b)
		s := open(t, dir, volume{})
		s.memory = semaphore.NewWeighted(c.memory)
		cutOff := io.MultiReader(bytes.NewReader(b), iotest.ErrReader(io.ErrUnexpectedEOF))
		if _, err := s.WriteBody(t.Context(), cutOff, 1<<30, c.declared); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s, cut off: %v", name, err)
		}
		f, err := s.WriteBody(t.Context(), bytes.NewReader(b), 1<<30, c.declared)
		if err != nil {
			t.Fatal(name, err)
		}
		if files, _ := os.ReadDir(dir); len(files) != c.files || f.Digest != storage.DigestOf(b) {
			t.Errorf("%s: %d files, want %d; CID %v", name, len(files), c.files, f.CID)
		}
		r, err := f.Open()
		if err != nil {
			t.Fatal(name, err)
		}
		f.Close()
		other, err := s.WriteBody(t.Context(), bytes.NewReader(make([]byte, c.size)), 1<<30, c.declared) // must not get the memory that r reads
		if err != nil {
			t.Fatal(name, err)
		}
		other.Close()
		if got, err := io.ReadAll(r); errors.Join(err, r.Close()) != nil || !bytes.Equal(got, b) {
			t.Errorf("%s: %d bytes are read, %v", name, len(got), err)
		}
		if wantEmpty(t, dir); !s.memory.TryAcquire(c.memory) {
			t.Errorf("%s: memory is still reserved", name)
		}
	}
}

func TestFullVolumeRefusesOnlyBodiesThatNeedAFile(t *testing.T) {
	t.Parallel()
	s := open(t, t.TempDir(), volume{full: func() bool { return true }})
	f, err := s.WriteBody(t.Context(), strings.NewReader("small"), 1<<30, 5)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()

	unread := strings.NewReader("large")
	if _, err := s.WriteBody(t.Context(), unread, 1<<30, fileMemoryMax+1); storage.KindOf(err) != storage.KindFull || unread.Len() == 0 {
		t.Errorf("%v, with %d bytes unread", err, unread.Len())
	}
}
