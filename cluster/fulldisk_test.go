package cluster

import (
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// countingReserve counts the writes that go through it.
type countingReserve struct{ essential, appends int }

func (r *countingReserve) RetryWhileFull(write func() error) error {
	r.essential++
	return write()
}

func (r *countingReserve) RetryAppendWhileFull(write func() error) error {
	r.appends++
	return write()
}

// TestBoltLogUsesReserve checks that every write of the default log can take space from the reserve.
func TestBoltLogUsesReserve(t *testing.T) {
	t.Parallel()
	log, err := OpenLog(LogOptions{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	var reserve countingReserve
	log.RetryWhenDiskFull(&reserve)
	for _, err := range []error{
		log.entries.StoreLog(&raft.Log{Index: 1, Term: 1}), log.entries.DeleteRange(1, 1),
		log.stable.Set([]byte("a"), []byte("b")), log.stable.SetUint64([]byte("c"), 1), log.db.dropDeleted(t.Context()), log.Close(),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if want := (countingReserve{essential: 3, appends: 2}); reserve != want {
		t.Errorf("writes through the reserve: %+v, want %+v", reserve, want)
	}
}

// TestSoleVoterReadIndex checks that the index covers an acknowledged command immediately after a restart,
// when nothing is known to be committed, and that one of several voters gets no index.
func TestSoleVoterReadIndex(t *testing.T) {
	t.Parallel()
	alone := newRaftTest(t, 1)
	alone.bootstrap()
	want, node := alone.apply("a"), alone.nodes[0]
	alone.stop(node)
	alone.start(node)
	if got, err := node.raft.SoleVoterReadIndex(); got != want || err != nil {
		t.Errorf("read index %d, %v; want %d", got, err, want)
	}
	pair := newRaftTest(t, 2)
	pair.bootstrap()
	if _, err := pair.leader().raft.SoleVoterReadIndex(); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("one of two voters: %v", err)
	}
}
