package operations

import (
	"slices"
	"sync"
	"sync/atomic"

	"ringbin/node/feed"
	"ringbin/storage/meta"
)

// lastService is the state of a node that serves only backups, at the end of a clean stop.
type lastService struct {
	isServing atomic.Bool

	mu      sync.Mutex
	reports map[string]feed.Progress // of recorded followers, by name, if no quorum could commit them
}

// BeginLastService tells the service that the node has closed its ports to clients. From then on, backups may read and
// report without a quorum.
func (s *Service) BeginLastService() { s.last.isServing.Store(true) }

// isStoppingAlone reports whether backups may read this node's applied state without a quorum.
func (s *Service) isStoppingAlone() bool {
	raft, ok := s.view.Raft()
	if !ok || !s.last.isServing.Load() {
		return false
	}
	_, _, hasLeader := raft.Leader()
	return !hasLeader
}

// rememberReport keeps a report that no quorum can commit.
func (s *Service) rememberReport(p feed.Progress) {
	isRecorded := slices.ContainsFunc(s.view.Followers(), func(f meta.Follower) bool { return f.Last.Name == p.Name })
	if !isRecorded {
		return
	}

	s.last.mu.Lock()
	defer s.last.mu.Unlock()
	if s.last.reports == nil {
		s.last.reports = map[string]feed.Progress{}
	}
	if p.Problem == "" {
		p.Problem = s.last.reports[p.Name].Problem
	}
	s.last.reports[p.Name] = p
}

// UncommittedReport returns a follower's newest report since [Service.BeginLastService] that no quorum could commit.
func (s *Service) UncommittedReport(name string) (p feed.Progress, found bool) {
	s.last.mu.Lock()
	defer s.last.mu.Unlock()
	p, found = s.last.reports[name]
	return p, found
}
