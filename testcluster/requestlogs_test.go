//go:build !quick

package testcluster_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/node/service/requestlog"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// logStored is the time after which a request's log entry must be on disk. The
// tests wait exactly for that time, which is virtual, and so check the promise.
const logStored = time.Second

// requestLogs logs requests on the nodes of a cluster and remembers them.
type requestLogs struct {
	c      *testcluster.Cluster
	number int
	by     map[int][]string // endpoints by node, oldest first
}

// log logs n requests on each of the nodes.
func (l *requestLogs) log(n int, nodes ...int) {
	for range n {
		for _, i := range nodes {
			l.number++
			e := requestlog.Entry{
				API: accounts.APIPasteWizard, Endpoint: fmt.Sprintf("e%05d", l.number), Status: 200 + l.number%3,
				Caller: accounts.Caller{Token: int64(l.number%2 + 1)}, Addr: netip.MustParseAddr(fmt.Sprint("203.0.113.", l.number%5)),
			}
			l.c.Node(i).Service().Requests.Add(e)
			l.by[i] = append(l.by[i], e.Endpoint)
			if l.number%7 == 0 {
				time.Sleep(time.Millisecond) // some entries share a millisecond, some do not
			}
		}
	}
}

// browse reads all pages of a query, each page through the next node.
func (l *requestLogs) browse(t *testing.T, q requestlog.Query, through ...int) (logs []requestlog.Found, missing []string) {
	t.Helper()
	for page := 0; ; page++ {
		p, err := l.c.Node(through[page%len(through)]).Service().Requests.Browse(t.Context(), accounts.Caller{Operator: true}, q)
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Logs) > q.Limit {
			t.Fatalf("%d entries on a page of %d", len(p.Logs), q.Limit)
		}
		logs, missing = append(logs, p.Logs...), append(missing, p.Missing...)
		if q.Cursor = p.Next; p.Next == "" {
			slices.Sort(missing)
			return logs, slices.Compact(missing)
		}
	}
}

// check fails the test unless the entries are exactly those that the nodes have
// logged, the newest first.
func (l *requestLogs) check(t *testing.T, logs []requestlog.Found, nodes ...int) {
	t.Helper()
	if !slices.IsSortedFunc(logs, func(a, b requestlog.Found) int { return strings.Compare(b.ID, a.ID) }) {
		t.Error("not newest first")
	}
	got := map[string][]string{}
	for _, e := range slices.Backward(logs) {
		got[e.Node] = append(got[e.Node], e.Endpoint)
	}
	total := 0
	for _, i := range nodes {
		want := l.by[i]
		total += len(want)
		if name := l.c.Config(i).Name; !slices.Equal(got[name], want) {
			t.Errorf("node %d has logged %d requests, %d are found, or not in their order", i, len(want), len(got[name]))
		}
	}
	if len(logs) != total {
		t.Errorf("%d entries of %d", len(logs), total)
	}
}

// TestSimRequestLogs reads the request logs of all nodes through any node. Each
// entry must appear once and in order, also after restarts, kills and power
// losses. If a node can't be reached, the answer must name it.
func TestSimRequestLogs(t *testing.T) {
	testenv.Long(t)
	r := testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		l := &requestLogs{c: c, by: map[int][]string{}}
		l.log(300, 0, 1, 2)
		time.Sleep(logStored)
		for i := range 3 {
			logs, missing := l.browse(t, requestlog.Query{Limit: 500}, i)
			l.check(t, logs, 0, 1, 2)
			if len(missing) > 0 {
				t.Errorf("missing %v", missing)
			}
		}
		logs, _ := l.browse(t, requestlog.Query{Limit: 7}, 0, 1, 2)
		l.check(t, logs, 0, 1, 2)

		// While a node is down, the others answer and name it as missing.
		l.log(10, 0, 2) // now node 2 has more entries than node 1
		time.Sleep(logStored)
		c.Kill(1)
		logs, missing := l.browse(t, requestlog.Query{Limit: 50}, 0, 2)
		l.check(t, logs, 0, 2)
		if !slices.Equal(missing, []string{c.Config(1).Name}) {
			t.Errorf("node 1 is down, and missing is %v", missing)
		}
		c.Restart(1)
		c.WaitReady()

		// All entries remain after a stop (which writes pending entries), a kill
		// and a power loss.
		l.log(5, 0)
		c.Stop(0)
		c.Restart(0)
		c.WaitReady()
		l.log(5, 0, 1, 2)
		time.Sleep(logStored)
		c.Kill(0)
		c.Restart(0)
		c.PowerLoss(2)
		c.Restart(2)
		c.WaitReady()
		for i := range 3 {
			logs, missing := l.browse(t, requestlog.Query{Limit: 100}, i)
			l.check(t, logs, 0, 1, 2)
			if len(missing) > 0 {
				t.Errorf("all are up, and missing is %v", missing)
			}
		}
		c.Isolate(1)
		if _, missing := l.browse(t, requestlog.Query{Limit: 500}, 0); !slices.Equal(missing, []string{c.Config(1).Name}) {
			t.Errorf("node 1 can't be reached, and missing is %v", missing)
		}
		c.Heal()
	})
	t.Logf("%v virtual, %d requests", r.Virtual.Round(time.Second), r.Requests)
}

