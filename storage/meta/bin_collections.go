package meta

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Collection is a named group of an account's bins.
type Collection struct {
	ID        string `cbor:"1,keyasint"`
	Account   string `cbor:"2,keyasint"`
	Name      string `cbor:"3,keyasint"`
	SchemaDoc string `cbor:"4,keyasint,omitempty"` // id of the schema doc that validates the content of its bins; empty: none
	Created   int64  `cbor:"5,keyasint"`
}

// CreateCollection makes a collection; applying it returns a [Collection].
type CreateCollection struct {
	Account  string   `cbor:"1,keyasint"`
	Random   RandomID `cbor:"2,keyasint"`
	Name     string   `cbor:"3,keyasint"`
	Imported *Origin  `cbor:"4,keyasint,omitempty"` // nil: the id is made of Random
}

// RenameCollection gives a collection another name; applying it returns a [Collection].
type RenameCollection struct {
	Account string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
	Name    string `cbor:"3,keyasint"`
}

// DeleteCollection removes a collection; applying it returns the removed [Collection].
// Its bins are in no collection from then on.
type DeleteCollection struct {
	Account string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
}

// AttachSchema attaches a JSON Schema to a collection, replacing any previous one. If SchemaDoc is empty, it detaches
// the current schema. Applying it returns an [Attached].
type AttachSchema struct {
	Account    string `cbor:"1,keyasint"`
	Collection string `cbor:"2,keyasint"`
	SchemaDoc  string `cbor:"3,keyasint,omitempty"`
}

// Attached is the result of AttachSchema.
type Attached struct {
	Collection Collection `cbor:"1,keyasint"` // the collection after the change
	SchemaDoc  SchemaDoc  `cbor:"2,keyasint"` // the schema doc that was attached or detached
}

func collectionKey(id string) []byte { return key(tableCollections).str(id) }

var collections = declareTable(records[Collection]{
	Table: table.Table[Collection]{
		Name: "collection", Letter: tableCollections, Key: collectionKey, ID: func(n Collection) string { return n.ID },
		Rows:    func(n Collection) []table.Row { return accountIndexRow(tableCollectionsOf, n.Account, n.ID) },
		Indexes: map[byte]string{tableCollectionsOf: "collections by account"},
	},
	count: func(c *Counts) *int64 { return &c.Collections },
	extraCheck: func(c *check, n Collection) {
		c.checkOwnerExists(n.Account, "collection "+n.ID)
		if n.SchemaDoc != "" {
			c.expectRow(schemaDocKey(n.SchemaDoc), nil, "schema doc %s of collection %s", n.SchemaDoc, n.ID)
		}
	},
})

// requireCollection returns a collection. It refuses the command if the collection belongs to
// another account.
func (t *tx) requireCollection(account, id string) Collection {
	c, ok := collections.Get(t, id)
	refuseIf(!ok || c.Account != account, storage.KindNotFound, errcode.CollectionNotFound)
	return c
}

// requireOwnCollection is like requireCollection. It also refuses the command if the client's key
// belongs to another account.
func (t *tx) requireOwnCollection(h Header, account, id string) Collection {
	requireOwnAccount(h, account)
	return t.requireCollection(account, id)
}

// requireSchemaValidated refuses new content of a bin if it was not validated with the current schema of the
// bin's collection. The proposing node validates the content, and the schema might have changed
// since. The arguments `doc` and `revision` identify the schema that the node used.
func requireSchemaValidated(r table.Reader, collection, doc string, revision uint64) {
	c, _ := table.Get[Collection](r, collectionKey(collection))
	var d SchemaDoc
	if c.SchemaDoc != "" {
		d, _ = table.Get[SchemaDoc](r, schemaDocKey(c.SchemaDoc))
	}
	refuseIf(doc != d.ID || revision != d.Revision, storage.KindConflict, errcode.SchemaChanged)
}

