package meta

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/table"
)

// FuzzDecodeCommand checks that a decoded command encodes to a form that decodes
// to the same command and is stable. The input may differ from it: only the
// output of EncodeCommand is canonical.
func FuzzDecodeCommand(f *testing.F) {
	for _, c := range allGoldenCommands() {
		for _, h := range []Header{goldenHeader(), {ID: RequestID{1}}} {
			b, err := EncodeCommand(h, c)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(b)
		}
	}
	f.Add([]byte{})
	f.Add([]byte{1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		d, err := decodeCommand(b)
		if err != nil {
			return
		}
		if commandSpec(d.body).typ != d.spec.typ || byte(d.spec.typ) != b[0] {
			t.Fatalf("type %d is read as %T", b[0], d.body)
		}
		once, err := EncodeCommand(d.header, d.body)
		if err != nil {
			return // its canonical form is too large
		}
		again, err := decodeCommand(once)
		if err != nil {
			t.Fatalf("%x does not decode: %v", once, err)
		}
		twice, err := EncodeCommand(again.header, again.body)
		if err != nil || !bytes.Equal(once, twice) {
			t.Fatalf("%x becomes %x, %v", once, twice, err)
		}
	})
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add(table.EncodeEntry(clock.Stamp{Running: testStart}, nil))
	f.Add(table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{{1, 2, 3}, {}, bytes.Repeat([]byte{7}, 130)}))
	f.Add(table.EncodeEntry(clock.Stamp{Running: testStart, Date: 5}, [][]byte{{1}}))
	f.Add(withCRC(1, append(make([]byte, 8), 0x80, 0x00))) // a length in two bytes where one is enough
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		stamp, commands, err := table.DecodeEntry(b)
		if err != nil {
			// Even with a right checksum nothing may panic.
			if len(b) < 1+4+8 {
				return
			}
			if stamp, commands, err = table.DecodeEntry(withCRC(1, b[5:])); err != nil {
				return
			}
		}
		encoded := table.EncodeEntry(stamp, commands)
		stamp2, commands2, err := table.DecodeEntry(encoded)
		if err != nil || stamp2 != stamp || len(commands2) != len(commands) {
			t.Fatalf("%x is read as %d, %x, %v", encoded, stamp2, commands2, err)
		}
		for i := range commands {
			if !bytes.Equal(commands[i], commands2[i]) {
				t.Fatalf("command %d is %x and was %x", i, commands2[i], commands[i])
			}
		}
	})
}

// FuzzSnapshot checks that a restored snapshot gives the same snapshot again, and
// that a refused snapshot leaves the state unchanged.
func FuzzSnapshot(f *testing.F) {
	fsm, err := Open(testDir, testOptions(vfs.NewMem()))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(snapshotOf(f, fsm), false)
	w := &world{t: f, f: fsm, now: testStart}
	w.must(CreateAccount{ID: "ann", Email: "a", BalanceCents: 5, EntryID: "e"})
	b := snapshotOf(f, fsm)
	if err := fsm.Close(); err != nil {
		f.Fatal(err)
	}
	f.Add(b, false)
	f.Add(b, true)
	f.Add(b[:len(b)-1], false)
	f.Add([]byte(snapshotHead), false)
	f.Fuzz(func(t *testing.T, b []byte, sign bool) {
		if sign && len(b) > 32 {
			b = signed(b)
		}
		fsm, err := Open(testDir, testOptions(vfs.NewMem()))
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := fsm.Close(); err != nil {
				t.Error(err)
			}
		}()
		before := stateHash(t, fsm)
		if err := restore(fsm, b); err != nil {
			// KindInternal: it is well-formed, but not a valid state. The node does not start with it.
			if storage.KindOf(err) == storage.KindCorrupt && stateHash(t, fsm) != before {
				t.Error("a refused snapshot changes the state")
			}
			return
		}
		once := snapshotOf(t, fsm)
		if err := restore(fsm, once); err != nil {
			t.Fatalf("%x is refused: %v", once, err)
		}
		if twice := snapshotOf(t, fsm); !bytes.Equal(once, twice) {
			t.Errorf("%x becomes %x", once, twice)
		}
	})
}
