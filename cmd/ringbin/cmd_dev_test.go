package main

import "testing"

// TestFirstChoiceOfPorts checks that a cluster returns to the ports of the manual, unless the user chose others.
func TestFirstChoiceOfPorts(t *testing.T) {
	t.Parallel()
	for last, want := range map[int]int{8080: 8080, 8180: 8080, 7000: 7000, 9000: 9000, 40_080: 40_080} {
		if got := candidateBasePorts(last)[0]; got != want {
			t.Errorf("after a run at %d: %d, not %d", last, got, want)
		}
	}
}
