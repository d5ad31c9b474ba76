package operator

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/operations"
	"ringbin/storage"
)

// findMember returns the cluster member that the URL path names, and the data of the cluster page. Only a form needs
// the leader to confirm the name, so a member's page opens without a quorum.
func (p *Pages) findMember(v *forms.Visit) (m operations.MemberStatus, page clusterPage, err error) {
	s, err := p.s.Operations.ClusterStatus(v.R.Context(), v.Caller)
	if err != nil {
		return m, page, err
	}
	name := v.Params.ByName("name")
	if i := slices.IndexFunc(s.Nodes, func(m operations.MemberStatus) bool { return m.Name == name }); i >= 0 && v.R.Method != http.MethodPost {
		return s.Nodes[i], newClusterPage(s, v.Now), nil
	}
	id, err := p.s.Operations.MemberID(v.R.Context(), v.Caller, name)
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
	operations.MemberStatus

	Cluster clusterPage
}

func (p *Pages) showMember(v *forms.Visit) error {
	m, page, err := p.findMember(v)
	if err != nil {
		return err
	}
	return v.Show("member", m.Name, memberPage{m, page})
}

// Terms pin the member behind the name, and say that a change of the members ends a pause.
func (m memberPage) Terms() forms.Terms {
	pause := "Rebalancing is not paused"
	if m.Cluster.Rebalance.Held {
		pause = "Rebalancing is paused, and this change ends the pause"
	}
	return forms.Terms{{Name: "member", Statement: m.Name + " is the node " + m.ID}, {Name: "pause", Statement: pause}}
}

// DepartureTerms add what decides about the cost of a drain or a removal.
func (m memberPage) DepartureTerms() forms.Terms {
	var states []string
	for _, other := range m.Cluster.Nodes {
		switch {
		case !other.Alive:
			states = append(states, other.Name+" is unreachable")
		case other.Leaving && other.ID != m.ID:
			states = append(states, other.Name+" is draining")
		default:
			states = append(states, other.Name+" is up")
		}
	}
	slices.Sort(states)

	return append(m.Terms(),
		forms.Term{Name: "members", Statement: "At present, " + strings.Join(states, ", ")},
		forms.Term{Name: "uploads", Statement: cmp.Or(m.UploadWarning(), "This change does not stop uploads")},
	)
}

// UploadWarning returns a sentence without its period if the member's departure would stop uploads, and "" otherwise.
func (m memberPage) UploadWarning() string {
	if m.UploadOutage == "" {
		return ""
	}
	return "Without " + m.Name + ", " + m.UploadOutage
}

// memberChanged ends the handler of a form that has changed the members.
func memberChanged(v *forms.Visit, before clusterPage, message string) error {
	v.Next = site.OperatorPath
	if before.Rebalance.Held {
		message += ". This has ended the pause of rebalancing"
	}
	return v.Done(message)
}

func (p *Pages) drainMember(v *forms.Visit) error {
	m, cluster, err := p.findMember(v)
	if err != nil {
		return err
	}
	if err := v.Check(memberPage{m, cluster}.DepartureTerms()); err != nil {
		return err
	}
	force := v.Field("force") != ""
	if m.Leaving && !force {
		return v.Unchanged(m.Name + " is already draining")
	}

	leaving, err := p.s.Operations.Leave(v.R.Context(), v.Caller, storage.NodeID(m.ID), force)
	if loss, ok := operations.LossOfForcedLeave(err); ok {
		text := toSentence(loss) + " To drain it anyway, select the checkbox below"
		return &storage.Error{Op: "operator.drainMember", Kind: storage.KindConflict, Text: text, Err: err}
	}
	if err != nil {
		return err
	}

	message := "Started to drain " + m.Name
	if len(leaving.Warnings) > 0 {
		message += ": " + strings.Join(leaving.Warnings, "; ")
	}
	return memberChanged(v, cluster, message)
}

func (p *Pages) abortLeave(v *forms.Visit) error {
	m, cluster, err := p.findMember(v)
	if err != nil {
		return err
	}
	if err := v.Check(memberPage{m, cluster}.Terms()); err != nil {
		return err
	}
	if err := p.s.Operations.AbortLeave(v.R.Context(), v.Caller, storage.NodeID(m.ID)); err != nil { // in any case: this node may lag
		return err
	}

	if !m.Leaving {
		return v.Unchanged(m.Name + " was not draining")
	}
	return memberChanged(v, cluster, "Canceled the drain of "+m.Name)
}

// removeMember removes a dead member, if the operator has confirmed by typing its name.
func (p *Pages) removeMember(v *forms.Visit) error {
	m, cluster, err := p.findMember(v)
	if err != nil {
		return err
	}
	if strings.TrimSpace(v.Field("typed")) != m.Name {
		return &storage.Error{Op: "operator.removeMember", Kind: storage.KindInvalid, Text: "Type the name " + m.Name + " to remove this node"}
	}
	if err := v.Check(memberPage{m, cluster}.DepartureTerms()); err != nil {
		return err
	}

	if err := p.s.Operations.RemoveNode(v.R.Context(), v.Caller, storage.NodeID(m.ID)); err != nil {
		return err
	}
	return memberChanged(v, cluster, "Removed "+m.Name+" from the cluster")
}
