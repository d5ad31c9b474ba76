package meta

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// A transfer changes a bucket's owner in one command. Every reference to content names the account that is charged for
// it, so sweeps then move the charges in bounded steps: first those of unfinished uploads, then those of the versions in
// the order of a listing. After each command, every byte is charged to exactly one of the two accounts:
//
//   - a version to [Bucket.payer], also if it is written during the transfer;
//   - the parts of an upload to [Upload].Account. A command that could bring an upload of the former owner behind the
//     position, or into another bucket, moves its charges first.
//
// The former owner may be deleted meanwhile, because a deleted account keeps its counters.

// Transfer is the position up to which a bucket's charges have moved to its new owner.
type Transfer struct {
	From string `cbor:"1,keyasint"`
	Due  int64  `cbor:"2,keyasint"` // settled date of the next step

	Upload   []byte `cbor:"3,keyasint,omitempty"` // the next row of tableUploadsOf; empty after the last
	Name     string `cbor:"4,keyasint,omitempty"` // of the last version that has moved
	Sequence int64  `cbor:"5,keyasint,omitempty"`
	Moved    int64  `cbor:"6,keyasint,omitempty"` // versions
}

// TransferBucket gives a bucket to another account, unless that owns it. Only the operator may send it. Applying it
// returns the [Bucket].
type TransferBucket struct {
	Name string `cbor:"1,keyasint"`
	To   string `cbor:"2,keyasint"`
}

// payer returns the account that is charged for a version.
func (b Bucket) payer(name string, sequence int64) string {
	if at := b.Transfer; at != nil && (name > at.Name || name == at.Name && sequence < at.Sequence) {
		return at.From
	}
	return b.Account
}

// chargeVersion is [tx.chargeMetadataQuota] for the metadata of a version.
func (t *tx) chargeVersion(b Bucket, o *Object, n int64) {
	t.chargeMetadataQuota(b.payer(o.Key, o.Sequence), n)
}

func (t *tx) transferBucket(h Header, c TransferBucket) Bucket {
	requireOperator(h)
	b := t.requireBucket(c.Name)
	if b.Account == c.To {
		return b
	}
	t.checkTransfer(b, t.requireLiveAccount(c.To))
	return t.beginTransfer(b, c.To)
}

// beginTransfer gives a bucket to another account. No transfer of it may be running.
func (t *tx) beginTransfer(b Bucket, to string) Bucket {
	t.chargeMetadataQuota(b.Account, -b.References)
	t.chargeMetadataQuota(to, b.References)
	b.Transfer = &Transfer{From: b.Account, Due: t.now.Settled, Upload: b.uploadsPrefix()}
	b.Account = to
	t.abandonChanges(&b)
	b = b.withoutMember(Member{Account: to})
	buckets.put(t, b)
	return b
}

func (t *tx) checkTransfer(b Bucket, to Account) {
	refuseIf(b.Transfer != nil, storage.KindConflict, errcode.TransferRunning)
	refuseIf(to.Disabled, storage.KindConflict, errcode.OwnerDisabled)
	refuseIf(b.policyNames(b.Account), storage.KindConflict, errcode.PolicyNamesOwner)
	refuseIf(hasRows(t, accountBucketsPrefix(to.ID), BucketsMax), storage.KindConflict, errcode.TooManyBuckets)
	for _, r := range b.Events {
		v, _ := webhooks.Get(t, r.Webhook)
		refuseIf(!v.allowsAccount(to.ID), storage.KindConflict, errcode.TargetDenied)
	}
	t.requireWithinQuotas(to.withoutDeleted(), b.UsedBytes(), b.Objects+b.Versions+b.Uploads+b.ExtraItems+b.References, true)
}

// policyNames reports whether the policy mentions an account. After a transfer, a statement about the former owner
// would leave it rights, or lock out the new one.
func (b Bucket) policyNames(account string) bool {
	inCondition := func(c access.Condition) bool { return slices.Contains(c.Values, account) }
	inStatement := func(s access.Statement) bool {
		return slices.Contains(s.Accounts, account) || slices.ContainsFunc(s.Conditions, inCondition)
	}
	return slices.ContainsFunc(b.Policy, inStatement) || slices.ContainsFunc(b.Grants, func(g Grant) bool { return g.Account == account })
}

func (b Bucket) uploadsPrefix() keyBuilder { return key(tableUploadsOf).u64(uint64(b.Number)) }

// continueTransfer moves the charges of about `work` records. All parts of an upload move together.
func (t *tx) continueTransfer(name string, work int) {
	b := buckets.MustGet(t, name)
	abortDamagedIf(b.Transfer == nil, "step of a transfer that has ended")
	at := *b.Transfer
	at.Due, b.Transfer = t.now.Settled, &at // behind all removals that are due already
	if len(at.Upload) > 0 {
		at.Upload = t.moveUnfinishedUploads(b, work)
	} else if t.moveVersions(b, work) {
		b.Transfer = nil
	}
	buckets.put(t, b)
}

// moveUnfinishedUploads returns the next value of [Transfer].Upload.
func (t *tx) moveUnfinishedUploads(b Bucket, work int) (next []byte) {
	for _, row := range table.Keys(t, b.Transfer.Upload, table.PrefixEnd(b.uploadsPrefix()), work+1) {
		if work <= 0 {
			return row
		}
		u, found := table.Get[Upload](t, uploadKey(uploadIDFromListKey(row)))
		abortDamagedIf(!found, "list of an upload that is not there")
		work -= 1 + t.moveUpload(&u, b.Account)
	}
	return nil
}

