package objects

import (
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestPartInFlightCanBeRepeatedAfterItsUploadIsEncrypted(t *testing.T) {
	t.Parallel()
	r := newCopyRig(t, meta.Level8, Protection{Cluster: true})
	u := r.begin(meta.AccessAsBucket)
	name := UploadName{Bucket: "one", Key: u.Key, ID: u.ID}
	const text = "first"

	_, err := r.s.UploadPart(t.Context(), r.c, name, 1, int64(len(text)), strings.NewReader(text), func() (string, meta.ObjectChecksum, error) {
		_, err := r.s.UploadPartCopy(t.Context(), r.c, name, 2, Source{Name: r.source})
		return etag(text), meta.ObjectChecksum{}, err
	})
	if storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("the part in flight: %v", err)
	}

	part, err := putPart(t, r.s, r.c, u, 1, text)
	if err != nil || part.Encryption != meta.WithClusterKey {
		t.Errorf("its repetition: %+v, %v", part, err)
	}
}
