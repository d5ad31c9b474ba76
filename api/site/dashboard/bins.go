package dashboard

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"ringbin/api/site/forms"
	"ringbin/api/web/rawjson"
	"ringbin/node/errcode"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/bins"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// collectionsMax is the maximum number of collections on the page that lists JSON bins. The page
// shows the newest bins of each collection.
const collectionsMax = 50

type shelf struct {
	Name string // name of the collection; "": the bins that are in no collection
	Bins []item
}

// binsByCollection returns the caller's newest bins, by collection.
func (d *Dashboard) binsByCollection(v *forms.Visit) ([]shelf, error) {
	ctx := v.R.Context()
	collections, err := d.s.Bins.Collections(ctx, v.Caller)
	if err != nil {
		return nil, err
	}
	all := []shelf{}
	for _, c := range append([]meta.Collection{{}}, collections[:min(len(collections), collectionsMax)]...) {
		found, err := d.s.Bins.BinsOfCollection(ctx, v.Caller, bins.CollectionBins{Collection: c.ID})
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			all = append(all, shelf{c.Name, toItems(v, found, binItem)})
		}
	}
	return all, nil
}

func (d *Dashboard) allBins(v *forms.Visit) (all []item, err error) {
	shelves, err := d.binsByCollection(v)
	for _, s := range shelves {
		all = append(all, s.Bins...)
	}
	return all, err
}

func (d *Dashboard) showBins(v *forms.Visit) error {
	shelves, err := d.binsByCollection(v)
	if err != nil {
		return err
	}
	return v.Show("bins", "JSON", shelves)
}

func (d *Dashboard) createBin(v *forms.Visit) error {
	record := []byte(v.Field("record"))
	made, err := d.s.SaveBin(v.R, v.Caller, meta.Bin{Name: v.Field("name"), Private: v.Field("private") != ""}, record)
	v.Next = "/dashboard/bins/" + made.ID
	return withErrorPosition(record, err)
}

// binPage is the editor of a bin.
type binPage struct {
	item

	ID, Label string // Label is the bin's name, or "" if it has none
	Revision  uint64
	Stored    string // the latest record
	// Typed is the record that the visitor tried to save. Lost reports that somebody else has
	// changed the bin since the visitor opened the page. The page then shows both Typed and Stored.
	Typed string
	Lost  bool
}

func (d *Dashboard) showBin(v *forms.Visit) error {
	ctx := v.R.Context()
	version, err := d.s.Bins.BinVersion(ctx, v.Params.ByName("id"), meta.Latest)
	if err == nil && !v.Caller.OwnsBin(version.Bin) {
		err = &storage.Error{Op: "dashboard.showBin", Kind: storage.KindNotFound, Code: errcode.BinNotFound}
	}
	if err == nil {
		err = accounts.RequirePermission("dashboard.showBin", v.Caller, accounts.UseBins)
	}
	if err != nil {
		return err
	}
	release, err := fairshare.Reserve(ctx, "dashboard.showBin", editorMemory(version.Size()))
	if err != nil {
		return err
	}
	defer release()
	record, err := d.s.Bins.BinRecord(ctx, version)
	if err != nil {
		return err
	}
	page := binPage{item: binItem(v, version.Bin), ID: version.Bin.ID, Label: version.Bin.Name, Revision: version.Bin.Revision, Stored: formatRecord(record)}
	page.Size = version.Size()
	page.Typed = v.FieldOr("save", "record", page.Stored)
	page.Lost = v.Wrong != "" && v.Field("do") == "save" && v.Field("revision") != "" && v.Field("revision") != strconv.FormatUint(page.Revision, 10)
	return v.Show("bin", page.Name, page)
}

// indentationMax is how many bytes of indentation the editor may add to a record.
const indentationMax = 4 << 20

// editorMemory returns the memory for a record of size bytes, and for two copies with indentation.
func editorMemory(size int64) int64 { return 3*size + 2*min(size*size/2, indentationMax) }

// formatRecord indents a record, unless that would add more than indentationMax. Indentation can make a deeply
// nested record a thousand times as large.
func formatRecord(record []byte) string {
	const indent = "  "
	added, depth := 0, 0
	for at := 0; at < len(record) && added <= indentationMax; at++ {
		switch record[at] {
		case '"':
			at = rawjson.ValueEnd(record, at) - 1
			continue
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case ',':
		default:
			continue
		}
		added += 1 + depth*len(indent) // a new line
	}
	var shown bytes.Buffer
	if added > indentationMax || json.Indent(&shown, record, "", indent) != nil {
		return string(record)
	}
	return shown.String()
}

func (d *Dashboard) saveBin(v *forms.Visit) error {
	revision, err := v.IntField("revision", 0)
	if err != nil {
		return err
	}
	record := []byte(v.Field("record"))
	_, err = d.s.SaveBin(v.R, v.Caller, meta.Bin{ID: v.Params.ByName("id"), Revision: uint64(revision)}, record)
	return withErrorPosition(record, err)
}

// withErrorPosition improves the error of a failed save. If err is not nil and record is malformed JSON, it
// returns an error that gives the line and column of the syntax error. Otherwise it returns err.
func withErrorPosition(record []byte, err error) error {
	if err == nil {
		return nil
	}
	fault, bad := errors.AsType[*json.SyntaxError](json.Unmarshal(record, new(json.RawMessage)))
	if !bad {
		return err
	}
	before := record[:max(0, fault.Offset-1)]
	line := bytes.Count(before, []byte("\n"))
	column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
	return &storage.Error{Op: "dashboard.withErrorPosition", Kind: storage.KindInvalid, Text: fmt.Sprintf("Invalid JSON at line %d, column %d: %v", line+1, column+1, fault)}
}

// updateBinNameAndPrivacy changes the name and the privacy of a bin.
func (d *Dashboard) updateBinNameAndPrivacy(v *forms.Visit) error {
	ctx, id := v.R.Context(), v.Params.ByName("id")
	b, err := d.s.Bins.SetBinPrivacy(ctx, v.Caller, id, v.Field("private") != "", nil)
	if name := v.Field("name"); err == nil && name != "" && name != b.Name {
		_, err = d.s.Bins.RenameBin(ctx, v.Caller, id, name, nil)
	}
	return err
}

func (d *Dashboard) clearVersions(v *forms.Visit) error {
	_, err := d.s.Bins.ClearVersions(v.R.Context(), v.Caller, v.Params.ByName("id"), true, nil)
	return err
}

func (d *Dashboard) deleteBin(v *forms.Visit) error {
	v.Next = "/dashboard/bins"
	b, err := d.s.Bins.DeleteBin(v.R.Context(), v.Caller, v.Params.ByName("id"), nil)
	if err != nil {
		return err
	}
	return d.forgetIfAsked(v, undo.Selection{Place: undo.Bins, Name: b.ID})
}
