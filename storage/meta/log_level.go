package meta

import (
	"fmt"
	"maps"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Level is a feature level. It counts the changes that every member of a cluster must
// know before any member may use them. The cluster's level is replicated and never
// falls. A quorum raises it to [LevelFloor] (see node/internal/floor). Above that, the leader
// raises it once every member runs a program that knows the next level (see node/internal/leader/level.go).
//
// Members of different versions apply the same Raft log and must get the same state. An
// older program halts at a command that it does not know. It silently drops a field
// that it does not know, and from then on its state differs. So each change of what the
// Raft log contains, or of what Apply stores or decides, gets a level here and stays
// unused below it:
//
//   - A new command: give its row in log_types.go the level.
//   - A new field of an old command: tag it omitempty, and let the command's
//     requiredLevel method return LevelX when the field is set. The proposer sets the
//     field only when [FSM.Level] is LevelX or above.
//   - A new field of a stored record: tag it omitempty, and write it only when
//     t.level() is LevelX or above. Zero must mean the old behaviour.
//   - A new rule in Apply: if t.level() >= LevelX { the new rule } else { the old
//     rule }. The old rule stays, because stored logs must replay to the same state.
//   - Another default of a setting: [NewClusterSettings]. It needs no level
//     unless the setting itself is new.
//
// Apply stores refusals too, so their kinds, codes, texts and operation names
// ([storedOp]) are as frozen as the records are.
//
// The field Level of [Node] is the example to copy: [Node.requiredLevel],
// [PutNode.requiredLevel], putNode, and node.record, which sets it. The proposing node,
// the leader and Apply each refuse a command above the cluster's level.
type Level uint64

// The feature levels. The number of a level is never used for another change.
const (
	// LevelReleased is the feature level of the first released version, commit 0239ac2. That version stores no level,
	// so a database without one is at LevelReleased.
	LevelReleased Level = 0
	// LevelMembers adds to each member's record the highest feature level that its program supports. A node that does
	// not support the cluster's level can't join.
	LevelMembers Level = 1
	// Level2 is the feature level that adds S3 buckets, abuse reports, and the limits that a cluster
	// needs on the open internet.
	Level2 Level = 2

	// Level3 is the feature level that separates the cluster's wall-clock date, which may be set back, from its
	// monotonic clock. It also adds quotas on metadata, the event log, and S3 versioning, object locks, bucket
	// configurations and events.
	Level3 Level = 3

	// Level4 is the feature level of version 1.1.0. It adds [FenceEpoch], [ResumeEvents], public objects at any
	// host, wildcards in policies, permissions by effect, caps on an account's records, and event queues per bucket.
	// It also enables the blob index, drives, and moving votes between zones.
	Level4 Level = 4

	// Level5 is the feature level of version 1.2.0. It adds the outages of drives to the event log, [CondemnEarly],
	// erasure coding and [Encryption]. It also keeps out version 1.1.0, which would erase blobs on protected drives. It
	// further adds:
	//
	//   - accounts: [InitCluster], [DeleteAccount], and the S3 scopes lock, publish and backdate;
	//   - buckets: quotas, lifecycle rules by tag, size, date or count alone, partial public access blocks, ownership
	//     controls, s3.confine_public_objects, and overtaking as an option of a webhook;
	//   - objects: abuse reports, [ObjectOrigin], and preconditions other than one ETag and "If-None-Match: *";
	//   - other items: a content type for each upload, and the charset of a paste.
	Level5 Level = 5

	// Level6 adds the target of a [Backup], and the level of a [Bucket]. It also keeps out version 1.2.0, which neither
	// locks its drives nor checks a ring before it proposes it. Bucket quotas limit items and outlive their bucket, a
	// [Bin] has the time of its last change, an account that is being deleted loses nothing to other clients, and
	// the event log has all of the operator's changes. It also adds policies with Deny, members, groups, the transfer of
	// buckets, imported keys, the [Follower] and the [SiteHandover].
	Level6 Level = 6

	// Level7 records whether an [Epoch] began with a planned switch, and the [EmptyTarget]. It also adds login links,
	// payment tokens, [ReverseDeposit], late and conditional extensions, [SetRenewal], and the [Digest]. Key links
	// end with keys_mode off, and for an account that gets an [Identity]. Displaced records are kept for undo. All
	// statements of a bucket policy imply the same rights, and a Deny blocks only the lifecycle rules for its own objects.
	// A key keeps the [Key].RevokedImports of its id, to which [RotateImportedKey] adds.
	Level7 Level = 7

	// Level8 is the feature level of version 2.0.0. Reaching it turns undo on, and gives quotas to a cluster without any.
	// It also changes:
	//
	//   - accounts: [KeysModeMail] replaces keys_mode off, key links obey the rules of login links, a visitor's account
	//     may get a quota, no key gets a revoked secret again, [UpdateToken].IfScopes, and [ReverseDeposit] in parts;
	//   - mailed links: [SettleLink];
	//   - restricted keys: [APIUpload], and [Key].Collection;
	//   - objects: copies and overwrites keep a private ACL, [ProtectUpload], [VersionRole], and no rule depends on a bucket's level
	//     or lets an old key publish;
	//   - abuse reports: they return with a restored item, and a second one by the same person extends the first;
	//   - overwrites: undo keeps that of an upload's filename, and none that changes nothing;
	//   - restored buckets: [BucketUndo].DeletedAs;
	//   - the event log: entries have an [Initiator], and an [Edit] for each changed value;
	//   - bins: undo restores the versions of one whose first record was taken down;
	//   - pastes, links, notes and bins: [Idempotency].Sealed;
	//   - moves: [MoveObjects], and [ForgetDisplaced].Rows;
	//   - uploads: a renewal follows its filename, [KeepLostUpload], [Entry].Renewal, a cost limit in [CommitUpload],
	//     and [Resumable];
	//   - content: a new reference with [ShardReceipts] keeps the shards, undo's limit follows the quota, and [SetRing]
	//     expires old receipts;
	//   - undo: a bucket keeps its Deny statements, an object that was not public stays private, and an upload gets no renewal.
	Level8 Level = 8

	// LevelNewest is the highest feature level that this program supports.
	LevelNewest = Level8

	// LevelFloor is the level of the previous release, and the lowest at which a node works. A node raises its cluster
	// to it before it serves a request, and refuses to run beside a node that does not support it. So only Apply, the
	// readers of stored data and the start of a node know the levels below it.
	LevelFloor = Level7
)

// releases names the first release that supports each level, from the floor on.
var releases = map[Level]string{Level7: "1.4.0", Level8: "2.0.0"}

// Release returns the first release that supports a level from [LevelFloor] to [LevelNewest].
func (l Level) Release() string { return releases[l] }

// RaiseLevel raises the cluster's feature level. Members lists the nodes that were asked whether they support the new
// level; the command is refused if any member of the cluster is missing from it. A node whose program does not support the
// level halts. Applying it returns the cluster's new [Level].
type RaiseLevel struct {
	Level   Level            `cbor:"1,keyasint"`
	Members []storage.NodeID `cbor:"2,keyasint"` // sorted

	// VolumeBytes is the argument of [NewClusterSettings]. It is set only for the rise to Level8.
	VolumeBytes *int64 `cbor:"3,keyasint,omitempty"`
}

// level returns the cluster's feature level as of the log entry that is being applied.
func (t *tx) level() Level { return t.cache.level }

func (t *tx) raiseLevel(_ Header, c RaiseLevel) Level {
	if c.Level <= t.level() {
		return t.level()
	}
	for id := range t.cache.nodes {
		refuseIf(!slices.Contains(c.Members, id), storage.KindConflict, "members_changed")
	}
	if c.Level > t.newest {
		table.AbortOnError(fmt.Errorf("cluster level %d, but this version supports levels up to %d: install the version that the other members run", c.Level, t.newest))
	}
	if t.level() < Level2 && c.Level >= Level2 {
		t.backfillAdminRoles()
		t.backfillDepositTotals()
	}
	if t.level() < Level6 && c.Level >= Level6 {
		t.backfillGuests()
	}
	if t.level() < Level8 && c.Level >= Level8 {
		t.migrateKeysMode()
		t.turnUndoOn()
	}
	t.recordScopeUpgrade(c.Level)
	table.Put(t, singletonKey(singleLevel), c.Level)
	t.reloadCache()
	t.migrateQuotas(c.VolumeBytes)
	return c.Level
}

// RequiredLevel returns the feature level that the cluster must have reached before c may be proposed.
func RequiredLevel(c Command) Level { return commandSpec(c).requiredLevel(c) }

func (s *spec) requiredLevel(c Command) Level {
	if f, ok := c.(interface{ requiredLevel() Level }); ok {
		return max(s.level, f.requiredLevel())
	}
	return s.level
}

// requiredLevel returns the lowest feature level that the cluster must have before it may store all fields
// that are set in n.
func (n Node) requiredLevel() Level {
	if n.Level != 0 {
		return LevelMembers
	}
	return LevelReleased
}

func (c BlockContent) requiredLevel() Level {
	if c.Name != "" {
		return Level3
	}
	return LevelReleased
}

func levelOfRing(r storage.Ring) Level {
	if len(r.Shards) > 0 {
		return Level5
	}
	return LevelReleased
}

func (c PutNode) requiredLevel() Level { return c.Node.requiredLevel() }
func (c SetRing) requiredLevel() Level { return levelOfRing(c.Ring) }

func (c NewEpoch) requiredLevel() Level {
	if c.Planned {
		return Level7
	}
	return max(c.Node.requiredLevel(), levelOfRing(c.Ring))
}

// Level returns the cluster's current feature level.
func (f *FSM) Level() Level { return f.state.Load().level }

// KnownLevel returns the highest feature level that this node's program supports.
func (f *FSM) KnownLevel() Level {
	if f.opts.Level != nil {
		return *f.opts.Level
	}
	return LevelNewest
}

// checkLevelSupported returns an error if the database is at a higher feature level than this program supports, because
// the program would misread parts of it.
func (f *FSM) checkLevelSupported(r table.Reader) error {
	return table.Try(func() {
		level, _ := table.Get[Level](r, singletonKey(singleLevel))
		if level <= f.KnownLevel() {
			return
		}
		table.AbortOnError(&storage.Error{
			Op: "meta.checkLevelSupported", Kind: storage.KindConflict, Code: errcode.NewerLevel,
			Text: fmt.Sprintf("this state is at cluster level %d, but this version supports levels up to %d: use %s", level, f.KnownLevel(), versionForLevel(r, level)),
		})
	})
}

// versionForLevel returns, for an error message, a ringbin version that supports the given feature level. It takes the
// version from the members' records, and skips records that this program cannot decode.
func versionForLevel(r table.Reader, level Level) string {
	versions := map[string]bool{}
	table.Scan(r, []byte{tableNodes}, func(_, v []byte) bool {
		var n Node
		if table.Unmarshal(v, &n) == nil && n.Level >= level && n.Version != "" {
			versions[n.Version] = true
		}
		return true
	})
	if len(versions) == 0 {
		return "a newer version of ringbin"
	}
	return "ringbin " + slices.Min(slices.Collect(maps.Keys(versions))) + ", as the cluster's members do, or a newer version"
}
