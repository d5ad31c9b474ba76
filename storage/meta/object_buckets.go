package meta

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Bucket is an S3 bucket: a namespace for objects. One account owns it.
type Bucket struct { //nolint:recvcheck // readers get copies, counters are changed in place
	Name    string `cbor:"1,keyasint"`
	Account string `cbor:"2,keyasint"`
	Created int64  `cbor:"3,keyasint"`
	// Number identifies the bucket in the rows of its objects and uploads. It is never reused, so a new
	// bucket inherits no rows from a deleted one of the same name.
	Number  int64 `cbor:"4,keyasint"`
	Objects int64 `cbor:"5,keyasint,omitempty"`
	Bytes   int64 `cbor:"6,keyasint,omitempty"` // sizes of all objects, each in full
	Uploads int64 `cbor:"7,keyasint,omitempty"` // unfinished uploads, including expired ones not yet removed
	// Public is the bucket's ACL: everybody can read its objects, but not list them. An object's own
	// ACL overrides it, and IgnorePublicACLs suspends it.
	Public bool         `cbor:"8,keyasint,omitempty"`
	Rules  []ExpiryRule `cbor:"9,keyasint,omitempty"`
	// Search is when the leader should next scan the bucket for expired objects. It is 0 if no
	// lifecycle rule is enabled.
	Search int64 `cbor:"10,keyasint,omitempty"`

	Versioning Versioning `cbor:"11,keyasint,omitempty"`
	Sequence   int64      `cbor:"12,keyasint,omitempty"` // the last number that was given to a version or a file
	Versions   int64      `cbor:"13,keyasint,omitempty"` // number of old versions and delete markers
	OldBytes   int64      `cbor:"14,keyasint,omitempty"` // sizes of all old versions, each in full
	Lock       BucketLock `cbor:"15,keyasint,omitzero"`

	Grants  []Grant     `cbor:"20,keyasint,omitempty"` // what the bucket policy allows
	Block   PublicBlock `cbor:"21,keyasint,omitempty"`
	AnyHost bool        `cbor:"22,keyasint,omitempty"` // only with Public; see [Bucket.WithoutDomain]

	Events []EventRule `cbor:"40,keyasint,omitempty"`

	// References is what the bucket's configuration adds to the account's Usage.References, which quotas limit. It is 0
	// if the configuration has not changed since the cluster reached Level4.
	References int64 `cbor:"16,keyasint,omitempty"`

	// The fields below are set from Level5 on.

	QuotaBytes      int64 `cbor:"17,keyasint,omitempty"` // limit of [Bucket.UsedBytes]; 0: none
	QuotaByOperator bool  `cbor:"18,keyasint,omitempty"` // the operator set QuotaBytes, so the owner cannot change it
	PartBytes       int64 `cbor:"19,keyasint,omitempty"` // sum of [Upload].PartBytes of its unfinished uploads
	// DatesSet is when a lifecycle rule with a Date was last added or changed, or 0 if there is none. An object that is
	// written later lasts at least until the next midnight, even if that date has passed.
	DatesSet  int64        `cbor:"23,keyasint,omitempty"`
	Ownership Ownership    `cbor:"24,keyasint,omitempty"`
	Options   InertOptions `cbor:"25,keyasint,omitempty"`
	// InitialOwnership is true while Ownership is the one with which the bucket was created.
	InitialOwnership bool             `cbor:"26,keyasint,omitempty"`
	Encryption       BucketEncryption `cbor:"27,keyasint,omitzero"`

	// Level is the cluster's level when the bucket was created, or 0 if that was below Level6. It matters only
	// below Level8; see [Bucket.isExemptAt].
	Level Level `cbor:"28,keyasint,omitempty"`

	// QuotaLimitsItems makes the quota allow one item per KiB, as an account's does. From Level8 on, every quota does so.
	QuotaLimitsItems bool `cbor:"29,keyasint,omitempty"`
	// ExtraItems is what long names, headers, tags and the parts of unfinished uploads have added since Level6.
	ExtraItems int64 `cbor:"30,keyasint,omitempty"`

	// Policy has the statements of the bucket policy that Grants cannot express, from Level6 on.
	Policy access.Policy `cbor:"31,keyasint,omitempty"`
	// GuestsIndexed is set from Level6 on if the policy has [Bucket.Guests], who can then find the bucket.
	GuestsIndexed bool      `cbor:"32,keyasint,omitempty"`
	Members       []Member  `cbor:"33,keyasint,omitempty"`
	Transfer      *Transfer `cbor:"34,keyasint,omitempty"` // nil unless a former owner is still charged

	Undo BucketUndo `cbor:"35,keyasint,omitzero"`
}

