package meta

import (
	"bytes"

	"ringbin/storage"
	"ringbin/storage/table"
)

// A quota limits an account's deleted content, and Apply refuses writes above that limit. From Level5 on, the refusal
// names the account. The node that proposed the write then selects some of that account's deleted content, ends its
// grace period with a CondemnEarly command, and proposes the write again. Apply cannot select the content itself,
// because only the nodes know what downloads and backups still read.

// DetailExcessAccount is the key in a refusal's details that names the account with too much deleted content.
const DetailExcessAccount = "excess_account"

// DeletedPageMax is the largest number of blobs in a page of [FSM.ExcessDeleted] and in a [CondemnEarly].
const DeletedPageMax = condemnMax

// headroomShare makes CondemnEarly go 1/4 of the quota below the limit, so that not every write needs one.
const headroomShare = 4

// CondemnEarly is like [Condemn], but does not wait for the grace period. Apply skips content that is not charged to
// Account as deleted, and stops once the account is well below its limit. Applying it returns a [CondemnResult].
type CondemnEarly struct {
	Account string        `cbor:"1,keyasint"` // empty: anonymous content
	CIDs    []storage.CID `cbor:"2,keyasint"`
}

func (t *tx) condemnEarly(_ Header, c CondemnEarly) CondemnResult {
	refuseInvalidIf(len(c.CIDs) > DeletedPageMax, "cids", "at most 500")
	s := t.cache.settings
	// No quota limits the records of this content. They are backdated, so that DropCondemned removes them as soon as
	// all earlier receipts have expired.
	at := max(1, t.now.Running+s.UnclaimedMillis()-s.erasedRecordRetentionMillis())
	var res CondemnResult
	for _, cid := range c.CIDs {
		b, _ := readBlobRecord(t, cid)
		if !b.isDeletedContentOf(c.Account) {
			continue
		}
		if a, ok := t.accountForQuota(c.Account); ok && s.hasExcessDeleted(a, b.Deleted.Class, true) {
			t.markCondemned(cid, b, at)
			res.Condemned++
		}
	}
	return res
}

// isDeletedContentOf reports whether the content has no references, and still counts toward the account's quota.
func (b blobRecord) isDeletedContentOf(account string) bool {
	if b.References > 0 {
		return false
	}
	return b.Deleted.Class != classNone && b.Deleted.Account == account
}

// hasExcessDeleted reports whether an account's deleted content exceeds a quota toward which the class counts.
func (s Settings) hasExcessDeleted(a Account, class usageClass, headroom bool) bool {
	if class == classAnonymousWrite {
		a = a.quotaViewForAnonymousWrite()
	}
	for _, q := range s.quotas(a, class != classPaid) {
		if headroom {
			q.bytes -= q.bytes / headroomShare
		}
		if q.bytes != 0 && (q.used.Deleted > q.maxReferences() || q.used.DeletedBytes > q.bytes) {
			return true
		}
	}
	return false
}

// withoutDeleted returns a copy of the account that counts no deleted content.
func (a Account) withoutDeleted() Account {
	for _, u := range []*Usage{&a.Paid, &a.Free, &a.Anonymous} {
		u.Deleted, u.DeletedBytes = 0, 0
	}
	return a
}

func (by deletedBy) indexKey(cid storage.CID) []byte {
	return key(tableDeletedOf).str(by.Account).u64(by.Index).cid(cid)
}

// updateDeletedIndex updates tableDeletedOf after a change of a blob's record.
func (t *tx) updateDeletedIndex(cid storage.CID, was, now deletedBy) {
	if was == now {
		return
	}
	if was.Index != 0 {
		t.Del(was.indexKey(cid))
	}
	if now.Index != 0 {
		t.Set(now.indexKey(cid), nil)
	}
}

// DeletedBlob is content without references whose grace period is not over.
type DeletedBlob struct {
	CID       storage.CID
	TakenDown bool

	class usageClass
}

