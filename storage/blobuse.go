package storage

// BlobUse says why a node still needs a deleted blob. If a quota forces deleted content to be erased early, blobs with
// a lower value go first. Nodes exchange these numbers, so they never change.
type BlobUse uint8

// Values of BlobUse. A backup ranks highest, because otherwise one account could make the cluster's backups fail.
const (
	BlobUnused    BlobUse = iota
	BlobInRequest         // a download reads it, or an upload is about to refer to it again
	BlobInBackup          // the snapshot of a backup refers to it
)
