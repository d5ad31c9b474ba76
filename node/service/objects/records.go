package objects

import (
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// Name names an object, or one of its versions.
type Name struct {
	Bucket, Key string
	Version     string     // "": the current one
	ClientKey   *ClientKey // with which a read decrypts the object; nil: none

	For        access.Actions // what a read needs, if it returns only a part of the metadata; 0: GetObject
	copiesTags bool           // the read fails if a policy hides the tags
}

// UploadName names a multipart upload.
type UploadName struct {
	Bucket, Key, ID string
	Protection      Protection // must agree with that of [Service.Begin], but Cluster need not be repeated
}

// Object describes an S3 object, without its bytes.
type Object struct {
	Bucket, Key string
	Size        int64
	ETag        string
	Modified    int64
	Parts       int // number of parts of its upload; 0: uploaded in one piece
	Header      meta.ObjectHeader
	Checksum    meta.ObjectChecksum
	// Expires is when a lifecycle rule of the bucket deletes the object, or 0 for never. Rule is
	// the id of that rule.
	Expires int64
	Rule    string
	// Public reports whether the ACL of the object, or else that of the bucket, lets everybody read
	// it. It is not set in the results of a list or a copy.
	Public bool
	// Withheld reports whether a Deny hides its tags, its retention or its legal hold.
	Withheld bool
	// Conditional reports whether access depends on where a request comes from, so that no shared cache may serve it.
	Conditional bool
	// Lockable reports whether its bucket has object lock.
	Lockable bool
	// Version is the id of the version. It is "" if the bucket never had versions.
	Version string
	// SourceVersion is the id of the version that was copied. Only [Service.Copy] sets it.
	SourceVersion string
	Properties    meta.ObjectProperties
	// TagsHidden is true if the caller may read the object but not its tags. Only [Service.Object] sets it.
	TagsHidden bool
	// MetadataHidden is true if a listing omits the headers and tags, because it is brief or the caller may not read them.
	MetadataHidden bool
	Encryption     meta.EncryptionMode
	Earlier        Earlier
	// MovedAway is set for the delete marker that a move has left above old versions.
	MovedAway bool
}

// Condition is a precondition of a write or deletion. It is checked atomically when the Raft command is applied, so
// only one of several competing writers succeeds. The zero value imposes no condition.
type Condition struct {
	Absent bool                   // there must be no object of that name (If-None-Match: *)
	ETag   string                 // the object must have this ETag (If-Match); "": any
	If     *meta.ObjectConditions // further conditions; nil: none
	// Invocation identifies a call of the client (amz-sdk-invocation-id). If the client
	// repeats the call within 10 minutes, it gets the first answer again.
	Invocation string
	Size       *int64 // bytes that a multipart upload must have in total; nil: any
	Bypass     bool   // override a lock in governance mode
	// Checksum is the checksum that a multipart upload must have. The zero value accepts any.
	Checksum meta.ObjectChecksum
	// WholeChecksum is the value of [meta.UploadSums].Whole that a multipart upload must have; nil: any.
	WholeChecksum *bool
	// Import makes the request a part of an import, which has a precondition of its own. A copy ignores it.
	Import *meta.Import
}

// Write describes an object to be written.
type Write struct {
	Bucket, Key string
	Header      meta.ObjectHeader
	Condition   Condition
	Properties  meta.ObjectProperties
	// KeepTags gives a copy the tags of its source, and not those in Properties.
	KeepTags bool
	// KeepACL says that the ACL in Properties was read from the source, so the copy is private if the source is by now.
	KeepACL bool
	// Renew allows copying an object onto itself, with unchanged content and header.
	Renew bool
	// Sums is the kind of checksum that the client wants for a multipart upload or a copy. The
	// zero value means none, or for a copy the source's checksum. Other writes ignore it.
	Sums       meta.UploadSums
	Protection Protection
	// AsStored gives a copy the encryption and checksum of its source, whatever the bucket asks for. It needs no key.
	AsStored bool

	decrypts bool // see [asksToDecrypt]
}

// List selects a page of the object names in a bucket.
type List struct {
	Bucket, Prefix string
	Delimiter      string // names that contain it after Prefix are folded into a common prefix; "": none
	After          string // begin after this name or common prefix
	Limit          int    // names and common prefixes together, at most 1000
	Brief          bool   // omit headers and tags; with them, a page can end before Limit
	SkipsMax       int    // as in [meta.ObjectList], for callers that continue after an empty page
}

// Listing is one page of a bucket's objects, sorted bytewise by name.
type Listing struct {
	Objects  []Object
	Prefixes []string
	More     bool
	Last     string // the page's last name or common prefix; use it as List.After for the next page
	Owner    string // account that owns the bucket
}

// Source is an object to be copied, with the conditions of the copy.
type Source struct {
	Name

	Match          meta.ObjectMatch
	ModifiedSince  *int64 // nil: no condition
	Offset, Length int64  // of a copied part; Length 0: the whole object
}

// Part is a part of an upload.
type Part struct {
	Number   int
	ETag     string
	Size     int64
	Modified int64
	Checksum meta.ObjectChecksum
	// SourceVersion is the id of the version that was copied. Only [Service.UploadPartCopy] sets it.
	SourceVersion string
	Encryption    meta.EncryptionMode
}

// Parted is implemented by the [Content] of objects that were uploaded in parts.
type Parted interface {
	// Part returns the offset and length of a part within the object. The parts of a complete
	// object are numbered from 1 without gaps.
	Part(number int) (offset, length int64, found bool)
}

// Deleted is the result of one Deletion.
type Deleted struct {
	Key string
	Err error
	// Version is the version that was deleted, or the delete marker that hides the object now. It
	// is "" in a bucket that never had versions.
	Version string
	Marker  bool
}

// Content reads the bytes of an object.
type Content interface {
	Read(p []byte) (int, error)
	Seek(offset int64, whence int) (int64, error)
	// Prepare opens a replica of the content. Call it before the response begins, so that a failure gives the client an
	// error instead of a truncated response.
	Prepare() error
	Close() error
}
