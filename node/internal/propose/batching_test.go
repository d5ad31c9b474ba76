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
	lasts       = 400 * time.Millisecond // the shortest run
	requestsMin = 100                    // about so many of each client, so that its start does not decide the mean
	leaderOfAll = storage.NodeID("n0")   // the leader
	term        = uint64(1)              // its term
	clientsMany = 64                     // on all nodes together
	wantEntry   = 24                     // commands in an entry
)

// tieBreak keeps a command from arriving in the same virtual instant as another event, where the scheduler would decide
// whether the two overlap.
const tieBreak = 101 * time.Nanosecond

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
	log := &slowEntries{index: 1}
	var all []*Proposer
	for i := range 3 {
		fsm, err := meta.Open("meta", meta.Options{FS: vfs.NewMem(), Logger: logger})
		if err != nil {
			t.Fatal(err)
		}
		raiseToFloor(t, fsm)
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

// TestEntriesFill checks that an entry contains the commands of concurrent clients on all nodes, and that
// collecting them does not slow a few clients down.
func TestEntriesFill(t *testing.T) {
	t.Parallel()
	const alone = appendTakes + 2*wireTakes // a command that waits for nothing
	oneNode := func(int, int) int { return 1 }
	spread := func(client, _ int) int { return client + 1 }
	inTurn := func(_, request int) int { return request }
	for name, c := range map[string]struct {
		clients   int
		node      func(client, request int) int
		think     time.Duration // between a client's commands
		min       float64       // commands in an entry
		mean, max time.Duration // that a command may take
	}{
		"many clients":                 {clientsMany, spread, blobTakes, wantEntry, 4 * alone, 8 * alone},
		"few clients":                  {6, spread, blobTakes, 1.5, 2 * alone, 4 * alone},
		"four quick clients on a node": {4, oneNode, appendTakes / 5, 3.8, alone * 11 / 10, 3 * alone},
		"four slow clients on a node":  {4, oneNode, 3 * appendTakes, 1, alone * 3 / 2, 3 * alone},
		"one client":                   {1, oneNode, 0, 1, alone, alone},
		"one client on all nodes":      {1, inTurn, 0, 1, alone, alone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				var nodes, clients sync.WaitGroup
				all := proposers(ctx, t, &nodes)
				var mu sync.Mutex // protects the variables below
				var slowest, total time.Duration
				requests := 0
				end := time.Now().Add(max(lasts, requestsMin*c.think))
				for i := range c.clients {
					clients.Go(func() {
						time.Sleep(time.Duration(i) * appendTakes / time.Duration(c.clients)) // not in step at first
						for request := 0; time.Now().Before(end); request++ {
							time.Sleep(c.think + time.Duration(i+1)*tieBreak)
							began := time.Now()
							mustPropose(t, all[c.node(i, request)%len(all)], meta.Tick{})
							took := time.Since(began)
							mu.Lock()
							slowest, total, requests = max(slowest, took), total+took, requests+1
							mu.Unlock()
						}
					})
				}
				clients.Wait()
				entries, commands := all[0].CommitCounts()
				mean := total / time.Duration(requests)
				t.Logf("%d commands in %d entries took %v on average, and at most %v", commands, entries, mean, slowest)
				if got := float64(commands) / float64(entries); got < c.min {
					t.Errorf("%.1f commands in an entry, want %v", got, c.min)
				}
				if mean > c.mean || slowest > c.max {
					t.Errorf("want at most %v on average, and %v", c.mean, c.max)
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
