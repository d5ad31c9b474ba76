package leader

import (
	"context"
	"slices"
	"time"

	"ringbin/node/health"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/monitor"
	"ringbin/storage"
)

// roomReportWait is how long a ring waits for a member that gets content to report its free space.
const roomReportWait = 10 * time.Second

// defaultRebalanceDelay is how long the members must stay the same before content moves, so that nodes that join or
// leave together cause one rebalance.
const defaultRebalanceDelay = 10 * time.Second

// ringGuard is the check that every change of the ring passes, whatever caused it. It holds a ring that would not fit, or
// in which coded content would survive the loss of fewer nodes or of no zone.
//
// It never holds the rebuild of a failed member's content, or a departure that the operator has forced. Changes that
// it would hold do not slip through with those, nor do they block harmless ones: it then chooses a ring without them.
type ringGuard struct {
	view    *localview.View
	monitor *monitor.Monitor
	delay   time.Duration

	// A hold can last for months, and computing a ring is expensive, so the guard keeps its work on the last request.
	wanted, reduced plannedRing
	since, judged   time.Time // when the request was first and last judged
	verdict         ringVerdict
}

// plannedRing is a request with its result.
type plannedRing struct {
	request RingRequest
	ring    *storage.Ring // nil: there has been no request
}

// update computes the ring for a request unless p already has it, and reports whether it did.
func (p *plannedRing) update(q RingRequest) (changed bool, err error) {
	if p.ring != nil && p.request.equals(q) {
		return false, nil
	}

	ring, err := q.Compute()
	if err != nil {
		return true, err
	}
	*p = plannedRing{q, ring}
	return true, nil
}

// ringVerdict is the ring to propose, or why there is none. Both are unset while the guard waits for further
// changes, or for a member's status.
type ringVerdict struct {
	ring *storage.Ring
	held string
}

// decide judges a request that has a current ring.
func (g *ringGuard) decide(ctx context.Context, q RingRequest) (ringVerdict, error) {
	changed, err := g.wanted.update(q)
	switch {
	case err != nil:
		return ringVerdict{}, err
	case changed:
		g.since = time.Now()
	case g.verdict.held != "" && time.Since(g.judged) < monitor.CheckEvery:
		return g.verdict, nil
	}

	if g.awaitsFurtherChanges(q) {
		g.verdict = ringVerdict{}
		return g.verdict, nil
	}

	if changed || g.verdict.held == "" { // a new member is not in the last periodic check
		g.monitor.CheckHealth(ctx)
	}

	g.verdict, err = g.judge(q)
	g.judged = time.Now()
	return g.verdict, err
}

// awaitsFurtherChanges reports whether a node has only just joined or begun to leave. Replicas that are gone do not wait,
// and neither does a cluster without content.
func (g *ringGuard) awaitsFurtherChanges(q RingRequest) bool {
	isRecent := time.Since(g.since) < g.delay
	hasContent := g.view.FSM.RecordCounts().Blobs > 0
	return isRecent && hasContent && q.ChangesStorageNodes() && !q.hasLostOwner()
}

// hasLostOwner reports whether an owner in the current ring was removed or replaced, or has lost its blobs.
func (q RingRequest) hasLostOwner() bool {
	return slices.ContainsFunc(q.Current.Nodes, func(n storage.RingNode) bool {
		return q.Current.Stores(n.ID) && !slices.ContainsFunc(q.nodes, n.IsSame)
	})
}

func (g *ringGuard) judge(q RingRequest) (ringVerdict, error) {
	return g.chooseRing(q, g.view.Coding(g.monitor.LastStatuses()))
}

