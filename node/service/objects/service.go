// Package objects keeps named objects in buckets, for the S3 API. The bytes of an
// object are content like any other, and its name refers to them. Large objects are
// uploaded in parts.
//
// ETags are without quotes. Times are in Unix milliseconds. Errors are [storage.Error]
// with these codes:
//
//   - KindNotFound: no_such_bucket, no_such_key, no_such_upload
//   - KindConflict: bucket_exists (another account has it), bucket_owned (the caller has
//     it), bucket_not_empty
//   - KindForbidden: access_denied (a missing right, or content that was taken down),
//     append_only, public_blocked, too_many_uploads
//   - KindInvalid: invalid_bucket_name, invalid_key, key_too_long, metadata_too_large,
//     too_many_buckets, invalid_grants, upload_days, invalid_part, invalid_part_order, part_too_small, copy_onto_itself,
//     other_owner, bad_digest, checksum_missing, invalid_tag
//   - KindPrecondition: precondition_failed
//   - KindRange: invalid_range (of a copied part)
//   - KindTooLarge: payload_too_large
//   - KindFull: insufficient_storage
//
// and those of package content, and the constants about encryption such as [errcode.ClientKeyMissing].
package objects

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"ringbin/node/fairshare"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Service keeps buckets and objects. Its methods check that the caller's account owns
// the bucket or has a right in it, and that the caller's key allows the call. Rules for CORS are
// public, so their methods take no caller.
type Service struct {
	state    *state.State
	accounts *accounts.Service
	content  *content.Service

	authorizer authorizer
	cipher     cipher

	copies *fairshare.Pool // slots that limit how many parts are read for copying at once

	partBytesMin int64 // of all parts of an upload but the last; only tests change it
}

// New returns a Service. domain is the node's S3 domain, or "".
func New(st *state.State, a *accounts.Service, c *content.Service, sealers secrets.Source, domain string) *Service {
	return &Service{
		state:        st,
		accounts:     a,
		content:      c,
		authorizer:   authorizer{state: st, accounts: a, hasDomain: domain != ""},
		cipher:       cipher{state: st, sealers: sealers},
		copies:       fairshare.New(copiesMax, copiesEach),
		partBytesMin: PartBytesMin,
	}
}

// metaMax limits the total size of the names and values in Header.Meta, in bytes.
const metaMax = 2 << 10

// checkBucketName returns KindInvalid (invalid_bucket_name) unless a bucket can have the
// name.
func checkBucketName(op, name string) error {
	if !meta.IsBucketName(name) {
		return storage.Invalid(op, errcode.InvalidBucketName, "bucket",
			"3 to 63 lowercase letters, digits, dots and hyphens; must begin and end with a letter or digit, and cannot contain two dots in a row or be an IP address")
	}
	return nil
}

// checkObjectKey returns KindInvalid (invalid_key, key_too_long) unless an object can have the
// name.
func checkObjectKey(op, key string) error {
	switch {
	case len(key) > meta.ObjectKeyMax:
		return storage.Invalid(op, errcode.KeyTooLong, "key", "at most 1024 bytes")
	case key == "" || !utf8.ValidString(key) || strings.Contains(key, "\x00"):
		return storage.Invalid(op, errcode.InvalidKey, "key", "UTF-8 without NUL")
	}
	return nil
}

// checkHeaderSize returns KindInvalid (metadata_too_large) if the header has too many bytes.
func checkHeaderSize(op string, h meta.ObjectHeader) error {
	size := 0
	for name, value := range h.Meta {
		size += len(name) + len(value)
	}
	if size > metaMax || h.Bytes() > meta.ObjectHeaderMax {
		return storage.Invalid(op, errcode.MetadataTooLarge, "header", "at most 2048 bytes in x-amz-meta- headers, and 8192 in all stored headers")
	}
	return nil
}

// accessDeniedError is the error for a caller who must not see or change something.
func accessDeniedError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AccessDenied}
}

func missingError(op, code string) error {
	return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: code}
}

