package client

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"ringbin/storage"
)

// Journal records, outside the cluster, the uploads of clients and the answers to them. It knows
// the accounts that [Factory.Account] created.
type Journal struct {
	mu        sync.Mutex // protects the next three fields
	accounts  map[string]*journalAccount
	excused   map[storage.CID]bool // content that the test destroyed on purpose
	unwatched bool                 // other clients may reach the nodes unseen

	path   string     // of the file with acknowledged operations
	fileMu sync.Mutex // keeps each line in one piece
	file   *os.File   // nil: no file is written
}

// journalAccount is the journal's record of one account: its opening balance and the uploads sent for it.
type journalAccount struct {
	id      string
	opening int64                     // balance in cents
	uploads map[string]*journalUpload // by Idempotency-Key
	others  otherRequests
}

type journalUpload struct {
	cid   storage.CID
	days  int
	acked *Upload // nil: the outcome is not known
}

func newJournal() *Journal {
	return &Journal{accounts: map[string]*journalAccount{}, excused: map[storage.CID]bool{}}
}

// recordAccount records a new account.
func (j *Journal) recordAccount(id, key string, opening int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.accounts[key] = &journalAccount{id: id, opening: opening, uploads: map[string]*journalUpload{}, others: otherRequests{named: map[string]bool{}}}
}

func (j *Journal) recordAttempt(key, idem string, cid storage.CID, days int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if a := j.accounts[key]; a != nil && a.uploads[idem] == nil {
		a.uploads[idem] = &journalUpload{cid: cid, days: days}
	}
}

func (j *Journal) recordAcknowledged(key, idem string, u Upload) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if a := j.accounts[key]; a != nil && a.uploads[idem] != nil {
		a.uploads[idem].acked = &u
	}
}

// Readable returns the distinct CIDs that every node must serve: the CIDs of acknowledged uploads
// that expire after now. It leaves out content that was passed to [Journal.Forget] or [Journal.Excuse].
func (j *Journal) Readable(now time.Time) []storage.CID {
	j.mu.Lock()
	defer j.mu.Unlock()
	seen := map[storage.CID]bool{}
	var cids []storage.CID
	for _, a := range j.accounts {
		for _, u := range a.uploads {
			if u.acked != nil && !seen[u.cid] && !j.excused[u.cid] && u.acked.Expiration.After(now) {
				seen[u.cid] = true
				cids = append(cids, u.cid)
			}
		}
	}
	return cids
}

// Account summarizes what the journal has recorded for one account, so that a test can check its balance.
type Account struct {
	ID, Key string
	Opening int64   // balance in cents
	Charged int64   // cents for all acknowledged uploads
	Unknown []Tried // uploads whose outcome the client never learnt
}

// Tried is an upload whose outcome is not known.
type Tried struct {
	Idem string // the Idempotency-Key
	CID  storage.CID
	Days int
}

// Accounts returns all accounts, ordered by id.
func (j *Journal) Accounts() []Account {
	j.mu.Lock()
	defer j.mu.Unlock()
	all := make([]Account, 0, len(j.accounts))
	for key, known := range j.accounts {
		a := Account{ID: known.id, Key: key, Opening: known.opening}
		for idem, u := range known.uploads {
			if u.acked != nil {
				a.Charged += u.acked.CostCents
			} else {
				a.Unknown = append(a.Unknown, Tried{idem, u.cid, u.days})
			}
		}
		all = append(all, a)
	}
	slices.SortFunc(all, func(a, b Account) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Forget exempts one account's upload of cid from the check that content stays readable. The API
// key identifies the account. The upload's cost still counts in the check of the balance.
func (j *Journal) Forget(key string, cid storage.CID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if a := j.accounts[key]; a != nil {
		a.forget(cid)
	}
}

func (a *journalAccount) forget(cid storage.CID) {
	for _, u := range a.uploads {
		if u.cid == cid && u.acked != nil {
			u.acked.Expiration = time.Time{}
		}
	}
}

// ForgetAccount removes an account from the journal. The account is identified by its API key.
func (j *Journal) ForgetAccount(key string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.accounts, key)
}

// ForgetUnknown removes all unacknowledged uploads of an account from the journal. Call it when
// the test knows that the cluster has rejected them and will never apply them.
func (j *Journal) ForgetUnknown(key string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if a := j.accounts[key]; a != nil {
		maps.DeleteFunc(a.uploads, func(_ string, u *journalUpload) bool { return u.acked == nil })
	}
}

// Excuse marks content as destroyed on purpose. The checks no longer require it to be readable.
func (j *Journal) Excuse(cid storage.CID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.excused[cid] = true
}
