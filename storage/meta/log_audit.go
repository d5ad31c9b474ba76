package meta

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"ringbin/storage/access"
	"ringbin/storage/audited"
)

// targets are what the audit log records about a command, one line for each. Nothing of them is replicated, so they
// may change without a cluster level.
type targets []audited.Target

// AuditTargets returns what a command has changed, or has failed to change. After a failure, a target lacks its id if
// that comes from the result.
func AuditTargets(c Command, r Result) []audited.Target {
	s := commandSpec(c)
	if s == nil {
		return nil
	}
	return s.audit(c, r)
}

// notAudited is for a command that has no target. The audit log still has the line of a request that sent it.
func notAudited[C any](C, Result) targets { return nil }

// valueOrZero returns the value of a result, which is zero if the command has failed.
func valueOrZero[V any](r Result) V {
	v, _ := r.Value.(V)
	return v
}

func itemTarget(action audited.Action, kind audited.Kind, id string) targets {
	return targets{{Action: action, Kind: kind, ID: id}}
}

func bucketTarget(action audited.Action, name string) targets {
	return targets{{Action: action, Kind: audited.Bucket, Name: audited.Name{Bucket: name}}}
}

func objectTarget(action audited.Action, bucket, key, version string) targets {
	return targets{{Action: action, Kind: audited.Object, Name: audited.Name{Bucket: bucket, Key: key, Version: version}}}
}

// returnedKeyTarget takes the key's id from the result, because a client may send a secret in place of the id.
func returnedKeyTarget(action audited.Action, r Result) targets {
	return itemTarget(action, audited.Key, valueOrZero[Key](r).ID)
}

func openedLoginTarget(r Result) targets {
	var id string
	if session, opened := r.Value.(Session); opened {
		id = session.ID()
	}
	return itemTarget(audited.Create, audited.Login, id)
}

// withSetting names the setting that was changed.
func (all targets) withSetting(name string) targets {
	for i := range all {
		all[i].Setting = name
	}
	return all
}

// withSettings names those settings that were changed, separated by commas.
func (all targets) withSettings(changed map[string]bool) targets {
	maps.DeleteFunc(changed, func(_ string, isChanged bool) bool { return !isChanged })
	return all.withSetting(strings.Join(slices.Sorted(maps.Keys(changed)), ","))
}

// withAccess records that a command with one subject gives principals some access. Each principal gets a target of its
// own, and the first replaces the plain target.
func (all targets) withAccess(level string, principals ...string) targets {
	for _, principal := range principals {
		target := all[0]
		if target.Access == "" {
			all = all[:0]
		}
		target.Principal, target.Access = principal, level
		all = append(all, target)
	}
	return all
}

// withACL records a change to a public or a private ACL.
func (all targets) withACL(isPublic bool) targets {
	if isPublic {
		return all.withAccess(Reader.String(), access.Everybody)
	}
	return all.withAccess(audited.AccessNone, access.Everybody)
}

// publishedIf records the ACL of something new. A private one is no change of access.
func (all targets) publishedIf(isPublic bool) targets {
	if isPublic {
		return all.withACL(true)
	}
	return all
}

func (c PutObject) auditTargets(r Result) targets {
	all := objectTarget(audited.Write, c.Bucket, c.Key, valueOrZero[ObjectWritten](r).Version)
	return all.publishedIf(c.Properties.Access == AccessPublic)
}

func (c CopyObject) auditTargets(r Result) targets {
	all := objectTarget(audited.Copy, c.Bucket, c.Key, valueOrZero[ObjectWritten](r).Version)
	all[0].Source = audited.Name{Bucket: c.FromBucket, Key: c.FromKey, Version: c.FromVersion}
	return all.publishedIf(c.Properties.Access == AccessPublic)
}

func (c UpdateObject) auditTargets(r Result) targets {
	version := cmp.Or(valueOrZero[ObjectWritten](r).Version, c.Version)
	all := objectTarget(audited.Update, c.Bucket, c.Key, version).withSettings(map[string]bool{
		"acl": c.Access != nil, "legal_hold": c.Hold != nil, "retention": c.Retention != nil, "tags": c.Tags != nil,
	})

	if c.Access == nil {
		return all
	}
	return all.withACL(*c.Access == AccessPublic)
}

func (c DeleteObjects) auditTargets(r Result) targets {
	done := valueOrZero[ObjectsDeleted](r)
	all := make(targets, len(c.Objects))
	for i, o := range c.Objects {
		version := done.Versions[int64(i)]
		name := audited.Name{Bucket: c.Bucket, Key: o.Key, Version: cmp.Or(version.ID, o.Version)}
		all[i] = audited.Target{Action: audited.Delete, Kind: audited.Object, Name: name, Marker: version.Marker, Error: done.Refused[int64(i)]}
	}
	return all
}