// InertOptions is a set of options in a bucket's S3 configurations that have no effect here. They are stored because
// tools compare what they read back with what they sent.
type InertOptions uint8

// The members of InertOptions.
const (
	OptionSizeVaries  InertOptions = 1 << iota // lifecycle: the minimum size for transitions varies by storage class
	OptionMFADisabled                          // versioning: MfaDelete is Disabled
	OptionBucketKey                            // encryption: BucketKeyEnabled is true
)

// OptionChange changes some of a bucket's [InertOptions].
type OptionChange struct {
	Set   InertOptions `cbor:"1,keyasint,omitempty"`
	Clear InertOptions `cbor:"2,keyasint,omitempty"`
}

// Change returns the change that turns the options on or off.
func (o InertOptions) Change(on bool) OptionChange {
	if on {
		return OptionChange{Set: o}
	}
	return OptionChange{Clear: o}
}

// Plain marks the type as safe to cache: changing a copy never changes the cached record. See [table.Plain].
func (Bucket) Plain() {}

// isExemptAt reports whether a cluster at this level spares the bucket the rules that Level6 added. It is for
// the buckets that releases before 1.3.0 have created, and for the logs of their requests.
func (b Bucket) isExemptAt(cluster Level) bool { return cluster < Level8 && b.Level < Level6 }

// CreateBucket makes a bucket; applying it returns a [Bucket].
type CreateBucket struct {
	Name    string `cbor:"1,keyasint"`
	Account string `cbor:"2,keyasint"`
	Public  bool   `cbor:"3,keyasint,omitempty"`
	Lock    bool   `cbor:"4,keyasint,omitempty"`  // its versions can be locked
	Tags    []byte `cbor:"5,keyasint,omitempty"`  // the bucket's tags, stored as a BucketText of kind TextTags
	AnyHost bool   `cbor:"22,keyasint,omitempty"` // stored with Public

	Ownership Ownership `cbor:"24,keyasint,omitempty"`
}

func (c CreateBucket) requiredLevel() Level {
	if c.Ownership != OwnershipUnset {
		return Level5
	}
	return max(level3If(c.Lock || len(c.Tags) > 0), anyHostLevel(c.AnyHost))
}

// UpdateBucket changes the fields of a bucket that are not nil. It is refused for API keys that may
// only read or add objects. Applying it returns nothing.
type UpdateBucket struct {
	Name    string        `cbor:"1,keyasint"`
	Public  *bool         `cbor:"2,keyasint,omitempty"`
	Rules   *[]ExpiryRule `cbor:"3,keyasint,omitempty"`
	Block   *PublicBlock  `cbor:"20,keyasint,omitempty"`
	AnyHost bool          `cbor:"22,keyasint,omitempty"` // stored with Public

	Versioning *Versioning `cbor:"4,keyasint,omitempty"`
	Lock       *BucketLock `cbor:"5,keyasint,omitempty"`

	IfRules *[]ExpiryRule `cbor:"6,keyasint,omitempty"` // the lifecycle rules that the bucket must have; nil: any

	Ownership *Ownership   `cbor:"24,keyasint,omitempty"`
	Options   OptionChange `cbor:"25,keyasint,omitzero"`

	Encryption *BucketEncryption `cbor:"27,keyasint,omitempty"`

	ImportRecord []byte `cbor:"50,keyasint,omitempty"` // replaces the bucket's TextImport, unless it is empty
}

