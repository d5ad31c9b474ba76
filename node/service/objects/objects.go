package objects

import (
	"cmp"
	"context"
	"io"

	"ringbin/node/audit"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func objectFromRecord(b meta.Bucket, o meta.Object) Object {
	if b.Ownership == meta.OwnershipEnforced && o.Properties.Access == meta.AccessPublic { // so that a rename does not ask for it again
		o.Properties.Access, o.Properties.AnyHost = meta.AccessPrivate, false
	}
	if o.Encryption.Mode == meta.WithClientKey { // it is sealed; see [objectWithKey]
		o.Checksum = meta.ObjectChecksum{}
	}
	expires, rule := b.Expiry(o)
	return Object{
		Version: b.VersionID(o), Properties: o.Properties, Expires: expires, Rule: rule, Encryption: o.Encryption.Mode, Earlier: EarlierOf(b, o), MovedAway: o.MovedAway,
		Bucket: b.Name, Key: o.Key, Size: o.Size, ETag: o.ETag, Modified: o.Modified, Parts: int(o.Parts), Header: o.Header, Checksum: o.Checksum,
	}
}

// objectFromState returns an object with its effective ACL.
func objectFromState(s meta.ObjectState) Object {
	o := objectFromRecord(s.Bucket, s.Object)
	o.Public, o.Conditional = s.Bucket.IsPublic(s.Object), s.Bucket.Policy.TestsFacts()
	o.Lockable = s.Bucket.Lock.On
	return o
}

// objectWithKey is like objectFromState, with the checksum that the key reveals.
func objectWithKey(r readable) (o Object, err error) {
	o = objectFromState(r.ObjectState)
	o.Checksum, err = r.key.plainChecksum(r.Object.Checksum)
	return o, err
}

// writtenObject returns the object that a command has written, with its expiry. The write has succeeded, so the expiry
// is left out if it can't be read, or if the object has been replaced already.
func (s *Service) writtenObject(bucket, key string, h meta.ObjectHeader, w meta.ObjectWritten, k objectKey) Object {
	o := Object{
		Bucket: bucket, Key: key, Size: w.Size, ETag: w.ETag, Modified: w.Modified, Parts: int(w.Parts), Header: h, Version: w.Version, Encryption: k.mode(),
	}
	o.Checksum, _ = k.plainChecksum(w.Checksum) // none for a retry, if the first attempt had another data key
	if b, _, err := s.state.Applied.Bucket(bucket); err != nil || len(b.Rules) == 0 {
		return o
	}
	if now, err := s.state.Applied.Object(bucket, key, w.Version, w.Modified); err == nil && now.Found && now.Object.Modified == w.Modified {
		stored := objectFromState(now)
		o.Expires, o.Rule = stored.Expires, stored.Rule
	}
	return o
}

// List returns a page of the names in a bucket.
func (s *Service) List(ctx context.Context, c accounts.Caller, l List) (Listing, error) {
	const op = "objects.List"
	q := access.Request{Actions: access.ListObjects, Bucket: l.Bucket, Name: l.Prefix, Delimiter: l.Delimiter}
	if err := s.authorizer.authorizeAnonymousRead(ctx, op, c, q); err != nil {
		return Listing{}, err
	}
	page, err := readListing(ctx, s, op, c, q, func(budget meta.Budget) (meta.ObjectPage, meta.Bucket, error) {
		page, err := s.state.Applied.Objects(meta.ObjectList{
			Bucket: l.Bucket, Prefix: l.Prefix, Delimiter: l.Delimiter, After: l.After, Limit: min(l.Limit, listMax), Now: s.state.ClusterTime(),
			Detail: listDetail(l.Brief), Budget: budget, SkipsMax: l.SkipsMax,
		})
		return page, page.Bucket, err
	})
	if err != nil {
		return Listing{}, err
	}
	listing := Listing{
		Objects: make([]Object, len(page.Objects)), Prefixes: page.Prefixes, More: page.More, Last: page.Last, Owner: page.Bucket.Account,
	}
	for i, o := range page.Objects {
		listing.Objects[i] = s.listedObject(c, page.Bucket, o, "", l.Brief)
	}
	return listing, nil
}

// listMax is how many names and common prefixes a page of a list has at most.
const listMax = 1000

// findReadableObject looks up an object and its parts in up-to-date metadata, and checks that the caller may read it.
// It returns access_denied if the operator has taken down any of its content, or if abuse reports hide it from other
// accounts. It omits tags that the caller may not read.
func (s *Service) findReadableObject(ctx context.Context, op string, c accounts.Caller, n Name) (meta.ObjectState, error) {
	client, q := c.Client(), n.request(cmp.Or(n.For, access.GetObject))
	if err := s.authorizer.authorizeAnonymousRead(ctx, op, c, q); err != nil {
		return meta.ObjectState{}, err
	}
	found, err := s.state.Applied.ObjectParts(n.Bucket, n.Key, n.Version, s.state.ClusterTime())
	hidden := false
	if err == nil && found.Found && c.Account != found.Bucket.Account {
		hidden, err = s.state.Applied.IsObjectHidden(n.Bucket, n.Key, n.Version)
	}
	q = q.OfVersion(s.versionForCommand(found.Bucket, n.Version))
	read := s.authorizer.decide(client, found.Bucket, found.Object.Properties, q)
	mayList := func() bool {
		return s.authorizer.decide(client.WithoutCredentials(), found.Bucket, noACL, q.For(access.ListObjects)).Allowed
	}
	switch {
	case err != nil:
	case found.Bucket.Name == "" && c.Account != "":
		err = missingError(op, errcode.NoSuchBucket)
	case !found.Found && n.Version == "" && !read.Denied && mayList(): // a list shows that too
		err = notFoundError(op, n, found)
	case !read.Allowed: // callers without access get the same error if there is no bucket
		err = refusalError(op, c, read)
	case !found.Found:
		err = notFoundError(op, n, found)
	case found.Blocked, hidden:
		err = accessDeniedError(op)
	case len(found.Object.Properties.Tags) > 0:
		found.Object.Properties.Tags, err = s.readableTags(op, c, found, n)
	}
	// A name that an anonymous client got wrong may be a mangled link, with its signature or delete key.
	if trail := audit.From(ctx); trail.WantsTargets() && (found.Found || c.Account != "") {
		if found.Found {
			n.Version = found.Bucket.VersionID(found.Object)
		}
		trail.Add(audited.Target{Action: audited.Read, Kind: audited.Object, Name: n.forAudit(), Error: audit.ErrorCode(err)})
	}
	return found, err
}

// readableTags returns the tags of an object, or none if the caller may not see them. A copy that would lose them by a
// policy fails instead. At MinIO, a copy keeps them without a permission of its own, and so it does for an imported key.
func (s *Service) readableTags(op string, c accounts.Caller, found meta.ObjectState, n Name) ([]meta.Tag, error) {
	d := s.decideTags(c, found.Bucket, n)
	client := c.Client()
	copiesAsAtMinIO := n.copiesTags && client.Imported != nil && client.WithoutCredentials().Decide(&found.Bucket, n.request(access.SeeTags)).Allowed
	switch {
	case d.Allowed, copiesAsAtMinIO:
		return found.Object.Properties.Tags, nil
	case n.copiesTags && d.RefusedByPolicy():
		return nil, refusalError(op, c, d)
	}
	return nil, nil
}

func (s *Service) decideTags(c accounts.Caller, b meta.Bucket, n Name) access.Decision {
	return s.authorizer.decide(c.Client(), b, noACL, n.request(access.SeeTags).OfVersion(s.versionForCommand(b, n.Version)))
}

func (n Name) forAudit() audited.Name {
	return audited.Name{Bucket: n.Bucket, Key: n.Key, Version: n.Version}
}

// Keys in the Details of an error about a delete marker, the version that records an object's deletion.
const (
	DetailMarker   = "marker"   // id of the marker's version
	DetailModified = "modified" // when the object was deleted, in Unix milliseconds
)

// notFoundError returns the error for an object or version that is not there.
func notFoundError(op string, n Name, s meta.ObjectState) error {
	e := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NoSuchKey}
	switch marker := s.Object.Marker; {
	case marker && n.Version != "":
		e.Kind, e.Code = storage.KindConflict, errcode.IsMarker
	case n.Version != "":
		e.Code = errcode.NoSuchVersion
	}
	if s.Object.Marker {
		e.Details = map[string]any{DetailMarker: s.Bucket.VersionID(s.Object), DetailModified: s.Object.Modified}
	}
	return e
}

