package rest

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// BucketJSON is a bucket of the S3 API, with its sizes. Through S3, a client would have to list all
// objects to get these sizes.
type BucketJSON struct {
	Name       string `json:"name"`
	Created    string `json:"created"`
	Versioning string `json:"versioning"`
	Objects    int64  `json:"objects"`
	Bytes      int64  `json:"bytes"`
	OldBytes   int64  `json:"old_bytes"` // of versions that are not current
}

// BucketDetailsJSON adds a bucket's quota and state to [BucketJSON].
type BucketDetailsJSON struct {
	BucketJSON

	AccountID       string `json:"account_id"`
	OldVersions     int64  `json:"old_versions"`
	Uploads         int64  `json:"incomplete_uploads"`
	UsedBytes       int64  `json:"used_bytes"`
	QuotaBytes      *int64 `json:"quota_bytes"` // null: none
	QuotaByOperator bool   `json:"quota_set_by_operator"`
	Public          bool   `json:"public"`
	ObjectLock      bool   `json:"object_lock"`
	Expiring        bool   `json:"expiring"`
	Shared          bool   `json:"shared,omitempty"`

	Role              string        `json:"role,omitempty"`                // only in another account's bucket
	OwnerEmail        string        `json:"owner_email,omitempty"`         // only for its members
	OwnerBeingDeleted bool          `json:"owner_being_deleted,omitempty"` // only for its members
	Transfer          *transferJSON `json:"transfer,omitempty"`

	BucketSettingsJSON // only in the response for a single bucket
}

// transferJSON is the progress of a transfer whose charges are still moving.
type transferJSON struct {
	From  string `json:"from_account_id"`
	Moved int64  `json:"moved_versions"`
}

// RenderBucket returns a bucket with its sizes.
func RenderBucket(b meta.Bucket) BucketJSON {
	return BucketJSON{b.Name, FormatTime(b.Created), versioningName(b.Versioning), b.Objects, b.Bytes, b.OldBytes}
}

// RenderBucketDetails returns a bucket with its quota, and with its state on this node.
func RenderBucketDetails(s *node.Service, b meta.Bucket) BucketDetailsJSON {
	out := BucketDetailsJSON{
		BucketJSON: RenderBucket(b), AccountID: b.Account, OldVersions: b.Versions, Uploads: b.Uploads, UsedBytes: b.UsedBytes(),
		QuotaBytes: web.OrNull(b.QuotaBytes), QuotaByOperator: b.QuotaByOperator, Public: s.Objects.IsPublic(b), ObjectLock: b.Lock.On, Expiring: b.HasExpiry(),
		Shared: b.IsShared(),
	}
	if b.Transfer != nil {
		out.Transfer = &transferJSON{b.Transfer.From, b.Transfer.Moved}
	}
	return out
}

// RenderReached is [RenderBucketDetails] for a bucket that may be another account's.
func RenderReached(s *node.Service, b objects.Reached) BucketDetailsJSON {
	out := RenderBucketDetails(s, b.Bucket)
	if !b.IsOwn() {
		out.Role, out.OwnerEmail, out.OwnerBeingDeleted, out.Transfer = b.Role, b.Owner.Email, b.Owner.BeingDeleted, nil
	}
	return out
}

func versioningName(v meta.Versioning) string {
	switch v {
	case meta.VersionsEnabled:
		return "enabled"
	case meta.VersionsSuspended:
		return "suspended"
	case meta.VersionsNever:
	}
	return "never"
}

// SetBucketQuota sets a bucket's quota to the value in the request's body, and responds with the bucket.
func SetBucketQuota(s *node.Service, w http.ResponseWriter, r *http.Request, c accounts.Caller, name string) error {
	const op, field = "rest.SetBucketQuota", "quota_bytes"
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	bytes := in.IntMember(field)
	if err := OnlyMembers(op, in, field); err != nil {
		return err
	}
	if bytes == nil {
		return storage.Invalid(op, errcode.InvalidParameter, field, "required: a number of bytes, or 0 for no quota")
	}
	b, err := s.Objects.SetQuota(r.Context(), c, name, *bytes)
	if err != nil {
		return ExplainBucketError(name, err)
	}
	return RespondJSON(w, http.StatusOK, RenderBucketDetails(s, b))
}

