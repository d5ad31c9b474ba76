//go:build !quick

package testcluster_test

import (
	"bytes"
	"net/http"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestSimRottenFilesGiveNoReceipt damages files that no read has touched, and then refers to their content again.
func TestSimRottenFilesGiveNoReceipt(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 1, testcluster.Options{Drives: func(int) []int64 { return []int64{1 << 30} }})
		k := newBucketKey(t, c)
		k.put(t, c, 0, "/photos", "", nil)
		body := content(1, codedBytes)
		cid := storage.SumCID(body)
		rot := func(cid storage.CID) {
			t.Helper()
			if len(c.CorruptDrive(0, 0, cid)) == 0 {
				t.Fatalf("%s is not on the drive", cid)
			}
		}

		k.put(t, c, 0, "/photos/first", string(body), nil)
		rot(cid)
		if receipts := c.Node(0).Service().Content.CollectReceipts(t.Context(), cid); len(receipts) > 0 {
			t.Errorf("receipts for a rotten file: %+v", receipts)
		}

		for _, name := range []string{"/photos/after-the-quarantine", "/photos/unnoticed"} {
			k.put(t, c, 0, name, string(body), nil)
			if a, err := k.on(c, 0).Do(http.MethodGet, name, nil, nil); err != nil || !bytes.Equal(a.Body, body) {
				t.Fatalf("%s: %d, %v", name, a.Status, err)
			}
			rot(cid)
		}
	})
}
