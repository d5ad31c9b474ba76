package objects

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// VersionList selects a page of the versions in a bucket.
type VersionList struct {
	Bucket, Prefix string
	Delimiter      string // as in [List]
	AfterKey       string // begin after all versions of this name, or after AfterVersion if that is set
	AfterVersion   string
	Limit          int  // versions and common prefixes together, at most 1000
	Brief          bool // as in [List]
	SkipsMax       int  // as in [List]
}

// VersionListing is one page of object versions, sorted by object name and then from newest to oldest.
type VersionListing struct {
	Versions []Version
	Prefixes []string
	More     bool
	LastKey  string // AfterKey of the next page
	Last     string // AfterVersion of the next page
	Owner    string // account that owns the bucket
}

// Version is a version of an object in a list.
type Version struct {
	Object

	Latest bool // it is the newest one
	Marker bool // it is a delete marker
	Origin meta.ObjectOrigin
}

// Versions returns a page of the versions in a bucket.
func (s *Service) Versions(ctx context.Context, c accounts.Caller, l VersionList) (VersionListing, error) {
	const op = "objects.Versions"
	q := access.Request{Actions: access.ListVersions, Bucket: l.Bucket, Name: l.Prefix, Delimiter: l.Delimiter}
	if err := s.authorizer.authorizeRead(ctx, op, c, q); err != nil {
		return VersionListing{}, err
	}
	page, err := readListing(ctx, s, op, c, q, func(budget meta.Budget) (meta.VersionPage, meta.Bucket, error) {
		page, err := s.state.Applied.ObjectVersions(meta.VersionList{
			Bucket: l.Bucket, Prefix: l.Prefix, Delimiter: l.Delimiter, AfterKey: l.AfterKey, AfterVersion: l.AfterVersion,
			Limit: min(l.Limit, listMax), Now: s.state.ClusterTime(), Detail: listDetail(l.Brief), Budget: budget, SkipsMax: l.SkipsMax,
		})
		return page, page.Bucket, err
	})
	if err != nil {
		return VersionListing{}, err
	}
	listing := VersionListing{
		Versions: make([]Version, len(page.Versions)), Prefixes: page.Prefixes, More: page.More, LastKey: page.LastKey, Last: page.Last,
		Owner: page.Bucket.Account,
	}
	for i, v := range page.Versions {
		listing.Versions[i] = Version{Object: s.listedObject(c, page.Bucket, v.Object, v.ID, l.Brief), Latest: v.Latest, Marker: v.Marker, Origin: v.Origin}
		listing.Versions[i].Version = v.ID
	}
	return listing, nil
}

// SetVersioning enables or suspends versioning for a bucket. While it is suspended, existing
// versions stay and new writes replace each other. SetVersioning returns KindConflict
// (bucket_state) on an attempt to suspend it in a bucket with object lock. The operator can change any bucket.
func (s *Service) SetVersioning(ctx context.Context, c accounts.Caller, bucket string, enabled bool) error {
	to := meta.VersionsSuspended
	if enabled {
		to = meta.VersionsEnabled
	}

	cmd := meta.UpdateBucket{Name: bucket, Versioning: &to}
	if c.Operator {
		return s.state.RunCommandFor(ctx, c, cmd)
	}
	return s.Configure(ctx, c, cmd)
}

// SetLock enables object lock for a bucket, and sets the default lock for new versions. It
// returns KindConflict (bucket_state) unless the bucket keeps versions.
func (s *Service) SetLock(ctx context.Context, c accounts.Caller, bucket string, l meta.BucketLock) error {
	l.On = true
	return s.Configure(ctx, c, meta.UpdateBucket{Name: bucket, Lock: &l})
}

// Change is a change of a version's lock, tags or ACL. Fields that are nil stay unchanged.
type Change struct {
	Retention *meta.ObjectLock // its mode and date
	Hold      *bool
	Tags      *[]meta.Tag
	Access    *meta.ObjectAccess
	Bypass    bool // allow shortening a lock in governance mode
	Import    *meta.Import
	Match     meta.ObjectMatch
}

// Update changes the lock, tags or ACL of an object version, and returns the version's id.
func (s *Service) Update(ctx context.Context, c accounts.Caller, n Name, change Change) (version string, err error) {
	cmd := meta.UpdateObject{
		Bucket: n.Bucket, Key: n.Key, Version: n.Version, Retention: change.Retention, Hold: change.Hold, Tags: change.Tags,
		Access: change.Access, AnyHost: change.Access != nil && *change.Access == meta.AccessPublic, Bypass: change.Bypass,
		Import: change.Import, Match: change.Match,
	}
	if err := s.authorizer.requireEach("objects.Update", c, n, cmd.Needs()); err != nil {
		return "", err
	}
	if change.Tags != nil {
		if err := CheckTags("objects.Update", *change.Tags, ObjectTagsMax); err != nil {
			return "", err
		}
	}
	if err := s.checkProperties(ctx, c, n.Bucket, cmd.RequestedProperties(), true); err != nil {
		return "", err
	}
	written, err := state.Submit[meta.ObjectWritten](ctx, s.state, c, cmd)
	return written.Version, err
}
