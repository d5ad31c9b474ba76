package meta

import (
	"cmp"
	"slices"

	"ringbin/storage/table"
)

// PastDeposit is a deposit in the ledger.
type PastDeposit struct {
	Entry

	Reversals []Entry // oldest first
}

// RemainingCents returns the part of the deposit that was not reversed.
func (d PastDeposit) RemainingCents() int64 { return d.AmountCents - sumCents(d.Reversals) }

// countDeposit adds a deposit to its account's local index of deposits, so that listing them reads no charges.
func countDeposit(account string, e Entry, add table.AddToCounter) {
	if e.Kind == kindDeposit {
		add(counterKey(counterDeposits, account), 1)
		add(counterKey(counterEachDeposit, account).u64(e.Index).raw([]byte(e.ID)), 1)
	}
}

// Deposits returns a page of an account's deposits, newest first, and their total number.
func (f *FSM) Deposits(account, cursor string, limit int) (page []PastDeposit, next string, total int64, err error) {
	const indexBytes = 8
	err = f.viewSnapshot("Deposits", func(r table.Reader) {
		total = table.Counter(r, counterKey(counterDeposits, account))
		page, next = readPageBackward(r, counterKey(counterEachDeposit, account), cursor, limit, func(rest, _ []byte) PastDeposit {
			abortDamagedIf(len(rest) <= indexBytes, "malformed key in the deposits of an account")
			e, found := table.Get[Entry](r, key(tableEntries).str(string(rest[indexBytes:])))
			abortDamagedIf(!found, "the deposits of an account name no entry")
			return withReversals(r, e)
		})
	})
	return page, next, total, err
}

// DepositByReference returns an account's deposit with a reference.
func (f *FSM) DepositByReference(account, reference string) (d PastDeposit, found bool, err error) {
	err = f.viewSnapshot("DepositByReference", func(r table.Reader) {
		e, exists := findDeposit(r, reference)
		if exists && e.Credit == customerLedgerAccount(account) {
			d, found = withReversals(r, e), true
		}
	})
	return d, found, err
}

func withReversals(r table.Reader, deposit Entry) PastDeposit {
	reversals := readReversals(r, deposit.Reference)
	slices.SortStableFunc(reversals, func(a, b Entry) int { return cmp.Compare(a.Index, b.Index) })
	return PastDeposit{deposit, reversals}
}

// readPageBackward returns a page of the rows under a prefix, from the last to the first. `item` gets each key without
// the prefix. The rows must never be removed, because a cursor names one.
func readPageBackward[T any](r table.Reader, prefix []byte, cursor string, limit int, item func(rest, v []byte) T) (page []T, next string) {
	end := table.PrefixEnd(prefix)
	if cursor != "" {
		rest, ok := decodeCursor(cursor)
		end = slices.Concat(prefix, rest)
		if !ok || !table.Has(r, end) {
			table.AbortOnError(unknownCursorError())
		}
	}

	it := table.Iterate(r, prefix, end)
	defer it.Close()
	var last []byte
	for ok := it.Last(); ok; ok = it.Prev() {
		if len(page) == limit {
			return page, encodeCursor(last)
		}
		last = append(last[:0], it.Key()[len(prefix):]...)
		page = append(page, item(last, it.Value()))
	}
	return page, ""
}
