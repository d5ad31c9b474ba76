package backup

import (
	"fmt"
	"slices"
	"testing"

	"ringbin/storage/meta"
)

func TestPaymentsOfTwoHistories(t *testing.T) {
	t.Parallel()
	deposit := func(reference string, cents int64) meta.Command {
		return meta.Deposit{EntryID: "d-" + reference, Account: "ann", AmountCents: cents, Reference: reference}
	}
	reverse := func(reference string) meta.Command {
		return meta.ReverseDeposit{EntryID: "r-" + reference, Account: "ann", Reference: reference}
	}
	type commands = []meta.Command
	for name, test := range map[string]struct {
		restored, lost, successor commands // the moment follows `restored`, which the successor has not got
		want                      []string // the correction, and the reference and amount of each payment
	}{
		"repeated deposit": {
			lost: commands{deposit("late", 500)}, successor: commands{deposit("late", 500), deposit("next", 23)},
			want: []string{"its balance lacks 523 cents that were deposited later", "late 500", "next 23"},
		},
		"deposits of equal size": {
			lost: commands{deposit("a", 500)}, successor: commands{deposit("b", 500)},
			want: []string{"its balance lacks 1000 cents that were deposited later", "a 500", "b 500"},
		},
		"reference used for another payment": {
			lost: commands{deposit("a", 500)}, successor: commands{deposit("a", 70)},
			want: []string{"its balance lacks 570 cents that were deposited later", "a 500", "a 70"},
		},
		"deposit that the moment has": {
			restored: commands{deposit("a", 500), deposit("b", 90)}, successor: commands{deposit("a", 500), deposit("c", 23)},
			want: []string{"its balance lacks 23 cents that were deposited later", "c 23"},
		},
		"repeated reversal": {
			lost: commands{reverse("one")}, successor: commands{reverse("one"), reverse("two")},
			want: []string{"later reversals of 200 cents are undone", "one 0", "two 0"},
		},
		"reversals of equal size": {
			lost: commands{reverse("one")}, successor: commands{reverse("two")},
			want: []string{"later reversals of 200 cents are undone", "one 0", "two 0"},
		},
		"later account": {
			successor: commands{meta.CreateAccount{ID: "bob"}, meta.Deposit{EntryID: "d", Account: "bob", AmountCents: 5, Reference: "a"}},
			want:      []string{"it was created later, and is missing with its deposits of 5 cents", "a 5"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFollowRig(t, func(r *followRig) {
				fork := r.do(deposit("one", 100), deposit("two", 100))
				moment := r.do(append(test.restored, meta.CreateBucket{Name: "moment", Account: "ann"})...)
				r.do(append(test.lost, meta.CreateBucket{Name: "lost", Account: "ann"})...)
				r.ship()

				r.rewind(fork.Index)
				r.do(test.successor...)
				r.restart()
				r.snapshot()

				var got []string
				point := r.pointAt(formatDate(moment.Date))
				for _, c := range point.Corrections {
					got = append(got, c.Text)
				}
				for _, p := range point.Payments {
					got = append(got, fmt.Sprint(p.Reference, " ", p.AmountCents))
				}
				slices.Sort(got[len(point.Corrections):])
				if !slices.Equal(got, test.want) {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}