// chooseRing returns the wanted ring, a reduced one, or the reason to hold both.
func (g *ringGuard) chooseRing(q RingRequest, coding health.Coding) (ringVerdict, error) {
	demands := coding.Demands(g.wanted.ring)
	urgent := g.isUrgent(q)
	lacksReport := slices.ContainsFunc(demands, func(d health.Demand) bool { return !d.Known })
	if !urgent && lacksReport && time.Since(g.since) < roomReportWait {
		return ringVerdict{}, nil
	}

	ring := g.wanted.ring
	objections := g.findObjections(coding, ring)
	gravity := objections.Gravity()

	reduced := g.reduce(q, demands)
	if gravity > 0 && !reduced.equals(q) && reduced.NeedsRing() {
		if _, err := g.reduced.update(reduced); err != nil {
			return ringVerdict{}, err
		}
		if less := g.findObjections(coding, g.reduced.ring).Gravity(); less < gravity {
			ring = g.reduced.ring
			gravity = less
		}
	}

	if gravity > 0 && !urgent {
		return ringVerdict{held: coding.DescribeHeldRing(g.wanted.ring, objections)}, nil
	}
	return ringVerdict{ring: ring}, nil
}

// findObjections judges a planned ring. A departure may lower the tolerance for nodes, provided that nothing else
// changes, because "cluster leave" and --no-content have always done so with a warning.
func (g *ringGuard) findObjections(coding health.Coding, planned *storage.Ring) health.Objections {
	o := coding.JudgeRing(planned, g.view.FSM.Settings().ErasureCoding.Scheme())

	var departs, changes bool
	for _, n := range planned.Nodes {
		was, _ := coding.Ring.Node(n.ID)
		if n.Capacity == 0 && coding.Ring.Stores(n.ID) {
			departs = true
		}

		stays := n.Capacity > 0 && was.Capacity > 0
		if stays && (n.Zone != was.Zone || n.Capacity != was.Capacity) {
			changes = true
		}
	}

	if departs && !changes {
		o.Weaker = ""
	}
	return o
}

// isUrgent reports whether an owner in the current ring is lost, or is forced to leave.
func (g *ringGuard) isUrgent(q RingRequest) bool {
	draining := g.view.FSM.DrainingNodes()
	isForced := func(n storage.RingNode) bool { return q.Current.Stores(n.ID) && draining[n.ID].Force }
	return q.hasLostOwner() || slices.ContainsFunc(q.Current.Nodes, isForced)
}

// reduce returns a request without the changes that can wait: new zones and capacities, a higher setting copies, and
// additional members that lack room. A member that takes the place of another is not additional.
func (g *ringGuard) reduce(q RingRequest, demands []health.Demand) RingRequest {
	successors := map[storage.NodeID]bool{}
	for _, id := range g.view.FSM.Replacements() {
		successors[id] = true
	}
	before := countStorageNodes(q.Current.Nodes)
	additional := countStorageNodes(q.nodes) - before

	reduced := q
	reduced.nodes = nil
	for _, n := range q.nodes {
		was, _ := q.Current.Node(n.ID)
		lacksRoom := slices.ContainsFunc(demands, func(d health.Demand) bool { return d.ID == n.ID && d.IsUnmet() })
		switch {
		case n.Capacity > 0 && was.Capacity > 0:
			n.Zone = was.Zone
			n.Capacity = was.Capacity
		case lacksRoom && additional > 0 && !successors[n.ID]:
			additional--
			continue
		}
		reduced.nodes = append(reduced.nodes, n)
	}

	reduced.copies = min(q.copies, countStorageNodes(reduced.nodes))
	if q.Current.R < before { // so the setting was the limit, and not the number of nodes
		reduced.copies = min(reduced.copies, q.Current.R)
	}
	return reduced
}

// hasLeftOut reports whether the guard chose the pending ring `next` without the member n.
func (g *ringGuard) hasLeftOut(n storage.RingNode, next *storage.Ring) bool {
	choseNext := g.verdict.ring != nil && g.verdict.ring.Version == next.Version
	return choseNext && slices.ContainsFunc(g.wanted.request.nodes, n.IsSame)
}
