package chaos

import "testing"

func TestWrongBills(t *testing.T) {
	t.Parallel()
	paid := Entry{Type: UploadPayment, CID: "a", Amount: -2}
	owed := Charge{Type: UploadPayment, CID: "a", Cents: 2}
	for name, c := range map[string]struct {
		entries               []Entry
		acknowledged, unknown []Charge
		wrong                 int
	}{
		"paid once":            {entries: []Entry{paid}, acknowledged: []Charge{owed}},
		"a deposit":            {entries: []Entry{{Type: "deposit", Amount: 5}}},
		"free":                 {acknowledged: []Charge{{Type: UploadPayment, CID: "a"}}},
		"unknown and paid":     {entries: []Entry{paid}, unknown: []Charge{owed}},
		"unknown and not paid": {unknown: []Charge{owed}},
		"paid twice":           {entries: []Entry{paid, paid}, acknowledged: []Charge{owed}, wrong: 1},
		"unknown, paid twice":  {entries: []Entry{paid, paid}, unknown: []Charge{owed}, wrong: 1},
		"not paid":             {acknowledged: []Charge{owed}, wrong: 1},
		"not requested":        {entries: []Entry{paid}, wrong: 1},
		"other amount":         {entries: []Entry{paid}, acknowledged: []Charge{{Type: UploadPayment, CID: "a", Cents: 1}}, wrong: 1},
		"other content":        {entries: []Entry{paid}, acknowledged: []Charge{{Type: UploadPayment, CID: "b", Cents: 2}}, wrong: 2},
		"other type":           {entries: []Entry{paid}, acknowledged: []Charge{{Type: Extension, CID: "a", Cents: 2}}, wrong: 2},
	} {
		if got := WrongBills(c.entries, c.acknowledged, c.unknown); len(got) != c.wrong {
			t.Errorf("%s: got %v, want %d wrong bills", name, got, c.wrong)
		}
	}
}
