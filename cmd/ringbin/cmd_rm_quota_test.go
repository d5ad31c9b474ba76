package main

import (
	"net/http"
	"slices"
	"strconv"
	"testing"

	"ringbin/cmd/internal/exitcode"
)

func TestRemovalNeedsNoRoomForItsResult(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	h.operate("account", "quota", h.account, "--set", "4KiB")

	const upload = "POST /api/content?retention_months=1&filename=a.txt"
	h.must("hashbin", upload, long("text"))
	for n := 0; h.ask("hashbin", upload, long("text"), "Idempotency-Key", strconv.Itoa(n)).Status != http.StatusInsufficientStorage; n++ {
		if n > 100 {
			t.Fatal("the stored results have no limit")
		}
	}

	remove := slices.Concat([]string{"rm", "a.txt"}, h.user)
	if code, _, problems := failing(remove...); code != exitcode.OK {
		t.Fatalf("exit code %d: %s", code, problems)
	}
	h.undo(exitcode.OK, "a.txt", "1 deleted")
}