// takenDownAsAccessDenied replaces the error for blocked content by access_denied.
func takenDownAsAccessDenied(op string, err error) error {
	if storage.CodeOf(err) == errcode.ContentBlocked {
		return accessDeniedError(op)
	}
	return err
}

// Bucket returns a bucket of the caller's account with its settings.
func (s *Service) Bucket(ctx context.Context, c accounts.Caller, name string) (meta.Bucket, error) {
	return s.BucketFor(ctx, c, access.ReadSettings&^access.GetVersioning, name) // others than the owner can read that one
}

// BucketFor returns a bucket for a caller that needs only the setting which `actions` reads.
func (s *Service) BucketFor(ctx context.Context, c accounts.Caller, actions access.Actions, name string) (meta.Bucket, error) {
	b, err := s.Locate(ctx, c, actions, name)
	if err != nil {
		return meta.Bucket{}, err
	}
	return b, nil
}

// NewBucket describes a bucket for CreateBucket.
type NewBucket struct {
	Name   string
	Public bool   // everybody can read its objects
	Lock   bool   // it keeps versions, which clients can lock
	Tags   []byte // the bucket's tags as a document (see TextTags), or nil

	Ownership meta.Ownership
}

// CreateBucket makes a bucket for the caller's account.
func (s *Service) CreateBucket(ctx context.Context, c accounts.Caller, b NewBucket) (meta.Bucket, error) {
	const op = "objects.CreateBucket"
	cmd := meta.CreateBucket{Name: b.Name, Account: c.Account, Public: b.Public, AnyHost: b.Public, Lock: b.Lock, Tags: b.Tags, Ownership: b.Ownership}
	needs := cmd.Needs()
	if b.Lock && c.Client().Imported != nil { // as at MinIO
		needs = append(needs, access.PutVersioning)
	}
	if err := s.authorizer.requireEach(op, c, Name{Bucket: b.Name}, needs); err != nil {
		return meta.Bucket{}, err
	}
	if err := checkBucketName(op, b.Name); err != nil {
		return meta.Bucket{}, err
	}
	return state.Submit[meta.Bucket](ctx, s.state, c, cmd)
}

// DeleteBucket removes a bucket without objects, for its owner or the operator. It aborts incomplete uploads.
func (s *Service) DeleteBucket(ctx context.Context, c accounts.Caller, name string) error {
	if err := s.authorizer.requireManagerOrOperator("objects.DeleteBucket", c, access.DeleteBucket, name); err != nil {
		return err
	}
	err := s.state.RunCommandFor(ctx, c, meta.DeleteBucket{Name: name})
	if storage.CodeOf(err) == errcode.BucketNotEmpty && s.awaitExpirySearch(ctx, name) {
		err = s.state.RunCommandFor(ctx, c, meta.DeleteBucket{Name: name})
	}
	return err
}

// How long, and at which interval, DeleteBucket waits for the leader's search. The leader looks for work every 5 seconds.
const (
	expirySearchWait = 15 * time.Second
	expirySearchPoll = 50 * time.Millisecond
)

// awaitExpirySearch waits until the leader has removed a bucket's expired objects, if that is due, and reports whether
// the bucket is empty then. Listings omit those objects already, so a client cannot delete them itself.
func (s *Service) awaitExpirySearch(ctx context.Context, name string) (empty bool) {
	ctx, cancel := context.WithTimeout(ctx, expirySearchWait)
	defer cancel()
	if s.state.CatchUp(ctx) != nil {
		return false
	}
	for {
		b, found, err := s.state.Applied.Bucket(name)
		empty = found && b.Objects+b.Versions == 0
		if err != nil || empty || !b.HasExpiry() || b.Search > s.state.ClusterTime() {
			return empty
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(expirySearchPoll):
		}
	}
}

