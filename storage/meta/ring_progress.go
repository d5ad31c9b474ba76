package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// MovedPartitions returns how many partitions the running ring change has copied and handed over.
func (f *FSM) MovedPartitions() (moved int, err error) {
	s := f.state.Load()
	if s.next == nil {
		return 0, nil
	}

	err = f.viewSnapshot("MovedPartitions", func(r table.Reader) {
		copied := NewPartitionSet()
		for _, report := range syncedPartitionsByNode(r, s.next.Version) {
			for i, bits := range report.Partitions {
				copied[i] |= bits
			}
		}
		for p := range storage.Partitions {
			if copied.Has(p) && s.ring.SameOwners(s.next, p) {
				moved++
			}
		}
	})
	return moved, err
}
