package peer

import (
	"context"
	"slices"
	"testing"

	"ringbin/storage"
)

func (s *stub) ReadSmallBlob(_ context.Context, cid storage.CID) ([]byte, error) {
	if cid != storage.SumCID(someContent[:cid.Size()]) {
		return nil, storage.E("test", storage.KindNotFound, nil)
	}
	return someContent[:cid.Size()], s.err
}

func TestFetchBlobs(t *testing.T) {
	t.Parallel()
	r := newRPC(t)
	first, absent, last := someContent[:70], someContent[1:80], someContent[:100]
	must0(t, [][]byte{first, nil, last})(r.FetchBlobs(t.Context(), "server", []storage.CID{storage.SumCID(first), storage.SumCID(absent), storage.SumCID(last)}))
	for name, cids := range map[string][]storage.CID{
		"too many":  slices.Repeat([]storage.CID{storage.SumCID(first)}, storage.CopyStatusMax+1),
		"too large": {storage.SumCID(make([]byte, storage.FetchBytesMax+1))},
	} {
		if _, err := r.FetchBlobs(t.Context(), "server", cids); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
