package meta

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/table"
)

// modelWorld returns a world with a ring and without accounts.
func modelWorld(t *testing.T, rt tester) (w *world, done func()) {
	t.Helper()
	f, err := Open(testDir, testOptions(vfs.NewMem()))
	if err != nil {
		rt.Fatal(err)
	}
	w = &world{t: rt, f: f, now: testStart}
	for _, id := range []storage.NodeID{"n1", "n2", "n3"} {
		w.must(PutNode{Node: testNode(id, 1)})
	}
	w.must(SetRing{Ring: testRing(1, 3, "n1", "n2", "n3")})
	return w, func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
}

// picker returns one of two sources of numbers. rapid's makes them small when a
// test fails. The even one lets more commands succeed.
func picker(rt *rapid.T) func(n int) int {
	if rapid.Bool().Draw(rt, "even") {
		return rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0)).IntN
	}
	numbers := rapid.IntRange(0, 1<<16)
	return func(n int) int { return numbers.Draw(rt, "pick") % n }
}

// compare compares the state with the model.
func (m *model) compare(t *testing.T, rt *rapid.T, w *world) {
	t.Helper()
	for id, a := range m.accounts {
		got := w.account(id)
		if got.BalanceCents != a.balance || got.UsedBytes != a.used || got.Disabled != a.disabled || got.QuotaBytes != a.quota ||
			got.Pastes != a.pastes || got.Links != a.links || got.DepositedCents != m.total(a) {
			rt.Errorf("account %+v, want %+v", got, a)
		}
		equal(rt, "usage of "+id, []Usage{got.Paid, got.Free}, []Usage{m.usage(id, classPaid), m.usage(id, classFree)})
	}
	unpaid, _, err := w.f.quotaAccount(anonymous)
	if err != nil {
		rt.Error(err)
	}
	equal(rt, "anonymous usage", []Usage{unpaid.Paid, unpaid.Free}, []Usage{{}, m.usage(anonymous, classFree)})
	equal(rt, "anonymous bytes", w.unpaidBytes(), m.unpaid)
	for k, r := range m.refs {
		if k.kind == refPaste {
			continue
		}
		got, live, err := w.f.Reference(k.holder, k.cid, w.f.Now())
		if err != nil || live != (r.Expires > m.time && !m.blob(k.cid).blocked) {
			rt.Errorf("reference %v is live: %t, %v", k, live, err)
		}
		if live && (got.Expires != r.Expires || got.Uploaded != r.Uploaded) {
			rt.Errorf("reference %+v, want %+v", got, r)
		}
	}
	m.compareBlobs(rt, w)
	m.comparePastes(rt, w)
	m.compareActivities(rt, w)
	m.compareKeys(rt, w)
	m.compareReports(rt, w)
	counts := w.f.RecordCounts()
	equal(rt, "blobs", counts.Blobs, int64(len(m.blobs)))
	equal(rt, "accounts", counts.Accounts, int64(len(m.accounts)))
	equal(rt, "references", counts.References, int64(len(m.refs)))
	equal(rt, "keys", counts.Keys, int64(len(m.keys)))
	if err := w.f.Check(t.Context(), func(problem string) { rt.Errorf("%s", problem) }); err != nil {
		rt.Fatal(err)
	}
	if _, err := w.f.Audit(t.Context()); err != nil {
		rt.Error(err)
	}
}

// compareKeys compares the keys that work with their names, and which key created which.
func (m *model) compareKeys(rt *rapid.T, w *world) {
	for id := range m.accounts {
		var want, got []string
		for k, key := range m.keys {
			if key.account == id && !key.revoked && (key.expires == 0 || key.expires > m.time) {
				want = append(want, k+" "+key.name)
			}
		}
		for cursor := ""; ; {
			page, next, err := w.f.Credentials(id, cursor, 2, m.time)
			if err != nil {
				rt.Fatal(err)
			}
			for _, c := range page {
				got = append(got, c.Key.ID+" "+c.Key.Name)
			}
			if cursor = next; cursor == "" {
				break
			}
		}
		slices.Sort(want)
		slices.Sort(got)
		equal(rt, "keys of "+id, got, want)
	}
	created := map[string][]string{}
	for id, k := range m.keys {
		if k.creator != "" {
			created[k.creator] = append(created[k.creator], id)
		}
	}
	for id := range m.keys {
		keys, err := w.f.KeysCreatedWith(id)
		if err != nil {
			rt.Fatal(err)
		}
		var got []string
		for _, k := range keys {
			got = append(got, k.ID)
		}
		slices.Sort(created[id])
		equal(rt, "created with "+id, got, created[id])
	}
}

// compareBlobs compares the catalogue and its queues with the model.
func (m *model) compareBlobs(rt *rapid.T, w *world) {
	floor, err := w.f.CondemnFloor()
	if err != nil || floor != m.floor {
		rt.Errorf("floor %d, want %d, %v", floor, m.floor, err)
	}
	unreferenced, condemned := int64(0), int64(0)
	for cid, b := range m.blobs {
		st, err := w.f.Standings("n1", []storage.CID{cid})
		if err != nil {
			rt.Fatal(err)
		}
		got := st[0]
		if got.Referenced != (m.references(cid) > 0) || got.Waiting != (b.dead != 0) || got.Condemned != b.condemned {
			rt.Errorf("%s stands %+v, want %+v", cid, got, *b)
		}
		if b.dead != 0 {
			unreferenced++
		}
		if b.condemnedAt != 0 {
			condemned++
		}
	}
	err = w.f.view("test", func(r table.Reader) {
		for letter, want := range map[byte]int64{tableUnreferenced: unreferenced, tableCondemned: condemned} {
			checkErasureQueue(r, letter)
			if n := len(table.Keys(r, []byte{letter}, []byte{letter + 1}, math.MaxInt)); int64(n) != want {
				table.AbortOnError(fmt.Errorf("%d wait in table %x, want %d", n, letter, want))
			}
		}
	})
	if err != nil {
		rt.Error(err)
	}
}