// findMetadata is [Service.findReadableObject] for a request that needs no key, but may have one.
func (s *Service) findMetadata(ctx context.Context, op string, c accounts.Caller, n Name) (r readable, err error) {
	if r.ObjectState, err = s.findReadableObject(ctx, op, c, n); err == nil {
		r.key, err = checkClientKey(r.Object.Encryption, n.ClientKey)
	}
	return r, err
}

// findReadableBytes is [Service.findReadableObject] for a request that reads the object's bytes.
func (s *Service) findReadableBytes(ctx context.Context, op string, c accounts.Caller, n Name) (r readable, err error) {
	n.For = access.GetObject
	if r.ObjectState, err = s.findReadableObject(ctx, op, c, n); err == nil {
		r.key, err = s.cipher.unwrap(r.Object.Encryption, n.ClientKey)
	}
	return r, err
}

// Object returns an object without its bytes. If it has a client's key, only its checksum needs that key.
func (s *Service) Object(ctx context.Context, c accounts.Caller, n Name) (Object, error) {
	found, err := s.findMetadata(ctx, "objects.Object", c, n)
	if err != nil {
		return Object{}, err
	}
	o, err := objectWithKey(found)
	o.TagsHidden = !s.decideTags(c, found.Bucket, n).Allowed
	n.Version = s.versionForCommand(found.Bucket, n.Version)
	o.withhold(c.Client(), found.Bucket, n)
	return o, err
}

