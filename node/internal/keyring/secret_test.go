package keyring

import "testing"

// TestWrongSecretOfMember checks which of the nodes with different cluster secrets ends.
func TestWrongSecretOfMember(t *testing.T) {
	t.Parallel()
	old, renewed := []string{"1"}, []string{"2"}
	for name, c := range map[string]struct {
		otherSecret, same int
		proven, marks     []string
		wrong             bool
	}{
		"alone with a new secret":                     {0, 0, old, renewed, false},
		"the first one after all got a new secret":    {0, 0, old, renewed, false},
		"new secret, two others":                      {2, 0, old, renewed, true},
		"new secret, one of two others is down":       {1, 0, old, renewed, true},
		"old secret, the only other one was changed":  {1, 0, old, old, false},
		"old secret, both others were changed":        {2, 0, old, old, true},
		"old secret, one of two others was changed":   {1, 1, old, old, false},
		"new secret, as one other, the third was not": {1, 1, old, renewed, false},
		"new secret after an older version":           {2, 0, nil, renewed, true},
		"one of two, after an older version":          {1, 0, nil, renewed, false},
		"a secret is being changed node by node":      {0, 2, old, []string{"2", "1"}, false},
	} {
		if got := hasWrongSecret(c.otherSecret, c.same, c.proven, c.marks); got != c.wrong {
			t.Errorf("%s: ends %v, want %v", name, got, c.wrong)
		}
	}
}
