package highlight

import (
	"context"
	"testing"

	"ringbin/storage"
)

// Large texts are shown while there is room for them, small ones always.
func TestBudget(t *testing.T) {
	t.Parallel()
	const large = budgetMax / 4
	budget := NewBudget()
	var held []func()
	for range budgetMax / large {
		release, err := budget.Reserve(t.Context(), large)
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, release)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel() // Take does not wait
	if _, err := budget.Reserve(gone, large); storage.KindOf(err) != storage.KindUnavailable || storage.CodeOf(err) != "overloaded" {
		t.Errorf("one more large text: %v", err)
	}
	if _, err := budget.Reserve(gone, budgetFree); err != nil {
		t.Errorf("a small text: %v", err)
	}
	held[0]()
	if _, err := budget.Reserve(t.Context(), large); err != nil {
		t.Errorf("a large text once there is room: %v", err)
	}
}
