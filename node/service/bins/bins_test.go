package bins

import (
	"slices"
	"testing"
	"time"

	"ringbin/storage/meta"
)

func TestUnmodifiedSince(t *testing.T) {
	t.Parallel()
	m := &IfMatch{Any: true, UnmodifiedSince: time.Unix(5, 0)}
	for b, want := range map[meta.Bin][]uint64{
		{Revision: 1, Created: 5000}:                 {1},
		{Revision: 1, Created: 6000}:                 nil,
		{Revision: 2, Created: 1000, Modified: 5999}: {2},
		{Revision: 2, Created: 1000, Modified: 6000}: nil,
		{Revision: 2, Created: 1000}:                 nil, // changed by an earlier release
	} {
		if got := m.preconditionFor(b); got.Any || !slices.Equal(got.Revisions, want) {
			t.Errorf("%+v: %+v, want the revisions %v", b, got, want)
		}
	}
}