// DeletedCursor is a position in an account's deleted content. The zero value is the start.
type DeletedCursor struct {
	from    []byte // the next key of tableDeletedOf or tableUnreferenced
	visited int64  // the account's blobs before that key
}

// ExcessDeleted returns the next page of an account's deleted content, oldest first, and advances the cursor. It lists
// only content that counts toward a quota with too much deleted content, so the page is empty if there is no such quota.
//
// Content that was deleted below Level5 is not in tableDeletedOf, and comes last because finding it takes a search of
// the cluster's whole queue. Indexing it when the level rises would instead stop all writes for as long.
func (f *FSM) ExcessDeleted(account string, at *DeletedCursor) (page []DeletedBlob, err error) {
	s := f.Settings()
	err = f.viewSnapshot("ExcessDeleted", func(r table.Reader) {
		a, _ := table.Get[Account](r, key(tableAccounts).str(account))
		if account == anonymous {
			a = readAnonymousAccount(r)
		}
		if !s.hasExcessDeleted(a, classFree, false) && !s.hasExcessDeleted(a, classAnonymousWrite, false) {
			return
		}
		add := func(b DeletedBlob) bool {
			if s.hasExcessDeleted(a, b.class, false) {
				page = append(page, b)
			}
			return len(page) < DeletedPageMax
		}
		queue := []byte{tableUnreferenced}
		if !bytes.HasPrefix(at.from, queue) {
			at.scan(r, key(tableDeletedOf).str(account), account, add)
		}
		if len(page) < DeletedPageMax && at.visited < a.Paid.Deleted+a.Free.Deleted+a.Anonymous.Deleted {
			at.scan(r, queue, account, add)
		}
	})
	return page, err
}

// scan passes the account's blobs under a key prefix to add, until that returns false. In both tables, 8 bytes and the
// CID follow the prefix.
func (at *DeletedCursor) scan(r table.Reader, prefix []byte, account string, add func(DeletedBlob) bool) {
	if !bytes.HasPrefix(at.from, prefix) {
		at.from = prefix
	}
	table.ScanRange(r, at.from, table.PrefixEnd(prefix), func(k, _ []byte) bool {
		cid := cidFromErasureQueueKey(k[len(prefix)-1:])
		at.from = append(bytes.Clone(k), 0)
		b, _ := readBlobRecord(r, cid)
		by := b.Deleted
		if by.Class == classNone || by.Account != account || by.Index != 0 && k[0] == tableUnreferenced {
			return true
		}
		at.visited++
		return add(DeletedBlob{CID: cid, TakenDown: b.Blocked, class: by.Class})
	})
}

// DeletedTally adds up a part of an account's deleted content, to tell whether that part alone exceeds a quota.
type DeletedTally struct {
	settings Settings
	account  Account
}

// NewDeletedTally returns an empty tally for an account.
func (f *FSM) NewDeletedTally(account string) (*DeletedTally, error) {
	a, _, err := f.quotaAccount(account)
	return &DeletedTally{settings: f.Settings(), account: a.withoutDeleted()}, err
}

// Add counts a blob.
func (d *DeletedTally) Add(b DeletedBlob) { d.account.usageOfClass(b.class).countDeleted(b.CID, 1) }

// RemoveIfExcess subtracts a counted blob if the tally exceeds one of its quotas, and reports whether it did.
func (d *DeletedTally) RemoveIfExcess(b DeletedBlob) bool {
	excess := d.settings.hasExcessDeleted(d.account, b.class, false)
	if excess {
		d.account.usageOfClass(b.class).countDeleted(b.CID, -1)
	}
	return excess
}

// ReferencedIn reports for each CID whether it has a reference in a snapshot.
func ReferencedIn(s *Stream, cids []storage.CID) ([]bool, error) {
	referenced := make([]bool, len(cids))
	err := s.View(func(r table.Reader) {
		for i, cid := range cids {
			b, _ := readBlobRecord(r, cid)
			referenced[i] = b.References > 0
		}
	})
	return referenced, wrapReadError("ReferencedIn", err)
}