// moveVersions advances b.Transfer, and reports whether it has passed the last version.
func (t *tx) moveVersions(b Bucket, work int) (done bool) {
	at := b.Transfer
	for _, o := range b.unmovedVersions(t, work+1) {
		if work <= 0 {
			return false
		}
		if o.Upload != "" {
			t.moveParts(b, o)
		} else if !o.Marker {
			t.moveReference(b.objectContentRef(o.Key, *o), b.Account)
		}
		t.chargeMetadataQuota(at.From, -o.References)
		t.chargeMetadataQuota(b.Account, o.References)
		at.Name, at.Sequence, at.Moved = o.Key, o.Sequence, at.Moved+1
		work -= 1 + int(o.Parts)
	}
	return true
}

// unmovedVersions returns the first versions after the position of the transfer.
func (b Bucket) unmovedVersions(r table.Reader, limit int) (all []*Object) {
	w := versionWalk{bucket: b}
	w.its[0] = table.Iterate(r, b.objectKey(b.Transfer.Name), table.PrefixEnd(bucketObjectsPrefix(b.Number)))
	defer w.its[0].Close()
	w.its[1] = table.Iterate(r, versionKey(b.Number, b.Transfer.Name, b.Transfer.Sequence), table.PrefixEnd(noncurrentVersionsPrefix(b.Number)))
	defer w.its[1].Close()
	w.its[0].First()
	w.its[1].First()
	for o, _, step := w.next(); o != nil && len(all) < limit; o, _, step = w.next() {
		if b.payer(o.Key, o.Sequence) != b.Account {
			all = append(all, o)
		}
		step()
	}
	return all
}

// moveReference charges a reference to another account. The content keeps it throughout.
func (t *tx) moveReference(h heldContent, account string) {
	if h.takenDown {
		return
	}
	content, _ := readBlobRecord(t, h.cid)
	old, found := content.findReference(t, h.refID())
	abortDamagedIf(!found, "content without its reference")
	t.moveUsage(old.Account, account, func(a *Account, sign int64) {
		a.UsedBytes += sign * storedBytes(h.cid)
		a.usageOfClass(old.Class).addReferences(h.cid, sign)
	})
	moved := old
	moved.Account = account
	t.putReference(&content, h.refID(), moved, &old)
	t.putBlob(h.cid, content)
}

// moveUsage calls `count` with -1 for one account and with 1 for the other, and writes both.
func (t *tx) moveUsage(from, to string, count func(a *Account, sign int64)) {
	change := func(id string, sign int64) {
		a := t.mustGetOwner(id)
		count(&a, sign)
		t.putAccount(a)
	}
	change(from, -1)
	change(to, 1)
}

// moveUpload charges an upload of at most one object to an account, and returns how many parts that has moved.
func (t *tx) moveUpload(u *Upload, account string) int {
	if u.Account == account {
		return 0
	}
	parts, _, _ := readParts(t, u.ID, 0, PartsMax)
	for _, p := range parts {
		t.moveReference(u.partContentRef(p), account)
	}
	if u.References > 0 {
		t.moveUsage(u.Account, account, func(a *Account, sign int64) {
			a.Free.Uploads += sign
			a.Free.References += sign * u.References
		})
	}
	u.Account = account
	t.putUpload(*u)
	return len(parts)
}

// moveParts charges the parts of a multipart version to the bucket's owner. If other versions have them too, those may be
// in buckets that stay, so this one changes to a twin of the upload. It never releases an upload's last user.
func (t *tx) moveParts(b Bucket, o *Object) {
	u := t.completedUpload(o.Upload)
	if u.Account == b.Account || u.Objects == 1 {
		t.moveUpload(&u, b.Account)
		return
	}
	o.Upload = t.retainTwin(u, b.Account)
	t.updateUploadLock(o.Upload, ObjectLock{}, o.Properties.Lock)
	t.updateUploadLock(u.ID, o.Properties.Lock, ObjectLock{})
	t.releaseUpload(u.ID)
	table.Put(t, versionRowKey(t, b.Number, o.Key, o.Sequence), *o)
}

// retainTwin counts one more user of an account's upload with the same parts as u, and returns its id. The id is derived
// from u's, so that all copies of an object share one twin.
func (t *tx) retainTwin(u Upload, account string) (id string) {
	for id = u.ID; ; {
		id = fmt.Sprintf("%.16x", sha256.Sum256([]byte(id+"\x00"+account)))
		twin, found := table.Get[Upload](t, uploadKey(id))
		if !found {
			break
		}
		if twin.Objects > 0 && twin.Account == account {
			t.retainUpload(id, nil)
			return id
		}
	}
	parts, _, _ := readParts(t, u.ID, 0, PartsMax)
	u.ID, u.Account, u.Objects, u.LockedUntil, u.Holds = id, account, 1, 0, 0
	for _, p := range parts {
		content, known := readBlobRecord(t, p.CID)
		t.addContentRef(u.partContentRef(p), content, known, nil)
		table.Put(t, partKey(id, p.Number), p)
	}
	t.putUpload(u)
	return id
}

// checkUploadCharged reports an upload that a finished transfer has left with another account.
func (c *check) checkUploadCharged(b Bucket, id string) {
	if u, found := table.Get[Upload](c.r, uploadKey(id)); found && u.Account != b.Account && b.Transfer == nil {
		c.reportProblem("upload %s in bucket %s is charged to %s, which does not own it", id, b.Name, u.Account)
	}
}
