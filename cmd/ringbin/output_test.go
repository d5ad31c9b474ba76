package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

// TestLostOutput: a command fails if its result can't be written.
func TestLostOutput(t *testing.T) {
	t.Parallel()
	full := errors.New("no space left")
	for _, format := range []string{"text", "json"} {
		root := newRootCommand(streams{in: strings.NewReader(""), out: failingWriter{full}, err: io.Discard})
		root.SetArgs([]string{"secret", "--output", format})
		if err := root.Execute(); !errors.Is(err, full) {
			t.Errorf("%s: %v, want %v", format, err, full)
		}
	}
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, fmt.Errorf("write: %w", w.err) }
