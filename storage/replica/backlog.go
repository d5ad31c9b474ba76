package replica

import (
	"cmp"
	"errors"
	"hash/crc32"
	"slices"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// backlogMemoryMax is how many CIDs a backlog keeps in memory.
const backlogMemoryMax = 1 << 18

// backlog lists the blobs that a node must fetch for a ring change. They are added in ascending order, which begins with
// the smallest. What exceeds the memory goes to a file, and is fetched in that order, in which stores read and write
// small blobs sequentially. The largest blobs stay in memory and are fetched by partition, so that partitions finish early.
type backlog struct {
	store     *blob.Store
	memoryMax int // at least windowMax

	file   *blob.Scratch // nil until it is needed
	sums   []uint32      // of each window in the file; a wrong name would look like a deleted blob
	memory []storage.CID
}

const windowBytes = windowMax * storage.CIDBinaryMax

func (b *backlog) add(cid storage.CID) (err error) {
	if b.memory = append(b.memory, cid); len(b.memory) <= b.memoryMax {
		return nil
	}
	if b.file == nil {
		if b.file, err = b.store.NewScratch(); err != nil {
			return err
		}
	}
	names := make([]byte, 0, windowBytes)
	for _, oldest := range b.memory[:windowMax] {
		names = oldest.AppendKey(names)
	}
	b.memory, b.sums = b.memory[windowMax:], append(b.sums, crc32.ChecksumIEEE(names))
	return b.file.Append(names)
}

// forEachWindow passes all blobs to `each`, up to windowMax at a time, until that fails.
func (b *backlog) forEachWindow(each func([]storage.CID) error) error {
	for i := range b.sums {
		cids, err := b.readWindow(i)
		if err == nil {
			err = each(cids)
		}
		if err != nil {
			return err
		}
	}
	// Small blobs keep their order and come first, because bundles need them together.
	rank := func(cid storage.CID) int {
		if b.store.IsSmall(cid) {
			return -1
		}
		return cid.Partition()
	}
	slices.SortStableFunc(b.memory, func(x, y storage.CID) int { return cmp.Compare(rank(x), rank(y)) })
	for cids := range slices.Chunk(b.memory, windowMax) {
		if err := each(cids); err != nil {
			return err
		}
	}
	return nil
}

func (b *backlog) readWindow(i int) (cids []storage.CID, err error) {
	names := make([]byte, windowBytes)
	if _, err = b.file.ReadAt(names, int64(i)*windowBytes); err == nil && crc32.ChecksumIEEE(names) != b.sums[i] {
		err = errors.New("the list of missing blobs fails its checksum")
	}
	cids = make([]storage.CID, windowMax)
	for j := 0; err == nil && j < windowMax; j++ {
		cids[j], err = storage.CIDFromKey(names[j*storage.CIDBinaryMax:][:storage.CIDBinaryMax])
	}
	return cids, storage.Wrap("replica.readWindow", storage.KindInternal, err)
}

func (b *backlog) close() {
	if b.file != nil {
		_ = b.file.Close() // the next start removes it
	}
}
