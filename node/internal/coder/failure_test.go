package coder

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
)

func TestObstacleNamesTheNextStepAndNoErrorChain(t *testing.T) {
	t.Parallel()
	chain := errors.New("gjpj4wiwxw2e2zt3: blob.Open: not found")
	unreadable := &storage.Error{Op: "replica.Open", Kind: storage.KindUnavailable, Code: "content_unavailable", Err: chain}
	for want, err := range map[string]error{
		"ringbin cluster lost":         fmt.Errorf("reading the body: %w", unreadable),
		"free space":                   storage.E("replica.Put", storage.KindFull, chain),
		"did not respond":              storage.E("replica.Put", storage.KindUnavailable, chain),
		"failed, see the log of node1": chain,
	} {
		if got := describeFailure(err, "node1"); !strings.Contains(got, want) || strings.Contains(got, "blob.Open") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
