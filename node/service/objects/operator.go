package objects

import (
	"context"
	"errors"
	"io"

	"ringbin/node/audit"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// OwnedBucket is a bucket with the account that owns it.
type OwnedBucket struct {
	meta.Bucket

	Owner meta.Account
}

// AllBuckets returns a page of the cluster's buckets for the operator, in the form of [meta.FSM.BucketSummaries]. If
// account is not empty, the page has all buckets of the account with that id or email address.
func (s *Service) AllBuckets(ctx context.Context, c accounts.Caller, account string, limit int, cursor string) (state.Page[OwnedBucket], error) {
	const op = "objects.AllBuckets"
	if err := accounts.RequireOperator(op, c); err != nil {
		return state.Page[OwnedBucket]{}, err
	}
	read := func(limit int) ([]meta.Bucket, string, error) {
		return s.state.Applied.AllBucketSummaries(cursor, limit)
	}
	if account != "" {
		a, err := s.accounts.Find(ctx, c, account)
		if err != nil {
			return state.Page[OwnedBucket]{}, err
		}
		read = func(int) ([]meta.Bucket, string, error) {
			all, err := fairshare.Load(ctx, op, func(m *fairshare.Meter) ([]meta.Bucket, error) {
				return s.state.Applied.BucketSummaries(a.ID, lists.Budget(m))
			})
			return all, "", err
		}
	}
	return state.ReadPage(ctx, s.state, limit, func(limit int) ([]OwnedBucket, string, error) {
		found, next, err := read(limit)
		page := make([]OwnedBucket, len(found))
		for i := 0; i < len(found) && err == nil; i++ {
			page[i], err = s.withOwner(found[i])
		}
		return page, next, err
	})
}

// AnyBucket returns a bucket of any account for the operator.
func (s *Service) AnyBucket(ctx context.Context, c accounts.Caller, name string) (OwnedBucket, error) {
	const op = "objects.AnyBucket"
	if err := accounts.RequireOperator(op, c); err != nil {
		return OwnedBucket{}, err
	}
	b, err := state.LookUpLatest(ctx, s.state, missingError(op, errcode.NoSuchBucket), func() (meta.Bucket, bool, error) { return s.state.Applied.Bucket(name) })
	if err != nil {
		return OwnedBucket{}, err
	}
	return s.withOwner(b)
}

// ReviewEncrypted returns the encryption of any account's object for the operator. With SSE-S3 it also returns the first
// `limit` bytes, which the object's CID does not reveal.
func (s *Service) ReviewEncrypted(ctx context.Context, c accounts.Caller, n Name, limit int64) (mode meta.EncryptionMode, head []byte, err error) {
	if err := accounts.RequireOperator("objects.ReviewEncrypted", c); err != nil {
		return mode, nil, err
	}
	var r readable
	r.ObjectState, err = s.state.Applied.ObjectParts(n.Bucket, n.Key, n.Version, s.state.ClusterTime())
	if mode = r.Object.Encryption.Mode; err != nil || !r.Found || r.Blocked || mode != meta.WithClusterKey {
		return mode, nil, err
	}
	if r.key, err = s.cipher.unwrap(r.Object.Encryption, nil); err != nil {
		return mode, nil, err
	}
	body, err := s.openRange(ctx, r, 0, limit)
	audit.From(ctx).Add(audited.Target{Action: audited.Read, Kind: audited.Object, Name: n.forAudit(), Error: audit.ErrorCode(err)})
	if err != nil {
		return mode, nil, err
	}
	head, err = io.ReadAll(body)
	return mode, head, errors.Join(err, body.Close())
}

func (s *Service) withOwner(b meta.Bucket) (OwnedBucket, error) {
	owner, _, err := s.state.Applied.Account(b.Account)
	return OwnedBucket{b, owner}, err
}

var transferTexts = map[string]string{
	errcode.TransferRunning:  `The bucket's previous transfer has not finished. "ringbin bucket show" reports its progress`,
	errcode.OwnerDisabled:    `The new owner's account is disabled. First run "ringbin account disable --undo" for it`,
	errcode.AccountDeleted:   "The new owner's account is deleted or being deleted",
	errcode.PolicyNamesOwner: `The bucket policy names the current owner, who could keep rights through it. Change it first with "ringbin bucket policy"`,
	errcode.TargetDenied:     `The bucket sends events to a target that the new owner may not use. Allow that account with "ringbin s3 target add", or remove the notification`,
}

// Transfer gives a bucket to the account with an id or an email address, for the operator. The leader then moves the
// charges; see [meta.Transfer].
func (s *Service) Transfer(ctx context.Context, c accounts.Caller, bucket, account string) error {
	const op = "objects.Transfer"
	to, err := s.accounts.Find(ctx, c, account)
	if err != nil {
		return err
	}
	if err := checkBucketName(op, bucket); err != nil {
		return err
	}

	err = s.state.RunCommandFor(ctx, c, meta.TransferBucket{Name: bucket, To: to.ID})
	switch {
	case storage.IsQuotaFull(err):
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: `The bucket does not fit into the new owner's quota. Raise it first with "ringbin account quota"`}
	case storage.CodeOf(err) == errcode.TooManyBuckets:
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: "The new owner has the maximum of 1000 buckets. Remove one first"}
	}
	return state.Explain(err, transferTexts)
}