func (c UpdateBucket) requiredLevel() Level {
	if len(c.ImportRecord) > 0 {
		return Level6
	}
	if c.IfRules != nil || c.Ownership != nil || c.Encryption != nil || c.Options != (OptionChange{}) || c.Block != nil && c.Block.IsPartial() {
		return Level5
	}
	level := max(level3If(c.Versioning != nil || c.Lock != nil || c.Block != nil), anyHostLevel(c.AnyHost))
	if c.Lock != nil && c.Lock.InDays {
		level = Level4
	}
	if c.Rules != nil {
		for _, r := range *c.Rules {
			level = max(level, r.requiredLevel())
		}
	}
	return level
}

// level3If returns the feature level that a command needs: Level3 if `newer` is true, which means that the command
// uses a feature of that level, and otherwise the lowest level.
func level3If(newer bool) Level {
	if newer {
		return Level3
	}
	return LevelReleased
}

// DeleteBucket removes a bucket without objects; applying it returns the removed
// [Bucket]. Its unfinished uploads end with it.
type DeleteBucket struct {
	Name string `cbor:"1,keyasint"`
}

// Limits of buckets.
const (
	BucketsMax    = 1000   // of an account
	bucketNameMin = 3      // characters
	bucketNameMax = 63     // bytes
	uploadsMax    = 10_000 // unfinished uploads of a bucket
)

// IsBucketName reports whether name is a valid bucket name: 3 to 63 characters from a-z, 0-9, dot and hyphen. It must
// begin and end with a letter or digit, have no two dots in a row, and not be an IP address.
func IsBucketName(name string) bool {
	const edge = "abcdefghijklmnopqrstuvwxyz0123456789"
	return len(name) >= bucketNameMin && len(name) <= bucketNameMax && strings.Trim(name, edge+".-") == "" && !strings.Contains(name, "..") && !isIPv4Address(name) &&
		strings.Contains(edge, name[:1]) && strings.Contains(edge, name[len(name)-1:])
}

// isIPv4Address reports whether name is an IPv4 address. IPv6 needs no check, because bucket names have no colons.
func isIPv4Address(name string) bool {
	parts := strings.Split(name, ".")
	return len(parts) == 4 && !slices.ContainsFunc(parts, func(part string) bool {
		n, err := strconv.ParseUint(part, 10, 8)
		return err != nil || strconv.FormatUint(n, 10) != part
	})
}

func bucketKey(name string) []byte { return key(tableBuckets).str(name) }

func accountBucketsPrefix(account string) keyBuilder { return key(tableBucketsOf).str(account) }

var buckets = declareTable(records[Bucket]{
	Table: table.Table[Bucket]{
		Name: "bucket", Letter: tableBuckets, Key: bucketKey, ID: func(b Bucket) string { return b.Name },
		Rows: func(b Bucket) []table.Row {
			rows := append(accountIndexRow(tableBucketsOf, b.Account, b.Name), b.sharingRows()...)
			if b.Search != 0 {
				rows = append(rows, table.Row{Key: expirySearchKey(b.Search, b.Name)})
			}
			if b.Transfer != nil {
				rows = append(rows, table.Row{Key: scheduledRemovalKey(b.Transfer.Due, dueTransfer, []byte(b.Name))})
			}
			return rows
		},
		Indexes: map[byte]string{
			tableBucketsOf: "buckets by account", tableExpirySearch: "buckets by their next search for expired objects", tableSharedWith: "shared buckets",
		},
	},
	count: func(c *Counts) *int64 { return &c.Buckets },
	extraCheck: func(c *check, b Bucket) {
		c.checkOwnerExists(b.Account, "bucket "+b.Name)
		c.checkBucketMembers(b)
		if b.HasPolicy() {
			c.expectRow(bucketTexts.Key(BucketText{Number: b.Number, Kind: TextPolicy}.id()), nil, "the policy of bucket %s", b.Name)
		}
		if len(b.Events) > 0 {
			c.expectRow(bucketTexts.Key(BucketText{Number: b.Number, Kind: TextEvents}.id()), nil, "the configuration of events of bucket %s", b.Name)
		}
	},

	removed: (*tx).removeBucketTexts,
})

