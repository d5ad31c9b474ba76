package meta

import (
	"testing"

	"ringbin/storage"
)

func TestUpdateTokenRestoresNoScopeThatWasRemovedInBetween(t *testing.T) {
	t.Parallel()
	w := newEmptyCluster(t, Level8)
	w.must(CreateAccount{ID: "ann", Email: "ann@example.org"})
	w.must(w.newToken("ann", 1))
	read := mustBe[Key](w, UpdateToken{Number: 1, Scopes: new([]string{TokenRead, TokenAdmin})}).Scopes
	w.must(UpdateToken{Number: 1, Scopes: new([]string{TokenRead})})

	late := UpdateToken{Number: 1, Scopes: new([]string{TokenRead, TokenWrite, TokenAdmin}), IfScopes: read}
	equal(t, "level", RequiredLevel(late), Level8)
	w.refused(Header{}, late, storage.KindPrecondition, "scopes_changed")

	want := []string{TokenRead, TokenWrite}
	equal(t, "scopes", mustBe[Key](w, UpdateToken{Number: 1, Scopes: &want, IfScopes: []string{TokenRead}}).Scopes, want)
	w.sound(t)
}