// auditTargets records each move as a copy and a deletion, so that a search for either name finds it.
func (c MoveObjects) auditTargets(r Result) (all targets) {
	done := valueOrZero[ObjectsMoved](r)
	for i, m := range c.Moves {
		if !m.HasObject() || slices.Contains(done.Skipped, int64(i)) {
			continue
		}
		from := audited.Name{Bucket: c.Bucket, Key: m.From}
		to := audited.Name{Bucket: c.Bucket, Key: m.To}
		all = append(all,
			audited.Target{Action: audited.Copy, Kind: audited.Object, Name: to, Source: from},
			audited.Target{Action: audited.Delete, Kind: audited.Object, Name: from})
	}
	return all
}

func (c UpdateBucket) auditTargets(Result) targets {
	all := bucketTarget(audited.Update, c.Name).withSettings(map[string]bool{
		"acl": c.Public != nil, "encryption": c.Encryption != nil, "lifecycle": c.Rules != nil, "object_lock": c.Lock != nil,
		"ownership": c.Ownership != nil, "public_access_block": c.Block != nil, "versioning": c.Versioning != nil,
	})

	if c.Public == nil {
		return all
	}
	return all.withACL(*c.Public)
}

func (c SetBucketText) auditTargets(Result) targets {
	return bucketTarget(audited.Update, c.Bucket).withSetting(c.Kind).withAccess(audited.AccessPolicy, c.Principals()...)
}

// Principals returns those whom the new bucket policy allows something, if the text is one.
func (c SetBucketText) Principals() []string {
	return Bucket{Grants: c.Grants, Policy: c.Policy}.Principals()
}

// Principals returns those whom the bucket's policy allows something: accounts, and [access.Everybody].
func (b Bucket) Principals() []string {
	if b.HasPublicPolicy() {
		return append(b.Guests(), access.Everybody)
	}
	return b.Guests()
}

func (c SetMembers) auditTargets(Result) targets {
	all := bucketTarget(audited.Update, c.Bucket).withSetting("members")
	for _, m := range c.Members {
		all = all.withAccess(cmp.Or(m.Role.String(), audited.AccessNone), cmp.Or(m.Account, "group:"+m.Group))
	}
	return all
}

func (c TransferBucket) auditTargets(r Result) targets {
	all := bucketTarget(audited.Update, c.Name).withSetting("owner").withAccess(audited.AccessOwner, c.To)
	if transfer := valueOrZero[Bucket](r).Transfer; transfer != nil {
		return all.withAccess(audited.AccessNone, transfer.From)
	}
	return all
}

func (c ChangeGroup) auditTargets(Result) targets {
	all := itemTarget(audited.Update, audited.Group, c.Name)
	return all.withAccess(audited.AccessNone, c.Remove...).withAccess(audited.AccessMember, c.Add...)
}

// auditTargets records only the names of the settings, because their values may be secret.
func (c SetSettings) auditTargets(Result) (all targets) {
	patch, _ := json.Marshal(c.Patch) // it has only numbers, strings and lists
	for _, name := range dottedNames(patch) {
		all = append(all, audited.Target{Action: audited.Update, Kind: audited.Setting, ID: name})
	}
	return all
}

// dottedNames returns the paths of the values in nested JSON objects, in order.
func dottedNames(patch json.RawMessage) (names []string) {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(patch, &members) // a value has no members
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if members[name][0] != '{' {
			names = append(names, name)
		}
		for _, inner := range dottedNames(members[name]) {
			names = append(names, name+"."+inner)
		}
	}
	return names
}

var auditKindsOfPlaces = map[PlaceKind]audited.Kind{
	InBucket: audited.Object, InBuckets: audited.Bucket, InUploads: audited.Content,
	InPastes: audited.Paste, InNotes: audited.Note, InBins: audited.Bin,
}

func (c RestoreObject) auditTargets(r Result) targets {
	_, name := c.Record.Item()
	return objectTarget(audited.Write, c.Bucket, name, valueOrZero[ObjectWritten](r).Version)
}

func (c RestoreItem) auditTargets(r Result) targets {
	kind, id := c.Record.Item()
	if restored, ok := r.Value.(ItemRestored); ok && kind == InUploads {
		id = restored.CID.String()
	}
	return itemTarget(audited.Create, auditKindsOfPlaces[kind], id)
}

// auditTargets records the prefix in place of a name, or * for all items of a kind.
func (c ForgetDisplaced) auditTargets(Result) targets {
	name := c.Prefix
	if !c.Exact {
		name += "*"
	}

	switch c.Kind { //nolint:exhaustive // the other kinds have ids
	case InBucket:
		return objectTarget(audited.Delete, c.Bucket, name, "")
	case InBuckets:
		return bucketTarget(audited.Delete, name)
	}
	return itemTarget(audited.Delete, auditKindsOfPlaces[c.Kind], name)
}
