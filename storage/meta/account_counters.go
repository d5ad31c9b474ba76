package meta

import (
	"bytes"
	"encoding/binary"
	"strings"
	"time"

	"ringbin/storage/table"
)

// Each node derives these counters of an account as part of its local index [lists]. They need no cluster level, cover
// the records of all releases, and vanish with those records. A key has one of these kinds, the account, and then the
// parts that the comment names.
const (
	counterUploads   byte = 'u' // uploads, including expired ones that are not removed yet
	counterEntries   byte = 'e' // ledger entries
	counterSpent     byte = 's' // start of a month: cents that were charged
	counterDeposited byte = 'd' // start of a month: cents that were deposited, less reversals
	counterClicks    byte = 'c' // day: clicks on the short links that exist
	counterExpiring  byte = 'x' // expiry, table, id: 1 for each paste, note and short link that expires
	counterBins      byte = 'b' // id: 1 for each bin, whatever its collection

	counterDeposits    byte = 'p' // deposits
	counterEachDeposit byte = 'P' // log index, id of the entry: 1 for each deposit
)

var accountCounters = table.Counters{
	Tables:     []byte{tableRefsOf, tableEntries, tablePastes, tableLinks, tableClicks, tableBinsOf, tableNotes},
	Count:      countForAccount,
	Dependents: forEachDayOfLink,
}

func counterKey(kind byte, account string) keyBuilder {
	return append(make(keyBuilder, 0, 128), table.CounterPrefix...).byte(kind).str(account)
}

// countForAccount adds a row to the counters of its account. A damaged row adds nothing, because no decision depends on
// a counter, and [FSM.Check] reports the row.
func countForAccount(r table.Reader, k, v []byte, add table.AddToCounter) {
	countExpiry := func(account, id string, expires int64) {
		if account != anonymous && expires != 0 {
			add(counterKey(counterExpiring, account).time(expires).byte(k[0]).raw([]byte(id)), 1)
		}
	}

	switch k[0] {
	case tableRefsOf:
		if account := firstKeyString(k); account != anonymous {
			add(counterKey(counterUploads, account), 1)
		}
	case tableBinsOf:
		add(counterKey(counterBins, firstKeyString(k)).raw([]byte(lastKeyString(k))), 1)
	case tableEntries:
		countLedgerEntry(decodeOrZero[Entry](v), add)
	case tableClicks:
		countClicks(r, k, v, add)
	case tablePastes:
		p := decodeOrZero[Paste](v)
		countExpiry(p.Account, p.ID, p.Expires)
	case tableLinks:
		l := decodeOrZero[Link](v)
		countExpiry(l.Account, l.ID, l.Expires)
	case tableNotes:
		if n := decodeOrZero[Note](v); n.HasContent() {
			countExpiry(n.Account, n.Hash, n.Expires)
		}
	}
}

func decodeOrZero[T any](v []byte) (record T) {
	if table.Unmarshal(v, &record) != nil {
		return *new(T)
	}
	return record
}

// firstKeyString returns the string that follows the table in a key.
func firstKeyString(k []byte) string {
	first, _, _ := bytes.Cut(k[1:], []byte{0})
	return string(first)
}

func countLedgerEntry(e Entry, add table.AddToCounter) {
	account, isCredit := strings.CutPrefix(e.Credit, customerLedgerAccount(""))
	if !isCredit {
		account = strings.TrimPrefix(e.Debit, customerLedgerAccount(""))
	}
	add(counterKey(counterEntries, account), 1)
	countDeposit(account, e, add)

	month := startOfMonth(e.Time).UnixMilli()
	switch {
	case isCredit:
		add(counterKey(counterDeposited, account).time(month), e.AmountCents)
	case e.Kind == EntryReversal:
		add(counterKey(counterDeposited, account).time(month), -e.AmountCents)
	default:
		add(counterKey(counterSpent, account).time(month), e.AmountCents)
	}
}

func startOfMonth(millis int64) time.Time {
	year, month, _ := time.UnixMilli(millis).UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
}

// countClicks counts a row of tableClicks if it is the [dayRecord] of a link that exists.
func countClicks(r table.Reader, k, v []byte, add table.AddToCounter) {
	id := firstKeyString(k)
	if len(k) != len(linkDayKey(id, 0)) {
		return
	}
	record, exists := table.Value(r, linkKey(id))
	if !exists {
		return
	}

	day := int32(binary.BigEndian.Uint32(k[len(k)-4:]))
	add(counterKey(counterClicks, decodeOrZero[Link](record).Account).day(day), decodeOrZero[dayRecord](v).Clicks)
}

// forEachDayOfLink visits each [dayRecord] of a short link if k is its key. Those rows outlive the link, and do not
// name its account.
func forEachDayOfLink(r table.Reader, k []byte, each func(k, v []byte)) {
	if k[0] != tableLinks {
		return
	}
	id := firstKeyString(k)
	prefix, dayKeyBytes := key(tableClicks).str(id), len(linkDayKey(id, 0))

	it := table.Iterate(r, prefix, table.PrefixEnd(prefix))
	defer it.Close()
	for ok := it.First(); ok; {
		row := it.Key()
		if len(row) != dayKeyBytes {
			ok = it.Next()
			continue
		}
		each(row, it.Value())
		ok = it.SeekGE(table.PrefixEnd(row)) // past the day's referrers, countries and browsers
	}
}
