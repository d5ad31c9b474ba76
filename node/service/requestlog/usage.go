package requestlog

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"ringbin/cluster/peer"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/apilog"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of logging requests on bins.
const (
	agentBytesMax = 256 // bytes of a User-Agent that are logged
	// usageDayMax is how many requests a node logs for one account and day. Anybody may read a public
	// bin, and must not be able to fill the disk with entries.
	usageDayMax = 1_000_000
)

// Use is one answered request on a bin. It contains no secrets, and no content of the bin.
type Use struct {
	Owner  string // account that owns the bin
	Caller accounts.Caller
	Bin    string
	Method string
	Route  string // pattern of the path
	Status int
	Addr   netip.Addr // of the peer, or the one that a trusted proxy forwarded
	Agent  string     // the header User-Agent
}

// AddUse adds a request on a bin to the usage log of the bin's owner. It never blocks. The caller's
// API key is recorded only if it belongs to the owner.
func (s *Service) AddUse(u Use) {
	e := apilog.Entry{
		API: accounts.APIJSONBin, Account: u.Owner, Endpoint: u.Route, Status: u.Status, Addr: formatAddr(u.Addr),
		Use: &apilog.Use{Bin: u.Bin, Method: u.Method, Agent: strings.ToValidUTF8(u.Agent[:min(len(u.Agent), agentBytesMax)], "")},
	}
	switch {
	case u.Caller.Account != u.Owner:
	case u.Caller.Master:
		e.Use.Master = true
	default:
		e.Key = u.Caller.Key
	}
	if !s.usage.allowEntry(u.Owner, apilog.EpochDay(s.state.Now())) {
		s.dropped.Add(1)
		return
	}
	s.add(e)
}

// usageCounts counts, for each account, how many requests to its JSON bins this node has logged today. The counts
// start at zero when the node starts.
type usageCounts struct {
	mu     sync.Mutex // protects the fields below
	day    int64
	logged map[string]int
}

// allowEntry reports whether one more request on the bins of an account may be logged.
func (c *usageCounts) allowEntry(owner string, day int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logged == nil || day != c.day {
		c.day, c.logged = day, map[string]int{}
	}
	c.logged[owner]++
	return c.logged[owner] <= usageDayMax
}

// oldestUsageDay returns the oldest day for which logged JSONBin requests are still kept, given the current date.
func (s *Service) oldestUsageDay(date int64) int64 {
	return apilog.EpochDay(date) - s.state.Settings().JSONBin.LogRetentionDays
}

// UsageDays returns the days on which requests on the caller's bins were logged, newest first.
// Days are counted as in [apilog.EpochDay]. Nodes that do not answer within 2 s are left out.
func (s *Service) UsageDays(ctx context.Context, c accounts.Caller) ([]int64, error) {
	const op = "requestlog.UsageDays"
	if err := accounts.RequireMasterKey(op, c); err != nil {
		return nil, err
	}
	nodes := s.state.Applied.Nodes()
	var days []int64
	for _, a := range s.queryUsage(ctx, nodes, apilog.UsageQuery{Account: c.Account, From: s.oldestUsageDay(s.state.Applied.Now())}) {
		days = append(days, a.Value.Days...)
	}
	if ctx.Err() != nil {
		return nil, storage.E(op, storage.KindUnavailable, context.Cause(ctx))
	}
	slices.Sort(days)
	days = slices.Compact(days)
	slices.Reverse(days)
	return days, nil
}

// queryUsage sends a query to several nodes. The answers are in the order of the nodes.
func (s *Service) queryUsage(ctx context.Context, nodes []meta.Node, q apilog.UsageQuery) []peer.NodeResult[apilog.UsageResult] {
	return peer.FanOut(ctx, nodeIDs(nodes), logsAskedMax, func(ctx context.Context, id storage.NodeID) (apilog.UsageResult, error) {
		ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		found, err := s.queryNodeLog(ctx, id, apilog.Query{API: accounts.APIJSONBin, Limit: 1, Usage: &q})
		if err != nil {
			s.logger.Debug("a node's request log for bins is unavailable", "node", string(id), "err", err)
		}
		if err != nil || found.Usage == nil {
			return apilog.UsageResult{}, err
		}
		return *found.Usage, nil
	})
}

