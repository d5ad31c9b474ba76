package storage

// CopyStatus is the state of a node's copy of a blob.
type CopyStatus uint8

// The values are part of the RPC between nodes, so they never change.
const (
	CopyMissing CopyStatus = 0
	CopyGood    CopyStatus = 1 // no damage is known; the bytes were not read
	CopyCorrupt CopyStatus = 2 // a copy that failed a check
)

// CopyStatusMax is the maximum number of blobs in one CopyStatus request to a node.
const CopyStatusMax = 1024

// CopyStatus returns the state of a copy without reading its bytes. While a corrupt database is being
// replaced, a good copy in the old database counts as CopyGood, because other nodes can fetch it.
func (s *Store) CopyStatus(cid CID) (CopyStatus, error) {
	info, ok, err := s.Stat(cid)
	if err != nil {
		return CopyMissing, err
	}
	if ok && !info.Corrupt {
		return CopyGood, nil
	}
	if old, done := s.useOld(); old != nil {
		defer done()
		if status, err := old.CopyStatus(cid); err == nil && status == CopyGood {
			return CopyGood, nil
		}
	}
	if ok {
		return CopyCorrupt, nil
	}
	return CopyMissing, nil
}
