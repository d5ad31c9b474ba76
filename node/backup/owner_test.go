package backup

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/node/feed"
	"ringbin/storage/meta"
)

// catalogOf has a backup of each cluster. The last one is the default.
func catalogOf(clusters ...string) (c catalog) {
	for i, id := range clusters {
		c = append(c, Listed{Manifest: Manifest{Cluster: id}, Default: i == len(clusters)-1})
	}
	return c
}

func TestOwnerOfTarget(t *testing.T) {
	t.Parallel()
	const accepted, replaced, advisesAdopt = "<nil>", "a successor has replaced", "--adopt"
	original, restored := lineage{id: "a"}, lineage{id: "b", former: []string{"a"}}
	switched := lineage{id: "b", former: []string{"a"}, handedOverBy: []string{"a"}}
	pruned := catalogOf("b")
	pruned[0].Former = []string{"a"}

	for name, c := range map[string]struct {
		target  catalog
		cluster lineage
		adopt   bool
		want    string
	}{
		"new target":                   {nil, original, false, accepted},
		"own target":                   {catalogOf("a"), original, false, accepted},
		"restored":                     {catalogOf("a"), restored, false, advisesAdopt},
		"restored, adopting":           {catalogOf("a"), restored, true, accepted},
		"planned switch":               {catalogOf("a"), switched, false, accepted},
		"planned switch, taken back":   {catalogOf("a", "b", "a"), switched, false, "taken this backup back"},
		"planned switch, of a sibling": {catalogOf("a", "c"), switched, false, advisesAdopt},
		"former owner":                 {catalogOf("a", "b"), original, false, replaced},
		"former owner, pruned":         {pruned, original, false, replaced},
		"former owner, adopting":       {catalogOf("a", "b"), original, true, accepted},
		"unrelated":                    {catalogOf("x"), switched, false, "keep the backup"},
		"unrelated, adopting":          {catalogOf("x"), switched, true, "neither promoted nor restored"},
	} {
		got := fmt.Sprint(c.target.checkOwner(c.cluster, c.adopt))
		if !strings.Contains(got, c.want) || c.want != advisesAdopt && strings.Contains(got, advisesAdopt) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}

	retired := feed.Batch{Cluster: "a", HandedTo: "standby"}
	if err := catalogOf("a").checkOwnerOfLog("b", retired); !strings.Contains(fmt.Sprint(err), replaced) {
		t.Errorf("before the successor's first snapshot: %v", err)
	}
}

func TestAbandonedSuccessorGetsNoTarget(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		handover := r.do(meta.ReportFollower{Name: "b", Log: "b", Index: 1, Standby: true}, meta.BeginHandover{Name: "b"})
		r.do(meta.CompleteHandover{Log: "b", Applied: handover.Index, Successor: "b"})
		successor := lineage{id: "b", handedOverBy: []string{"c"}, began: handover.Index + 1}
		expect := func(when string, accepted bool) {
			c, err := r.tg.readCatalog(r.t.Context())
			r.must(err)
			if err := r.tg.checkSwitchStands(r.t.Context(), c, successor); (err == nil) != accepted {
				t.Errorf("%s: %v", when, err)
			}
		}

		expect("with backups from before the switch", true)
		r.ship()
		expect("with a segment of the retired owner", true)
		r.snapshot()
		expect("with a snapshot of the retired owner", true)

		r.do(meta.Tick{})
		r.must((&backup{target: r.tg, o: CreateOptions{Source: r}}).run(r.t.Context())) // a snapshot outside the log
		r.do(meta.CancelHandover{Force: true})
		r.ship()
		expect("with a segment after the cancellation", false)
		r.must((&backup{target: r.tg, o: CreateOptions{Source: r}}).run(r.t.Context()))
		expect("with a snapshot after the cancellation", false)
	})
}
