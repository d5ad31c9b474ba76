package main

import (
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
)

// No node listens, so each command must fail before it sends a request.
func TestBareMIsRefused(t *testing.T) {
	t.Parallel()
	for _, command := range []string{
		"backup create dir --keep 6m",
		"backup create dir --follow --keep 1y6m",
		"paste --expires 1m",
		"paste --burn --expires 10m",
		"shorten https://example.com --expires 1m",
		"put file --days 6m",
		"extend file --days 6m",
		"settings set deletion_grace_seconds=1m --yes --admin-token=t",
		"settings set clock_proof_seconds=1m --admin-token=t",
		"settings set paste69.key_max_days=6m --admin-token=t",
	} {
		code, _, remarks := failing(append(strings.Fields(command), "--url=http://127.0.0.1:1", "--timeout=1ms")...)
		if code != exitcode.Usage || !strings.Contains(remarks, "write mo for months, or min for minutes") {
			t.Errorf("%s: exit status %d, %s", command, code, remarks)
		}
	}
}
