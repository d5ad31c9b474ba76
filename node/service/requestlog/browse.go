package requestlog

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/oklog/ulid/v2"

	"ringbin/cluster/peer"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/apilog"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits and times of queries.
const (
	// PageMax is the largest number of entries on a page.
	PageMax = apilog.LimitMax

	logsAskedMax = 32              // nodes that are asked at the same time
	nodeTimeout  = 2 * time.Second // timeout for each node's answer
	// browseWithin limits the time for filling a page. Nodes read only a bounded number of
	// entries per answer, so one page may need several answers.
	browseWithin = time.Second
)

// Query selects entries of the logs of API requests. Fields with the zero value match
// all entries.
type Query struct {
	API      string
	From, To int64 // Unix milliseconds; To is exclusive; 0: no bound
	Token    int64
	User     int64 // account number
	Endpoint string
	Status   int
	Addr     netip.Addr
	Limit    int    // 1 to PageMax
	Cursor   string // Page.Next of the previous page, from any node
}

// Page is a page of entries from the logs of all nodes, newest first. It may be
// short or even empty although more pages follow.
type Page struct {
	Logs []Found
	Next string // cursor; "" on the last page
	// Missing are the names of nodes that did not answer. Their entries are not on
	// the page.
	Missing []string
}

// Found is one logged request.
type Found struct {
	ID       string // ULID, in the order of the entries
	Time     int64  // Unix milliseconds
	Token    int64  // 0: the key has no number
	Account  string
	User     int64 // number of the account; 0: it has none, or does not exist any more
	UserName string
	Endpoint string
	Status   int
	Addr     string
	Node     string // name of the node that served it
}

// Browse searches the logs of all nodes. It returns KindForbidden (scope_missing) unless the caller
// is the operator or an administrator. For an invalid cursor it returns KindInvalid with the field
// "cursor".
func (s *Service) Browse(ctx context.Context, c accounts.Caller, q Query) (Page, error) {
	const op = "requestlog.Browse"
	page := Page{Logs: []Found{}, Missing: []string{}}
	if !c.Operator && !c.Can(meta.TokenAdmin) {
		return page, accounts.TokenScopeError(op, meta.TokenAdmin)
	}
	query, found, err := s.toNodeQuery(op, q)
	if err != nil || !found {
		return page, err
	}
	nodes, began := s.state.Applied.Nodes(), time.Now()
	const entryMemory = 512 // bytes in the reply of each node, and in the response
	if _, err := fairshare.Reserve(ctx, op, int64((len(nodes)+1)*query.Limit*entryMemory)); err != nil {
		return page, err
	}
	for {
		var merged []apilog.Merged
		var next ulid.ULID
		limit := query.Limit - len(page.Logs)
		merged, nodes, next = s.queryNodeLogs(ctx, nodes, query, limit, &page)
		if ctx.Err() != nil {
			return page, storage.E(op, storage.KindUnavailable, context.Cause(ctx))
		}
		for _, m := range merged {
			page.Logs = append(page.Logs, s.toFoundEntry(m.Entry, nodes[m.From]))
		}
		if next.IsZero() {
			return page, nil
		}
		if len(page.Logs) == query.Limit || time.Since(began) >= browseWithin {
			page.Next = next.String()
			return page, nil
		}
		query.Before = next
	}
}

// toNodeQuery translates a query into the form that nodes answer. It returns false if
// no entry can match.
func (s *Service) toNodeQuery(op string, q Query) (apilog.Query, bool, error) {
	query := apilog.Query{
		// Entries past their retention are deleted only once an hour. Until then this bound
		// hides them.
		API: q.API, From: max(q.From, s.retentionCutoff(s.state.Applied.Now())), To: q.To, Token: q.Token, Endpoint: q.Endpoint, Status: q.Status,
		Addr: formatAddr(q.Addr), Limit: min(max(q.Limit, 1), PageMax),
	}
	if q.Cursor != "" {
		var err error
		if query.Before, err = ulid.ParseStrict(q.Cursor); err != nil || !s.isPlausibleCursor(query.Before) {
			return query, false, storage.Invalid(op, errcode.InvalidParameter, "cursor", "a value from an earlier response")
		}
	}
	if q.User == 0 {
		return query, true, nil
	}
	account, found, err := s.state.Applied.AccountByNumber(q.User)
	query.Account = account.ID
	return query, found, err
}

