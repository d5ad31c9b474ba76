package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// restrictedWorld is a cluster in which ann has a key of each restricted kind.
type restrictedWorld struct {
	*world

	uploader, web Header
	collection    string
}

func newRestrictedWorld(t *testing.T) restrictedWorld {
	t.Helper()
	w := restrictedWorld{world: newRenewedFile(t, Level8)}
	w.collection = mustBe[Collection](w.world, CreateCollection{Account: "ann", Random: w.random(), Name: "scores"}).ID

	w.must(CreateKey{ID: "ci", Account: "ann", API: APIUpload, Name: "ci", Hash: secret(1)})
	w.uploader = Header{Actor: Actor{Account: "ann", Key: "ci"}}

	web := w.newAccessKey(2)
	web.Collection = w.collection
	w.web = Header{Actor: Actor{Account: "ann", Key: mustBe[Key](w.world, web).ID}}
	return w
}

// TestApplyRestrictsKeys sends commands that a faulty route might propose for a restricted key.
func TestApplyRestrictsKeys(t *testing.T) {
	t.Parallel()
	w := newRestrictedWorld(t)
	inCollection := w.newBin(1)
	inCollection.Collection = w.collection
	inside := valueOf[Bin](t, w.mustAs(w.web, inCollection)).ID
	outside := mustBe[Bin](w.world, w.newBin(2)).ID
	newKey := CreateKey{ID: "full", Account: "ann", Name: "full", Hash: secret(4)}

	for _, c := range []Command{newKey, w.newBin(3), DeleteBin{ID: inside}} {
		w.refused(w.uploader, c, storage.KindUnauthenticated, errcode.AuthInvalid)
	}
	for _, c := range []Command{newKey, w.newBin(3), w.update(outside, 4), DeleteBin{ID: outside}, SetBinPrivacy{ID: inside}} {
		w.refused(w.web, c, storage.KindUnauthenticated, errcode.AccessInvalid)
	}
	w.mustAs(w.web, w.update(inside, 4))
	w.mustAs(w.web, DeleteBin{ID: inside})
}

func TestKeyForAnotherAccountsCollection(t *testing.T) {
	t.Parallel()
	w := newRestrictedWorld(t)
	w.must(CreateAccount{ID: "eve"})
	c := w.newAccessKey(3)
	c.Account, c.Collection = "eve", w.collection
	w.refused(Header{}, c, storage.KindNotFound, errcode.CollectionNotFound)
}

func TestRestoreKeepsKeysRestricted(t *testing.T) {
	t.Parallel()
	w := newRestrictedWorld(t)
	past := newWorld(t)
	if err := restore(past.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	w.must(UpdateAccessKey{Account: "ann", ID: w.web.Actor.Key, Scopes: &[]string{ScopeRead}})
	w.must(DeleteCollection{Account: "ann", ID: w.collection})
	if _, err := past.f.KeepProtections(w.f); err != nil {
		t.Fatal(err)
	}

	for _, f := range []*FSM{w.f, past.f} {
		web, _, err := f.Key(w.web.Actor.Key)
		equal(t, "the collection key", []any{web.Collection, web.Scopes, err}, []any{w.collection, []string{ScopeRead}, nil})
		ci, _, err := f.Key("ci")
		equal(t, "the upload key", []any{ci.API, err}, []any{APIUpload, nil})
	}
}

func TestGoldenKeyCollection(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "Key.Collection", Key{ID: "k", API: APIJSONBin, Collection: "0123456789abcdef01234567"})
}

func TestUploadKeyTakesNoName(t *testing.T) {
	t.Parallel()
	w := newRestrictedWorld(t)
	w.putFile("dir/b", 2)
	refusesAll := func(names ...string) {
		for _, name := range names {
			w.refused(w.uploader, w.named("ann", name, sized(3, 1)), storage.KindConflict, errcode.FilenameTaken)
			equal(t, name, storage.CodeOf(w.f.CheckFilenameFree("ann", name, sized(3, 1))), errcode.FilenameTaken)
		}
	}
	refusesAll("a", "dir/b", "dir", "a/b", "dir/b/c/d")

	for _, name := range []string{"ab", "di", "dir/c", "dir/c"} {
		r := valueOf[UploadResult](t, w.mustAs(w.uploader, w.named("ann", name, sized(3, 1))))
		equal(t, "the balance in the result", r.BalanceCents, int64(0))
	}
	equal(t, "renewals", w.renewalsBySize(), "map[1:60]")

	w.passTime(30*dayMillis + minute)
	refusesAll("a", "dir/b") // their owner can still extend them
}

func TestUploadKeyRevivesNoRenewal(t *testing.T) {
	t.Parallel()
	w := newRestrictedWorld(t)
	w.putFile("a", 2)
	w.mustAs(w.uploader, w.named("ann", "a.old", sized(1, 1)))
	equal(t, "renewals", w.renewalsBySize(), "map[2:60]")
}
