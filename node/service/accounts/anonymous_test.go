package accounts

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/state"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestAnonymousCallerIsNotTheOperator(t *testing.T) {
	t.Parallel()
	st, log := statetest.New(t)
	for name, row := range map[string]struct {
		sender state.Actor
		code   string
	}{
		"the zero value":      {Caller{}, errcode.AuthMissing},
		"an unsigned request": {Caller{Facts: access.Facts{Known: true}}, errcode.AuthMissing},
		"the backup token":    {Caller{Backups: true}, errcode.AuthMissing},
		"the operator":        {Caller{Operator: true}, ""},
		"an account":          {Caller{Account: "ann"}, ""},
		"a payment token":     {Caller{payments: &meta.PaymentToken{}}, ""},
		"the cluster":         {state.Nobody{}, ""},
	} {
		before := log.EntryCount()
		statetest.ExpectCode(t, name, st.RunCommandFor(t.Context(), row.sender, meta.Tick{}), row.code)
		if isLogged := log.EntryCount() > before; isLogged != (row.code == "") {
			t.Errorf("%s: the command is in the log: %t", name, isLogged)
		}

		statetest.ExpectCode(t, name+" logs out", st.RunCommandFor(t.Context(), row.sender, meta.CloseSession{}), "")
	}
}
