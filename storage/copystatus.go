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
