package node

import (
	"context"
	"testing"

	"ringbin/node/internal/partstest"
)

func TestErasureNeedsCurrentAndAgreedMetadata(t *testing.T) {
	t.Parallel()
	p := partstest.New(t)
	n := &Node{view: p.View, fsm: p.View.FSM, reads: p.Reads, proposer: p.Proposer}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if n.awaitCurrentMetadata(canceled) {
		t.Error("the metadata counts as current without a leader")
	}
	n.runGarbageCollection(canceled) // it would panic if it reached the replicator, which is nil

	for _, diverged := range []bool{false, true} {
		p.Proposer.SetFrozen(diverged)
		if _, err := n.erasureStandings(nil); (err != nil) != diverged {
			t.Errorf("diverged %t: %v", diverged, err)
		}
	}
}
