package jsonbin

import (
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func TestOwnerTerms(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		caller accounts.Caller
		right  string
		want   bool
	}{
		"the owner":          {accounts.Caller{Account: "ann", Master: true}, meta.ScopeUpdate, true},
		"another account":    {accounts.Caller{Account: "bob", Master: true}, meta.ScopeUpdate, false},
		"without the right":  {accounts.Caller{Account: "ann"}, meta.ScopeUpdate, false},
		"no right is needed": {accounts.Caller{Account: "ann"}, "", true},
	} {
		if got := actsAsOwner(tt.caller, meta.Bin{Account: "ann"}, tt.right); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
