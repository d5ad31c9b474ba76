package standby

import (
	"net/http"
	"strings"
	"testing"

	"ringbin/node/datadir"
	"ringbin/node/feed"
)

func TestAdviceProtectsTheOnlyCopy(t *testing.T) {
	t.Parallel()
	_, refused := sourceBehind(t, responding(http.StatusUnauthorized, "")).Log(t.Context(), feed.Position{})
	filled := datadir.Standby{State: datadir.StandbyState{Folder: "f"}}
	for name, c := range map[string]struct {
		record   datadir.Standby
		err      error
		promotes bool
	}{
		"reinstalled":       {filled, checkCluster("a", feed.Batch{Cluster: "new"}, true), true},
		"with a new secret": {filled, refused, true},
		"no copy yet":       {datadir.Standby{}, refused, false},
		"successor":         {filled, checkCluster("a", feed.Batch{Cluster: "b", Former: []string{"a"}}, false), false},
	} {
		text := describeFailure(c.record, c.err)
		if strings.Contains(text, onlyCopyAdvice) != c.promotes || !needsOperator(c.err) {
			t.Errorf("%s: %s", name, text)
		}
	}
}
