package operator

import (
	"net/http"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/state"
	"ringbin/storage"
)

type clusterPage struct {
	node.ClusterStatus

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
func (c clusterPage) Left64() int64     { return int64(c.Move.Left) }
func (c clusterPage) Applied64() int64  { return int64(c.Applied) }

// newClusterPage builds the cluster page from the members' status reports and this node's findings.
func newClusterPage(s node.ClusterStatus, now int64) clusterPage {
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
		if at := m.CertificateEnds; at != nil && (page.Certificate.Expires == 0 || at.UnixMilli() < page.Certificate.Expires) {
			page.Certificate = certificate{at.UnixMilli(), m.Name}
		}
		page.Missing, page.Lost, page.Corrupt = page.Missing+m.Missing, page.Lost+m.Lost, page.Corrupt+m.Corrupt
	}
	page.Need, page.Away = voters/2+1, estimateOfflineReplicas(s.Nodes)
	page.Verdict, page.Waiting, page.Others = arrangeNotices(s.Findings, now)
	return page
}

// unreachableFirst orders the members so that a phone shows those that are down without scrolling.
func unreachableFirst(members []node.MemberStatus) []node.MemberStatus {
	var down, up []node.MemberStatus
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

// estimateOfflineReplicas estimates how many blob replicas are on nodes that are down. It multiplies the number of
// partitions on those nodes by the average number of blobs per partition on the live nodes.
func estimateOfflineReplicas(nodes []node.MemberStatus) int64 {
	var copies, partitions, away int64
	for _, m := range nodes {
		if m.Alive {
			copies, partitions = copies+m.Blobs, partitions+int64(m.Partitions)
		} else {
			away += int64(m.Partitions)
		}
	}
	if partitions == 0 {
		return 0
	}
	return (away*copies + partitions - 1) / partitions
}

func (p *Pages) showCluster(v *forms.Visit) error {
	s, err := node.MeasureClusterStatus(v.R.Context(), p.s, v.Caller)
	if err != nil {
		return err
	}
	page := newClusterPage(s, v.Now)
	recent, err := p.s.Events(v.R.Context(), v.Caller, eventsShown, "")
	if err != nil {
		return err
	}
	today := slices.DeleteFunc(recent.Items, func(e node.Event) bool { return e.Date <= v.Now-state.DayMillis })
	if page.Events, err = p.describeEvents(v, today); err != nil {
		return err
	}
	return v.Show("cluster", "Cluster", page)
}

// eventsShown is how many recent events the cluster page shows at most.
const eventsShown = 10

func (p *Pages) pauseRebalance(v *forms.Visit) error {
	return p.s.HoldMoves(v.R.Context(), v.Caller, true)
}

func (p *Pages) resumeRebalance(v *forms.Visit) error {
	return p.s.HoldMoves(v.R.Context(), v.Caller, false)
}

// findMember returns the cluster member that the URL path names, and the data of the cluster page. Only a form needs
// the leader to confirm the name, so a member's page opens without a quorum.
func (p *Pages) findMember(v *forms.Visit) (m node.MemberStatus, page clusterPage, err error) {
	s, err := p.s.ClusterStatus(v.R.Context(), v.Caller)
	if err != nil {
		return m, page, err
	}
	name := v.Params.ByName("name")
	if i := slices.IndexFunc(s.Nodes, func(m node.MemberStatus) bool { return m.Name == name }); i >= 0 && v.R.Method != http.MethodPost {
		return s.Nodes[i], newClusterPage(s, v.Now), nil
	}
	id, err := p.s.MemberID(v.R.Context(), v.Caller, name)
	if err != nil {
		return m, page, err
	}
	for _, m := range s.Nodes {
		if m.ID == string(id) {
			return m, newClusterPage(s, v.Now), nil
		}
	}
	return m, page, &storage.Error{Op: "operator.findMember", Kind: storage.KindNotFound}
}

type memberPage struct {
	node.MemberStatus

	Cluster clusterPage
}

func (p *Pages) showMember(v *forms.Visit) error {
	m, page, err := p.findMember(v)
	if err != nil {
		return err
	}
	return v.Show("member", m.Name, memberPage{m, page})
}

func (p *Pages) drainMember(v *forms.Visit) error {
	m, _, err := p.findMember(v)
	if err == nil {
		_, err = p.s.Leave(v.R.Context(), v.Caller, storage.NodeID(m.ID), v.Field("force") != "")
	}
	if loss, ok := node.LossOfForcedLeave(err); ok {
		text := toSentence(loss) + " To drain it anyway, select the checkbox below"
		return &storage.Error{Op: "operator.drainMember", Kind: storage.KindConflict, Text: text, Err: err}
	}
	v.Next = site.OperatorPath
	return err
}

func (p *Pages) abortLeave(v *forms.Visit) error {
	m, _, err := p.findMember(v)
	if err == nil {
		err = p.s.AbortLeave(v.R.Context(), v.Caller, storage.NodeID(m.ID))
	}
	v.Next = site.OperatorPath
	return err
}

// removeMember removes a dead member, if the operator has confirmed by typing its name.
func (p *Pages) removeMember(v *forms.Visit) error {
	m, _, err := p.findMember(v)
	if err != nil {
		return err
	}
	if strings.TrimSpace(v.Field("typed")) != m.Name {
		return &storage.Error{Op: "operator.removeMember", Kind: storage.KindInvalid, Text: "Type the name " + m.Name + " to remove this node"}
	}
	v.Next = site.OperatorPath
	return p.s.RemoveNode(v.R.Context(), v.Caller, storage.NodeID(m.ID))
}