// FoundUse is one logged request on a bin.
type FoundUse struct {
	Time      int64 // Unix milliseconds
	Bin       string
	Method    string
	Route     string
	Status    int
	Addr      string
	Agent     string
	Master    bool
	AccessKey string // id of the access key that was used; "": none
}

// Usage iterates over one day's requests to an account's bins, oldest first. It merges the logs of
// all nodes, and keeps at most one page per node in memory.
type Usage struct {
	s       *Service
	query   apilog.UsageQuery
	nodes   []*usageOfNode
	missing []string
}

// usageOfNode buffers the entries from one node that the caller has not read yet.
type usageOfNode struct {
	node    meta.Node
	entries []apilog.Entry
	more    bool
}

// Usage returns the requests on the caller's bins on a day, which is counted as in [apilog.EpochDay].
// It returns KindNotFound (usage_not_found) if there are none and all nodes have answered.
func (s *Service) Usage(ctx context.Context, c accounts.Caller, day int64) (*Usage, error) {
	const op = "requestlog.Usage"
	if err := accounts.RequireMasterKey(op, c); err != nil {
		return nil, err
	}
	none := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.UsageNotFound}
	if day < max(s.oldestUsageDay(s.state.Applied.Now()), 1) || day > apilog.EpochDay(s.state.ClusterTime()) {
		return nil, none
	}
	u := &Usage{s: s, query: apilog.UsageQuery{Account: c.Account, Day: day}}
	nodes, found := s.state.Applied.Nodes(), false
	for i, a := range s.queryUsage(ctx, nodes, u.query) {
		if a.Err != nil {
			u.missing = append(u.missing, nodes[i].Name)
			continue
		}
		found = found || len(a.Value.Entries) > 0
		u.nodes = append(u.nodes, &usageOfNode{node: nodes[i], entries: a.Value.Entries, more: a.Value.More})
	}
	switch {
	case ctx.Err() != nil:
		return nil, storage.E(op, storage.KindUnavailable, context.Cause(ctx))
	case !found && len(u.missing) == 0:
		return nil, none
	}
	return u, nil
}

// Next returns the next request. ok is false at the end.
func (u *Usage) Next(ctx context.Context) (f FoundUse, ok bool) {
	var next *usageOfNode
	for _, n := range u.nodes {
		if len(n.entries) > 0 && (next == nil || n.entries[0].ID.Compare(next.entries[0].ID) < 0) {
			next = n
		}
	}
	if next == nil {
		return FoundUse{}, false
	}
	e := next.entries[0]
	if next.entries = next.entries[1:]; len(next.entries) == 0 && next.more {
		u.fetchNextPage(ctx, next, e)
	}
	return FoundUse{
		Time: e.Time(), Bin: e.Use.Bin, Method: e.Use.Method, Route: e.Endpoint, Status: e.Status, Addr: e.Addr, Agent: e.Use.Agent,
		Master: e.Use.Master, AccessKey: e.Key,
	}, true
}

// fetchNextPage fetches a node's next page, which begins after the entry `last`. If the node does not
// answer, fetchNextPage adds it to u.missing and skips its remaining entries.
func (u *Usage) fetchNextPage(ctx context.Context, n *usageOfNode, last apilog.Entry) {
	q := u.query
	q.After = last.ID
	a := u.s.queryUsage(ctx, []meta.Node{n.node}, q)[0]
	if a.Err != nil {
		u.missing = append(u.missing, n.node.Name)
	}
	n.entries, n.more = a.Value.Entries, a.Value.More
}

// Missing returns the names of the nodes that did not answer within 2 s, so that their entries may
// be incomplete. The list is final once Next has returned the last request.
func (u *Usage) Missing() []string {
	slices.Sort(u.missing)
	return u.missing
}
