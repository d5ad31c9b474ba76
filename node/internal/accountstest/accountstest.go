// Package accountstest gives the tests of services callers with the rights of real keys and logins.
package accountstest

import (
	"log/slog"
	"testing"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/counters"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// New returns a service with the accounts "a" and "b", and its in-memory metadata at the newest level.
func New(t *testing.T) (*accounts.Service, *state.State) {
	t.Helper()
	st, _ := statetest.New(t)
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.LevelNewest})
	for _, id := range []string{"a", "b"} {
		statetest.MustRun(t, st, meta.CreateAccount{ID: id, Email: id + "@example.com", Name: id})
	}

	sealer, err := secrets.New([]cluster.SealKey{{Epoch: 1, Key: make([]byte, 32)}})
	if err != nil {
		t.Fatal(err)
	}
	return accounts.New(accounts.Options{
		State:   st,
		Counts:  counters.New(st, &counters.Countries{}, slog.New(slog.DiscardHandler)),
		Sealers: func(cluster.SealInfo) (*secrets.Sealer, error) { return sealer, nil },
	}), st
}

// LogIn creates a key, and returns the caller of a login with it.
func LogIn(t *testing.T, s *accounts.Service, account, api string, scopes ...string) accounts.Caller {
	t.Helper()
	key := accounts.NewKey{API: api, Name: "test", Scopes: scopes}
	_, secret, err := s.CreateKey(t.Context(), accounts.Caller{Operator: true}, account, key)
	if err != nil {
		t.Fatal(err)
	}

	_, cookie, err := s.OpenSession(t.Context(), secret)
	if err != nil {
		t.Fatal(err)
	}
	c, err := s.Session(t.Context(), cookie)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
