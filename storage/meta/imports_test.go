package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// oldOrigin has an id whose first digits are no time of ringbin's.
var oldOrigin = Origin{ID: "65a1c0de1f5677401f1d0001", Created: testStart - dayMillis}

// imports returns a command of each kind that imports for an account.
func imports(account string) []Command {
	cid := sized(5, 'x')
	return []Command{
		CreatePaste{ID: "old-paste", Account: account, CID: cid, Created: oldOrigin.Created, Imported: true},
		CreateLink{ID: "old-link", Account: account, Destination: "https://example.org/", Created: oldOrigin.Created, Imported: true},
		CreateNote{Hash: "Ab3Xy9", Code: "XYZ123", Account: account, Language: "php", CID: cid, Imported: true},
		CreateCollection{Account: account, Name: "old", Imported: &oldOrigin},
		CreateSchemaDoc{Account: account, Name: "old", CID: cid, Imported: &oldOrigin},
		CreateBin{Account: account, CID: cid, Imported: &oldOrigin},
	}
}

func TestOnlyTheOperatorImports(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(CreateKey{ID: "key_1", Account: "ann", API: "hashbin", Name: "laptop", Hash: [32]byte{1}})
	for _, c := range imports("ann") {
		equal(t, fmt.Sprintf("level of %T", c), RequiredLevel(c), Level3)
		w.refused(Header{}, c, storage.KindUnavailable, errcode.UpgradeUnfinished)
	}
	w.must(w.raise(Level3))
	w.must(Tick{}) // the first entry at this level stores the date
	w.refused(Header{}, imports(anonymous)[0], storage.KindForbidden, "not_authorized")
	for _, c := range imports("ann") {
		w.refused(Header{Actor: Actor{Account: "ann", Key: "key_1"}}, c, storage.KindForbidden, "not_authorized")
		w.must(c)
	}
	equal(t, "creation of the bin", w.bin(oldOrigin.ID).Created, oldOrigin.Created)
	w.sound(t)
}

func TestImportTakesNoUsedID(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level3))
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org", Name: "Bob"})
	for _, c := range imports("ann") {
		w.must(c)
	}
	for _, c := range imports("bob") {
		w.refused(Header{}, c, storage.KindConflict, "id_taken")
	}
	native := mustBe[Bin](w, w.newBin(1))
	for _, c := range []Command{
		DeletePaste{ID: "old-paste"},
		DeleteLink{ID: "old-link"},
		DeleteNote{Hash: "Ab3Xy9", Account: "ann"},
		DeleteBin{ID: oldOrigin.ID},
		DeleteBin{ID: native.ID},
	} {
		w.must(c)
	}
	for _, c := range append(imports("bob"), CreateBin{Account: "bob", CID: sized(5, 'x'), Imported: &Origin{ID: native.ID}}) {
		w.refused(Header{}, c, storage.KindConflict, "id_taken")
	}
	w.refused(Header{}, CreateCollection{Account: "bob", Imported: &Origin{ID: xlBins}}, storage.KindInvalid, "invalid_parameter")
	w.sound(t)
}

func TestPagesOfImportedBins(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level3))
	native := mustBe[Bin](w, w.newBin(1))
	w.must(CreateBin{Account: "ann", CID: sized(5, 'x'), Imported: &oldOrigin})
	page, err := w.f.BinsOf(BinList{Account: "ann", After: oldOrigin.ID, Limit: 10})
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "page after the imported bin", page, []Bin{native})
}