// putBucket writes a bucket whose indexed fields have not changed. It skips the indexes, so it is
// faster than buckets.put.
func (t *tx) putBucket(b Bucket) { table.Put(t, bucketKey(b.Name), b) }

func (t *tx) requireBucket(name string) Bucket {
	b, ok := buckets.Get(t, name)
	refuseIf(!ok, storage.KindNotFound, errcode.NoSuchBucket)
	return b
}

func (t *tx) createBucket(h Header, c CreateBucket) Bucket {
	requireOwnAccount(h, c.Account)
	for _, actions := range c.Needs() {
		requireByPolicies(t.client(h).Decide(nil, access.To(actions, c.Name, "")))
	}
	t.require(t.client(h).Decide(nil, access.To(access.Enter, c.Name, "")), errcode.AccessDenied)
	refuseInvalidIf(c.Name == "" || len(c.Name) > bucketNameMax || strings.IndexByte(c.Name, 0) >= 0, "name", "1 to 63 bytes without NUL")
	t.requireLiveAccount(c.Account)
	old, taken := buckets.Get(t, c.Name)
	if taken {
		refuseIf(old.Account == c.Account, storage.KindConflict, errcode.BucketOwned)
		refuse(storage.KindConflict, errcode.BucketExists, nil)
	}
	own := accountBucketsPrefix(c.Account)
	has := table.Keys(t, own, table.PrefixEnd(own), BucketsMax)
	if len(has) == BucketsMax {
		refuse(storage.KindInvalid, errcode.TooManyBuckets, map[string]any{"limit": int64(BucketsMax)})
	}
	b := Bucket{Name: c.Name, Account: c.Account, Created: t.now.Date, Public: c.Public, AnyHost: c.AnyHost, Ownership: c.Ownership}
	b.InitialOwnership = c.Ownership != OwnershipUnset
	if t.level() >= Level6 {
		b.Level = t.level()
		t.restoreOperatorQuota(&b)
	}
	b.checkOwnership()
	b.Number = t.incrementCounter(singleBucketNumber)
	if c.Lock {
		b.Versioning, b.Lock.On = VersionsEnabled, true
	}
	t.putBucketText(BucketText{Number: b.Number, Kind: TextTags, Text: c.Tags})
	t.chargeBucketConfigQuota(&b, len(c.Tags))
	buckets.put(t, b)
	return b
}

func (t *tx) updateBucket(h Header, c UpdateBucket) none {
	b := t.requireManagedBucket(h, c.Name, c.Needs()...)
	refuseIf(c.IfRules != nil && !slices.EqualFunc(*c.IfRules, b.Rules, ExpiryRule.Equal), storage.KindConflict, errcode.ConfigurationChanged)
	b.Options = b.Options&^c.Options.Clear | c.Options.Set
	if c.Block != nil {
		b.Block = *c.Block
	}
	if c.Encryption != nil {
		b.Encryption = *c.Encryption
	}
	if c.Public != nil {
		refuseIf(*c.Public && b.Ownership == OwnershipEnforced, storage.KindInvalid, errcode.ACLsDisabled)
		refuseIf(*c.Public && b.Block.Has(BlockPublicACLs), storage.KindForbidden, errcode.PublicBlocked)
		b.Public, b.AnyHost = *c.Public, c.AnyHost
	}
	if c.Ownership != nil {
		b.Ownership, b.InitialOwnership = *c.Ownership, false
		b.checkOwnership()
	}
	inEffect := b.Rules
	if c.Rules != nil {
		t.setLifecycleRules(&b, *c.Rules)
	}
	suspends := c.Versioning != nil && *c.Versioning == VersionsSuspended
	if suspends {
		inEffect = nil // each rule then erases the version null, instead of hiding it
	}
	if b.HasExpiry() && (c.Rules != nil || suspends) {
		t.requireMayExpire(h, b, inEffect)
	}
	if c.Versioning != nil {
		refuseInvalidIf(*c.Versioning != VersionsEnabled && *c.Versioning != VersionsSuspended, "versioning", "enabled or suspended")
		refuseIf(b.Lock.On && *c.Versioning != VersionsEnabled, storage.KindConflict, errcode.BucketState)
		b.Versioning = *c.Versioning
	}
	if c.Lock != nil {
		l := *c.Lock
		refuseIf(b.Versioning != VersionsEnabled, storage.KindConflict, errcode.BucketState)
		refuseInvalidIf(!l.On || l.Mode > LockCompliance || (l.Mode == LockNone) != (l.Days == 0), "lock", "a mode with days")
		if days := t.cache.settings.LockDays(); l.Days < 0 || l.Days > days {
			refuse(storage.KindInvalid, errcode.RetentionDays, map[string]any{"days": days})
		}
		b.Lock = l
	}
	t.putImportRecord(&b, c.ImportRecord)
	buckets.put(t, b)
	return none{}
}