// SetBucketVersioning enables or suspends a bucket's versioning as the request's body says, and responds with the new state.
func SetBucketVersioning(s *node.Service, w http.ResponseWriter, r *http.Request, c accounts.Caller, name string) error {
	return SwitchBucketSetting(w, r, name, func(enabled bool) error {
		return s.Objects.SetVersioning(r.Context(), c, name, enabled)
	})
}

// SwitchBucketSetting calls `set` with the member "enabled" of the request's body, and responds with the new state.
func SwitchBucketSetting(w http.ResponseWriter, r *http.Request, bucket string, set func(enabled bool) error) error {
	const op, field = "rest.SwitchBucketSetting", "enabled"
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	enabled := in.BoolMember(field)
	if err := OnlyMembers(op, in, field); err != nil {
		return err
	}
	if enabled == nil {
		return storage.Invalid(op, errcode.InvalidParameter, field, "required: true or false")
	}

	if err := set(*enabled); err != nil {
		return ExplainBucketError(bucket, err)
	}
	return RespondJSON(w, http.StatusOK, map[string]bool{field: *enabled})
}

// DeleteBucket removes an empty bucket.
func DeleteBucket(s *node.Service, w http.ResponseWriter, r *http.Request, c accounts.Caller, name string) error {
	if err := s.Objects.DeleteBucket(r.Context(), c, name); err != nil {
		return ExplainBucketError(name, err)
	}
	return RespondJSON(w, http.StatusOK, struct {
		Name    string `json:"name"`
		Deleted bool   `json:"deleted"`
	}{name, true})
}

// bucketErrors has the kind and the message of each error about a bucket. HashBin's API never uses status 403.
var bucketErrors = map[string]struct {
	kind   storage.Kind
	format string
}{
	errcode.NoSuchBucket:   {storage.KindNotFound, "There is no bucket named %.63q"},
	errcode.AccessDenied:   {storage.KindNotFound, "The bucket %.63q belongs to another account"},
	errcode.PublicBlocked:  {storage.KindConflict, "The bucket %.63q blocks public access. Remove its public access block first"},
	errcode.ForeignWriters: {storage.KindConflict, "The object ownership of %.63q lets no other account upload. Remove its ownership controls first"},
	errcode.BucketExists:   {storage.KindConflict, "Another account has a bucket named %.63q. Bucket names are unique in the cluster, so choose another"},
	errcode.BucketOwned:    {storage.KindConflict, "You already have a bucket named %.63q"},
	errcode.BucketState:    {storage.KindConflict, "The bucket %.63q has object lock, so its versioning cannot be suspended"},
	errcode.TooManyBuckets: {storage.KindConflict, "Cannot create %.63q, because the account has the maximum of 1000 buckets. Remove one first"},
	errcode.BucketNotEmpty: {storage.KindConflict, "The bucket %.63q is not empty. Delete its objects, old versions and delete markers first, with an S3 client or in the dashboard"},
}

// ExplainBucketError gives an error about a bucket a message that names it. The original code becomes the detail "reason".
func ExplainBucketError(name string, err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return err
	}
	known, ok := bucketErrors[e.Code]
	if !ok {
		return err
	}
	if access.DecisionOf(err).Denied {
		known.kind, known.format = storage.KindConflict, `The policy of the bucket %.63q denies this request. Its owner can change it with "ringbin bucket policy"`
	}
	return &storage.Error{Op: e.Op, Kind: known.kind, Err: e.Err, Text: fmt.Sprintf(known.format, name), Details: map[string]any{"reason": e.Code}}
}

// OnlyMembers returns the first error in a JSON object, or an error for a member that is not among `known`.
func OnlyMembers(op string, in *web.Object, known ...string) error {
	if err := in.Err(); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(in.Members())) {
		if !slices.Contains(known, name) {
			return storage.Invalid(op, errcode.InvalidParameter, name, "unknown field; this request takes only "+strings.Join(known, ", "))
		}
	}
	return nil
}
