package meta

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// summary returns all that the counters say about an account.
func (w *world) summary(account string) string {
	w.t.Helper()
	today := epochDay(testStart)

	totals, err := w.f.AccountTotals(account)
	equal(w.t, "totals", err, nil)
	clicks, err := w.f.AccountClicks(account, today, today+1)
	equal(w.t, "clicks", err, nil)
	_, expiring, err := w.f.ExpiringItems(account, w.now, w.now+7*dayMillis, 1)
	equal(w.t, "expiring", err, nil)
	return fmt.Sprintf("%d pastes, %d links, %d uploads, clicks %v, %d expire", totals.Pastes, totals.Links, totals.Uploads, clicks, expiring)
}

func TestCountersFollowTheRecords(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	today := epochDay(testStart)
	for _, id := range []string{"l1", "l2"} {
		w.must(w.link(id, "ann"))
		w.must(AddCounts{Clicks: []ClickCount{
			{ID: id, Day: today, N: 2, Browsers: map[string]int64{"curl": 2}},
			{ID: id, Day: today + 1, N: 1},
		}})
	}
	w.must(w.paste("p1", "ann", sized(5, 1)))
	w.mustUpload(w.upload("ann", sized(100, 1), 30))
	w.mustUpload(w.upload("ann", sized(100, 2), 30))
	w.must(Extend{Account: "ann", CID: sized(100, 2), Days: 30, EntryID: "extension"})
	equal(t, "at first", w.summary("ann"), "1 pastes, 2 links, 2 uploads, clicks [4 2], 3 expire")
	equal(t, "another account", w.summary("bob"), "0 pastes, 0 links, 0 uploads, clicks [0 0], 0 expire")

	// One batch has a link's last clicks, its deletion, and the removal of some of its days.
	var batch [][]byte
	for _, c := range []Command{AddCounts{Clicks: []ClickCount{{ID: "l1", Day: today, N: 7}}}, DeleteLink{ID: "l1"}, Sweep{Limit: 1}} {
		batch = append(batch, w.encoded(&Header{}, c))
	}
	w.f.Apply(w.append(batch...))
	w.must(SetLinkExpiry{ID: "l2"})
	const later = "1 pastes, 1 links, 2 uploads, clicks [2 1], 1 expire"
	equal(t, "after a deletion", w.summary("ann"), later)
	w.sound(t)

	restored := openTest(t, testOptions(vfs.NewMem()))
	equal(t, "restore", restore(restored, snapshotOf(t, w.f)), nil)
	w.f = restored
	equal(t, "rebuilt", w.summary("ann"), later)

	w.wait(31 * dayMillis)
	w.sweepAll()
	equal(t, "after a month", w.summary("ann"), "0 pastes, 1 links, 1 uploads, clicks [2 1], 0 expire")
	w.sound(t)
}

func TestNewestItems(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	var newestBin string
	for n := range byte(3) {
		w.passTime(1000)
		w.must(w.paste(fmt.Sprint("p", n), "ann", sized(5, n)))
		newestBin = mustBe[Bin](w, w.newBin(n+1)).ID
	}

	got, err := w.f.NewestItems("ann", w.now, 2)
	equal(t, "error", err, nil)
	equal(t, "numbers", []int{len(got.Pastes), len(got.Bins), len(got.Links)}, []int{2, 2, 0})
	equal(t, "the first", []string{got.Pastes[0].ID, got.Bins[0].ID}, []string{"p2", newestBin})
}

func TestLedgerMarksRenewalsFromLevel8(t *testing.T) {
	t.Parallel()
	for level, want := range map[Level]bool{Level7: false, Level8: true} {
		w := newCluster(t)
		w.must(w.raise(level))
		w.uploadWithRenewal(sized(100, 1))
		w.passTime(29*dayMillis + 1000)
		w.renewDue()

		entries, _, err := w.f.LedgerHistory("ann", "", 1)
		equal(t, "error", err, nil)
		equal(t, "kind", entries[0].Type, kindExtension)
		equal(t, "marked", entries[0].Renewal, want)
	}
}

func TestCheckFindsFalseCounters(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.mustUpload(w.upload("ann", sized(100, 1), 30))
	equal(t, "delete", w.f.db.Pebble().Delete(counterKey(counterUploads, "ann"), pebble.Sync), nil)

	if problems := problemsOf(t, w.f); !slices.Contains(problems, "metadata: the counters in the index for lists do not match the records") {
		t.Errorf("problems: %q", problems)
	}
}
