package node

import (
	"slices"
	"testing"
)

func TestJoinDefaultsToRPCPort(t *testing.T) {
	t.Parallel()
	c := Config{Join: []string{"a.example", " B_1.example. ", "10.0.0.1", "::1", "[::1]", "a.example:9000", "[::1]:9000", ""}}.withDefaults()
	want := []string{"a.example:8081", "B_1.example.:8081", "10.0.0.1:8081", "[::1]:8081", "[::1]:8081", "a.example:9000", "[::1]:9000"}
	if !slices.Equal(c.Join, want) {
		t.Errorf("got %q, want %q", c.Join, want)
	}
}
