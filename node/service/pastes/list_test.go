package pastes

import (
	"fmt"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// BenchmarkList measures a page of the longest list that an account can have.
func BenchmarkList(b *testing.B) {
	const pastes = 100_000
	st, _ := statetest.New(b)
	s := New(st, nil, nil, nil, nil)
	statetest.MustRun(b, st, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
	for i := range pastes {
		id := fmt.Sprintf("%08x", uint32(i)*2_654_435_761) // all differ, in no order
		statetest.MustRun(b, st, meta.CreatePaste{
			ID: id, Account: "a", CID: storage.SumCID([]byte(id)), Filename: id + ".txt", Extension: "txt", MediaType: "text/plain", UTF8: true,
			Created: st.Now()/1000*1000 - int64(pastes-i)*100,
		})
	}
	for _, o := range []ListOrder{
		{Page: 1, Sort: "created_at"},
		{Page: 10_000, Sort: "created_at"},
		{Page: 1, Sort: "created_at", Reverse: true},
		{Page: 1, Sort: "size"},
		{Page: 1, Sort: "filename"},
	} {
		o.Limit = 10
		b.Run(fmt.Sprintf("%s/page=%d/reverse=%t", o.Sort, o.Page, o.Reverse), func(b *testing.B) {
			for b.Loop() {
				page, total, err := s.List(b.Context(), accounts.Caller{Account: "a"}, o)
				if err != nil || len(page) != o.Limit || total != pastes {
					b.Fatalf("%d of %d, %v", len(page), total, err)
				}
			}
		})
	}
}
