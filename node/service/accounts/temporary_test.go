package accounts

import (
	"testing"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

func TestTemporaryCredentialsKeepAnInheritedPolicy(t *testing.T) {
	t.Parallel()
	allowing := func(scope string) *meta.KeyPolicy {
		return &meta.KeyPolicy{Text: "{}", Statements: meta.ScopePolicy(scope)}
	}

	for name, row := range map[string]struct {
		inherited *meta.KeyPolicy
		want      bool
	}{
		"its user may read":       {allowing("get"), true},
		"its user may only write": {allowing("put"), false},
		"not a service account":   {nil, true},
	} {
		r := newRig(t, meta.LevelNewest)
		in := KeyImport{AccessKey: "imported", Secret: "a-secret-from-the-source", Name: "k", Policy: allowing("get")}
		in.Inherited = row.inherited
		statetest.ExpectCode(t, name, statetest.ErrorOf(r.s.ImportKey(t.Context(), operator, r.account, in)), "")
		parent, _, err := r.s.Key(t.Context(), "imported")
		statetest.ExpectCode(t, name, err, "")
		made, err := r.s.IssueTemporary(t.Context(), parent, "job", time.Hour, nil)
		statetest.ExpectCode(t, name, err, "")

		c, _, err := r.s.Signer(t.Context(), made.ID, made.Token)
		d := c.Client().Decide(nil, access.To(access.GetObject, "photos", "a"))
		if err != nil || d.Allowed != row.want {
			t.Errorf("%s: %+v, %v", name, d, err)
		}
	}
}