// Open returns an object and a reader of its plaintext, which the caller must close. The reader
// keeps working if the object is replaced or deleted afterwards.
func (s *Service) Open(ctx context.Context, c accounts.Caller, n Name) (Object, Content, error) {
	found, err := s.findReadableBytes(ctx, "objects.Open", c, n)
	if err != nil {
		return Object{}, nil, err
	}
	o, err := objectWithKey(found)
	if err != nil {
		return Object{}, nil, err
	}
	n.Version = s.versionForCommand(found.Bucket, n.Version)
	o.withhold(c.Client(), found.Bucket, n)
	bytes, err := s.openContent(ctx, found)
	return o, bytes, err
}

// checkWrite makes the checks of a write that do not depend on the bucket.
func (s *Service) checkWrite(ctx context.Context, op string, c accounts.Caller, w Write) error {
	if err := s.authorizer.requireCredentials(op, c, toUpload(access.PutObject, w.Bucket, w.Key)); err != nil {
		return err
	}
	if err := checkObjectKey(op, w.Key); err != nil {
		return err
	}
	if err := s.authorizer.checkPolicies(ctx, op, c, toUpload(access.PutObject, w.Bucket, w.Key), w.Properties); err != nil {
		return err
	}
	if err := s.checkProperties(ctx, c, w.Bucket, w.Properties, false); err != nil {
		return err
	}
	if err := s.checkImport(c, w.Bucket, w.Condition.Import); err != nil {
		return err
	}
	return w.CheckLimits(op)
}