// SetQuota limits the bytes in a bucket, or removes the limit if bytes is 0. The caller is the bucket's owner or the
// operator. The owner gets KindConflict (operator_quota) if the operator has set the quota.
func (s *Service) SetQuota(ctx context.Context, c accounts.Caller, bucket string, bytes int64) (meta.Bucket, error) {
	const op = "objects.SetQuota"
	if err := s.authorizer.requireManagerOrOperator(op, c, access.PutExtension, bucket); err != nil {
		return meta.Bucket{}, err
	}
	if bytes < 0 {
		return meta.Bucket{}, storage.Invalid(op, errcode.InvalidParameter, "quota_bytes", "a number of bytes, or 0 for no quota")
	}
	b, err := state.Submit[meta.Bucket](ctx, s.state, c, meta.SetBucketQuota{Name: bucket, Bytes: bytes})
	if storage.CodeOf(err) == errcode.OperatorQuota {
		err = &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.OperatorQuota, Text: "The operator has set this bucket's quota. Ask the operator to change it"}
	}
	return b, err
}

// SetPublic lets everybody read the objects of a bucket, or only its owner.
func (s *Service) SetPublic(ctx context.Context, c accounts.Caller, bucket string, public bool) error {
	return s.Configure(ctx, c, meta.UpdateBucket{Name: bucket, Public: &public, AnyHost: public})
}

// ReplaceRules replaces the lifecycle rules of a bucket, as [Service.Configure] does. It returns
// KindConflict (configuration_changed) unless the bucket still has the rules `old`.
func (s *Service) ReplaceRules(ctx context.Context, c accounts.Caller, bucket string, old, rules []meta.ExpiryRule) error {
	return s.Configure(ctx, c, meta.UpdateBucket{Name: bucket, Rules: &rules, IfRules: condition(old)})
}

// condition returns the value of a command's field IfRules or IfText.
func condition[T any](old []T) *[]T {
	return new(append([]T{}, old...)) // a nil slice would be decoded as no condition
}

// Configure changes the settings of a bucket that are set in cmd. Lifecycle rules apply to existing objects too. It
// returns KindInvalid (upload_days) for a rule that keeps unfinished uploads for longer than the cluster does.
func (s *Service) Configure(ctx context.Context, c accounts.Caller, cmd meta.UpdateBucket) error {
	const op = "objects.Configure"
	cmd.ImportRecord = importRecordOf(ctx)
	if err := s.authorizer.requireEach(op, c, Name{Bucket: cmd.Name}, cmd.Needs()); err != nil {
		return err
	}
	if cmd.Rules != nil {
		rules := append([]meta.ExpiryRule{}, *cmd.Rules...) // a nil slice would leave the bucket's rules unchanged
		if err := CheckUploadDays(rules, s.state.Settings().UploadDays()); err != nil {
			return err
		}
		cmd.Rules = &rules
	}
	err := s.state.RunCommandFor(ctx, c, cmd)
	if d := access.DecisionOf(err); d.Actions == access.DeleteObject {
		text := access.Refusal{Decision: d}.Error() + ", which lifecycle rules would do. The owner can make this change in the dashboard"
		return d.Explain(&storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AccessDenied, Text: text})
	}
	return err
}

// CheckUploadDays returns KindInvalid (upload_days) if a rule keeps unfinished uploads for more than `days`.
func CheckUploadDays(rules []meta.ExpiryRule, days int64) error {
	if slices.ContainsFunc(rules, func(r meta.ExpiryRule) bool { return r.UploadDays > days }) {
		return storage.Invalid("objects.CheckUploadDays", errcode.UploadDays, "UploadDays", fmt.Sprintf("at most %d, the maximum lifetime of an incomplete multipart upload", days))
	}
	return nil
}

// BucketFromHost reports whether host is the S3 API's domain or a subdomain of it. For a subdomain
// it also returns the bucket name in it. host may have a port. domain is in lower case, or ""
// if none is configured.
func BucketFromHost(host, domain string) (bucket string, at bool) {
	if domain == "" {
		return "", false
	}
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if host == domain {
		return "", true
	}
	if bucket, at = strings.CutSuffix(host, "."+domain); !at {
		return "", false
	}
	return bucket, true
}

// IndexName is the name of the object that is served when an anonymous client requests a folder.
const IndexName = "index.html"
