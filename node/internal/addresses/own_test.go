package addresses

import "testing"

// TestOwnEntry checks that a node advertises only a --join entry that leads to it
// alone, from every machine.
func TestOwnEntry(t *testing.T) {
	t.Parallel()
	own, other, both := responders{own: true}, responders{others: true}, responders{own: true, others: true}
	for _, c := range []struct {
		name      string
		join      []string
		resolved  map[string][]string
		responses map[string]responders
		want      string
	}{
		{"its name", []string{"a:1", "b:1"}, nil, map[string]responders{"a:1": other, "b:1": own}, "b:1"},
		{"nobody answered", []string{"a:1"}, nil, nil, ""},
		{"loopback for everybody", []string{"127.0.0.1:1", "localhost:1", "[::1]:1"}, nil, map[string]responders{"127.0.0.1:1": own, "localhost:1": own, "[::1]:1": own}, ""},
		{"a name of all members", []string{"all:1"}, map[string][]string{"all:1": {"10.0.0.1:1", "10.0.0.2:1"}}, map[string]responders{"10.0.0.1:1": own, "10.0.0.2:1": other}, ""},
		{"a name with two addresses of this machine", []string{"a:1"}, map[string][]string{"a:1": {"10.0.0.1:1", "[2001:db8::1]:1"}}, map[string]responders{"10.0.0.1:1": own}, "a:1"},
		{"a balancer", []string{"all:1"}, nil, map[string]responders{"all:1": both}, ""},
		{"an address that the machine has no more", []string{"192.0.2.1:1"}, nil, map[string]responders{"192.0.2.1:1": {own: true, wasLocal: true}}, ""},
		{"the address of a gateway", []string{"192.0.2.1:1"}, nil, map[string]responders{"192.0.2.1:1": own}, "192.0.2.1:1"},
	} {
		o := &ownAddresses{o: ownOptions{Join: c.join}, resolved: c.resolved, responses: c.responses}
		if got := o.ownJoinEntry(); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
