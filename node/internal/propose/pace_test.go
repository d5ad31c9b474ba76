package propose

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

// Times and sizes of the simulated cluster. Times are virtual.
const (
	appendTakes = 5 * time.Millisecond   // appending an entry and applying it on all nodes
	blobTakes   = 5 * time.Millisecond   // work of a client before each command
	wireTakes   = 200 * time.Microsecond // one way of a batch or its answer
	lasts       = 400 * time.Millisecond // the whole run
	leaderOfAll = storage.NodeID("n0")   // the leader
	term        = uint64(1)              // its term
	clientsMany = 64                     // on all nodes together
	wantEntry   = 24                     // commands in an entry
)

// slowLog is one node's view of a log that takes time for each entry.
type slowLog struct {
	self storage.NodeID
	all  *slowEntries
}

type slowEntries struct {
	fsms  []*meta.FSM
	index uint64 // of the last entry; only the leader appends
}

func (l slowLog) Apply(_ context.Context, data []byte) (uint64, error) {
	time.Sleep(appendTakes)
	l.all.index++
	for _, fsm := range l.all.fsms {
		fsm.Apply(&raft.Log{Index: l.all.index, Term: term, Type: raft.LogCommand, Data: data})
	}
	return l.all.index, nil
}

func (l slowLog) IsLeader() bool                       { return l.self == leaderOfAll }
func (slowLog) Leader() (storage.NodeID, uint64, bool) { return leaderOfAll, term, true }
func (slowLog) Barrier(context.Context) error          { return nil }
func (slowLog) Term() uint64                           { return term }
func (slowLog) ExpediteNextEntry(storage.NodeID)       {}
func (slowLog) AnnounceCommit(uint64)                  {}

// proposers returns the proposers of three nodes with one log. The first node leads.
// They run until ctx ends.
func proposers(ctx context.Context, t *testing.T, wg *sync.WaitGroup) []*Proposer {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	log := &slowEntries{}
	var all []*Proposer
	for i := range 3 {
		fsm, err := meta.Open("meta", meta.Options{FS: vfs.NewMem(), Logger: logger})
		if err != nil {
			t.Fatal(err)
		}
		log.fsms = append(log.fsms, fsm)
		p := New(Options{Self: storage.NodeID(fmt.Sprint("n", i)), FSM: fsm, Logger: logger})
		p.Raft = func() (Log, bool) { return slowLog{p.Self, log}, true }
		p.Stamp = func(context.Context) clock.Stamp { return clock.Stamp{Running: p.Running()} }
		p.Send = func(ctx context.Context, _ storage.NodeID, batch peer.ProposalBatch) (peer.ProposalReply, error) {
			time.Sleep(wireTakes)
			index, err := all[0].AcceptBatch(ctx, batch)
			time.Sleep(wireTakes)
			return peer.ProposalReply{Index: index}, err
		}
		all = append(all, p)
	}
	for _, p := range all {
		wg.Go(func() { p.Run(ctx) })
	}
	return all
}

// TestEntriesFill checks that under load an entry contains the commands of many
// requests from all nodes, and that a single request does not wait for others.
func TestEntriesFill(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		clients int
		min     float64       // commands in an entry
		max     time.Duration // that a command may take
	}{
		"many clients": {clientsMany, wantEntry, 8 * appendTakes},
		"few clients":  {6, 1.5, 4 * appendTakes},
		"one client":   {1, 1, appendTakes + 2*wireTakes},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				var nodes, clients sync.WaitGroup
				all := proposers(ctx, t, &nodes)
				var mu sync.Mutex // protects slowest
				var slowest time.Duration
				end := time.Now().Add(lasts)
				for i := range c.clients {
					p := all[(i+1)%len(all)] // a single client uses a follower
					clients.Go(func() {
						for time.Now().Before(end) {
							time.Sleep(blobTakes)
							began := time.Now()
							mustPropose(t, p, meta.Tick{})
							took := time.Since(began)
							mu.Lock()
							slowest = max(slowest, took)
							mu.Unlock()
						}
					})
				}
				clients.Wait()
				entries, commands := all[0].committed.entries.Load(), all[0].committed.commands.Load()
				t.Logf("%d commands in %d entries: %.1f in each; the slowest took %v", commands, entries, float64(commands)/float64(entries), slowest)
				if got := float64(commands) / float64(entries); got < c.min {
					t.Errorf("%.1f commands in an entry, want %v", got, c.min)
				}
				if slowest > c.max {
					t.Errorf("a command took %v, want %v at most", slowest, c.max)
				}
				cancel()
				nodes.Wait()
				for _, p := range all {
					if err := p.FSM.Close(); err != nil {
						t.Error(err)
					}
				}
			})
		})
	}
}
