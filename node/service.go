package node

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/openid"
	"ringbin/node/service/abuse"
	"ringbin/node/service/accounts"
	"ringbin/node/service/bins"
	"ringbin/node/service/content"
	"ringbin/node/service/counters"
	"ringbin/node/service/limits"
	"ringbin/node/service/notes"
	"ringbin/node/service/objects"
	"ringbin/node/service/operations"
	"ringbin/node/service/pastes"
	"ringbin/node/service/requestlog"
	"ringbin/node/service/spool"
	"ringbin/node/service/state"
	"ringbin/node/service/transfer"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/apilog"
	"ringbin/storage/meta"
)

// Service has the operations that the HTTP APIs use. Its exported fields are the services for
// accounts, pastes, the operator and so on. Its own methods are for the HTTP server.
//
// Its methods and fields may change in any release. Other programs should use the HTTP APIs.
type Service struct {
	n      *Node
	state  *state.State
	logger *slog.Logger

	Accounts *accounts.Service
	Limits   *limits.Service
	Counts   *counters.Counts
	Content  *content.Service
	Pastes   *pastes.Service
	Bins     *bins.Service
	Notes    *notes.Service
	Objects  *objects.Service
	Requests *requestlog.Service
	Abuse    *abuse.Service
	Transfer *transfer.Service
	Undo     *undo.Service

	Operations *operations.Service
}

func newService(n *Node, geoIP *counters.Countries, bodies *spool.Spool) *Service {
	st := n.state
	s := &Service{n: n, state: st, logger: n.logger, Limits: limits.New(st, n.view.SelfID, n.peers), Counts: counters.New(st, geoIP, n.logger)}
	s.Accounts = accounts.New(accounts.Options{
		State: st, Counts: s.Counts, Trust: n.trust, Sealers: n.keys.Sealer, Allowances: s.Limits,
		SMTP: n.cfg.SMTP, Dial: n.cfg.Network.DialContext, MaxStale: n.cfg.MaxStale, PasteBaseURL: cmp.Or(n.cfg.PasteBaseURL, n.addresses.OwnURL()), Logger: n.logger,
		Provider: openid.New(n.cfg.OIDC, n.cfg.Network.DialContext, n.cfg.Clock), SiteURL: s.linkSiteURL, PlainHTTP: n.cfg.PlainHTTP,
		MinIORoot: n.cfg.Init.minioRoot(),
	})
	resources := content.Resources{Spool: bodies, UploadSlots: n.memory.uploadSlots, RecordBytes: n.memory.records, AskFreeSpace: n.askFreeSpace}
	if n.cfg.past != nil {
		resources.OpenBlob = n.cfg.past.OpenBlob
	}
	s.Content = content.New(st, s.Accounts, s.Limits, n.replicas, n.requestReceipt, resources)
	s.Pastes = pastes.New(st, s.Accounts, s.Content, s.Counts, n.store)
	s.Bins = bins.New(st, s.Content, bins.Cluster{OtherLeader: n.otherLeader, Ask: n.peers.BinTurn})
	s.Notes = notes.New(st, s.Accounts, s.Content, s.Counts, n.keys.Sealer, n.trust)
	s.Transfer = transfer.New(st, s.Accounts, s.Content, s.Notes)
	s.Objects = objects.New(st, s.Accounts, s.Content, n.keys.Sealer, n.cfg.S3Domain)
	s.Undo = undo.New(st, s.Content, s.Objects)
	s.Requests = requestlog.New(requestlog.Options{
		State: st, Accounts: s.Accounts, Self: n.view.SelfID, Peers: n.peers, Logger: n.logger,
		FS: n.diskFS, Dir: n.dir.Path(datadir.Logs), CheckFreeSpace: n.store.CheckFreeSpace, RetireEvery: n.cfg.MaintenanceEvery,
		Log: apilog.Options{Logger: n.logger, OnDiskSlow: n.slow.Add},
	})
	s.Abuse = abuse.New(abuse.Options{State: st, Content: s.Content, Limits: s.Limits, ReporterKey: n.keys.ReporterHashKey})
	return s
}

// Settings returns the cluster's settings that this node has applied.
func (s *Service) Settings() meta.Settings { return s.state.Settings() }

// Config returns the node's own configuration, without secrets.
func (s *Service) Config() Config {
	c := s.n.cfg
	c.Secret, c.SMTP.Password, c.Init.Secret = nil, "", ""
	return c
}

// Endpoints returns the URL of this node's public port, and the address of its S3 port or "".
func (s *Service) Endpoints() (publicURL, s3Address string) {
	return s.n.addresses.OwnURL(), s.n.Addresses().S3
}

