package meta

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/clock"
)

var (
	renewalAccounts = []string{"ann", "bob"}
	renewalCIDs     = []storage.CID{sized(5, 1), sized(gib, 1), sized(2*gib, 1)}
)

// renewalModel predicts the uploads and balances at Level7. It takes the clocks and the erasure of content from the
// state, because other models cover those.
type renewalModel struct {
	w    *world
	pick func(n int) int

	now      clock.Times
	price    int64
	balance  map[string]int64
	disabled map[string]bool
	blocked  map[storage.CID]bool
	uploads  map[refID]*modelRenewable
}

type modelRenewable struct {
	expires        int64
	name           string
	days           int
	paused, unpaid bool
	lapsed, due    int64 // running time of the sweep, and settled date of the removal
}

func newRenewalModel(w *world, pick func(int) int) *renewalModel {
	m := &renewalModel{
		w: w, pick: pick, price: 1, balance: map[string]int64{}, disabled: map[string]bool{},
		blocked: map[storage.CID]bool{}, uploads: map[refID]*modelRenewable{},
	}
	w.must(w.raise(Level7))
	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: &m.price}})
	for _, id := range renewalAccounts {
		m.balance[id] = 3
		w.must(CreateAccount{ID: id, Email: id, BalanceCents: 3, EntryID: id})
	}
	return m
}

func (u *modelRenewable) isKept() bool { return u.days != 0 && !u.unpaid }

func (m *renewalModel) isServed(u *modelRenewable) bool {
	return u.lapsed == 0 && (u.expires > m.now.Date || u.isKept() && !u.paused)
}

func (m *renewalModel) isExtendable(id refID) bool {
	s := m.w.standing(id.cid)
	return m.uploads[id] != nil && !m.blocked[id.cid] && (s.Referenced || s.Waiting)
}

// byExpiry returns the uploads in the order in which they are listed and renewed.
func (m *renewalModel) byExpiry() []refID {
	return slices.SortedFunc(maps.Keys(m.uploads), func(a, b refID) int {
		return cmp.Or(cmp.Compare(m.uploads[a].expires, m.uploads[b].expires), a.cid.Compare(b.cid), cmp.Compare(a.holder, b.holder))
	})
}

// expect applies a command, which must be refused with the code, or succeed if that is empty.
func (m *renewalModel) expect(c Command, code string) {
	got := ""
	if r := m.w.do(Header{}, c); r.Err != nil {
		got = r.Err.Code
	}
	if got != code {
		m.w.t.Fatalf("%T %+v: %q, want %q", c, c, got, code)
	}
}

func (m *renewalModel) pay(id refID, u *modelRenewable, days int, proven bool) (code string) {
	cost := PriceCents(id.cid.Size(), days, m.price)
	switch {
	case cost > m.balance[id.holder]:
		return "insufficient_balance"
	case !proven && !id.cid.Inline() && !m.isServed(u) && !u.isKept():
		return "not_enough_replicas"
	}
	m.balance[id.holder] -= cost
	m.uploads[id] = &modelRenewable{expires: max(u.expires, m.now.Date) + int64(days)*dayMillis, name: u.name, days: u.days}
	return ""
}

func (m *renewalModel) upload(id refID, name string) (code string) {
	old := m.uploads[id]
	switch {
	case m.blocked[id.cid]:
		return "content_blocked"
	case old == nil:
		return m.pay(id, &modelRenewable{name: name}, 30, true)
	case !m.isServed(old):
		return m.pay(id, &modelRenewable{name: name, days: old.days}, 30, true)
	}
	missing := m.now.Date + 30*dayMillis - max(old.expires, m.now.Date)
	return m.pay(id, old, int(max(0, missing/dayMillis)), true)
}

func (m *renewalModel) choose(id refID, days int) (code string) {
	u := m.uploads[id]
	switch {
	case !m.isExtendable(id):
		return "not_found"
	case days == 0:
		u.paused, u.unpaid = false, false
	case u.days == 0 && !m.isServed(u):
		return "conflict"
	}
	u.days = days
	return ""
}

func (m *renewalModel) renew(id refID, proven bool) (code string) {
	u := m.uploads[id]
	if m.disabled[id.holder] || !m.isExtendable(id) {
		u.paused = !u.unpaid
		return ""
	}
	if code = m.pay(id, u, u.days, proven); code != "insufficient_balance" {
		return code
	}
	u.paused, u.unpaid = false, true
	return ""
}

func (m *renewalModel) renewDue() {
	for _, id := range m.byExpiry() {
		if u := m.uploads[id]; u.isKept() && !u.paused && u.expires-dayMillis <= m.now.Settled {
			m.renew(id, false)
		}
	}
	m.w.renewDue()
}

func (m *renewalModel) sweep() {
	for id, u := range m.uploads {
		switch {
		case u.lapsed == 0 && !u.isKept() && u.expires <= m.now.Settled:
			u.lapsed, u.due = m.now.Running, m.now.Settled+dayMillis
		case u.lapsed == 0 || u.due > m.now.Settled:
		case u.lapsed+dayMillis <= m.now.Running:
			delete(m.uploads, id)
		default:
			u.due = m.now.Settled + u.lapsed + dayMillis - m.now.Running
		}
	}
	m.w.must(Sweep{Limit: sweepMax})
}