// cursorGrace is how long a cursor stays valid after its log entry has expired. So a client can
// keep paging while the oldest entries are deleted.
const cursorGrace = 24 * time.Hour

// isPlausibleCursor reports whether id is plausible as a paging cursor, judging by its timestamp. The timestamp may be
// at most cursorGrace older than the log's retention cutoff. It may be in the future only by the clock skew between two
// nodes.
func (s *Service) isPlausibleCursor(id ulid.ULID) bool {
	at := int64(id.Time())
	return at >= s.retentionCutoff(s.state.Applied.Now())-cursorGrace.Milliseconds() && at <= s.state.ClusterTime()+2*clock.SkewMax.Milliseconds()
}

// queryNodeLogs queries nodes and merges their answers. It returns the nodes that
// answered, and adds the others to page.Missing.
func (s *Service) queryNodeLogs(ctx context.Context, nodes []meta.Node, q apilog.Query, limit int, page *Page) ([]apilog.Merged, []meta.Node, ulid.ULID) {
	q.Limit = limit
	var answered []meta.Node
	var results []apilog.QueryResult
	for i, a := range peer.FanOut(ctx, nodeIDs(nodes), logsAskedMax, func(ctx context.Context, id storage.NodeID) (apilog.QueryResult, error) {
		ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		return s.queryNodeLog(ctx, id, q)
	}) {
		if a.Err != nil {
			s.logger.Debug("a node's request log is unavailable", "node", string(a.ID), "err", a.Err)
			page.Missing = append(page.Missing, nodes[i].Name)
			continue
		}
		answered, results = append(answered, nodes[i]), append(results, a.Value)
	}
	slices.Sort(page.Missing)
	merged, next := apilog.MergeResults(results, limit)
	return merged, answered, next
}

func nodeIDs(nodes []meta.Node) []storage.NodeID {
	ids := make([]storage.NodeID, len(nodes))
	for i := range nodes {
		ids[i] = nodes[i].ID
	}
	return ids
}

// queryNodeLog queries the log of one node, which may be this one.
func (s *Service) queryNodeLog(ctx context.Context, id storage.NodeID, q apilog.Query) (apilog.QueryResult, error) {
	const op = "requestlog.queryNodeLog"
	if id == s.self() {
		return s.query(ctx, q)
	}
	var found apilog.QueryResult
	query, err := cbor.Marshal(q)
	if err != nil {
		return found, storage.E(op, storage.KindInternal, err)
	}
	result, err := s.peers.RequestLogs(ctx, id, query)
	if err != nil {
		return found, err
	}
	if err := cbor.Unmarshal(result, &found); err != nil {
		return found, storage.E(op, storage.KindInternal, err)
	}
	return found, nil
}

// Reply returns the reply to a query from another node.
func (s *Service) Reply(ctx context.Context, query []byte) ([]byte, error) {
	const op = "requestlog.Reply"
	var q apilog.Query
	if err := cbor.Unmarshal(query, &q); err != nil {
		return nil, storage.E(op, storage.KindInvalid, err)
	}
	found, err := s.query(ctx, q)
	if err != nil {
		return nil, err
	}
	result, err := cbor.Marshal(found)
	return result, storage.Wrap(op, storage.KindInternal, err)
}

func (s *Service) toFoundEntry(e apilog.Entry, of meta.Node) Found {
	number, name, _ := s.accounts.PublicProfile(e.Account)
	return Found{
		ID: e.ID.String(), Time: e.Time(), Token: e.Token, Account: e.Account, User: number, UserName: name,
		Endpoint: e.Endpoint, Status: e.Status, Addr: e.Addr, Node: of.Name,
	}
}

// RunRetention deletes expired log entries until ctx ends. PasteWizard and JSONBin each have a
// setting LogRetentionDays that defines how long entries are kept.
func (s *Service) RunRetention(ctx context.Context) {
	s.runRetention(ctx, func() (millis, usageDay int64) {
		settled := s.state.Applied.Times().Settled
		return s.retentionCutoff(settled), s.oldestUsageDay(settled)
	})
}