// Check makes all checks of a write that need no body. size is the announced size of the
// body in bytes, or negative. The write itself checks everything again, so Check only
// saves the transfer of bodies that would be refused.
func (s *Service) Check(ctx context.Context, c accounts.Caller, w Write, size int64) error {
	const op = "objects.Check"
	if err := s.checkWrite(ctx, op, c, w); err != nil {
		return err
	}
	if err := content.CheckSize(op, s.state.Settings().MaxUploadBytes, size); err != nil {
		return err
	}
	// Asking the leader costs more than sending a small body in vain. But a refusal must not rest on outdated metadata.
	if size >= 0 && size <= localCheckMax && s.precheckWrite(ctx, c, w, size) == nil {
		return s.content.CheckLeader()
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	return s.precheckWrite(ctx, c, w, size)
}

// localCheckMax is the size in bytes up to which Check accepts a write on this node's metadata alone.
const localCheckMax = 1 << 20

// precheckWrite checks a write against this node's metadata, which may be outdated.
func (s *Service) precheckWrite(ctx context.Context, c accounts.Caller, w Write, size int64) error {
	b, _, err := s.state.Applied.Bucket(w.Bucket)
	if err != nil {
		return err
	}
	mode, refused := s.cipher.chooseMode(b, w.Protection)
	_, err = s.checkDestination(ctx, c, w, w.idempotencyID(), mode, size)
	return cmp.Or(err, refused) // only a caller who may write learns the bucket's configuration
}

// checkDestination checks the permission, the precondition and the quota of a write, and returns the quota to charge.
func (s *Service) checkDestination(ctx context.Context, c accounts.Caller, w Write, call meta.Call, mode meta.EncryptionMode, size int64) (content.Claim, error) {
	const op = "objects.checkDestination"
	found, err := s.state.Applied.ObjectToReplace(w.Bucket, w.Key, s.state.ClusterTime())
	if err == nil {
		err = s.authorizer.checkAccess(op, c, found.Bucket, access.To(access.PutObject, w.Bucket, w.Key).With(mode.ForPolicies()))
	}
	if err == nil {
		err = found.Bucket.CheckProperties(c.Actor(), w.Properties)
	}
	if err == nil && w.Condition.Import != nil {
		err = found.Bucket.CheckImportedLock(c.Objects(), w.Properties.Lock, s.state.Now())
	}
	if err != nil {
		return content.Claim{}, err
	}
	known, err := s.state.Applied.HasStoredS3Result(call)
	if err == nil && !known {
		err = w.Condition.Match().Check(found)
	}
	if err != nil {
		return content.Claim{}, err
	}
	claim := quotaClaimFor(c, found, mode)
	return claim, s.content.CheckLimits(ctx, claim, mode.StoredSize(size))
}

// quotaClaimFor describes how a write that replaces the object `old` affects the storage quota. The bucket's owner is
// charged, and is credited with any space that the old object frees.
func quotaClaimFor(c accounts.Caller, old meta.ObjectState, mode meta.EncryptionMode) content.Claim {
	claim := content.Claim{Account: cmp.Or(old.Bucket.Account, c.Account), Bucket: old.Bucket.Name, Mode: mode}
	switch {
	case !old.Found || old.Object.TakenDown || old.Bucket.Versioning == meta.VersionsEnabled:
	case old.Object.Upload != "":
		claim.Freed = old.Object.Encryption.Mode.StoredSize(old.Object.Size)
	default:
		claim.Replaces = &old.Object.CID
	}
	return claim
}

// Put reads a body to its end and stores it as an object. After reading it calls finish, which
// returns the body's ETag and checksum. If finish returns an error, nothing is stored. size is
// the announced size of the body in bytes, or negative.
func (s *Service) Put(
	ctx context.Context, c accounts.Caller, w Write, size int64, body io.Reader, finish func() (etag string, sum meta.ObjectChecksum, err error),
) (Object, error) {
	const op = "objects.Put"
	if err := s.checkWrite(ctx, op, c, w); err != nil {
		return Object{}, err
	}
	o, err := s.putPlaintext(ctx, c, w, plaintext{body, size, finish}, true)
	return o, takenDownAsAccessDenied(op, err)
}

// putPlaintext spools and stores an object. If it turns out that the bucket has just begun to require encryption, and
// mayRepeat is set, it starts over with encryption.
func (s *Service) putPlaintext(ctx context.Context, c accounts.Caller, w Write, body plaintext, mayRepeat bool) (Object, error) {
	key, err := s.cipher.newObjectKey(ctx, w)
	if err != nil {
		return Object{}, err
	}
	in, err := s.spoolBody(ctx, destination{w.Bucket, key, 0}, body)
	if err != nil {
		return Object{}, err
	}
	defer in.Close()
	o, err := s.storeSpooled(ctx, c, w, in)
	if !mayRepeat || !s.cipher.isEncryptionRequired(ctx, err) {
		return o, err
	}
	return s.encryptSpooled(ctx, c, w, in, body)
}

func (s *Service) storeSpooled(ctx context.Context, c accounts.Caller, w Write, in incoming) (Object, error) {
	old, err := s.state.Applied.ObjectToReplace(w.Bucket, w.Key, s.state.ClusterTime()) // may be outdated: Apply checks everything again
	if err != nil {
		return Object{}, err
	}
	o, err := s.commitObject(ctx, c, w, old, in)
	if storage.KindOf(err) == storage.KindFull {
		// This node may have learned only now of an object that the write replaces, which frees quota.
		if now, readErr := s.state.Applied.Object(w.Bucket, w.Key, "", s.state.ClusterTime()); readErr == nil && now.Object.ETag != old.Object.ETag {
			o, err = s.commitObject(ctx, c, w, now, in)
		}
	}
	return o, err
}

// commitObject stores a received body as an object, in place of the object `old` if there is one.
func (s *Service) commitObject(ctx context.Context, c accounts.Caller, w Write, old meta.ObjectState, in incoming) (Object, error) {
	properties := s.keepPrivateACL(newObjectProperties(w), old, w.Condition.isImport())
	written, err := s.commitIncoming(ctx, c, quotaClaimFor(c, old, in.key.mode()), in, func(_ storage.CID, r []storage.Receipt) meta.Command {
		return meta.PutObject{
			Bucket: w.Bucket, Key: w.Key, CID: in.CID, ETag: in.etag, Header: w.Header, Checksum: in.sum,
			Match: w.Condition.Match(), Call: w.idempotencyID(), Receipts: r, Properties: properties,
			Import: w.Condition.Import, Encryption: in.key.record,
		}
	})
	if err != nil {
		return Object{}, err
	}
	return s.writtenObject(w.Bucket, w.Key, w.Header, written, in.key), nil
}

// versionForCommand returns the version id to put into a Raft command. In a bucket that never had versioning, S3
// clients call an object's only version "null". versionForCommand replaces that id with "", so that the request needs
// only the permissions for the current object.
func (s *Service) versionForCommand(b meta.Bucket, id string) string {
	if b.Versioning == meta.VersionsNever && id == meta.VersionNull {
		return ""
	}
	return id
}

// Delete deletes an object, or hides it behind a delete marker if its bucket keeps versions. If n.Version
// is set, it deletes that version permanently. A missing object is no error unless cond requires one.
func (s *Service) Delete(ctx context.Context, c accounts.Caller, n Name, cond Condition) (Deleted, error) {
	const op = "objects.Delete"
	b, _, err := s.state.Applied.Bucket(n.Bucket)
	if err != nil {
		return Deleted{}, err
	}
	d := meta.ObjectDeletion{Key: n.Key, ETag: cond.ETag, If: cond.If, Version: s.versionForCommand(b, n.Version), Import: cond.Import}
	name := Name{Bucket: n.Bucket, Key: n.Key, Version: d.Version}
	if err := s.authorizer.requireCredentials(op, c, name.request(access.DeleteObject)); err != nil {
		return Deleted{}, err
	}
	if err := s.checkImport(c, n.Bucket, cond.Import); err != nil {
		return Deleted{}, err
	}
	if err := s.checkDeletion(ctx, op, c, name); err != nil {
		return Deleted{}, err
	}

	res, err := state.Submit[meta.ObjectsDeleted](ctx, s.state, c, meta.DeleteObjects{
		Bucket: n.Bucket, Objects: []meta.ObjectDeletion{d}, Call: cond.idempotencyID("delete", n.Bucket, n.Key, n.Version), Bypass: cond.Bypass,
	})
	if err != nil {
		return Deleted{}, err
	}
	done := res.Versions[0]
	return Deleted{Key: n.Key, Version: done.ID, Marker: done.Marker}, deletionError(op, res.Refused[0])
}

// deletionError converts the code with which a deletion was refused into an error. It returns nil for "".
func deletionError(op, code string) error {
	kind := storage.KindForbidden
	switch code {
	case "":
		return nil
	case errcode.NoSuchKey:
		kind = storage.KindNotFound
	case errcode.PreconditionFailed:
		kind = storage.KindPrecondition
	case errcode.InsufficientStorage:
		return &storage.Error{Op: op, Kind: storage.KindFull, Code: code, Details: map[string]any{"reason": "quota"}}
	}
	return &storage.Error{Op: op, Kind: kind, Code: code}
}

// deletionBytes limits the bytes of object names and ETags in one delete command. It leaves
// room for many names, and keeps the command below [meta.CommandMax].
const deletionBytes = 48 << 10

// deletionsMax is how many objects one command deletes. Other commands wait while a node applies it,
// so a request for a thousand objects is split into several commands.
const deletionsMax = 100

// deletionSize returns the bytes that d counts toward deletionBytes.
func deletionSize(d meta.ObjectDeletion) int {
	size := len(d.Key) + len(d.ETag)
	if d.If != nil {
		size += len(describe(d.If))
	}
	return size
}

// DeleteMany deletes objects. It returns one result for each, in their order. Each has its own precondition, so only
// Invocation and Bypass of cond are used.
func (s *Service) DeleteMany(ctx context.Context, c accounts.Caller, bucket string, all []meta.ObjectDeletion, cond Condition) ([]Deleted, error) {
	const op = "objects.DeleteMany"
	if err := s.authorizer.requireCredentials(op, c, anywhere(access.DeleteObject)); err != nil {
		return nil, err
	}
	results, checking := make([]Deleted, len(all)), state.WithOneBarrier(ctx)
	b, _, err := s.state.Applied.Bucket(bucket)
	if err != nil {
		return nil, err
	}
	checks := deletionChecks{s: s, op: op, caller: c, deleter: c.Client().Deleting(named(b, bucket))}
	namesMax := min(deletionsMax, c.Client().NamesPerCommand(b))
	cmd, size := meta.DeleteObjects{Bucket: bucket, Bypass: cond.Bypass}, 0
	var at []int // for each object in cmd, its index in `all`
	submit := func() error {
		if len(at) == 0 {
			return nil
		}
		cmd.Call = deletionsID(cond.Invocation, at[0], cmd)
		res, err := state.Submit[meta.ObjectsDeleted](ctx, s.state, c, cmd)
		for i, n := range at {
			done := res.Versions[int64(i)]
			results[n].Err, results[n].Version, results[n].Marker = deletionError(op, res.Refused[int64(i)]), done.ID, done.Marker
		}
		cmd.Objects, at, size = nil, nil, 0
		return err
	}
	for i, d := range all {
		results[i].Key = d.Key
		d.Version = s.versionForCommand(b, d.Version)
		name := Name{Bucket: bucket, Key: d.Key, Version: d.Version}
		results[i].Err = checks.check(checking, name)
		if err := results[i].Err; err != nil {
			audit.From(ctx).Add(audited.Target{Action: audited.Delete, Kind: audited.Object, Name: name.forAudit(), Error: audit.ErrorCode(err)})
			continue
		}
		if s.state.Applied.Level() < meta.Level8 {
			d = withoutRole(d)
		}
		if size+deletionSize(d) > deletionBytes || len(at) == namesMax {
			if err := submit(); err != nil {
				return nil, err
			}
		}
		cmd.Objects, at, size = append(cmd.Objects, d), append(at, i), size+deletionSize(d)
	}
	return results, submit()
}
