package hashbin_test

import "testing"

// codesOfOneNode are the error codes that the dialogues, which run on one node, have to
// provoke. They have a status below 500. auth_expired, which takes a day, and
// idempotency_in_progress have tests of their own.
var codesOfOneNode = []string{
	"invalid_json", "invalid_parameter", "missing_header", "invalid_header", "invalid_cid", "hash_mismatch", "incomplete_body",
	"missing_content", "key_limit_reached", "auth_missing", "auth_invalid", "auth_revoked", "account_disabled",
	"insufficient_balance", "content_not_found", "not_found", "endpoint_not_found", "method_not_allowed", "email_taken", "max_cost_exceeded", "expiry_changed",
	"precondition_failed", "payload_too_large", "range_not_satisfiable", "idempotency_conflict", "rate_limited",
}

func TestDialogues(t *testing.T) {
	t.Parallel()
	dialect.Run(t, func(t *testing.T) {
		t.Helper()
		// The only member of a cluster can't be removed and can't leave. It has no drive either; the script drives.txtar removes one.
		// The cluster of a dialogue already has an account, so the script init.txtar tests initCluster.
		dialect.CheckCoverage(t, []string{"initCluster", "removeNode", "leave", "leaveTogether", "removeDrive", "reclaimDrive"}, codesOfOneNode)
	})
}
