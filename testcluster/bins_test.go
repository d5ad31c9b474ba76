package testcluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/testcluster"
	"ringbin/testcluster/internal/history"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Sizes of a run of TestBinUpdates.
const (
	binClients  = 6 // clients of each bin
	binPadding  = 300
	binPatience = 15 * time.Second
	binsShared  = 2 // bins
)

// binLoad runs clients that change the same bins through all nodes. Each update
// requires the revision that its client read last.
type binLoad struct {
	c       *testcluster.Cluster
	h       *history.History
	master  string
	bins    []string
	records atomic.Int64 // number of the newest record; every record has its own
	acks    atomic.Int64
	cancel  context.CancelFunc
	group   errgroup.Group
}

// record returns the text of record n. Its length depends on n, so that some
// records are stored inline and some are not.
func (l *binLoad) record(n int64) string {
	return fmt.Sprintf(`{"n":%d,"padding":"%s"}`, n, strings.Repeat("x", int(n%3)*binPadding))
}

// binResponse is the answer to one request. Revision and record are 0 if it has
// none.
type binResponse struct {
	status   int
	revision int64
	record   int64
}

func (l *binLoad) do(client int, method, path, match, body string) (binResponse, error) {
	cl := l.c.Client(client%l.c.Len(), "")
	cl.Patience = testenv.Scale(binPatience)
	header := map[string]string{"X-Master-Key": l.master, "Content-Type": "application/json"}
	if match != "" {
		header["If-Match"] = match
	}
	a, err := cl.Do(method, path, header, bytes.NewReader([]byte(body)))
	if err != nil {
		return binResponse{}, err
	}
	got := binResponse{status: a.Status}
	if a.Status != http.StatusOK && a.Status != http.StatusPreconditionFailed {
		return got, nil
	}
	if _, err := fmt.Sscanf(a.Header.Get("ETag"), `"%d"`, &got.revision); err != nil {
		return got, fmt.Errorf("ETag %q of %s %s: %w", a.Header.Get("ETag"), method, path, err)
	}
	var b struct {
		Record struct {
			N int64 `json:"n"`
		} `json:"record"`
	}
	if err := a.JSON(&b); err != nil {
		return got, err
	}
	got.record = b.Record.N
	return got, nil
}

// create creates a bin and records that in the history.
func (l *binLoad) create(t *testing.T) {
	t.Helper()
	n := l.records.Add(1)
	cl := l.c.Client(0, "")
	call := l.h.Now()
	a, err := cl.Do(http.MethodPost, "/v3/b", map[string]string{"X-Master-Key": l.master, "Content-Type": "application/json"},
		strings.NewReader(l.record(n)))
	var made struct{ Metadata struct{ ID string } }
	if err = errors.Join(err, a.JSON(&made)); err != nil || a.Status != http.StatusOK {
		t.Fatalf("create: %v %d %s", err, a.Status, a.Body)
	}
	l.h.Add(history.Operation{Object: history.BinObject(made.Metadata.ID), What: "create", Record: n, Call: call})
	l.bins = append(l.bins, made.Metadata.ID)
}

func startBinLoad(t *testing.T, c *testcluster.Cluster) *binLoad {
	t.Helper()
	account, _ := c.Account(0)
	var k struct{ Key string }
	call(t, c.Operator(0), http.MethodPost, "/api/admin/accounts/"+account+"/apikeys", `{"api":"jsonbin"}`, &k)
	ctx, cancel := context.WithCancel(t.Context())
	l := &binLoad{c: c, h: history.New(), master: k.Key, cancel: cancel}
	for range binsShared {
		l.create(t)
	}
	for _, id := range l.bins {
		for client := range binClients {
			l.group.Go(func() error { return l.run(ctx, id, client) })
		}
	}
	return l
}

// run is one client. It repeatedly reads a bin and updates the revision that it
// read.
func (l *binLoad) run(ctx context.Context, id string, client int) error {
	for i := client; ctx.Err() == nil; i++ {
		revision, err := l.read(id, client, i)
		if err != nil {
			return err
		}
		if revision == 0 {
			continue
		}
		if err := l.update(id, client, i, revision); err != nil {
			return err
		}
	}
	return nil
}

