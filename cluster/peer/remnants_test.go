package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"ringbin/storage"
)

var someRemnants = []storage.Remnant{{Name: someCID, Suspect: true}, {Name: someCID.Shard(storage.Scheme33, 4, someContent)}}

// Remnants returns those of someContent for any content.
func (s *stub) Remnants(_ context.Context, contents []storage.CID) ([][]storage.Remnant, error) {
	return slices.Repeat([][]storage.Remnant{someRemnants}, len(contents)), s.err
}

func (s *stub) OpenRemnant(_ context.Context, _ storage.CID, offset, length int64) (io.ReadCloser, error) {
	return sealed(offset, length, bytes.NewReader(someContent[offset:])), s.err
}

func TestRemnants(t *testing.T) {
	t.Parallel()
	r := newRPC(t)
	must0(t, [][]storage.Remnant{someRemnants})(r.Remnants(t.Context(), "server", []storage.CID{someCID}))
	for want, contents := range map[storage.Kind][]storage.CID{
		storage.KindCorrupt: {storage.SumCID(someContent[1:])},
		storage.KindInvalid: slices.Repeat([]storage.CID{someCID}, storage.RemnantQueryMax+1),
	} {
		if _, err := r.Remnants(t.Context(), "server", contents); storage.KindOf(err) != want {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	body, err := r.OpenRemnant(t.Context(), "server", someCID, 7, 100)
	if err != nil {
		t.Fatal(err)
	}
	got, err := unsealed(7, 100, body)
	if err = errors.Join(err, body.Close()); err != nil || !bytes.Equal(got, someContent[7:107]) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}
