package meta

import (
	"testing"

	"ringbin/storage"
)

// The record of content that was condemned early must outlive all earlier receipts, which expire by the running time.
func TestTermsOfDroppingAnEarlyRecord(t *testing.T) {
	t.Parallel()
	x := newTrial(t)

	x.check(func(vary func()) any {
		x.cache.settings.FreeQuotaBytes = referenceBytes
		x.putBlob(oneGiB, blobRecord{Unreferenced: atRunning, Deleted: deletedBy{Account: "ann", Class: classFree}})
		x.putAccount(Account{ID: "ann", Free: Usage{Deleted: 1, DeletedBytes: gib}})
		x.condemnEarly(Header{}, CondemnEarly{Account: "ann", CIDs: []storage.CID{oneGiB}})
		x.now.Running += x.cache.settings.UnclaimedMillis()
		vary()

		return x.dropCondemned(Header{}, DropCondemned{}).Dropped == 1
	}, []term{
		{"too recent", func() { x.now.Running-- }, false},
	})
}
