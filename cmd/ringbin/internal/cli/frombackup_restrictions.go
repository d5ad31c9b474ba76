package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/node/service/accounts"
)

// Bucket returns the creation time and the policy that a bucket had at the node's moment.
func (n PastNode) Bucket(ctx context.Context, name string) (transfer.PastBucket, error) {
	b, policy, err := n.Service.Objects.PolicyOf(ctx, accounts.Caller{Operator: true}, name)
	return transfer.PastBucket{Time: n.Time, Created: time.UnixMilli(b.Created), Policy: policy}, err
}

// KeepTakedowns repeats the takedowns of the running cluster on a temporary node. The backup may not have them yet, and
// the cluster does not recognize the copy of an encrypted object, which has another CID. Reading such an object needs the
// cluster secret, so a command without the admin token has nothing to do.
func (s *PastSource) KeepTakedowns(ctx context.Context, n PastNode, live *client.Client) error {
	token, err := s.Connection.OperatorToken()
	if errors.Is(err, ErrNoSecret) {
		return nil
	}
	if err != nil {
		return err
	}

	operator := live.Clone()
	operator.Key = token
	blocked, err := transfer.ListTakedowns(ctx, operator)
	if HasStatus(err, http.StatusUnauthorized) || HasStatus(err, http.StatusNotFound) {
		Warn(s.Connection.Cmd, "%s does not list its takedowns for this admin token, so an encrypted object that was taken down after %s can return",
			live.URL(), n.ProtectedUntil.Format(time.RFC3339))
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing the cluster's takedowns: %w", err)
	}

	for cid := range blocked {
		if _, err := n.Service.Content.BlockContent(ctx, accounts.Caller{Operator: true}, cid, "", true, "taken down in the running cluster"); err != nil {
			return err
		}
	}
	return nil
}
