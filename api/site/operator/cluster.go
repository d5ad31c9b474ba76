package operator

import (
	"slices"

	"ringbin/api/site/forms"
	"ringbin/node/health"
	"ringbin/node/service/operations"
	"ringbin/node/service/state"
	"ringbin/storage"
)

type clusterPage struct {
	operations.ClusterStatus

	Verdict notice   // the most severe problem, or that there is none
	Waiting []notice // what the operator has to do, besides the Verdict
	Others  []notice // further health problems, which resolve by themselves
	Events  []event  // of the last 24 hours
	Up      int
	Need    int   // voters that must answer for anything to be written
	Away    int64 // copies on nodes that do not answer
	Missing int64 // copies
	Lost    int64
	Corrupt int64

	Ring        ringView
	Certificate certificate
	Drives      []driveRow
}

// certificate describes the public TLS certificate that expires first among the nodes.
type certificate struct {
	Expires int64  // Unix milliseconds; 0: no node has a certificate
	Node    string // name of the node that has it
}

// These methods return int64, because the template functions take that type.
func (c clusterPage) OtherCount() int64 { return int64(len(c.Others)) }
func (c clusterPage) Need64() int64     { return int64(c.Need) }
func (c clusterPage) Left64() int64     { return int64(c.Rebalance.Left) }
func (c clusterPage) Paused64() int64   { return int64(c.Rebalance.Paused) }
func (c clusterPage) Applied64() int64  { return int64(c.Applied) }

// newClusterPage builds the cluster page from the members' status reports and this node's findings.
func newClusterPage(s operations.ClusterStatus, now int64) clusterPage {
	page := clusterPage{ClusterStatus: s, Ring: newRingView(s), Drives: driveRows(s.Nodes)}
	page.Nodes = unreachableFirst(s.Nodes)
	voters := 0
	for _, m := range s.Nodes {
		if m.Voter {
			voters++
		}
		if !m.Alive {
			continue
		}
		page.Up++
		if at := m.CertificateExpires; at != nil && (page.Certificate.Expires == 0 || at.UnixMilli() < page.Certificate.Expires) {
			page.Certificate = certificate{at.UnixMilli(), m.Name}
		}
		page.Missing, page.Lost, page.Corrupt = page.Missing+m.Missing, page.Lost+m.Lost, page.Corrupt+m.Corrupt
	}
	page.Need, page.Away = voters/2+1, estimateOfflineReplicas(s)
	page.Verdict, page.Waiting, page.Others = arrangeNotices(s.Findings, now)
	return page
}

// unreachableFirst orders the members so that a phone shows those that are down without scrolling.
func unreachableFirst(members []operations.MemberStatus) []operations.MemberStatus {
	var down, up []operations.MemberStatus
	for _, m := range members {
		if m.Alive {
			up = append(up, m)
		} else {
			down = append(down, m)
		}
	}
	return append(down, up...)
}

// Down returns what health reports about a member that is down.
func (c clusterPage) Down(id string) health.DownMember {
	for _, f := range c.Findings {
		for _, m := range f.Members {
			if m.ID == id {
				return m
			}
		}
	}
	return health.DownMember{}
}

// estimateOfflineReplicas estimates how many replicas are on nodes that are down, from their share of the ring. It
// uses the cluster's count of content, because the nodes' own counts include leftover copies.
func estimateOfflineReplicas(s operations.ClusterStatus) int64 {
	if s.Stored == nil {
		return 0
	}

	var partitions int64
	for _, m := range s.Nodes {
		if !m.Alive {
			partitions += int64(m.Partitions)
		}
	}
	return (partitions*s.Stored.Contents + storage.Partitions - 1) / storage.Partitions
}

func (p *Pages) showCluster(v *forms.Visit) error {
	s, err := p.s.Operations.MeasureClusterStatus(v.R.Context(), v.Caller)
	if err != nil {
		return err
	}
	page := newClusterPage(s, v.Now)
	recent, err := p.s.Operations.Events(v.R.Context(), v.Caller, eventsShown, "")
	if err != nil {
		return err
	}
	today := slices.DeleteFunc(recent.Items, func(e operations.Event) bool { return e.Date <= v.Now-state.DayMillis })
	if page.Events, err = p.describeEvents(v, today); err != nil {
		return err
	}
	return v.Show("cluster", "Cluster", page)
}

// eventsShown is how many recent events the cluster page shows at most.
const eventsShown = 10

func (p *Pages) pauseRebalance(v *forms.Visit) error {
	before, err := p.s.Operations.ClusterStatus(v.R.Context(), v.Caller)
	if err != nil {
		return err
	}
	if err := p.s.Operations.HoldRebalancing(v.R.Context(), v.Caller, true); err != nil { // also if it is paused: this node may lag
		return err
	}

	if before.Rebalance.Held {
		return v.Unchanged("Rebalancing was already paused")
	}
	return v.Done("Paused rebalancing. Replicas that have already moved stay on their new nodes")
}

func (p *Pages) resumeRebalance(v *forms.Visit) error {
	before, err := p.s.Operations.ClusterStatus(v.R.Context(), v.Caller)
	if err != nil {
		return err
	}
	if err := p.s.Operations.HoldRebalancing(v.R.Context(), v.Caller, false); err != nil {
		return err
	}

	if !before.Rebalance.Held {
		return v.Unchanged("Rebalancing was not paused")
	}
	return v.Done("Resumed rebalancing")
}
