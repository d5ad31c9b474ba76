package node_test

import (
	"testing"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/requestlog"
	"ringbin/storage/meta"
)

// TestOldRequestsAreNotShown checks that a shorter retention time hides older
// requests at once, though they are erased later.
func TestOldRequestsAreNotShown(t *testing.T) {
	t.Parallel()
	clock := &minuteClock{}
	r := binRigOf(t, openEdited(t, 1, clock.set))
	r.s(0).Requests.Add(requestlog.Entry{API: accounts.APIPasteWizard, Endpoint: "paste.php", Status: 200})
	shown := func() int {
		return len(must(r.s(0).Requests.Browse(t.Context(), r.op, requestlog.Query{Limit: 10}))(t).Logs)
	}
	for shown() == 0 { // the log is written in the background
		if err := t.Context().Err(); err != nil {
			t.Fatal(err)
		}
	}
	r.onto(clock, 25*time.Hour)
	for _, kept := range []struct {
		days int64
		want int
	}{{2, 1}, {1, 0}, {2, 1}} {
		must(r.s(0).Operations.SetSettings(t.Context(), r.op, meta.SettingsPatch{PasteWizard: &meta.PasteWizardPatch{LogRetentionDays: &kept.days}}))(t)
		if got := shown(); got != kept.want {
			t.Errorf("kept for %d days: %d entries are shown, want %d", kept.days, got, kept.want)
		}
	}
}
