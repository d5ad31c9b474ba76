package backup

import (
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestOnlyEncryptedBucketNeedsMasterKeys(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.do(meta.PutMasterKey{Key: meta.MasterKey{Number: 1, Sealed: []byte{1}}})
		r.put("plain", "plain")
		o := PastOptions{Bucket: "photos"}
		_, err := o.FindAccount(r.fsm, time.Now())
		r.must(err)

		cid, receipts := r.store("encrypted")
		encryption := meta.Encryption{Mode: meta.WithClusterKey, Master: 1, Wrapped: []byte{1}}
		r.do(meta.PutObject{Bucket: "photos", Key: "secret", CID: cid, ETag: "e", Receipts: receipts, Encryption: encryption})
		if _, err := o.FindAccount(r.fsm, time.Now()); storage.KindOf(err) != storage.KindUnauthenticated {
			r.t.Errorf("with an encrypted object: %v", err)
		}
	})
}
