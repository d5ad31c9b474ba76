package meta

import (
	"bytes"
	"encoding/binary"

	"ringbin/storage"
	"ringbin/storage/table"
)

// A deposit, a lower price, a larger quota, and the end of a takedown or of an account's suspension can all make a
// waiting renewal possible. Instead of reacting to each, the leader searches tableRenewalsWaiting. An account's rows are
// sorted by cost, so an account without money takes one row to skip, however many uploads it has.

// renewalRowsMax is the most rows that one call of a search reads.
const renewalRowsMax = 1000

// waitingRenewalKey returns the upload's key in tableRenewalsWaiting. A paused renewal counts as free, because it must be
// tried even without money: that lets its upload lapse.
func (id refID) waitingRenewalKey(n renewal) []byte {
	var byteMonths int64
	if n.State == renewalUnpaid {
		byteMonths = storedBytes(id.cid) * int64(n.Days/monthDays)
	}
	return key(tableRenewalsWaiting).str(id.holder).u64(uint64(byteMonths)).cid(id.cid)
}

// splitWaitingRenewalKey returns the upload in a key of tableRenewalsWaiting, and the balance that its retry needs.
func splitWaitingRenewalKey(k []byte, s Settings) (id refID, cents int64) {
	account, rest, _ := bytes.Cut(k[1:], []byte{0})
	abortDamagedIf(len(rest) < 8, "short key of a waiting renewal")

	byteMonths := int64(binary.BigEndian.Uint64(rest))
	return uploadRef(cidFromKey(rest[8:]), string(account)), PriceCents(byteMonths, monthDays, s.PriceCentsPerGiB)
}

func (a Account) canPay(cents int64) bool { return !a.Disabled && a.BalanceCents >= cents }

// AccountsAbleToRenew returns a page of the accounts that can pay for one of their waiting renewals. Pass "" as `after`
// for the first page, and then `next` until it is "". A page may be empty.
func (f *FSM) AccountsAbleToRenew(after string) (accounts []string, next string, err error) {
	settings := f.Settings()
	err = f.viewSnapshot("AccountsAbleToRenew", func(r table.Reader) {
		for range renewalRowsMax {
			from := table.PrefixEnd(key(tableRenewalsWaiting).str(after))
			cheapest := table.Keys(r, from, []byte{tableRenewalsWaiting + 1}, 1)
			if len(cheapest) == 0 {
				return
			}

			id, cents := splitWaitingRenewalKey(cheapest[0], settings)
			after = id.holder
			if a, _ := table.Get[Account](r, key(tableAccounts).str(after)); a.canPay(cents) {
				accounts = append(accounts, after)
			}
		}
		next = after
	})
	return accounts, next, err
}

// WaitingRenewal is a renewal that could not be charged when it was due.
type WaitingRenewal struct {
	CID      storage.CID
	Paused   bool
	Position []byte // where a page that begins with this renewal starts
}

// RenewalsToRetry returns up to limit uploads of an account for which a [RetryRenewal] can have an effect, the cheapest
// first. Pass nil as `from` for the first page, and then `next` until it is nil. A page may be empty.
//
// The balance covers each of them, but maybe not all: a retry that fails must leave its money to the next.
func (f *FSM) RenewalsToRetry(account string, from []byte, limit int) (page []WaitingRenewal, next []byte, err error) {
	s := f.state.Load()
	prefix := key(tableRenewalsWaiting).str(account)
	if from == nil {
		from = prefix
	}

	err = f.viewSnapshot("RenewalsToRetry", func(r table.Reader) {
		a, _ := table.Get[Account](r, key(tableAccounts).str(account))
		rows := 0
		table.ScanRange(r, from, table.PrefixEnd(prefix), func(k, _ []byte) bool {
			id, cents := splitWaitingRenewalKey(k, s.settings)
			if !a.canPay(cents) {
				return false
			}
			if len(page) == limit || rows == renewalRowsMax {
				next = bytes.Clone(k)
				return false
			}
			rows++

			u, _ := findOwnUpload(r, account, id.cid)
			if !u.isWithdrawn() && u.quotaError(&s.cached, a, cents) == nil {
				page = append(page, WaitingRenewal{CID: id.cid, Paused: u.ref.Renewal.State == renewalPaused, Position: bytes.Clone(k)})
			}
			return true
		})
	})
	return page, next, err
}
