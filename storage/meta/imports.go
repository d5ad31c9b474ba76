package meta

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// An import creates a paste, short link, note, bin, collection or schema doc under the id
// that it had on another host. Two rules keep one account from getting another's links:
//
//   - Only the operator imports. Commands with a user's key are refused.
//   - The id must be new to this cluster. Ids of deleted pastes, links, notes and bins stay taken.

// Origin is the id and creation time that an imported bin, collection or schema had on its previous host.
type Origin struct {
	ID      string `cbor:"1,keyasint"` // 24 hexadecimal digits in lower case
	Created int64  `cbor:"2,keyasint"`
}

// binIDDigits is the length of the ids of bins, collections and schema docs.
const binIDDigits = 24

func (c CreateNote) requiredLevel() Level       { return level3If(c.Imported) }
func (c CreateCollection) requiredLevel() Level { return level3If(c.Imported != nil) }
func (c CreateSchemaDoc) requiredLevel() Level  { return level3If(c.Imported != nil) }

// requireOperatorImport refuses an import unless the operator sent it and it names an account.
func requireOperatorImport(h Header, account string, imported bool) {
	refuseIf(imported && (h.Actor != Actor{} || account == anonymous), storage.KindForbidden, errcode.NotAuthorized)
}

// assignIDAndTime returns the id and creation time for a new bin, collection or schema. It takes them from `from` if
// the record is imported, and generates them if `from` is nil. It updates `has`, the account's JSONBin state, which
// the caller must then store.
func (t *tx) assignIDAndTime(h Header, account string, has *binAccount, random RandomID, from *Origin) (id string, created int64) {
	if from == nil {
		return has.newID(t.now.Date, random)
	}
	requireOperatorImport(h, account, true)
	refuseInvalidIf(len(from.ID) != binIDDigits || strings.Trim(from.ID, "0123456789abcdef") != "", "id", "24 hexadecimal digits in lower case")
	t.requireIDNeverIssued(retiredBinName(from.ID))
	has.Imported = true
	return from.ID, from.Created
}

// retiredBinName returns the name under which tableIssued records the id of a deleted bin. It contains
// a slash, so it cannot collide with the id of a paste, link or note.
func retiredBinName(id string) string { return "b/" + id }

// retireBinID marks the id of a deleted bin as used, so that no import can give that id to another account.
func (t *tx) retireBinID(id string) {
	if t.level() >= Level3 {
		t.markIDIssued(retiredBinName(id))
	}
}

// WasIDIssued reports whether `id` was ever given to a paste, short link or note, even one that is now deleted. It
// returns false if the database can't be read.
func (f *FSM) WasIDIssued(id string) (issued bool) {
	if len(id) > issuedMax || strings.ContainsRune(id, 0) {
		return false
	}
	err := f.viewSnapshot("WasIDIssued", func(r table.Reader) { issued = table.Has(r, key(tableIssued).str(id)) })
	return err == nil && issued
}

// ListBins calls `each` with the id of every bin of an account, including extra-large (XL) bins.
func (f *FSM) ListBins(account string, each func(id string)) error {
	return f.viewSnapshot("ListBins", func(r table.Reader) {
		table.Scan(r, key(tableBinsOf).str(account), func(k, _ []byte) bool {
			each(string(k[len(k)-1-binIDDigits : len(k)-1]))
			return true
		})
	})
}

// ListSchemaDocs calls `each` with the id of every schema doc of an account. It scans the schema
// docs of all accounts, because there is no index by account.
func (f *FSM) ListSchemaDocs(account string, each func(id string)) error {
	return f.view("ListSchemaDocs", func(r table.Reader) {
		countRecords(r, tableSchemaDocs, func(d SchemaDoc) {
			if d.Account == account {
				each(d.ID)
			}
		})
	})
}
