package meta

import (
	"encoding/binary"
	"strings"

	"ringbin/storage/table"
)

// objectCheck holds the totals that the check computes from rows, to compare with the counters of buckets and uploads.
type objectCheck struct {
	buckets map[int64]*bucketCheck // by number
	users   map[string]int64       // upload -> objects that have its parts

	masterKeys []MasterKey
}

type bucketCheck struct {
	Bucket

	objects, bytes, uploads, versions, oldBytes, partBytes, sequence int64
}

// checkBucketObjects checks each bucket's counters of objects and uploads, and that the content of each
// object has its reference. It fills c.objects, which check.checkDeclaredTables later uses to check bucket
// configurations.
func (c *check) checkBucketObjects() {
	c.objects = objectCheck{buckets: map[int64]*bucketCheck{}, users: map[string]int64{}}
	c.objects.masterKeys, _ = table.Get[[]MasterKey](c.r, singletonKey(singleMasterKeys))
	forEachRecord(c, tableBuckets, func(_ []byte, b Bucket) { c.objects.buckets[b.Number] = &bucketCheck{Bucket: b} })
	forEachRecord(c, tableObjects, func(k []byte, o Object) {
		number, name := int64(binary.BigEndian.Uint64(k[1:])), string(k[1+8:len(k)-1])
		b := c.objects.buckets[number]
		if b == nil {
			c.reportProblem("object %q is in bucket number %d, which is not there", name, number)
			return
		}
		b.objects++
		b.bytes += o.Size
		b.sequence = max(b.sequence, o.Sequence)
		if next := newestNoncurrent(c.r, b.Bucket, name); next != nil && next.Sequence >= o.Sequence {
			c.reportProblem("object %q in bucket %s is current, and version %d is newer", name, b.Name, next.Sequence)
		}
		c.checkObjectContent(b, name, o)
	})
	c.checkObjectVersions()
	table.Scan(c.r, []byte{tableUploadsOf}, func(k, _ []byte) bool {
		id := k[1 : 1+8]
		if binary.BigEndian.Uint64(id) == noBucket {
			c.checkListedResumable(k)
			return true
		}
		if b := c.objects.buckets[int64(binary.BigEndian.Uint64(id))]; b != nil {
			u, _ := table.Get[Upload](c.r, uploadKey(uploadIDFromListKey(k)))
			c.checkUploadCharged(b.Bucket, u.ID)
			b.uploads++
			b.partBytes += u.PartBytes
		} else if !c.isRemovalScheduled(dueBucket, id) {
			c.reportProblem("the removal of upload %s of a deleted bucket is not scheduled", uploadIDFromListKey(k))
			return true
		}
		c.expectRow(uploadKey(uploadIDFromListKey(k)), nil, "upload %s, which is in a list", uploadIDFromListKey(k))
		return true
	})
	for _, b := range c.objects.buckets {
		if b.versions != b.Versions || b.oldBytes != b.OldBytes || b.sequence > b.Sequence {
			c.reportProblem("bucket %s counts %d old versions with %d bytes up to %d, and has %d with %d up to %d",
				b.Name, b.Versions, b.OldBytes, b.Sequence, b.versions, b.oldBytes, b.sequence)
		}
		if b.partBytes != b.PartBytes {
			c.reportProblem("bucket %s counts %d bytes in unfinished uploads, and has %d", b.Name, b.PartBytes, b.partBytes)
		}
		if b.objects != b.Objects || b.bytes != b.Bytes || b.uploads != b.Uploads {
			c.reportProblem("bucket %s counts %d objects, %d bytes and %d uploads, and has %d, %d and %d",
				b.Name, b.Objects, b.Bytes, b.Uploads, b.objects, b.bytes, b.uploads)
		}
	}
}

// checkObjectContent checks that the reference from an object version to its content exists. A multipart object has no
// reference of its own, so contentOfHolder instead counts it among the objects that use its upload's parts.
func (c *check) checkObjectContent(b *bucketCheck, name string, o Object) {
	if e := o.Encryption; e.Master > int64(len(c.objects.masterKeys)) {
		c.reportProblem("object %q in bucket %s needs master key %d, which is not there", name, b.Name, e.Master)
	}
	if o.Upload != "" {
		c.objects.users[o.Upload]++
		c.checkUploadCharged(b.Bucket, o.Upload)
		return
	}
	c.checkReferenceExists(b.objectContentRef(name, o))
}

// checkObjectVersions checks tableVersions, which holds old object versions and delete markers. An object's newest version
// may be in that table only if it is a delete marker; otherwise it belongs in tableObjects.
func (c *check) checkObjectVersions() {
	var name string
	var number, nulls int64
	forEachRecord(c, tableVersions, func(k []byte, o Object) {
		o.Key = nameFromVersionKey(k)
		in := int64(binary.BigEndian.Uint64(k[1:]))
		b := c.objects.buckets[in]
		if b == nil {
			c.reportProblem("version %d of %q is in bucket number %d, which is not there", o.Sequence, o.Key, in)
			return
		}
		b.versions++
		b.oldBytes += o.Size
		b.sequence = max(b.sequence, o.Sequence)
		newest := in != number || o.Key != name
		number, name = in, o.Key
		if newest && !o.Marker && currentVersion(c.r, b.Bucket, o.Key) == nil {
			c.reportProblem("version %d of %q in bucket %s is the newest one, and not current", o.Sequence, o.Key, b.Name)
		}
		if sequenceFromVersionKey(k) != o.Sequence {
			c.reportProblem("version %d of %q has the key of version %d", o.Sequence, o.Key, sequenceFromVersionKey(k))
		}
		if o.isNullVersion() {
			nulls++
			c.expectRow(nullVersionKey(in, o.Key), nil, "the null version of %q in bucket %s", o.Key, b.Name)
		}
		if !o.Marker {
			c.checkObjectContent(b, o.Key, o)
		}
	})
	c.expectRowCount(tableNulls, nulls, "the index of null versions")
}