// TestSimRequestLogFilters tests each filter, and that only callers with permission
// can read the logs.
func TestSimRequestLogFilters(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 2, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		ctx, s := t.Context(), c.Node(0).Service()
		op := accounts.Caller{Operator: true}
		account, _, err := s.Accounts.CreateAccount(ctx, op, accounts.NewAccount{Email: "a@example.com", Name: "Ada"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		const requestsApart = 100 * time.Millisecond // more than the difference between the nodes' clocks
		half := requestsApart.Milliseconds() / 2
		began, tenth := time.Now().UnixMilli(), 10*requestsApart.Milliseconds()-half
		for i := range 20 {
			e := requestlog.Entry{
				API: accounts.APIPasteWizard, Endpoint: []string{"paste.php", "raw.php"}[i%2], Status: []int{200, 404}[i/2%2],
				Caller: accounts.Caller{Token: int64(i%5 + 1)}, Addr: netip.MustParseAddr([]string{"203.0.113.9", "2001:db8::1"}[i/10]),
			}
			if i%4 == 0 {
				e.Caller.Account = account.ID
			}
			c.Node(i % 3).Service().Requests.Add(e)
			time.Sleep(requestsApart)
		}
		time.Sleep(logStored)
		for i, q := range []struct {
			query requestlog.Query
			want  int
		}{
			{requestlog.Query{}, 20},
			{requestlog.Query{API: accounts.APIPasteWizard}, 20},
			{requestlog.Query{API: accounts.APIPaste69}, 0},
			{requestlog.Query{Endpoint: "raw.php"}, 10},
			{requestlog.Query{Status: 404, Endpoint: "paste.php"}, 5},
			{requestlog.Query{Token: 3}, 4},
			{requestlog.Query{User: account.Number}, 5},
			{requestlog.Query{User: account.Number + 100}, 0},
			{requestlog.Query{Addr: netip.MustParseAddr("::ffff:203.0.113.9")}, 10},
			{requestlog.Query{Addr: netip.MustParseAddr("2001:db8:0::1")}, 10},
			{requestlog.Query{From: began - half, To: began + tenth}, 10},
			{requestlog.Query{From: began + tenth}, 10},
			{requestlog.Query{To: -1}, 0},
		} {
			q.query.Limit = 3
			logs, err := collect(t, c.Node(i%3).Service(), op, q.query)
			if err != nil || len(logs) != q.want {
				t.Errorf("%+v finds %d, want %d: %v", q.query, len(logs), q.want, err)
			}
			for _, e := range logs {
				if (e.Account == account.ID) != (e.User == account.Number) || e.Account == account.ID && e.UserName != "Ada" {
					t.Errorf("%+v", e)
				}
			}
		}
		for _, cursor := range []string{"x", strings.Repeat("0", 25), strings.Repeat("I", 26), strings.Repeat("z", 26)} {
			if _, err := s.Requests.Browse(ctx, op, requestlog.Query{Cursor: cursor}); storage.KindOf(err) != storage.KindInvalid {
				t.Errorf("cursor %q: %v", cursor, err)
			}
		}
		if _, err := s.Requests.Browse(ctx, accounts.Caller{Account: account.ID}, requestlog.Query{Limit: 1}); storage.KindOf(err) != storage.KindForbidden {
			t.Errorf("somebody else: %v", err)
		}
	})
}

func collect(t *testing.T, s *node.Service, c accounts.Caller, q requestlog.Query) (logs []requestlog.Found, err error) {
	t.Helper()
	for {
		p, err := s.Requests.Browse(t.Context(), c, q)
		if err != nil || p.Next == "" {
			return append(logs, p.Logs...), err
		}
		logs, q.Cursor = append(logs, p.Logs...), p.Next
	}
}

// TestHealthNamesRequestLog creates a request log that was set aside on one node. Every node's
// health must report it until the operator removes it (invariant I18).
func TestHealthNamesRequestLog(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 2, testcluster.Options{})
	aside := filepath.Join(c.DataDir(1), "logs.bad-1")
	if err := os.Mkdir(aside, 0o700); err != nil {
		t.Fatal(err)
	}
	for i := range 2 {
		h := untilHealth(t, c, i, "a log that was moved aside", func(codes []string, _ health.Health) bool { return slices.Contains(codes, "api_log_failing") })
		if !h.Ready || h.Status != "degraded" {
			t.Errorf("node %d: %+v", i, h)
		}
	}
	if err := os.Remove(aside); err != nil {
		t.Fatal(err)
	}
	for i := range 2 {
		untilHealth(t, c, i, "its end", func(codes []string, _ health.Health) bool { return !slices.Contains(codes, "api_log_failing") })
	}
}
