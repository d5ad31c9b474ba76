package accounts

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// importBucketFromBackup copies one bucket of the backup into a new one.
func importBucketFromBackup(s *cli.PastSource, in transfer.ServerOptions) error {
	switch {
	case s.Connection.Cmd.Flags().Changed("from"):
		return exitcode.Usagef("from-backup: cannot be combined with --from")
	case in.Delete:
		return exitcode.Usagef("delete: cannot be combined with --from-backup, which changes nothing that exists")
	case len(in.Buckets) != 1:
		return exitcode.Usagef("BUCKET: --from-backup needs the name of exactly one bucket")
	case s.As != "" && !meta.IsBucketName(s.As):
		return exitcode.Usagef("as: expected 3 to 63 lowercase letters, digits, dots and hyphens, but got %q", s.As)
	}

	if _, err := transfer.ReadLimits(s.Connection.Cmd.Context(), in.Client); err != nil { // a wrong key must not cost the time to load a backup
		return err
	}

	s.Bucket = in.Buckets[0]
	key := accounts.NewKey{API: meta.APIS3, Scopes: []string{meta.S3Read}}
	return s.WithNode(key, func(ctx context.Context, n cli.PastNode) error {
		in.From = n.Source()
		in.Backup = &transfer.BackupSource{
			Point:     n.Name,
			StateHash: n.StateHash,
			As:        cmp.Or(s.As, s.Bucket),
			Prefix:    s.Prefix,
		}

		var err error
		if in.Backup.Omitted, err = describeOmitted(ctx, n, s.Bucket); err != nil {
			return err
		}
		in.Backup.IsRestricted = slices.ContainsFunc(n.Corrections, func(c meta.Correction) bool {
			return c.Kind == "bucket" && c.Bucket == s.Bucket
		})
		if in.Backup.PastBucket, err = n.Bucket(ctx, s.Bucket); err != nil {
			return err
		}

		if err := s.KeepTakedowns(ctx, n, in.Client); err != nil {
			return err
		}

		report, err := transfer.ImportFromServer(ctx, in)
		isRejectedAtStart := cli.HasStatus(err, http.StatusUnauthorized) && len(report.Plan) == 0
		hasToken := s.Connection.AdminToken+s.Connection.AdminTokenFile != ""
		if isRejectedAtStart && !hasToken {
			return exitcode.Attach(exitcode.Denied, errors.New("the cluster does not accept this cluster secret. If it was rotated since the backup, also give today's token with --admin-token-file"))
		}
		return printImportResult(s.Connection.Cmd, in, report, err)
	})
}

// describeOmitted returns a line for each member of a bucket, its policy, and each rule that this node has disabled.
func describeOmitted(ctx context.Context, n cli.PastNode, bucket string) (lines []string, err error) {
	operator := accounts.Caller{Operator: true}
	people, err := n.Service.Objects.People(ctx, operator, bucket)
	if err != nil {
		return nil, err
	}
	for _, p := range people {
		if p.Role != objects.RoleOwner && p.Role != objects.RolePolicy {
			lines = append(lines, fmt.Sprintf("the member %s (%s)", p.Who(), p.Role))
		}
	}

	_, policy, err := n.Service.Objects.PolicyOf(ctx, operator, bucket)
	var compact bytes.Buffer
	if err := json.Compact(&compact, policy); err == nil {
		lines = append(lines, "the policy "+compact.String())
	}

	for _, c := range n.Corrections {
		if c.DisablesRule && c.ID == bucket {
			const form = "the lifecycle rule %q enabled; it is shown as Disabled below, because it could expire the recovered objects"
			lines = append(lines, fmt.Sprintf(form, c.RuleID))
		}
	}
	return lines, err
}
