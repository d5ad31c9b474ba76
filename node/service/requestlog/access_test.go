package requestlog

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func TestWhoReadsTheLogs(t *testing.T) {
	t.Parallel()
	st, _ := statetest.New(t)
	s := &Service{state: st}
	with := func(scopes ...string) accounts.Caller {
		return accounts.Caller{Account: "a", Scopes: accounts.TokenScopesOf(scopes)}
	}

	for name, row := range map[string]struct {
		c    accounts.Caller
		want string
	}{
		"the operator":     {accounts.Caller{Operator: true}, ""},
		"an administrator": {with(meta.TokenAdmin), ""},
		"a user":           {with(meta.TokenRead, meta.TokenWrite), "scope_missing"},
	} {
		statetest.ExpectCode(t, name, statetest.ErrorOf(s.Browse(t.Context(), row.c, Query{User: 1})), row.want)
		statetest.ExpectCode(t, name+" without a master key", statetest.ErrorOf(s.UsageDays(t.Context(), row.c)), "auth_missing")
		statetest.ExpectCode(t, name+" without a master key", statetest.ErrorOf(s.Usage(t.Context(), row.c, 0)), "auth_missing")
	}
}
