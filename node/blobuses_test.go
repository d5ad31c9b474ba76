package node

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// commitUpload makes the account "a" refer to a blob that the node stores.
func commitUpload(t *testing.T, n *Node, cid storage.CID) {
	t.Helper()
	receipt, _, err := n.issueOwnReceipt(t.Context(), cid)
	viewtest.Must(t, err)
	statetest.MustRun(t, n.state, meta.CreateAccount{ID: "a", Email: "a@example.com", BalanceCents: 1000, EntryID: "opening"})
	statetest.MustRun(t, n.state, meta.CommitUpload{
		Account: "a", CID: cid, Days: 30, ContentType: "text/plain", EntryID: "upload", Receipts: []storage.Receipt{receipt},
	})
}

func TestWhyABlobIsStillNeeded(t *testing.T) {
	t.Parallel()
	n, _ := openWithProtectedDrive(t)
	cid := storage.SumCID(driveBlob())
	expect := func(when string, want storage.BlobUse) {
		t.Helper()
		uses, err := n.clusterBlobUses(t.Context(), []storage.CID{cid})
		viewtest.Must(t, err)
		if uses[0] != want {
			t.Errorf("%s: %v, want %v", when, uses[0], want)
		}
	}
	expect("without a reference", 0)

	download := n.service.Content.Open(t.Context(), cid, "")
	viewtest.Must(t, download.Prepare())
	expect("during a download", storage.BlobInRequest)
	viewtest.Must(t, download.Close())

	commitUpload(t, n, cid)
	expect("before its deletion is applied", storage.BlobInRequest)

	snapshot, err := n.service.Operations.Snapshot(t.Context(), backupCaller)
	viewtest.Must(t, err)
	snapshot.Close()
	statetest.MustRun(t, n.state, meta.DeleteReference{Account: "a", CID: cid})
	expect("deleted during a backup", storage.BlobInBackup)
}