// step lets time pass or applies a random command, and predicts its effect.
func (m *renewalModel) step() {
	w := m.w
	m.now = w.f.Times()
	id := uploadRef(renewalCIDs[m.pick(len(renewalCIDs))], renewalAccounts[m.pick(2)])
	u, entry, proven := m.uploads[id], fmt.Sprint("entry-", w.ids+1), m.pick(3) > 0
	var receipts []storage.Receipt
	if proven {
		receipts = w.receipts(id.cid, "n1", "n2")
	}

	switch m.pick(26) {
	case 0, 1, 2, 3:
		name := fmt.Sprintf("%05d", w.ids) // a later name is never the first
		m.expect(w.named(id.holder, name, id.cid), m.upload(id, name))
	case 4, 5, 6, 7:
		days := []int{30, 30, 60, 0}[m.pick(4)]
		m.expect(SetRenewal{Account: id.holder, CID: id.cid, Days: days}, m.choose(id, days))
	case 8, 9, 10:
		w.passTime([]int64{dayMillis / 2, 29 * dayMillis, 30 * dayMillis}[m.pick(3)])
	case 11, 12, 13:
		m.renewDue()
	case 14, 15:
		m.sweep()
	case 16, 17:
		code := ""
		if u != nil && (u.paused || u.unpaid) {
			code = m.renew(id, proven)
		}
		m.expect(RetryRenewal{Account: id.holder, CID: id.cid, EntryID: entry, Receipts: receipts}, code)
	case 18:
		code := "not_found"
		if m.isExtendable(id) {
			code = m.pay(id, u, 30, proven)
		}
		c := Extend{Account: id.holder, CID: id.cid, Days: 30, EntryID: entry}
		if len(receipts) > 0 {
			c.Receipts = &receipts
		}
		m.expect(c, code)
	case 19:
		code := "not_found"
		if u != nil && (m.isServed(u) || u.days != 0) {
			code = ""
			delete(m.uploads, id)
		}
		m.expect(DeleteReference{Account: id.holder, CID: id.cid}, code)
	case 20:
		m.balance[id.holder] += 3
		w.deposit(id.holder, 3)
	case 21:
		m.disabled[id.holder] = !proven
		w.must(UpdateAccount{ID: id.holder, Disabled: new(!proven)})
	case 22:
		m.blocked[id.cid] = !proven
		w.must(BlockContent{CID: id.cid, Block: !proven})
	case 23:
		if mustBe[CondemnResult](w, Condemn{CIDs: []storage.CID{id.cid}}).Condemned > 0 && m.blocked[id.cid] {
			maps.DeleteFunc(m.uploads, func(o refID, u *modelRenewable) bool { return o.cid == id.cid && u.lapsed == 0 })
		}
	case 24:
		m.price = int64(m.pick(4))
		w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: &m.price}})
	case 25:
		w.ahead = []int64{1000, 365 * dayMillis}[m.pick(2)]
		w.passTime(0)
	}
}

func (m *renewalModel) compare() {
	w := m.w
	m.now = w.f.Times()
	listed, served, alive := map[string][]Reference{}, map[storage.CID]bool{}, map[storage.CID]bool{}
	for _, id := range m.byExpiry() {
		u := m.uploads[id]
		served[id.cid] = served[id.cid] || m.isServed(u)
		alive[id.cid] = alive[id.cid] || m.isServed(u) || u.isKept()
		if m.isExtendable(id) {
			listed[id.holder] = append(listed[id.holder], Reference{
				CID: id.cid, Account: id.holder, ContentType: "text/plain", Expires: u.expires, Filename: u.name,
				RenewDays: u.days, RenewalUnpaid: u.unpaid, Expired: !m.isServed(u),
			})
		}
	}

	for _, account := range renewalAccounts {
		got := w.byExpiry(account, true)
		for i := range got {
			got[i].Uploaded, got[i].MoreFilenames = 0, false
		}
		equal(w.t, "uploads of "+account, got, listed[account])
		equal(w.t, "balance of "+account, w.account(account).BalanceCents, m.balance[account])
	}
	for _, cid := range renewalCIDs {
		b, _, err := w.f.Blob(cid, m.now.Date)
		equal(w.t, "error", err, nil)
		equal(w.t, "served and maintained", []bool{b.HasLiveUpload, b.Alive}, []bool{served[cid], alive[cid]})
	}
}

// TestRenewalModel compares expiry, late extension and renewal with the model, also after restoring a snapshot.
func TestRenewalModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		m := newRenewalModel(w, picker(rt))
		for range rapid.IntRange(60, 150).Draw(rt, "steps") {
			m.step()
			m.compare()
		}
		equal(rt, "problems", problemsOf(t, w.f), []string(nil))

		equal(rt, "restore", restore(w.f, snapshotOf(rt, w.f)), nil)
		m.compare()
	})
}
