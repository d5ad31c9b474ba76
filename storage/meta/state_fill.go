package meta

import (
	"errors"
	"iter"

	"ringbin/storage"
	"ringbin/storage/table"
)

// fillBatchRows is the number of rows that Fill commits together.
const fillBatchRows = 2000

// FillObject is an object for [FSM.Fill].
type FillObject struct {
	Key, ETag string
	CID       storage.CID
}

// Fill adds objects to a stopped node's metadata without log entries, so that a benchmark gets millions in minutes. All
// members must then start from a copy of the result. The objects resemble the unversioned object `like`, and need its size,
// and new names and content. Fill is fastest if both ascend.
func (f *FSM) Fill(bucket, like string, objects iter.Seq[FillObject]) error {
	return table.Try(func() {
		was := f.state.Load()
		t, rows := f.newTx(was), 0
		defer func() { _ = t.Close() }()
		add := func(k, v []byte) {
			t.Add(k, v)
			if rows++; rows%fillBatchRows == 0 {
				table.AbortOnError(errors.Join(f.commit(t, was.at, was.check), t.Close()))
				t = f.newTx(f.state.Load())
			}
		}
		encode := func(v []byte, err error) []byte {
			table.AbortOnError(err)
			return v
		}
		b := buckets.MustGet(t, bucket)
		model, found := table.Get[Object](t, b.objectKey(like))
		record, _ := readBlobRecord(t, model.CID)
		abortDamagedIf(!found || record.Only.Kind != refObject, "the model is missing, or shares its content")
		ref := func(o FillObject) refID {
			return refID{cid: o.CID, kind: refObject, holder: b.objectContentRef(o.Key, model).holder}
		}
		// One table after the other, so that no two files overlap and need a compaction.
		count := int64(0)
		for o := range objects {
			add(ref(o).indexKeys(record.Only.Ref)[0], nil)
			count++
		}
		for o := range objects {
			record.Only.Holder = ref(o).holder
			add(key(tableBlobs).cid(o.CID), encode(table.Marshal(record)))
		}
		for o := range objects {
			model.CID, model.ETag = o.CID, o.ETag
			add(b.objectKey(o.Key), encode(table.Marshal(model)))
		}
		b.Objects, b.Bytes = b.Objects+count, b.Bytes+count*model.Size
		t.putBucket(b)
		owner, _ := table.Get[Account](t, key(tableAccounts).str(b.Account))
		owner.UsedBytes += count * model.Size
		owner.usageOfClass(record.Only.Ref.Class).addReferences(model.CID, count)
		table.Put(t, key(tableAccounts).str(b.Account), owner)
		t.counts.References, t.counts.Blobs, t.counts.Objects = t.counts.References+count, t.counts.Blobs+count, t.counts.Objects+count
		table.Put(t, singletonKey(singleCounts), t.counts)
		table.AbortOnError(f.commit(t, was.at, was.check))
	})
}
