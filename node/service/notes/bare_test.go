package notes

import (
	"log/slog"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/counters"
	"ringbin/node/service/limits"
	"ringbin/storage/meta"
)

// bareService returns a service with its metadata in memory and one account.
func bareService(t *testing.T) (*Service, *statetest.Log) {
	t.Helper()
	st, l := statetest.New(t)
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.LevelNewest})
	statetest.MustRun(t, st, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
	c := counters.New(st, &counters.Countries{}, slog.New(slog.DiscardHandler))
	return New(st, accounts.New(accounts.Options{State: st, Counts: c}), content.New(st, nil, limits.New(st, nil, nil), nil, nil, content.Resources{UploadSlots: 256, RecordBytes: 64 << 20}), c, nil, nil), l
}
