package access

import "testing"

func TestStatementIsWithin(t *testing.T) {
	t.Parallel()
	local := Condition{Key: SourceAddress, Values: []string{"192.0.2.0/24"}}
	wide := Statement{Accounts: []string{"ann", "bob"}, Actions: GetObject | PutObject, Resources: []string{"a/*", "b/x"}, Conditions: []Condition{local}}
	for name, test := range map[string]struct {
		change func(*Statement)
		want   bool
	}{
		"the same":         {func(*Statement) {}, true},
		"fewer accounts":   {func(s *Statement) { s.Accounts = []string{"bob"} }, true},
		"fewer actions":    {func(s *Statement) { s.Actions = GetObject }, true},
		"a folder":         {func(s *Statement) { s.Resources = []string{"a/b/*"} }, true},
		"more conditions":  {func(s *Statement) { s.Conditions = []Condition{{Key: ClusterKeyAlgorithm}, local} }, true},
		"everybody":        {func(s *Statement) { s.Accounts = []string{Everybody} }, false},
		"another action":   {func(s *Statement) { s.Actions = DeleteObject }, false},
		"versions":         {func(s *Statement) { s.Versions = GetObject }, false},
		"implied actions":  {func(s *Statement) { s.Implies = true }, false},
		"a longer name":    {func(s *Statement) { s.Resources = []string{"b/xy"} }, false},
		"a wider pattern":  {func(s *Statement) { s.Resources = []string{"a*"} }, false},
		"no condition":     {func(s *Statement) { s.Conditions = nil }, false},
		"the other effect": {func(s *Statement) { s.Deny = true }, false},
	} {
		s := wide
		test.change(&s)
		if got := s.IsWithin(wide); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}

	for _, deny := range []bool{false, true} {
		named, all := Statement{Deny: deny, Accounts: []string{"bob"}}, Statement{Deny: deny, Accounts: []string{Everybody}}
		if got := named.IsWithin(all); got != deny {
			t.Errorf("one account within everybody, Deny %t: got %t", deny, got)
		}
	}
}