// setLifecycleRules replaces the rules of a bucket, and schedules a search. The caller must store b.
func (t *tx) setLifecycleRules(b *Bucket, rules []ExpiryRule) {
	checkLifecycleRules(rules)
	growth := lifecycleRulesSize(rules) - lifecycleRulesSize(b.Rules)
	old := *b
	b.Rules, b.Search, b.DatesSet = rules, 0, 0
	t.chargeBucketConfigQuota(b, growth)
	for _, r := range rules {
		if !r.Disabled {
			b.Search = t.now.Settled
		}
		switch {
		case r.Date == 0:
		case slices.ContainsFunc(old.Rules, r.Equal):
			b.DatesSet = max(b.DatesSet, old.DatesSet)
		default:
			b.DatesSet = t.now.Date
		}
	}
}

func (t *tx) deleteBucket(h Header, c DeleteBucket) Bucket {
	b := t.requireManagedBucket(h, c.Name)
	requireByPolicies(t.client(h).Decide(&b, access.To(access.DeleteBucket, b.Name, "")))
	refuseIf(b.Objects+b.Versions > 0, storage.KindConflict, errcode.BucketNotEmpty)
	if b.Uploads > 0 {
		t.scheduleRemoval(t.now.Settled, dueBucket, encodeBucketNumber(b.Number))
	}
	t.rememberBucket(b)
	buckets.remove(t, b.Name)
	t.keepOperatorQuota(b)
	b.Search = 0
	return b
}

// encodeBucketNumber returns the id of the scheduled job (a row of tableDue) that cleans up after a bucket is deleted.
func encodeBucketNumber(number int64) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(number))
}

// abortBucketUploads aborts up to limit unfinished uploads of a deleted bucket, and returns the number of records handled. After
// the last upload it also removes `row`, the row of tableDue that scheduled this cleanup.
func (t *tx) abortBucketUploads(row, id []byte, limit int) int {
	prefix := key(tableUploadsOf).raw(id)
	keys := table.Keys(t, prefix, table.PrefixEnd(prefix), limit)
	for _, k := range keys {
		u, ok := table.Get[Upload](t, uploadKey(uploadIDFromListKey(k)))
		abortDamagedIf(!ok, "list of an upload that is not there")
		t.abortUploadNow(u)
	}
	if len(keys) == limit {
		return limit // there may be more
	}
	t.Del(row)
	return len(keys) + 1
}

// Bucket returns a bucket by its name.
func (f *FSM) Bucket(name string) (Bucket, bool, error) {
	return readCached(f, "Bucket", &f.records.buckets, name, func(r table.Reader) (Bucket, bool) { return buckets.Get(r, name) })
}

// Buckets returns an account's buckets, sorted by name. There are at most [BucketsMax].
func (f *FSM) Buckets(account string) (all []Bucket, err error) {
	err = f.viewSnapshot("Buckets", func(r table.Reader) {
		all = buckets.ListByIndex(r, accountBucketsPrefix(account))
	})
	return all, err
}
