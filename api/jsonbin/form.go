package jsonbin

import (
	"errors"
	"net/http"

	"ringbin/node/service/accounts"
	"ringbin/node/service/bins"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// SaveBinForUser stores a record that a logged-in user submitted on a web page, with the same rules and
// error messages as the API. If b.ID is empty, it creates a bin with b.Name and b.Private.
// Otherwise it updates the bin b.ID, provided that the bin's revision is still b.Revision, and
// asks for a new version if keepsVersion is set.
func (d *Dialect) SaveBinForUser(r *http.Request, user accounts.Caller, b meta.Bin, text []byte, keepsVersion bool) (meta.Bin, error) {
	c := &call{s: d.s, r: r, caller: user, settings: d.s.Settings().JSONBin}
	saved, err := c.saveBin(b, text, keepsVersion)
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || e.Text != "" || e.Kind == storage.KindUnavailable || e.Kind == storage.KindUnknown {
		return saved, err
	}
	explained := *e
	_, explained.Text = d.errorResponse(err)
	return saved, &explained
}

func (c *call) saveBin(b meta.Bin, text []byte, keepsVersion bool) (meta.Bin, error) {
	record, err := compactRecord(text, blankBin, c.settings.AllowBlank)
	switch {
	case err != nil:
		return b, err
	case int64(len(record)) > c.settings.RecordMaxBytes:
		return b, &storage.Error{
			Op: "jsonbin.saveBin", Kind: storage.KindTooLarge, Field: "Record", Details: map[string]any{"max_bytes": c.settings.RecordMaxBytes},
		}
	case isLongerThan(b.Name, c.settings.BinNameMax):
		return b, nameTooLongError("bin", c.settings.BinNameMax)
	case b.ID == "":
		return c.s.Bins.CreateBin(c.r.Context(), c.caller, bins.NewBin{Record: record, Private: b.Private, Name: b.Name})
	}
	stored, err := c.s.Bins.Bin(c.r.Context(), b.ID)
	if err != nil {
		return b, err
	}
	if !c.caller.OwnsBin(stored) {
		return b, &storage.Error{Op: "jsonbin.saveBin", Kind: storage.KindNotFound, Code: errcode.BinNotFound}
	}
	updated, err := validateAndWrite(c, stored.Collection, stored.Account, record, func(used *bins.SchemaUsed) (meta.BinUpdate, error) {
		update := bins.BinUpdate{Record: record, Versioning: &keepsVersion, Schema: used, IfMatch: &bins.IfMatch{Revisions: []uint64{b.Revision}}}
		return c.s.Bins.UpdateBin(c.r.Context(), c.caller, b.ID, update)
	})
	return updated.Bin, err
}
