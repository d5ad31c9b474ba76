package meta

import (
	"slices"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func TestTermsOfBeginningAHandover(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r ReportFollower

	x.check(func(vary func()) any {
		r = ReportFollower{Name: "b", Log: "log", Standby: true}
		vary()

		x.reportFollower(Header{}, r)
		x.beginHandover(Header{}, BeginHandover{Name: "b"})
		return x.cache.handover == SiteHandover{Name: "b", Log: "log", Index: trialIndex, Date: atDate}
	}, []term{
		{"a backup", func() { r.Standby = false }, "not_found"},
		{"another name", func() { r.Name = "c" }, "not_found"},
		{"it has begun", func() { x.putHandover(SiteHandover{Log: "log", Index: 1}) }, false},
		{"another one has begun", func() { x.putHandover(SiteHandover{Log: "other", Index: 1}) }, "conflict"},
	})
}

func TestTermsOfPromotion(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h SiteHandover
	var c CompleteHandover
	force := assign(&c.Forced, true)

	x.check(func(vary func()) any {
		h = SiteHandover{Log: "log", Index: 7}
		c = CompleteHandover{Log: "log", Applied: 7, Successor: "next", Copy: "x"}
		vary()

		x.putHandover(h)
		x.completeHandover(Header{}, c)
		h.Successor, h.Copy, h.Forced = c.Successor, c.Copy, c.Forced
		return x.cache.handover == h
	}, []term{
		{"no handover", func() { h.Index = 0 }, "conflict"},
		{"another standby", func() { c.Log = "other" }, "conflict"},
		{"another standby, forced", both(assign(&c.Log, "other"), force), "conflict"},
		{"it lacks a write", func() { c.Applied-- }, "conflict"},
		{"it lacks a write, forced", both(assign(&c.Applied, 6), force), true},
		{"no cluster id", func() { c.Successor = "" }, "invalid_parameter"},
		{"repeated", func() { h.Successor, h.Copy = "next", "x" }, true},
		{"another successor", func() { h.Successor, h.Copy = "other", "x" }, "conflict"},
		{"another successor, forced", both(assign(&h.Successor, "other"), force), "conflict"},
		{"another copy", func() { h.Successor, h.Copy = "next", "y" }, "conflict"},
	})
}

func TestTermsOfCancellingAHandover(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h SiteHandover
	var c CancelHandover

	x.check(func(vary func()) any {
		h = SiteHandover{Index: 7}
		c = CancelHandover{}
		vary()

		x.putHandover(h)
		x.cancelHandover(Header{}, c)
		return x.cache.handover == SiteHandover{}
	}, []term{
		{"promoted", func() { h.Successor = "next" }, "conflict"},
		{"promoted, forced", both(assign(&h.Successor, "next"), assign(&c.Force, true)), true},
	})
}

func TestTermsOfAdmittingANode(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var n Node

	x.check(func(vary func()) any {
		x.putNode(Header{}, PutNode{Node: testNode("n1", 2)})
		n = Node{ID: "n4", Incarnation: 1, Level: LevelNewest}
		vary()

		x.putNode(Header{}, PutNode{Node: n})
		return true
	}, []term{
		{"no id", func() { n.ID = "" }, "invalid_parameter"},
		{"no incarnation", func() { n.Incarnation = 0 }, "invalid_parameter"},
		{"an old version", func() { n.Level-- }, "old_version"},
		{"removed", both(assign(&n.ID, "n2"), func() { x.removeNode(Header{}, RemoveNode{ID: "n2"}) }), "node_removed"},
		{"a member", func() { n = testNode("n1", 2) }, true},
		{"an earlier incarnation", func() { n = testNode("n1", 1) }, "incarnation_reused"},
		{"it gives up needed storage", func() { n.ID = "n2" }, errcode.NeededForCopies},
	})
}

// The former owners of a partition may erase their copies once it has moved.
func TestTermsOfMovingAPartition(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var next storage.Ring
	var reports map[storage.NodeID]partitionsRecord
	synced := partitionsRecord{Incarnation: 1, Partitions: partitionSet(0)}
	fewer := assign(&next, testRing(2, 2, "n1", "n2"))

	x.check(func(vary func()) any {
		next = testRing(2, 3, "n1", "n2", "n4")
		reports = map[storage.NodeID]partitionsRecord{"n4": synced}
		vary()

		return canMovePartition(x.cache.ring, &next, 0, reports)
	}, []term{
		{"only old owners report", func() { reports = map[storage.NodeID]partitionsRecord{"n1": synced, "n2": synced} }, false},
		{"another incarnation", func() { next.Nodes[2].Incarnation++ }, false},
		{"another partition", func() { reports["n4"] = partitionsRecord{Incarnation: 1, Partitions: partitionSet(1)} }, false},
		{"an old owner is blank", func() { next.Nodes[0].Incarnation++ }, false},
		{"fewer copies, one report", both(fewer, func() { reports["n1"] = synced }), false},
		{"fewer copies, all reports", both(fewer, func() { reports["n1"], reports["n2"] = synced, synced }), true},
	})
}

// A command that is added to this list must change nothing that the successor would miss.
func TestCommandsDuringAHandover(t *testing.T) {
	t.Parallel()
	allowed := []string{
		"Tick", "RaiseLevel", "NewEpoch", "FenceEpoch", "PutNode", "RemoveNode", "DrainNode", "ReplaceNode",
		"SetRing", "RingSynced", "AbortRing", "PartitionsSynced", "HoldRing", "SetForm",
		"ReportFollower", "RemoveFollower", "BeginHandover", "CancelHandover", "CompleteHandover",
		"RecordActivity", "ObserveCluster", "TouchKeys", "AddCounts", "PassEvents",
	}
	x := &tx{outcome: outcome{cache: &cached{handover: SiteHandover{Index: 1}}}}

	for command, s := range byCommand {
		err := table.Try(func() { x.checkNotHandedOver(s) })
		equal(t, command.Name()+" is allowed", err == nil, slices.Contains(allowed, command.Name()))
	}
}
