package membership

import (
	"errors"
	"slices"
	"testing"

	"ringbin/node/internal/faults"
	"ringbin/node/internal/viewtest"
)

// TestMembershipStopsRemovedNode checks that only a removal that the node did not request is a fault.
func TestMembershipStopsRemovedNode(t *testing.T) {
	t.Parallel()
	for leaving, want := range map[bool]error{true: ErrLeft, false: ErrRemoved} {
		v, _ := viewtest.New(t)
		var err error
		ms := &Member{view: v, faults: faults.New(v.Logger, func(fault error) { err = fault })}
		ms.leaving.Store(leaving)
		ms.StopAfterRemoval()
		marked := slices.Contains(v.Dir.Identity().Removed, v.SelfID())
		if !errors.Is(err, want) || marked == leaving {
			t.Errorf("leaving %t: %v, marked as removed %t; want %v", leaving, err, marked, want)
		}
	}
}
