package storage

// Limits of a bundle, a group of small blobs that are sent or stored together.
const (
	BundledMax     = 64 << 10 // largest size in bytes of a blob that is bundled
	BundleBlobsMax = 256
	BundleBytesMax = 1 << 20                       // total size of the content
	BundleNamesMax = BundleBlobsMax * CIDBinaryMax // total size of the binary CIDs
)

// FetchBytesMax limits the content of the up to CopyStatusMax small blobs that a node fetches together. No client waits
// for them, so such a bundle is larger than one of uploads.
const FetchBytesMax = 4 << 20

// VerifiedBlob is a blob in memory whose bytes were verified against its CID. Only the functions
// below make one. The bytes must not change afterwards.
type VerifiedBlob struct {
	cid     CID
	content []byte
	crc     uint32
}

// VerifyBlob verifies content against cid. If they do not match, the error is KindInvalid with code
// hash_mismatch.
func VerifyBlob(cid CID, content []byte) (VerifiedBlob, error) {
	return NewHashCheck(cid).VerifyBlob(content)
}

// VerifyBlob verifies content, which is a whole blob, against the expected CID. Its errors are those of [Check.Err].
// The Check must be new: do not call Write before VerifyBlob.
func (c *Check) VerifyBlob(content []byte) (VerifiedBlob, error) {
	crc := crcOfPiece(crcOfCID(c.CID()), 0, content) // first, so that a later bit flip fails this CRC or the check
	_, _ = c.Write(content)                          // never fails
	if err := c.Err(); err != nil {
		return VerifiedBlob{}, err
	}
	return VerifiedBlob{cid: c.CID(), content: content, crc: crc}, nil
}

// VerifySentBlob is VerifyBlob for content that another node has verified and sent together with its
// [VerifiedBlob.CRC]. If the CRC matches, the content is not hashed again.
func VerifySentBlob(cid CID, content []byte, crc uint32) (VerifiedBlob, error) {
	if int64(len(content)) == cid.Size() && crcOfPiece(crcOfCID(cid), 0, content) == crc {
		return VerifiedBlob{cid: cid, content: content, crc: crc}, nil
	}
	return VerifyBlob(cid, content)
}

// CRC returns a CRC-32C of the blob's CID and content.
func (p VerifiedBlob) CRC() uint32 { return p.crc }

// CID returns the blob's CID.
func (p VerifiedBlob) CID() CID { return p.cid }

// Content returns the blob's bytes. Callers must not change them.
func (p VerifiedBlob) Content() []byte { return p.content }

// PutReply is a node's reply to a request to store one blob of a batch. It holds either an error, or a
// Receipt that confirms that the node has stored the blob.
type PutReply struct {
	Receipt Receipt
	Err     error
}