// checkUploads checks each multipart upload's count of the objects that use its parts. An upload that no object uses
// must be scheduled for removal, and each part must have its reference. The method bucketObjectsPrefix must run first.
func (c *check) checkUploads() {
	now := readTimes(c.r)
	forEachRecord(c, tableUploads, func(_ []byte, u Upload) {
		used := c.objects.users[u.ID]
		delete(c.objects.users, u.ID)
		if u.Objects != used || (u.Expires == 0) != (used > 0) {
			c.reportProblem("upload %s counts %d objects, ends at %d, and %d objects have its parts", u.ID, u.Objects, u.Expires, used)
			return
		}
		if u.References != 0 {
			c.expectRow(u.listKey(), nil, "upload %s, which its account counts, in the list of its bucket", u.ID)
		}
		if u.Expires > now.Settled {
			c.expectRow(u.listKey(), nil, "upload %s in the list of its bucket", u.ID)
		}
		c.expectScheduledRemoval(u.Expires, dueUpload, []byte(u.ID), "upload "+u.ID)
	})
	for id := range c.objects.users {
		c.reportProblem("an object has the parts of upload %s, which is not there", id)
	}
	forEachRecord(c, tableParts, func(k []byte, p Part) {
		id := uploadIDFromPartKey(k)
		u, ok := table.Get[Upload](c.r, uploadKey(id))
		if !ok {
			c.reportProblem("part of upload %s, which is not there", id)
			return
		}
		p.Number = int64(binary.BigEndian.Uint64(k[len(k)-8:]))
		c.checkReferenceExists(u.partContentRef(p))
	})
}

// checkStoredS3Results checks that each result stored for retries of an S3 request is scheduled for removal.
func (c *check) checkStoredS3Results() {
	forEachRecord(c, tableCalls, func(k []byte, r callRecord) {
		c.expectScheduledRemoval(r.Expires, dueCall, k[1:], "an answer to a call")
	})
}

// checkObjectHolder reports a problem if the object or part to which a reference belongs
// does not exist or has other content.
func (c *check) checkObjectHolder(id refID) {
	row := rowKeyFromObjectHolder(c.r, id.holder)
	var held bool
	if id.holder[0] == holderPart {
		var p Part
		p, held = table.Get[Part](c.r, row)
		held = held && !p.TakenDown && p.CID == id.cid
	} else {
		var o Object
		o, held = table.Get[Object](c.r, row)
		held = held && !o.TakenDown && o.Upload == "" && o.CID == id.cid
	}
	if !held {
		c.reportProblem("%q has a reference to %s, but no record", id.holder, id.cid)
	}
}

// countObjects adds the extra quota cost of objects with long names and headers (Object.References) to each account's usage.
func (a *audit) countObjects(r table.Reader) {
	owners := map[int64]Bucket{} // by their numbers
	table.Scan(r, []byte{tableBuckets}, func(k, v []byte) bool {
		b := table.Decode[Bucket](k, v)
		owners[b.Number] = Bucket{Account: b.Account, Transfer: b.Transfer}
		a.updateRecomputedUsage(b.Account, func(u *Account) { u.Free.References += b.References })
		return true
	})
	for _, letter := range []byte{tableObjects, tableVersions} {
		table.Scan(r, []byte{letter}, func(k, v []byte) bool {
			o := table.Decode[Object](k, v)
			if o.References != 0 {
				name, _, _ := strings.Cut(string(k[1+8:]), "\x00")
				payer := owners[int64(binary.BigEndian.Uint64(k[1:]))].payer(name, o.Sequence)
				a.updateRecomputedUsage(payer, func(u *Account) { u.Free.References += o.References })
			}
			return true
		})
	}
}

// countUploads adds the quota cost of unfinished multipart uploads, and of copies of multipart objects, to each account's
// usage. The original object is not added here, because its parts are already counted.
func (a *audit) countUploads(r table.Reader) {
	table.Scan(r, []byte{tableUploads}, func(k, v []byte) bool {
		u := table.Decode[Upload](k, v)
		if u.References != 0 {
			a.updateRecomputedUsage(u.Account, func(to *Account) {
				to.Free.References += u.References
				if !u.Resumable.IsFinished() {
					to.Free.Uploads++
				}
			})
		}
		if copies := u.Objects - 1; copies > 0 {
			a.used[u.Account] += copies * u.Size
			a.updateRecomputedUsage(u.Account, func(to *Account) {
				to.Free.References, to.Free.Bytes = to.Free.References+copies, to.Free.Bytes+copies*u.Size
			})
		}
		return true
	})
}
