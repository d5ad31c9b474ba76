package leaks

import (
	"bytes"
	"os/exec"
	"testing"

	"go.uber.org/goleak"
)

func TestOnlyLeaksAreFound(t *testing.T) {
	if _, err := exec.LookPath("sleep"); err != nil {
		t.Skip("no sleep on this machine")
	}
	before = goleak.IgnoreCurrent()

	process := exec.CommandContext(t.Context(), "sleep", "600")
	process.Stdout = &bytes.Buffer{}
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _ = process.Wait() }() // it ends with the test's context
	if err := findLeaks(); err != nil {
		t.Errorf("the process of another test counts as a leak: %v", err)
	}

	go func() { <-t.Context().Done() }()
	if findLeaks() == nil {
		t.Error("a goroutine that remains is not found")
	}
}
