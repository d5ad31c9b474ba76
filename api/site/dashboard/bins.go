package dashboard

import (
	"fmt"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/bins"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The sizes of the pages of lists.
const (
	binsPerPage        = 50
	collectionsPerPage = 20
	binVersionsPerPage = 20
)

type binsPage struct {
	Collection  meta.Collection // the one that is listed; zero: all bins are
	Bins        forms.List[item]
	Collections forms.List[meta.Collection]
	PublicUse   string // see publicUse
}

func (d *Dashboard) showBins(v *forms.Visit) (err error) {
	ctx := v.R.Context()
	page := binsPage{PublicUse: d.publicUse()}
	if id := v.Field("collection"); id != "" {
		if page.Collection, err = d.s.Bins.Collection(ctx, v.Caller, id); err != nil {
			return err
		}
	}

	at := v.Position("", binsPerPage)
	found, total, err := d.s.Bins.List(ctx, v.Caller, page.Collection.ID, int(at.Page), at.Size)
	if err != nil {
		return err
	}
	page.Bins = forms.NumberedList(at, toItems(v, found, binItem), at.Skip()+at.Size < total, int64(total))

	collections, err := d.s.Bins.Collections(ctx, v.Caller)
	if err != nil {
		return err
	}
	page.Collections = forms.PageOf(v.Position("collections", collectionsPerPage), collections)

	return v.Show("bins", "JSON", page)
}

// publicUse words what a client without a key can do with a public bin.
func (d *Dashboard) publicUse() string {
	if d.s.Settings().JSONBin.PublicUpdate {
		return "read and overwrite"
	}
	return "read"
}

// accessTerm says who can read and write a bin through its link.
func (d *Dashboard) accessTerm(b meta.Bin) forms.Term {
	statement := "This bin is private: reading and writing through its link require one of your JSON keys"
	if !b.Private {
		statement = "This bin is public: anyone with its link can " + d.publicUse() + " it, without a key"
	}
	if !b.Private && !d.s.Settings().JSONBin.PublicUpdate {
		statement += ". Writing requires one of your JSON keys"
	}
	return forms.Term{Name: "access", Statement: statement}
}

func (d *Dashboard) createBin(v *forms.Visit) error {
	if err := v.Check(v.AccountTerms()); err != nil {
		return err
	}
	record := []byte(v.Field("record"))
	if err := checkSyntax(record); err != nil {
		return err
	}

	made, err := d.s.SaveBin(v.R, v.Caller, meta.Bin{Name: strings.TrimSpace(v.Field("name")), Private: v.Field("private") != ""}, record, false)
	if err != nil {
		return err
	}

	v.Next = "/dashboard/bins/" + made.ID
	if made.Private {
		return v.Done("Created a private bin")
	}
	return v.Done("Created a public bin")
}

// readOwnBin returns a version of the bin that the URL names. A bin of another account counts as missing.
func (d *Dashboard) readOwnBin(v *forms.Visit, number int64) (bins.BinVersion, error) {
	const op = "dashboard.readOwnBin"
	version, err := d.s.Bins.BinVersion(v.R.Context(), v.Params.ByName("id"), number)
	if err != nil {
		return version, err
	}
	if !v.Caller.OwnsBin(version.Bin) {
		return version, &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.BinNotFound}
	}
	return version, accounts.RequirePermission(op, v.Caller, accounts.UseBins)
}

// binPage is the editor of a bin.
type binPage struct {
	item

	ID, Label string // Label is the bin's name, or "" if it has none
	Stored    string // the current record
	// Lost reports that the visitor's record was refused, and that the bin's has changed since the visitor opened the
	// page. The page then shows both.
	Lost       bool
	Access     forms.Terms
	PublicUse  string // see publicUse
	CannotKeep string // see whyNoVersion

	Older    int64 // number of versions before the current one
	Versions forms.List[bins.BinVersion]
	Clearing forms.Terms
	Delete   *site.DeleteForm
}

