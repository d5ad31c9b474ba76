package meta

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"
)

// modelActivities is the part of the model for the record of what happened.
type modelActivities struct {
	happened map[string]int // entries of each kind, ever
	record   []modelActivity
	settled  bool // the state contains settings
}

type modelActivity struct {
	what    string
	expires int64
}

// happens adds an entry to the record.
func (m *model) happens(kind string, amount int64) {
	if m.level < Level3 {
		return
	}
	m.happened[kind]++
	expires := m.time + ActivityKept.Milliseconds()
	m.record = append(m.record, modelActivity{fmt.Sprint(kind, " ", amount), expires})
	m.await(expires, dueActivity, fmt.Sprintf("%s-%d", kind, m.happened[kind]), 1)
}

func (m *model) compareActivities(rt *rapid.T, w *world) {
	all, _, err := w.f.Activities(0, len(m.record)+1, m.time)
	if err != nil {
		rt.Fatal(err)
	}
	var got, want []string
	for _, a := range slices.Backward(all) {
		got = append(got, fmt.Sprint(a.Kind, " ", a.Amount))
	}
	for _, a := range m.record {
		if a.expires > m.time {
			want = append(want, a.what)
		}
	}
	equal(rt, "what happened", got, want)
}
