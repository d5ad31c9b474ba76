package meta

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// SchemaDoc describes a JSON Schema that validates the bins of collections. The schema
// itself is stored as content, under CID.
type SchemaDoc struct {
	ID       string      `cbor:"1,keyasint"`
	Account  string      `cbor:"2,keyasint"`
	Name     string      `cbor:"3,keyasint"`
	Created  int64       `cbor:"4,keyasint"`
	CID      storage.CID `cbor:"5,keyasint"`
	Revision uint64      `cbor:"6,keyasint"` // of the schema: 1 at creation, one more with each replacement
	// TakenDown means that the operator took the schema down, and that its bytes are
	// erased.
	TakenDown bool `cbor:"7,keyasint,omitempty"`
}

// CreateSchemaDoc makes a schema doc, if the receipts from storage nodes prove that
// enough of them have synced the schema to disk. Applying it returns a [SchemaDoc].
type CreateSchemaDoc struct {
	Account  string            `cbor:"1,keyasint"`
	Random   RandomID          `cbor:"2,keyasint"`
	Name     string            `cbor:"3,keyasint"`
	CID      storage.CID       `cbor:"4,keyasint"`
	Receipts []storage.Receipt `cbor:"5,keyasint,omitempty"` // empty if the CID itself contains the content
	Imported *Origin           `cbor:"6,keyasint,omitempty"` // nil: the id is made of Random
}

// UpdateSchemaDoc changes the fields that are not nil; applying it returns a
// [SchemaDoc].
type UpdateSchemaDoc struct {
	Account  string            `cbor:"1,keyasint"`
	ID       string            `cbor:"2,keyasint"`
	Name     *string           `cbor:"3,keyasint,omitempty"`
	CID      *storage.CID      `cbor:"4,keyasint,omitempty"`
	Receipts []storage.Receipt `cbor:"5,keyasint,omitempty"` // for the new schema; empty if the CID itself contains the schema
}

func schemaDocKey(id string) []byte { return key(tableSchemaDocs).str(id) }

var schemaDocs = declareTable(records[SchemaDoc]{
	Table: table.Table[SchemaDoc]{
		Name: "schema doc", Letter: tableSchemaDocs, Key: schemaDocKey, ID: func(d SchemaDoc) string { return d.ID },
		Rows: func(SchemaDoc) []table.Row { return nil },
	},
	count: func(c *Counts) *int64 { return &c.SchemaDocs },
	extraCheck: func(c *check, d SchemaDoc) {
		c.checkReferenceExists(d.content())
		c.checkOwnerExists(d.Account, "schema doc "+d.ID)
		c.expectRow(binAccountKey(d.Account), nil, "JSONBin's record of account %s, which has schema doc %s", d.Account, d.ID)
	},
})

// requireSchemaDoc returns a schema doc. It refuses the command if the schema doc belongs to
// another account.
func (t *tx) requireSchemaDoc(account, id string) SchemaDoc {
	d, ok := schemaDocs.Get(t, id)
	refuseIf(!ok || d.Account != account, storage.KindNotFound, errcode.SchemaNotFound)
	return d
}

func (t *tx) createSchemaDoc(h Header, c CreateSchemaDoc) SchemaDoc {
	requireOwnAccount(h, c.Account)
	a := t.requireLiveAccount(c.Account)
	content, known := t.requireContentAllowed(c.CID, c.Receipts)
	t.checkContentQuota(a, c.CID, nil)
	has := t.binAccount(c.Account)
	requireBelowLimit(has.SchemaDocs, schemaDocsMax)
	id, created := t.assignIDAndTime(h, c.Account, &has, c.Random, c.Imported)
	t.requireRowAbsent(schemaDocKey(id))
	has.SchemaDocs++
	d := SchemaDoc{ID: id, Account: c.Account, Name: c.Name, Created: created, CID: c.CID, Revision: 1}
	t.addContentRef(d.content(), content, known, nil)
	t.putBinAccount(c.Account, has)
	schemaDocs.put(t, d)
	return d
}

func (t *tx) updateSchemaDoc(h Header, c UpdateSchemaDoc) SchemaDoc {
	requireOwnAccount(h, c.Account)
	d := t.requireSchemaDoc(c.Account, c.ID)
	if c.CID != nil {
		d = t.replaceSchema(d, *c.CID, c.Receipts)
	}
	assignIfSet(&d.Name, c.Name)
	schemaDocs.put(t, d)
	return d
}

// replaceSchema stores a reference to a new schema and returns the changed schema doc,
// which the caller must write.
func (t *tx) replaceSchema(d SchemaDoc, cid storage.CID, receipts []storage.Receipt) SchemaDoc {
	content, known := t.requireContentAllowed(cid, receipts)
	a := t.mustGetOwner(d.Account)
	old := d.content()
	t.checkContentQuota(a, cid, &old)
	d.CID, d.TakenDown = cid, false
	d.Revision++
	t.addContentRef(d.content(), content, known, &old)
	return d
}

// SchemaDoc returns a schema doc. Its field TakenDown is set as soon as the operator takes
// the schema down, even while that can still be undone.
func (f *FSM) SchemaDoc(id string) (d SchemaDoc, found bool, err error) {
	err = f.view("SchemaDoc", func(r table.Reader) {
		if d, found = schemaDocs.Get(r, id); !found || d.TakenDown {
			return
		}
		d.TakenDown = isTakenDown(r, d.CID)
	})
	return d, found, err
}
