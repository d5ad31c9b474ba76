package meta

import (
	"ringbin/storage/table"
)

// AccountTotals are the numbers of an account's items. They include those that are taken down, or have expired and are
// not removed yet.
type AccountTotals struct {
	Pastes, Notes, Links, Uploads, Bins int64
	LedgerEntries                       int64
}

// AccountTotals reads an account's counters.
func (f *FSM) AccountTotals(account string) (n AccountTotals, err error) {
	err = f.viewSnapshot("AccountTotals", func(r table.Reader) {
		a, _ := table.Get[Account](r, key(tableAccounts).str(account))
		has, _ := table.Get[binAccount](r, binAccountKey(account))
		n = AccountTotals{
			Pastes: a.Pastes, Notes: a.Notes, Links: a.Links, Bins: has.Bins,
			Uploads:       table.Counter(r, counterKey(counterUploads, account)),
			LedgerEntries: table.Counter(r, counterKey(counterEntries, account)),
		}
	})
	return n, err
}

// AccountClicks returns the clicks on all short links of an account, for each day from `from` through `to`.
func (f *FSM) AccountClicks(account string, from, to int32) (clicks []int64, err error) {
	err = f.viewSnapshot("AccountClicks", func(r table.Reader) {
		for day := from; day <= to; day++ {
			clicks = append(clicks, table.Counter(r, counterKey(counterClicks, account).day(day)))
		}
	})
	return clicks, err
}

// Month is what an account deposited and spent in a calendar month, in cents. A reversal reduces Deposited in the
// month of the reversal, which can make it negative.
type Month struct {
	Start            int64 // of the month in UTC, in Unix milliseconds
	Deposited, Spent int64
}

// AccountMonths returns the month of the time `now` and `before` earlier ones, newest first. It omits a month whose
// sums are both 0.
func (f *FSM) AccountMonths(account string, now int64, before int) (months []Month, err error) {
	err = f.viewSnapshot("AccountMonths", func(r table.Reader) {
		for age := range before + 1 {
			m := Month{Start: startOfMonth(now).AddDate(0, -age, 0).UnixMilli()}
			m.Deposited = table.Counter(r, counterKey(counterDeposited, account).time(m.Start))
			m.Spent = table.Counter(r, counterKey(counterSpent, account).time(m.Start))
			if m.Deposited != 0 || m.Spent != 0 {
				months = append(months, m)
			}
		}
	})
	return months, err
}

// AccountItems are some of an account's items.
type AccountItems struct {
	Pastes []Paste
	Notes  []Note
	Links  []Link
	Bins   []Bin
}

// add adds the paste, note or short link with an id, unless it has expired or is taken down.
func (all *AccountItems) add(r table.Reader, letter byte, id string, now int64) (added bool) {
	switch letter {
	case tablePastes:
		if p, found := readPaste(r, id, now); found {
			all.Pastes = append(all.Pastes, p)
			return true
		}
	case tableNotes:
		if n, found := readNote(r, id); found && n.HasContent() && !n.Expired(now) {
			all.Notes = append(all.Notes, n)
			return true
		}
	case tableLinks:
		if l, found := readLink(r, id, now); found {
			all.Links = append(all.Links, l)
			return true
		}
	}
	return false
}

// NewestItems returns up to `limit` of an account's newest items of each kind.
func (f *FSM) NewestItems(account string, now int64, limit int) (all AccountItems, err error) {
	err = f.viewSnapshot("NewestItems", func(r table.Reader) {
		for _, letter := range []byte{tablePastes, tableNotes, tableLinks} {
			prefix, found := listIndexPrefix(letter, account), 0
			table.Scan(r, prefix, func(k, _ []byte) bool {
				if all.add(r, letter, string(listedID(k, prefix)), now) {
					found++
				}
				return found < limit
			})
		}
		all.Bins = readNewestBins(r, account, limit)
	})
	return all, err
}

func readNewestBins(r table.Reader, account string, limit int) (all []Bin) {
	prefix := counterKey(counterBins, account)
	it := table.Iterate(r, prefix, table.PrefixEnd(prefix))
	defer it.Close()

	for ok := it.Last(); ok && len(all) < limit; ok = it.Prev() {
		if b, found := readBin(r, string(it.Key()[len(prefix):])); found {
			all = append(all, b)
		}
	}
	return all
}

// ExpiringItems counts an account's pastes, notes and short links that expire after `now` and by `until`. It also
// returns the first `limit` of them.
func (f *FSM) ExpiringItems(account string, now, until int64, limit int) (first AccountItems, total int64, err error) {
	at := func(expires int64) []byte { return counterKey(counterExpiring, account).time(expires) }
	from := at(now + 1)

	err = f.viewSnapshot("ExpiringItems", func(r table.Reader) {
		table.ScanRange(r, from, at(until+1), func(k, _ []byte) bool {
			abortDamagedIf(len(k) <= len(from), "malformed key in the items by expiry")
			letter, id := k[len(from)], k[len(from)+1:]
			if total >= int64(limit) || first.add(r, letter, string(id), now) {
				total++
			}
			return true
		})
	})
	return first, total, err
}
