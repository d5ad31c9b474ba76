package node

import "ringbin/node/health"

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
