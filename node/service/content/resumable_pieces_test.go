package content

import (
	"bytes"
	"testing"

	"ringbin/storage/meta"
)

// Releasing a piece erases its blob without a grace period, so no other content may have the same bytes.
func TestPieceHeadersAreUnpredictable(t *testing.T) {
	t.Parallel()
	first, second := newPieceHeader(), newPieceHeader()
	if len(first) != meta.PieceHeaderBytes || bytes.Equal(first, second) {
		t.Errorf("two pieces have the headers %q and %q", first, second)
	}
}
