package meta

import (
	"fmt"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// ReserveRequests takes a number of API requests from an account's monthly quota. The
// proposing node then admits that many requests without a further command. Months are
// calendar months in UTC. Applying it returns a [RequestBlock].
type ReserveRequests struct {
	Account  string `cbor:"1,keyasint"`
	Requests int64  `cbor:"2,keyasint"` // number of requests that the node wants to reserve; above 0
}

// RequestBlock is the result of ReserveRequests.
type RequestBlock struct {
	Requests int64 `cbor:"1,keyasint"` // number of requests that were reserved: at least 1, and perhaps fewer than wanted
	Until    int64 `cbor:"2,keyasint"` // end of the month in Unix milliseconds, when unused requests expire
}

// RandomID is the random part of an id, so that nobody can guess the id. The node that
// proposes the command generates it. Apply builds the id from the time of creation and
// this part. Within an account, each id gets a later time than the one before.
type RandomID [6]byte

// Limits of each account.
const (
	binsMax        = 1_000_000
	collectionsMax = 10_000
	schemaDocsMax  = 10_000
)

// LeavingCollectionsMax limits the deleted collections of an account whose bins are still indexed under them.
const LeavingCollectionsMax = 16

// RequestsMax is the largest number of requests that one ReserveRequests can reserve.
const RequestsMax = 1_000_000_000

// binAccount is the per-account state of the JSONBin API. It is stored separately from the [Account].
type binAccount struct {
	Created     int64 `cbor:"1,keyasint"` // time in the newest id, so that the next id gets a later one
	Bins        int64 `cbor:"2,keyasint,omitempty"`
	Collections int64 `cbor:"3,keyasint,omitempty"`
	SchemaDocs  int64 `cbor:"4,keyasint,omitempty"`

	// Leaving lists the ids of deleted collections whose bins have not all been moved out of
	// the collection's index yet.
	Leaving []string `cbor:"5,keyasint,omitempty"`

	Month    int64 `cbor:"6,keyasint,omitempty"` // beginning of the month to which Requests applies
	Requests int64 `cbor:"7,keyasint,omitempty"` // number of requests that were reserved in that month

	Imported bool `cbor:"8,keyasint,omitempty"` // some ids were imported, so they may start with any time
}

func binAccountKey(account string) []byte { return key(tableBinAccounts).str(account) }

func (t *tx) binAccount(account string) binAccount {
	a, _ := table.Get[binAccount](t, binAccountKey(account))
	return a
}

func (t *tx) putBinAccount(account string, a binAccount) {
	table.Put(t, binAccountKey(account), a)
}

// newID makes the id of a new record, and returns it with the time of creation.
func (a *binAccount) newID(now int64, random RandomID) (id string, created int64) {
	a.Created = max(now, a.Created+1)
	return random.IDAt(a.Created), a.Created
}

// IDAt returns the id of the record that was created with r at the given time.
func (r RandomID) IDAt(created int64) string { return fmt.Sprintf("%012x%x", created, r[:]) }

// requireRowAbsent refuses a new record if its key in the database is taken. This is very
// unlikely: two accounts get the same id only in the same millisecond and with the same
// random part.
func (t *tx) requireRowAbsent(k []byte) {
	refuseIf(table.Has(t, k), storage.KindConflict, errcode.IDTaken)
}

// requireBelowLimit refuses a new record if the account already has as many as the limit
// allows.
func requireBelowLimit(has, limit int64) {
	if has < limit {
		return
	}
	refuse(storage.KindForbidden, errcode.OwnedLimitReached, map[string]any{"limit": limit})
}

func (t *tx) reserveRequests(h Header, c ReserveRequests) RequestBlock {
	requireOwnAccount(h, c.Account)
	refuseInvalidIf(c.Requests < 1 || c.Requests > RequestsMax, "requests", "1 to 1000000000")
	t.requireLiveAccount(c.Account)
	a := t.binAccount(c.Account)
	month, end := monthBounds(t.now.Date)
	quota := t.cache.settings.JSONBin.RequestsPerMonth
	if quota == 0 {
		return RequestBlock{Requests: c.Requests, Until: end}
	}
	if a.Month != month {
		a.Month, a.Requests = month, 0
	}
	left := quota - a.Requests
	if left <= 0 {
		refuse(storage.KindForbidden, errcode.QuotaExhausted, map[string]any{"quota": quota, "until": end})
	}
	granted := min(c.Requests, left)
	a.Requests += granted
	t.putBinAccount(c.Account, a)
	return RequestBlock{Requests: granted, Until: end}
}

// monthBounds returns the beginning and the end of the calendar month that contains the
// time ms, in UTC. All three are Unix milliseconds.
func monthBounds(ms int64) (begin, end int64) {
	year, month, _ := time.UnixMilli(ms).UTC().Date()
	at := func(m time.Month) int64 { return time.Date(year, m, 1, 0, 0, 0, 0, time.UTC).UnixMilli() }
	return at(month), at(month + 1)
}

// countBinRecords counts the bins, collections and schema docs of all accounts.
func countBinRecords(r table.Reader) map[string]binAccount {
	all := map[string]binAccount{}
	count := func(account string, by func(*binAccount)) {
		a := all[account]
		by(&a)
		all[account] = a
	}
	countRecords(r, tableBins, func(b Bin) { count(b.Account, func(a *binAccount) { a.Bins++ }) })
	countRecords(r, tableCollections, func(c Collection) { count(c.Account, func(a *binAccount) { a.Collections++ }) })
	countRecords(r, tableSchemaDocs, func(d SchemaDoc) { count(d.Account, func(a *binAccount) { a.SchemaDocs++ }) })
	return all
}

func countRecords[T any](r table.Reader, letter byte, count func(T)) {
	table.Scan(r, []byte{letter}, func(k, b []byte) bool {
		count(table.Decode[T](k, b))
		return true
	})
}

// checkBins checks, for each account, the stored numbers of its bins, collections and schema
// docs.
func (a *audit) checkBins(r table.Reader) {
	counted := countBinRecords(r)
	table.Scan(r, []byte{tableBinAccounts}, func(k, v []byte) bool {
		kept := table.Decode[binAccount](k, v)
		id := string(k[1 : len(k)-1])
		found := counted[id]
		delete(counted, id)
		if kept.Bins != found.Bins || kept.Collections != found.Collections || kept.SchemaDocs != found.SchemaDocs {
			table.AbortOnError(fmt.Errorf("account %s counts %d bins, %d collections and %d schema docs, and has %d, %d and %d", id,
				kept.Bins, kept.Collections, kept.SchemaDocs, found.Bins, found.Collections, found.SchemaDocs))
		}
		return true
	})
	for id := range counted {
		table.AbortOnError(fmt.Errorf("account %s has bins, and JSONBin has no record of it", id))
	}
}

// checkBinAccounts checks that each binAccount belongs to an existing account. It also checks each
// collection in binAccount.Leaving: the collection no longer exists, and a job is scheduled to move
// its bins out.
func (c *check) checkBinAccounts() {
	forEachRecord(c, tableBinAccounts, func(k []byte, a binAccount) {
		id := string(k[1 : len(k)-1])
		c.checkOwnerExists(id, "JSONBin's record of it")
		for _, collection := range a.Leaving {
			_, there := table.Get[Collection](c.r, collectionKey(collection))
			if there {
				c.reportProblem("collection %s of account %s is there, and is noted as gone", collection, id)
			}
			if !c.isRemovalScheduled(dueCollection, collectionCleanupJobID(id, collection)) {
				c.reportProblem("the move of the bins of collection %s of account %s, which was deleted, is not scheduled", collection, id)
			}
		}
	})
}

// loadScheduledRemovals reads the scheduled removals in tableDue into the map c.waiting, without their
// times. So c.isRemovalScheduled can look a removal up without reading the database.
func (c *check) loadScheduledRemovals() {
	c.waiting = map[string]bool{}
	table.Scan(c.r, []byte{tableDue}, func(k, _ []byte) bool {
		if len(k) > 1+8 {
			c.waiting[string(k[1+8:])] = true
		}
		return true
	})
}

// isRemovalScheduled reports whether a removal is scheduled for the record with this id. The argument `kind` is
// the kind of removal.
func (c *check) isRemovalScheduled(kind byte, id []byte) bool {
	return c.waiting[string(kind)+string(id)]
}