// read returns the bin's revision; 0 if no node answered.
func (l *binLoad) read(id string, client, node int) (int64, error) {
	call := l.h.Now()
	got, err := l.do(node, http.MethodGet, "/v3/b/"+id+"/latest", "", "")
	switch {
	case err != nil || got.status == http.StatusServiceUnavailable:
		return 0, l.pause() // a read without an answer is not recorded
	case got.status != http.StatusOK:
		return 0, fmt.Errorf("a read answers %d", got.status)
	}
	l.h.Add(history.Operation{
		Object: history.BinObject(id), Client: client, What: "read", Record: got.record, Got: got.revision, Call: call, Node: node % l.c.Len(),
	})
	return got.revision, nil
}

func (l *binLoad) update(id string, client, node int, revision int64) error {
	n := l.records.Add(1)
	o := history.Operation{
		Object: history.BinObject(id), Client: client, What: "update", Record: n, Match: revision, Call: l.h.Now(), Node: node % l.c.Len(),
	}
	got, err := l.do(node, http.MethodPut, "/v3/b/"+id, fmt.Sprintf(`"%d"`, revision), l.record(n))
	o.Got = got.revision
	switch {
	case err != nil || got.status == http.StatusServiceUnavailable:
		o.Unknown = true
		l.h.Add(o)
		return l.pause()
	case got.status == http.StatusPreconditionFailed:
		o.Refused = true
	case got.status != http.StatusOK:
		return fmt.Errorf("an update answers %d", got.status)
	case got.record != n:
		return fmt.Errorf("an update of record %d answers %d", n, got.record)
	}
	l.h.Add(o)
	if !o.Refused {
		l.acks.Add(1)
	}
	return nil
}

// pause waits a moment after a request without an answer, as a client would.
func (l *binLoad) pause() error {
	time.Sleep(50 * time.Millisecond)
	return nil
}

// more returns once n further updates are acknowledged.
func (l *binLoad) more(t *testing.T, n int64) {
	t.Helper()
	until := l.acks.Load() + n
	wait.For(t, time.Minute, "updates", func() bool { return l.acks.Load() >= until })
}

// stop ends the clients and checks the history.
func (l *binLoad) stop(t *testing.T) {
	t.Helper()
	l.cancel()
	if err := l.group.Wait(); err != nil {
		t.Error(err)
	}
	v := l.h.Check()
	t.Logf("%d updates acknowledged, %d operations, %d without an answer", l.acks.Load(), v.Operations, v.Unknown)
	if len(v.Violations) > 0 || v.Undecided > 0 {
		t.Errorf("lost updates: %+v, history in %s", v, l.h.Save(t))
	}
}

// TestBinUpdates has clients change the same bins through all nodes while leaders
// are killed and nodes are cut off. Each update requires the revision that the
// client read. No acknowledged update may be lost or applied twice, and every
// read must return the record of its revision.
func TestBinUpdates(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	l := startBinLoad(t, c)
	l.more(t, 20)
	leader := c.WaitLeader()
	c.Kill(leader)
	l.more(t, 20)
	c.Restart(leader)
	c.WaitReady()
	l.more(t, 10)
	leader = c.WaitLeader()
	c.Isolate(leader)
	l.more(t, 20)
	c.Heal()
	l.more(t, 10)
	for i := range c.Len() {
		c.SetLinkFaultsOf(i, testcluster.LinkFaults{Delay: 5 * time.Millisecond, Jitter: 20 * time.Millisecond, Reset: 0.01})
	}
	l.more(t, 20)
	for i := range c.Len() {
		c.SetLinkFaultsOf(i, testcluster.LinkFaults{})
	}
	follower := (c.WaitLeader() + 1) % c.Len()
	c.Kill(follower)
	l.more(t, 20)
	c.Restart(follower)
	c.WaitReady()
	l.more(t, 10)
	l.stop(t)
}
