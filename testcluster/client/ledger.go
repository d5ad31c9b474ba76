package client

import (
	"fmt"
	"net/http"

	"ringbin/api/chaos"
)

// FetchLedger returns all ledger entries of a client's account, the oldest first.
func (cl *Client) FetchLedger() ([]chaos.Entry, error) {
	return chaos.ReadLedger(func(path string, into *chaos.LedgerPage) error {
		a, err := cl.Do(http.MethodGet, path, nil, nil)
		if err != nil {
			return err
		}
		if err := a.JSON(into); err != nil || a.Status != http.StatusOK {
			return fmt.Errorf("history: %d %s", a.Status, a.Body)
		}
		return nil
	})
}

// JournalledBalance returns the balance of a client's account without the effects of requests that the journal does
// not record. The opening balance and the journal's uploads must explain the result.
func (cl *Client) JournalledBalance() (int64, error) {
	balance, err := cl.Balance()
	if err != nil || !cl.f.Journal.hasOthers(cl.Key) {
		return balance, err
	}
	entries, err := cl.FetchLedger()
	if err != nil {
		return 0, err
	}
	return balance - cl.f.Journal.movedByOthers(cl.Key, entries), nil
}

func (j *Journal) hasOthers(key string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	a := j.accounts[key]
	return a != nil && (j.unwatched || a.others.seen)
}

// movedByOthers returns the cents that other requests have added to an account, less those that they have spent.
func (j *Journal) movedByOthers(key string, entries []chaos.Entry) (cents int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	a := j.accounts[key]
	if a.opening > 0 && len(entries) > 0 {
		entries = entries[1:]
	}

	overpaid := map[string]int64{} // for each of the journal's CIDs, the charges beyond the acknowledged ones
	for _, u := range a.uploads {
		overpaid[u.cid.String()] -= u.acknowledgedCents()
	}
	unnamed := a.others.unnamed
	for _, e := range entries {
		isUpload := e.Type == chaos.UploadPayment
		if _, journalled := overpaid[e.CID]; journalled && isUpload {
			overpaid[e.CID] -= e.Amount
			continue
		}
		cents += e.Amount
		if isUpload && !a.others.named[e.CID] {
			unnamed--
		}
	}

	// A further charge for the journal's content is a double charge, unless another client may have uploaded it too.
	for cid, excess := range overpaid {
		if excess > 0 && (a.others.named[cid] || unnamed > 0) {
			cents -= excess
		}
	}
	return cents
}

func (u *journalUpload) acknowledgedCents() int64 {
	if u.acked == nil {
		return 0
	}
	return u.acked.CostCents
}
