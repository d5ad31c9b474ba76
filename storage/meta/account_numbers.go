package meta

import (
	"ringbin/storage/table"
)

func accountNumberKey(n int64) []byte { return key(tableAccountNumbers).u64(uint64(n)) }

// assignAccountNumber assigns a number to an account, unless it has one. The PasteWizard API uses
// the number as the account's id. The caller writes the account.
func (t *tx) assignAccountNumber(a *Account) {
	if a.Number != 0 {
		return
	}
	a.Number = t.nextPublicNumber(singleAccountNumber)
	t.Set(accountNumberKey(a.Number), []byte(a.ID))
}

// AccountByNumber returns the account that has the number n, which is its id in the
// PasteWizard API.
func (f *FSM) AccountByNumber(n int64) (a Account, found bool, err error) {
	err = f.view("AccountByNumber", func(r table.Reader) {
		id, ok := readString(r, accountNumberKey(n))
		if !ok {
			return
		}
		a, found = table.Get[Account](r, key(tableAccounts).str(id))
	})
	return a, found, err
}

// checkAccountNumbers checks that no account has a number that was never issued, and that each
// account can be found by its number.
func (c *check) checkAccountNumbers() {
	last, _ := table.Get[int64](c.r, singletonKey(singleAccountNumber))
	var n int64
	forEachRecord(c, tableAccounts, func(_ []byte, a Account) {
		if a.Number == 0 {
			return
		}
		n++
		if a.Number > last {
			c.reportProblem("account %s has number %d, the last one given is %d", a.ID, a.Number, last)
			return
		}
		c.expectRow(accountNumberKey(a.Number), []byte(a.ID), "the number of account %s", a.ID)
	})
	c.expectRowCount(tableAccountNumbers, n, "the index of accounts by number")
}
