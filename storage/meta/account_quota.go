package meta

import (
	"cmp"
	"fmt"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Quotas limit what accounts store:
//
//   - anonymous_quota_bytes: all anonymous uploads together
//   - quota_bytes: everything in an account, unless it has a quota of its own
//   - free_quota_bytes: what an account does not pay for, unless it has a quota of
//     its own
//
// A bucket can also have a quota, which limits only its bytes; see [Bucket.UsedBytes].
//
// Once the cluster's feature level is Level2, each quota limits three things. The
// first is the bytes of stored content. The second is the number of references. Each
// reference takes room in the metadata of every node, even if its content is so small
// that the CID contains it. The third is deleted content that is still on the disks.
// Otherwise a client could store, delete and store again until the disks are full.
//
// From the feature level Level3 on, a quota also limits records that are larger than a
// reference, or have no reference. Such a record is charged as a number of extra references. It
// stores that number, and exactly that number is subtracted when the record is removed. Records
// from before Level3 store 0, so they never make the counters wrong.

// referenceBytes determines how many references (records that keep content stored) a quota allows. A quota of n bytes
// allows n/referenceBytes references.
const referenceBytes = 1 << 10

// quotaCostOfText returns the quota cost of a metadata record with n bytes of text. Quotas measure metadata in units
// called references: one per referenceBytes, rounded up, and at least one.
func quotaCostOfText(n int) int64 { return max(1, (int64(n)+referenceBytes-1)/referenceBytes) }

// anonymousWriteShare limits what clients without an API key can add to an account's public bins. The versions that they
// write may use 1/anonymousWriteShare of the account's quota.
const anonymousWriteShare = 100

// Usage counts an account's references, the records that keep content stored (uploads, pastes, bins
// and so on). It also counts deleted content whose last reference belonged to the account.
type Usage struct { //nolint:recvcheck // readers get copies, counters are changed in place
	References   int64 `cbor:"1,keyasint,omitempty"`
	Bytes        int64 `cbor:"2,keyasint,omitempty"` // stored bytes of the referenced content
	Deleted      int64 `cbor:"3,keyasint,omitempty"` // number of deleted CIDs that nodes must not erase yet
	DeletedBytes int64 `cbor:"4,keyasint,omitempty"`
	Results      int64 `cbor:"5,keyasint,omitempty"` // results stored under Idempotency-Keys (from Level3 on) or a [Call] (from Level4 on)
	Uploads      int64 `cbor:"6,keyasint,omitempty"` // unfinished multipart uploads, if begun at Level3 or above
}

// usageClass selects which of an account's counters a reference is added to: Account.Paid,
// Account.Free or Account.Anonymous.
type usageClass uint8

const (
	classNone usageClass = iota // counted in neither Paid nor Free: the reference was made before the cluster's feature level was Level2
	classPaid
	classFree
	classAnonymousWrite // a request without a key has written the content, to a public bin
)

// deletedBy identifies the account, and which of its [Usage] counters, deleted content is charged to. The charge ends
// when all nodes are allowed to erase the content.
type deletedBy struct {
	Account string     `cbor:"1,keyasint,omitempty"`
	Class   usageClass `cbor:"2,keyasint,omitempty"`
	Index   uint64     `cbor:"3,keyasint,omitempty"` // log index of the deletion; 0 below Level5
}

// storedBytes returns how many bytes the content takes on the disk of each node that stores it.
// Content that is inlined in its CID takes none.
func storedBytes(cid storage.CID) int64 {
	if cid.Inline() {
		return 0
	}
	return cid.Size()
}

// usageOfClass returns the account's counters for a class. References of classNone are not
// counted, so for them it returns a new Usage that is thrown away.
func (a *Account) usageOfClass(c usageClass) *Usage {
	switch c {
	case classPaid:
		return &a.Paid
	case classFree:
		return &a.Free
	case classAnonymousWrite:
		return &a.Anonymous
	case classNone:
	}
	return &Usage{}
}

// addReferences counts n more references to the content cid, and their bytes. n may be negative.
func (u *Usage) addReferences(cid storage.CID, n int64) {
	u.References += n
	u.Bytes += n * storedBytes(cid)
}

// countDeleted counts cid as deleted content: it adds n to u.Deleted, and n times the stored size to
// u.DeletedBytes. n may be negative.
func (u *Usage) countDeleted(cid storage.CID, n int64) {
	u.Deleted += n
	u.DeletedBytes += n * storedBytes(cid)
}

func (u Usage) plus(o Usage) Usage {
	return Usage{
		References: u.References + o.References, Bytes: u.Bytes + o.Bytes,
		Deleted: u.Deleted + o.Deleted, DeletedBytes: u.DeletedBytes + o.DeletedBytes,
		Results: u.Results + o.Results, Uploads: u.Uploads + o.Uploads,
	}
}

// chargeMetadataQuota charges metadata to an account's quota for unpaid storage. It adds n, which may be negative, to
// Free.References and leaves the byte counters unchanged.
func (t *tx) chargeMetadataQuota(account string, n int64) {
	if n == 0 {
		return
	}
	a := t.mustGetOwner(account)
	a.Free.References += n
	t.putAccount(a)
}

// usageClassBeforeAndAfter returns the usage class (such as free or paid) of a reference before and after a change that
// costs `cents`. `held` is true if the reference exists already. A new one starts in the class `first`, by default
// classFree. A payment turns a free reference into a paid one.
func (t *tx) usageClassBeforeAndAfter(id refID, b blobRecord, held bool, first usageClass, cents int64) (was, now usageClass) {
	switch {
	case held:
		r, _ := b.findReference(t, id)
		was, now = r.Class, r.Class
	case t.level() >= Level2:
		now = cmp.Or(first, classFree)
	}
	if now == classFree && cents > 0 {
		now = classPaid
	}
	return was, now
}

// releaseDeletedQuota stops charging deleted content to an account's quota. It is called when the content is referenced again,
// or when all nodes may erase it. `a` is nil, or an account that the caller will store later. If `a` is the charged
// account, releaseDeletedQuota updates it in memory only.
func (t *tx) releaseDeletedQuota(cid storage.CID, b *blobRecord, a *Account) {
	by := b.Deleted
	b.Deleted = deletedBy{}
	if by.Class == classNone {
		return
	}
	if a != nil && a.ID == by.Account {
		a.usageOfClass(by.Class).countDeleted(cid, -1)
		return
	}
	other, ok := t.accountForQuota(by.Account)
	abortDamagedIf(!ok, "deleted content of an account that is not there")
	other.usageOfClass(by.Class).countDeleted(cid, -1)
	t.putQuotaAccount(other)
}

// requireWithinQuota refuses a new reference to the content cid if it would exceed a quota of the account.
// The argument `free` is true if nobody pays for the content, and `old` is the reference that the
// new one replaces, or nil.
func (t *tx) requireWithinQuota(a Account, cid storage.CID, free bool, old *refID) {
	if old != nil {
		t.subtractReference(&a, *old)
	}
	t.requireWithinQuotas(a, storedBytes(cid), 1, free)
}

// requireWithinQuotas refuses the command if the given additional bytes and references would exceed a
// quota of the account.
func (t *tx) requireWithinQuotas(a Account, size, references int64, free bool) {
	a.requireNotDeleted() // other accounts and anonymous clients can write to its buckets and bins
	if refused := t.cache.settings.quotaExceededError(t.level(), a.lastingUsage(t.level()), size, references, free); refused != nil {
		table.AbortOnError(refused)
	}
	// A restoration adds no bytes to the disks, and making room for it could erase what is to be restored next.
	if t.level() < Level5 || t.restoring {
		return
	}
	// Deleted content is checked last, so that none is erased early for a write that would not fit anyway.
	if refused := t.cache.settings.quotaExceededError(t.level(), a, size, references, free); refused != nil {
		refused.Details[DetailExcessAccount] = a.ID
		table.AbortOnError(refused)
	}
}

// lastingUsage returns the account with only the usage that can make a client's write fail. From Level5 on, that
// excludes deleted content, which a [CondemnEarly] command can release.
func (a Account) lastingUsage(level Level) Account {
	if level < Level5 {
		return a
	}
	return a.withoutDeleted()
}

// checkIdempotencyQuota refuses a request with an Idempotency-Key if its account has too many stored responses. A
// quota of n bytes allows n/referenceBytes of them. Old responses can't be dropped to make room, because the
// APIs promise to keep them.
func (t *tx) checkIdempotencyQuota(h Header) {
	if h.Idem == nil || t.level() < Level3 {
		return
	}
	a, ok := t.accountForQuota(h.Idem.Scope)
	if !ok {
		return // the Idempotency-Key belongs to the operator, who has no account and no quota
	}
	if h.Idem.isSealed() {
		requireAnonymousResultRoom(a)
	}
	t.requireStoredResultQuota(a)
}

// requireStoredResultQuota refuses the command if the account's quota allows no more stored responses.
func (t *tx) requireStoredResultQuota(a Account) {
	for _, q := range t.cache.settings.quotas(a, true) {
		allowed := q.maxReferences()
		// Each paid request costs at least a cent, so paid requests do not use up the free quota.
		if q.reason == freeQuotaReason && t.level() >= Level7 {
			spentCents := a.DepositedCents - a.ReversedCents - a.BalanceCents
			allowed += spentCents
		}

		if q.bytes != 0 && q.used.Results >= allowed {
			table.AbortOnError(setRefusalOp(opResultQuota, refusalError(storage.KindFull, errcode.InsufficientStorage, map[string]any{
				"reason": q.reason + "_answers", "quota_answers": allowed, "used_answers": q.used.Results,
			})))
		}
	}
}

// adjustStoredResultCount adds n (1 or -1) to an account's count of responses stored under Idempotency-Keys. `scope` is
// the id of the account. adjustStoredResultCount returns false if there is no such account, as for the operator's
// requests.
func (t *tx) adjustStoredResultCount(scope string, n int64) bool {
	a, ok := t.accountForQuota(scope)
	if !ok {
		return false
	}
	a.Free.Results += n
	t.putQuotaAccount(a)
	return true
}

// quotaViewForAnonymousWrite returns a copy of the account to use in the quota check when a client without an API key
// updates a public bin. The copy counts only the deleted content that such clients wrote. They thus get their own
// allowance for deleted content, as large as the owner's.
func (a Account) quotaViewForAnonymousWrite() Account {
	a.Paid.Deleted, a.Paid.DeletedBytes = 0, 0
	a.Free.Deleted, a.Free.DeletedBytes = a.Anonymous.Deleted, a.Anonymous.DeletedBytes
	return a
}

// fitsAnonymousQuota reports whether an account has room for a bin version that is written without an
// API key. Such versions may use 1/anonymousWriteShare of each of the account's quotas.
func (s Settings) fitsAnonymousQuota(a Account, cid storage.CID) bool {
	for _, q := range s.quotas(a, true) {
		q.bytes = (q.bytes + anonymousWriteShare - 1) / anonymousWriteShare
		q.used = Usage{References: a.Anonymous.References, Bytes: a.Anonymous.Bytes}
		if q.check(storedBytes(cid), 1) != nil {
			return false
		}
	}
	return true
}

// subtractReference subtracts an existing reference from the counters of an account,
// without writing them.
func (t *tx) subtractReference(a *Account, id refID) {
	r, ok := t.findReference(id)
	abortDamagedIf(!ok, "content without its reference")
	a.UsedBytes -= storedBytes(id.cid)
	a.usageOfClass(r.Class).addReferences(id.cid, -1)
}

const freeQuotaReason = "free_quota"

// quota is a limit on what an account stores.
type quota struct {
	reason string // names the quota in refusals
	bytes  int64  // 0: no limit
	used   Usage
}

// quotas returns the quotas of an account. If `free` is true, they include the quota for unpaid
// content, where it applies.
func (s Settings) quotas(a Account, free bool) []quota {
	all := quota{reason: "quota", bytes: cmp.Or(a.QuotaBytes, s.QuotaBytes), used: a.Paid.plus(a.Free)}
	if a.ID == anonymous {
		all.bytes = s.AnonymousQuotaBytes
	}
	all.used.References += a.Anonymous.References
	all.used.Bytes = a.UsedBytes // includes references from before Level2, which no class counts
	if !free || a.ID == anonymous || a.QuotaBytes != 0 {
		return []quota{all}
	}
	unpaid := quota{reason: freeQuotaReason, bytes: s.FreeQuotaBytes, used: a.Free}
	unpaid.used.References += a.Anonymous.References
	unpaid.used.Bytes += a.Anonymous.Bytes
	return []quota{all, unpaid}
}

// quotaExceededError returns an error if the given additional bytes and references would exceed a quota
// of the account. Otherwise it returns nil.
func (s Settings) quotaExceededError(level Level, a Account, size, references int64, free bool) *storage.Error {
	for _, q := range s.quotas(a, free) {
		if level < Level2 {
			return q.checkBytes(size)
		}
		if refusal := q.check(size, references); refusal != nil {
			return refusal
		}
	}
	return nil
}

// maxReferences returns how many references (records that keep content stored) the quota allows.
func (q quota) maxReferences() int64 { return (q.bytes + referenceBytes - 1) / referenceBytes }

func (q quota) checkBytes(size int64) *storage.Error {
	if q.bytes == 0 || size == 0 || q.used.Bytes+size <= q.bytes {
		return nil
	}
	return setRefusalOp(opWithinQuota, refusalError(storage.KindFull, errcode.InsufficientStorage, map[string]any{
		"reason": q.reason, "quota_bytes": q.bytes, "used_bytes": q.used.Bytes, "size_bytes": size,
	}))
}

func (q quota) check(size, more int64) *storage.Error {
	if refusal := q.checkBytes(size); refusal != nil || q.bytes == 0 {
		return refusal
	}
	references := q.maxReferences()
	switch {
	case q.used.References+more > references:
		return setRefusalOp(opWithinQuota, refusalError(storage.KindFull, errcode.InsufficientStorage, map[string]any{
			"reason": q.reason + "_references", "quota_references": references, "used_references": q.used.References,
		}))
	case q.used.Deleted > references, size > 0 && q.used.DeletedBytes > q.bytes:
		return setRefusalOp(opWithinQuota, refusalError(storage.KindFull, errcode.InsufficientStorage, map[string]any{
			"reason": q.reason + "_deleted", "quota_bytes": q.bytes, "deleted_bytes": q.used.DeletedBytes, "deleted_contents": q.used.Deleted,
		}))
	}
	return nil
}

// Claim describes new content, so that CheckQuota can compare it with the quotas of an
// account.
type Claim struct {
	Account         string       // empty: the content is anonymous
	Size            int64        // bytes of the content
	Free            bool         // nobody pays for it
	Replaces        *storage.CID // content that loses its reference in the same step; nil: none
	Freed           int64        // bytes of other content that the new content replaces
	Pending         int64        // bytes of other uploads of the account that are under way
	Bucket          string       // the bucket that it is written to, if any
	AnonymousWriter bool         // a request without a key writes it to a public bin of the account

	Mode EncryptionMode // of the content; a bucket's quota counts the plaintext
}

// CheckQuota returns an error of KindFull (insufficient_storage) if Apply would refuse
// the content for lack of quota. It uses this node's state, which can be older than the
// leader's. Callers check the quota before they send content to the nodes that will
// store it, which saves the transfer of refused content.
func (f *FSM) CheckQuota(c Claim) error {
	a, ok, err := f.quotaAccount(c.Account)
	if err != nil || !ok {
		return err // Apply refuses an unknown account
	}
	if err := f.checkBucketQuota(c); err != nil {
		return err
	}
	if c.Replaces != nil {
		a.UsedBytes -= storedBytes(*c.Replaces)
		a.Free.addReferences(*c.Replaces, -1)
	}
	s := f.state.Load()
	if c.AnonymousWriter && s.level >= Level3 {
		a = a.quotaViewForAnonymousWrite()
	}
	a.UsedBytes += c.Pending - c.Freed
	a.Free.Bytes += c.Pending - c.Freed
	size := c.Size
	if size <= storage.InlineMax {
		size = 0
	}
	if refusal := s.settings.quotaExceededError(s.level, a.lastingUsage(s.level), size, 1, c.Free); refusal != nil {
		return refusal
	}
	return nil
}

func (f *FSM) checkBucketQuota(c Claim) error {
	if c.Bucket == "" {
		return nil
	}
	b, _, err := f.Bucket(c.Bucket)
	if err != nil {
		return err
	}
	freed := c.Freed
	if c.Replaces != nil {
		freed += c.Replaces.Size()
	}
	if refusal := b.quotaExceededError(c.Mode.PlainSize(c.Size), freed); refusal != nil {
		return refusal
	}
	return nil
}

// quotaAccount looks up an account by id. Unlike Account, it also accepts the id `anonymous`, and then returns a pseudo
// account that has only the usage counters of all anonymous content.
func (f *FSM) quotaAccount(account string) (a Account, ok bool, err error) {
	if account != anonymous {
		return f.Account(account)
	}
	err = f.view("quotaAccount", func(r table.Reader) { a = readAnonymousAccount(r) })
	return a, true, err
}

func readAnonymousAccount(r table.Reader) (a Account) {
	a.UsedBytes, _ = table.Get[int64](r, singletonKey(singleUnpaid))
	a.Free, _ = table.Get[Usage](r, singletonKey(singleAnonymous)) // none below Level2
	return a
}

// updateRecomputedUsage lets the callback `by` update the usage counters that the audit recomputes for an
// account. The audit later compares them with the stored counters.
func (a *audit) updateRecomputedUsage(account string, by func(*Account)) {
	u := a.usage[account]
	by(&u)
	a.usage[account] = u
}

// countDeletedContent counts, for each account, the deleted content that nodes must not erase yet.
func (a *audit) countDeletedContent(r table.Reader) {
	table.Scan(r, []byte{tableUnreferenced}, func(k, _ []byte) bool {
		cid := cidFromErasureQueueKey(k)
		b, _ := readBlobRecord(r, cid)
		if by := b.Deleted; by.Class != classNone {
			a.updateRecomputedUsage(by.Account, func(u *Account) { u.usageOfClass(by.Class).countDeleted(cid, 1) })
		}
		return true
	})
}

// countIdempotentResults counts the responses that are stored under each account's Idempotency-Keys.
func (a *audit) countIdempotentResults(r table.Reader) {
	table.Scan(r, []byte{tableCalls}, func(k, v []byte) bool {
		if account := table.Decode[callRecord](k, v).Account; account != "" {
			a.updateRecomputedUsage(account, func(u *Account) { u.Free.Results++ })
		}
		return true
	})
	table.Scan(r, []byte{tableIdemAge}, func(k, v []byte) bool {
		if len(v) > 0 {
			a.updateRecomputedUsage(scopeFromIdempotencyExpiryKey(k), func(u *Account) { u.Free.Results++ })
		}
		return true
	})
}

// checkUsage returns an error if the stored counters of an account differ from what the
// audit has counted.
func (a *audit) checkUsage(acc Account) {
	if want := a.usage[acc.ID]; acc.Paid != want.Paid || acc.Free != want.Free || acc.Anonymous != want.Anonymous {
		table.AbortOnError(fmt.Errorf("account %q counts %+v that it pays for, %+v that is free and %+v from anonymous clients, and has %+v, %+v and %+v",
			acc.ID, acc.Paid, acc.Free, acc.Anonymous, want.Paid, want.Free, want.Anonymous))
	}
}
