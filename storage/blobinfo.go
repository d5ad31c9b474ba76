package storage

// BlobInfo is the information about a blob that a Store has without reading its bytes.
type BlobInfo struct {
	CID        CID    `cbor:"1,keyasint"`
	Generation uint64 `cbor:"2,keyasint"`
	Time       int64  `cbor:"3,keyasint"`
	Corrupt    bool   `cbor:"4,keyasint,omitempty"` // not served; the next Put replaces it
	// Key 5 is retired.
}

// StoreStats counts a store's blobs.
type StoreStats struct {
	Blobs   int64
	Bytes   int64 // of content
	Counted bool  // false until the blobs that existed at startup are counted

	Shards, ShardBytes int64 // the part of Blobs and Bytes that is shards
}