func (d *Dashboard) showBin(v *forms.Visit) error {
	if v.Field("version") != "" {
		return d.showBinVersion(v)
	}
	current, err := d.readOwnBin(v, meta.Latest)
	if err != nil {
		return err
	}

	b := current.Bin
	page := binPage{
		item: binItem(v, b), ID: b.ID, Label: b.Name, Access: forms.Terms{d.accessTerm(b)}, PublicUse: d.publicUse(),
		CannotKeep: d.whyNoVersion(b), Older: b.Versions, Clearing: clearingTerms(b),
	}
	page.Size = current.Size()
	if page.Delete, err = d.itemDeleteForm(v, ownItem{undo.Bins, b.ID, page.Name}); err != nil {
		return err
	}

	at := v.Position("", binVersionsPerPage)
	older, err := d.s.Bins.Versions(v.Caller, b, 1+at.Skip(), at.Size)
	if err != nil {
		return err
	}
	page.Versions = forms.NumberedList(at, older, int64(at.Skip()+at.Size) < b.Versions, b.Versions)

	return d.withRecordText(v, current, func(text string) error {
		page.Stored = text
		page.Lost = v.Wrong != "" && v.Field("do") == "update" && isInConflict(v, "record", text)
		return v.Show("bin", page.Name, page)
	})
}

// binVersionPage shows one version of a bin.
type binVersionPage struct {
	item

	Version   int64
	IsCurrent bool
	Record    string
}

func (d *Dashboard) showBinVersion(v *forms.Visit) error {
	number, err := v.IntField("version", 0)
	if err != nil {
		return err
	}
	version, err := d.readOwnBin(v, number)
	if err != nil {
		return err
	}

	page := binVersionPage{item: binItem(v, version.Bin), Version: version.Version, IsCurrent: version.Version == version.Bin.Versions}
	page.Size = version.Size()
	return d.withRecordText(v, version, func(text string) error {
		page.Record = text
		return v.Show("binversion", fmt.Sprintf("%s, version %d", page.Name, page.Version), page)
	})
}

// clearingTerms are the terms of the form that deletes a bin's old versions.
func clearingTerms(b meta.Bin) forms.Terms {
	return forms.Terms{{
		Name:      "versions",
		Statement: site.Pluralize(b.Versions, "old version", "old versions") + " will be deleted, and the current record becomes version 0",
		Basis:     strconv.FormatUint(b.Clearings, 10),
	}}
}

func (d *Dashboard) clearVersions(v *forms.Visit) error {
	current, err := d.readOwnBin(v, meta.Latest)
	if err != nil {
		return err
	}
	b := current.Bin
	if b.Versions == 0 {
		return v.Unchanged("This bin has no old versions, so nothing was deleted")
	}
	if err := v.Check(clearingTerms(b)); err != nil {
		return err
	}

	cleared, err := d.s.Bins.ClearVersions(v.R.Context(), v.Caller, b.ID, true, &bins.IfMatch{Revisions: []uint64{b.Revision}})
	if err != nil {
		return err
	}

	v.Next = "/dashboard/bins/" + b.ID
	return v.Done("Deleted " + site.Pluralize(cleared.Versions, "old version", "old versions"))
}

func (d *Dashboard) deleteBin(v *forms.Visit) error {
	current, err := d.readOwnBin(v, meta.Latest)
	if err != nil {
		return err
	}
	target := ownItem{undo.Bins, current.Bin.ID, binItem(v, current.Bin).Name}
	accepted, err := d.acceptItemDeletion(v, target)
	if err != nil {
		return err
	}

	if _, err := d.s.Bins.DeleteBin(v.R.Context(), v.Caller, target.id, nil); err != nil {
		return err
	}
	v.Next = "/dashboard/bins"
	return d.finishItemDeletion(v, accepted, target)
}
