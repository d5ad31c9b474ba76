package standby

import (
	"context"
	"errors"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// slowNode responds after a delay.
type slowNode struct {
	Source

	unreachable bool
	delay       time.Duration
	batch       feed.Batch
	err         error
}

func (n *slowNode) Log(ctx context.Context, _ feed.Position) (feed.Batch, error) {
	if !n.unreachable {
		httptrace.ContextClientTrace(ctx).GotConn(httptrace.GotConnInfo{})
	}
	select {
	case <-ctx.Done():
		return feed.Batch{}, context.Cause(ctx)
	case <-time.After(n.delay):
		return n.batch, n.err
	}
}

func TestWhatPermitsAForcedPromotion(t *testing.T) {
	t.Parallel()
	nodes := map[string]*slowNode{
		"off":       {unreachable: true, delay: time.Hour},
		"hanging":   {delay: time.Hour},
		"failing":   {err: errors.New("502")},
		"rejecting": {err: &storage.Error{Kind: storage.KindUnauthenticated, Text: "401"}},
		"unusable":  {err: &storage.Error{Kind: storage.KindInvalid, Text: "404"}},
		"stranger":  {batch: feed.Batch{Cluster: "x"}},
		"serving":   {delay: time.Second, batch: feed.Batch{Cluster: "a"}},
		"electing":  {delay: 10 * time.Second, batch: feed.Batch{Cluster: "a"}},
		"handed":    {batch: feed.Batch{Cluster: "a", HandedTo: "self"}},
		"elsewhere": {batch: feed.Batch{Cluster: "a", HandedTo: "other"}},
		"successor": {delay: time.Second, batch: feed.Batch{Cluster: "c", Former: []string{"a"}}},
	}
	for _, c := range []struct {
		nodes, refusal string
		confirmed      bool
		takes          time.Duration
	}{
		{nodes: ""},
		{nodes: "off off failing stranger", takes: briefTimeout},
		{nodes: "hanging hanging", takes: responseTimeout},
		{nodes: "hanging off rejecting handed", confirmed: true, takes: briefTimeout},
		{nodes: "hanging serving", refusal: "running at serving"},
		{nodes: "off stranger failing electing", refusal: "running at electing"},
		{nodes: "handed serving", refusal: "running at serving"},
		{nodes: "off elsewhere", refusal: "another standby"},
		{nodes: "handed successor", refusal: "already replaced"},
		{nodes: "off unusable", refusal: "cannot be asked"},
		{nodes: "off rejecting", refusal: "cannot be asked"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var endpoints []Endpoint
			for name := range strings.FieldsSeq(c.nodes) {
				endpoints = append(endpoints, Endpoint{Source: nodes[name], URL: name})
			}
			for range 2 {
				slices.Reverse(endpoints)
				began := time.Now()
				source, err := candidate{name: "b", log: "self", primary: "a"}.findHandover(askAll(t.Context(), endpoints, "a", briefTimeout))
				if c.refusal != "" {
					if err == nil || !strings.Contains(err.Error(), c.refusal) {
						t.Errorf("%s: got %v, want a refusal with %q", c.nodes, err, c.refusal)
					}
				} else if err != nil || (source != nil) != c.confirmed || time.Since(began) != c.takes {
					t.Errorf("%s: confirmed by %v after %v: %v", c.nodes, source, time.Since(began), err)
				}
			}
		})
	}
}

func TestOnlyAPromotionReplacesACluster(t *testing.T) {
	t.Parallel()
	for name, b := range map[string]feed.Batch{
		"successor":   {Cluster: "b", Former: []string{"a"}, Promoted: true},
		"restored":    {Cluster: "b", Former: []string{"a"}},
		"itself":      {Cluster: "a", Former: []string{"z"}, Promoted: true},
		"predecessor": {Cluster: "z", Former: []string{"y"}, Promoted: true},
	} {
		found := SurveySite(t.Context(), []Endpoint{{Source: &slowNode{batch: b}}}, "a")
		if (found.Successor != "") != (name == "successor") {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestPromotionWarnsDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	for level, want := range map[meta.Level]int{0: 1, meta.Level6: 1, meta.LevelNewest: 0} {
		p := &promotion{o: PromoteOptions{AllowLostSecret: true}}
		err := p.checkRecord(datadir.Identity{Standby: datadir.Standby{State: datadir.StandbyState{Folder: "f", Level: level}}})
		if err != nil || len(p.report.Warnings) != want {
			t.Errorf("level %d: %q, %v", level, p.report.Warnings, err)
		}
	}
}

func TestMemberWithOnlyAPart(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		members     int
		coded, want bool
	}{{1, false, false}, {1, true, false}, {3, false, false}, {3, true, true}, {4, false, true}} {
		if hasOnlyPart(c.members, 3, c.coded) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