func (t *tx) createCollection(h Header, c CreateCollection) Collection {
	requireOwnAccount(h, c.Account)
	t.requireLiveAccount(c.Account)
	has := t.binAccount(c.Account)
	requireBelowLimit(has.Collections, collectionsMax)
	id, created := t.assignIDAndTime(h, c.Account, &has, c.Random, c.Imported)
	t.requireRowAbsent(collectionKey(id))
	has.Collections++
	n := Collection{ID: id, Account: c.Account, Name: c.Name, Created: created}
	t.putBinAccount(c.Account, has)
	collections.put(t, n)
	return n
}

func (t *tx) renameCollection(h Header, c RenameCollection) Collection {
	n := t.requireOwnCollection(h, c.Account, c.ID)
	n.Name = c.Name
	collections.put(t, n)
	return n
}

func (t *tx) deleteCollection(h Header, c DeleteCollection) Collection {
	n := t.requireOwnCollection(h, c.Account, c.ID)
	has := t.binAccount(n.Account)
	prefix := collectionBinsPrefix(n.Account, n.ID)
	bins := table.Keys(t, prefix, table.PrefixEnd(prefix), 1)
	if len(bins) > 0 {
		refuseIf(len(has.Leaving) >= LeavingCollectionsMax, storage.KindUnavailable, errcode.Busy)
		has.Leaving = append(has.Leaving, n.ID)
		t.scheduleRemoval(t.now.Settled, dueCollection, collectionCleanupJobID(n.Account, n.ID))
	}
	has.Collections--
	t.putBinAccount(n.Account, has)
	collections.remove(t, n.ID)
	return n
}

// collectionCleanupJobID returns the id of the scheduled job that moves the bins out of a deleted collection.
func collectionCleanupJobID(account, collection string) []byte {
	return keyBuilder(nil).str(account).raw([]byte(collection))
}

// detachCollectionBins moves up to `limit` bins of a deleted collection to the list of bins that are in no
// collection. It returns the number of changed records. Readers do not wait for the move: they see
// the bins in that list as soon as the collection is deleted. After the last bin, it deletes `row`,
// the key in tableDue that scheduled this move.
func (t *tx) detachCollectionBins(row, id []byte, limit int) int {
	account, collection, ok := strings.Cut(string(id), "\x00")
	if !ok {
		table.AbortDamaged("collection %x", id)
	}
	prefix := collectionBinsPrefix(account, collection)
	keys := table.Keys(t, prefix, table.PrefixEnd(prefix), limit)
	for _, k := range keys {
		b, ok := readBin(t, string(k[len(prefix):len(k)-1]))
		abortDamagedIf(!ok, "list of a bin that is not there")
		bins.put(t, b)
	}
	if len(keys) == limit {
		return limit // there may be more
	}
	has := t.binAccount(account)
	has.Leaving = slices.DeleteFunc(has.Leaving, func(id string) bool { return id == collection })
	t.putBinAccount(account, has)
	t.Del(row)
	return len(keys) + 1
}

func (t *tx) attachSchema(h Header, c AttachSchema) Attached {
	n := t.requireOwnCollection(h, c.Account, c.Collection)
	id := cmp.Or(c.SchemaDoc, n.SchemaDoc)
	d := t.requireSchemaDoc(n.Account, id)
	n.SchemaDoc = c.SchemaDoc
	collections.put(t, n)
	return Attached{Collection: n, SchemaDoc: d}
}

// Collection returns the collection with this id.
func (f *FSM) Collection(id string) (c Collection, found bool, err error) {
	err = f.view("Collection", func(r table.Reader) {
		c, found = collections.Get(r, id)
	})
	return c, found, err
}

// CollectionsOf lists all of an account's collections, oldest first.
func (f *FSM) CollectionsOf(account string) (all []Collection, err error) {
	err = f.viewSnapshot("CollectionsOf", func(r table.Reader) {
		all = collections.ListByIndex(r, key(tableCollectionsOf).str(account))
	})
	return all, err
}

// isCollectionCleanupJobValid reports whether a scheduled job that moves the bins out of a deleted collection is valid.
// The collection must be listed in its account's binAccount.Leaving.
func (c *check) isCollectionCleanupJobValid(id []byte) bool {
	account, collection, _ := strings.Cut(string(id), "\x00")
	a, _ := table.Get[binAccount](c.r, binAccountKey(account))
	return slices.Contains(a.Leaving, collection)
}