// S3PortURL returns the URL of this node's S3 port for a client that reaches the public port at `site`. It returns ""
// if there is no such port, or if the node is behind a proxy, which may not forward it.
func (s *Service) S3PortURL(site string) string {
	u, err := url.Parse(site)
	_, port, _ := net.SplitHostPort(s.n.Addresses().S3) // "" without an S3 port
	if err != nil || port == "" || s.n.cfg.BehindTLS {
		return ""
	}
	return u.Scheme + "://" + net.JoinHostPort(u.Hostname(), port)
}

// NodeID returns the id of this node.
func (s *Service) NodeID() storage.NodeID { return s.n.view.SelfID() }

// MemberName returns the name of a member, or its id if it has none.
func (s *Service) MemberName(id storage.NodeID) string {
	member, _ := s.n.fsm.Node(id)
	return cmp.Or(member.Name, string(id))
}

// Logger returns the logger for the code that serves this node.
func (s *Service) Logger() *slog.Logger { return s.logger }

// Closing returns a context that ends when the node begins to close, before it
// waits for requests under way.
func (s *Service) Closing() context.Context { return s.n.closing }

// Recovered must be called by a server of this node that has recovered a handler's
// panic. It stops the node if the panic came from a database.
func (s *Service) Recovered(value any, stack []byte) { s.n.handlePanic(value, stack) }

// Metrics returns the registry of the node's metrics, to which package api adds its
// own.
func (s *Service) Metrics() *prometheus.Registry { return s.n.registry }

// Now returns the wall-clock time in Unix milliseconds. Use it to decide whether something has expired.
func (s *Service) Now() int64 { return s.state.Now() }

// ReportForwarder must be called when a request has X-Forwarded-For but does not come from a trusted proxy.
// If the sender could be the operator's reverse proxy, the health report lists it. That is the case if its
// address is private or loopback, or if this node is configured to run behind a proxy. Any other sender is
// ignored, as a client that tries to fake its address.
func (s *Service) ReportForwarder(addr netip.Addr) {
	if s.mayBeProxy(addr) {
		s.n.monitor.ReportForwarder(addr)
	}
}

// ReportWrongLinks adds a warning to the health report: the links in this node's responses would not work for
// a client, for the reason `why`. It does so only if the request's sender could be the operator's reverse proxy.
func (s *Service) ReportWrongLinks(sender netip.Addr, why string) {
	if s.mayBeProxy(sender) {
		s.n.monitor.ReportWrongLinks(why)
	}
}

func (s *Service) mayBeProxy(addr netip.Addr) bool {
	return s.n.cfg.BehindTLS || addr.IsLoopback() || addr.IsPrivate()
}

// Proxies returns the peers whose forwarding headers the node believes ([Config].TrustedProxies), and whether they are
// only the default of BehindTLS.
func (s *Service) Proxies() (trusted []netip.Prefix, assumed bool) {
	return s.n.cfg.TrustedProxies, s.n.cfg.proxiesAssumed
}

// ClusterHosts returns the names and addresses of all nodes' hosts, sorted. Requests
// that a node makes on behalf of a user must not go to these hosts.
func (s *Service) ClusterHosts() []string {
	known := s.n.fsm.Nodes()
	known = append(known, s.n.membership.OwnMemberRecord())
	seen := map[string]bool{}
	for _, m := range known {
		for _, addr := range []string{m.RPC, m.Gossip, m.HTTP} {
			if host, _, err := net.SplitHostPort(addr); err == nil && host != "" {
				seen[host] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// Health returns the node's health report. The problems that make the node unready are evaluated during the
// call. Other problems, such as a voter that is down, come from the last periodic check, a few seconds ago.
func (s *Service) Health() health.Health {
	out := s.n.monitor.CurrentHealth()
	out.Lost = s.n.lostBlobs()
	return out
}

// Ready reports whether the node should get requests now: it has all committed
// entries and can commit new ones. See also [Service.CanWrite].
func (s *Service) Ready() bool { return s.n.monitor.IsReady() }

// IsInWrongCluster reports whether the node is not ready because its --join addresses belong to another cluster.
func (s *Service) IsInWrongCluster() bool { return s.n.addresses.IsInWrongCluster() }

// CanWrite reports whether the node is ready and can store any upload. Ready does not require the latter, because a
// load balancer would then drop all nodes of a cluster that still serves reads and deletes.
func (s *Service) CanWrite() bool {
	return s.n.monitor.CanWrite()
}

// CanRead reports whether the node has current metadata and reaches an owner of every partition, and enough owners
// of shards for any coded content.
func (s *Service) CanRead() bool {
	return s.n.monitor.CanRead()
}

// SetSiteSegments tells a node the first path segments of its own routes, for its health report.
func (s *Service) SetSiteSegments(names []string) { s.n.monitor.SetSiteSegments(names) }
