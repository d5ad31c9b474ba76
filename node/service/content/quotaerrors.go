package content

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// pendingRetry is when a client should retry a write for which only other uploads in progress leave no room.
const pendingRetry = time.Second

// predictQuotaError returns the refusal that this node's metadata predicts for a claim. The refusal is temporary if
// the content fits without the other uploads in progress, because those may fail or replace the same content.
func (s *Service) predictQuotaError(c meta.Claim) error {
	refusal, pending := s.state.Applied.CheckQuota(c), c.Pending
	e, ok := errors.AsType[*storage.Error](refusal)
	if !ok || !storage.IsQuotaFull(e) {
		return refusal
	}
	c.Pending = 0
	if err := s.state.Applied.CheckQuota(c); err != nil {
		return ExplainQuotaError(err)
	}
	e.RetryAfter = pendingRetry
	e.Text = fmt.Sprintf("Uploads in progress take up the rest of the quota (%d bytes): try again when they are finished", pending)
	return e
}

// ExplainQuotaError adds a message for the client to an out-of-quota error. The state machine's errors
// have no message, because they are part of the replicated state.
func ExplainQuotaError(err error) error {
	if e, ok := errors.AsType[*storage.Error](err); ok && storage.IsQuotaFull(e) {
		return explainQuota(e)
	}
	return err
}

func explainDeletedAccount(e *storage.Error) *storage.Error {
	if e.Code != errcode.AccountDeleted {
		return e
	}
	explained := *e
	explained.Text = `The account has been deleted or is scheduled for deletion. The operator can check with "ringbin account show"`
	return &explained
}

func explainQuota(e *storage.Error) *storage.Error {
	if !storage.IsQuotaFull(e) || e.Text != "" {
		return e
	}
	explained, d := *e, e.Details
	explained.Details = maps.Clone(d)
	reason, _ := d["reason"].(string)
	quota, items := "quota", "items"
	reason, free := strings.CutPrefix(reason, "free_")
	if free {
		quota, items = "quota for free content", "free items"
	}
	figures := fmt.Sprintf("%d of %d bytes are in use, and this request needs %d", d["used_bytes"], d["quota_bytes"], d["size_bytes"])
	switch reason {
	case "bucket_quota":
		explained.Text = fmt.Sprintf("The bucket's quota would be exceeded: raise it, or delete objects, old versions or incomplete uploads (%s)", figures)
	case "bucket_quota_references":
		explained.Text = fmt.Sprintf("The bucket's quota allows one item per KiB, and long names, headers and tags count extra: "+
			"raise it, or delete objects, old versions or incomplete uploads (%d of %d items are in use)", d["used_references"], d["quota_references"])
	case "quota":
		explained.Text = fmt.Sprintf("The %s is used up: delete something, or ask the operator for more (%s)", quota, figures)
	case "quota_references":
		explained.Text = fmt.Sprintf("There are as many %s as the quota allows: delete some, or ask the operator for more (%d of %d items are in use)",
			items, d["used_references"], d["quota_references"])
	case "quota_answers":
		explained.Text = fmt.Sprintf("Too many results are stored for retries (7 days for an Idempotency-Key, 10 minutes for a conditional S3 write): "+
			"wait, or send the request without the key or condition (%d of %d results are stored)", d["used_answers"], d["quota_answers"])
	}
	return &explained
}
