package dashboard

import (
	"testing"

	"ringbin/storage/meta"
)

// A lifecycle rule is saved without a confirmation only if it is known to delete nothing.
func TestRuleDeletesData(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		effect ruleEffect
		want   bool
	}{
		"nothing":           {ruleEffect{}, false},
		"an object now":     {ruleEffect{Now: tally{Count: 1}}, true},
		"an object later":   {ruleEffect{Later: tally{Count: 1}}, true},
		"an old version":    {ruleEffect{Old: tally{Count: 1}}, true},
		"unchecked objects": {ruleEffect{Incomplete: true}, true},
	} {
		if got := tt.effect.DeletesData(); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestMemberRemovesOnlyUnsharedFolders(t *testing.T) {
	t.Parallel()
	for shared, want := range map[string]bool{"other/": true, "a/": true, "a/bc/": true, "a/b/": false, "a/b/c/": false, "d/": false} {
		b := meta.Bucket{Grants: []meta.Grant{{Prefix: "first/"}, {Prefix: shared}}}
		if err := checkNotShared(b, []string{"a/b/", "d/"}); (err == nil) != want {
			t.Errorf("with a grant for %s: %v", shared, err)
		}
	}
}
