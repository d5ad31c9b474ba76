package meta

// ObjectProperties holds an object's lock, tags and ACL. A client can change them without uploading the object again.
type ObjectProperties struct {
	Lock ObjectLock `cbor:"1,keyasint,omitzero"`
	Tags []Tag      `cbor:"2,keyasint,omitempty"`
	// Access is the ACL of the object.
	Access  ObjectAccess `cbor:"3,keyasint,omitempty"`
	AnyHost bool         `cbor:"4,keyasint,omitempty"` // only with AccessPublic; see [Bucket.WithoutDomain]
}

// IsZero reports whether nothing is set, for the CBOR option omitzero.
func (s ObjectProperties) IsZero() bool {
	return s.Lock == (ObjectLock{}) && len(s.Tags) == 0 && s.Access == AccessAsBucket
}

// tagBytes returns the length of all tags.
func (s ObjectProperties) tagBytes() (n int) {
	for _, t := range s.Tags {
		n += len(t.Key) + len(t.Value)
	}
	return n
}

// objectTagsMax limits the total length of an object's tags, in bytes. Ten tags of the maximum length fit.
const objectTagsMax = 16 << 10

func (s ObjectProperties) checkTags() {
	refuseInvalidIf(s.tagBytes() > objectTagsMax, "tags", "at most 16384 bytes")
}

// requiredLevel returns the lowest feature level of the cluster at which a command may set this lock, these tags and
// this ACL.
func (s ObjectProperties) requiredLevel() Level {
	if s.IsZero() {
		return LevelReleased
	}
	return max(Level3, anyHostLevel(s.AnyHost))
}

func (c PutObject) requiredLevel() Level {
	return max(c.Properties.requiredLevel(), c.Match.requiredLevel(), c.Import.requiredLevel(), c.Encryption.requiredLevel())
}

func (c CopyObject) requiredLevel() Level {
	if !c.FromEncryption.IsZero() || !c.Encryption.IsZero() || c.Content != nil || c.AsStored {
		return Level5
	}
	return max(c.Properties.requiredLevel(), c.Match.requiredLevel(), level3If(c.FromVersion != "" || c.Checksum != nil))
}

func (c BeginUpload) requiredLevel() Level {
	if c.Match != (ObjectMatch{}) || c.Origin != "" || !c.Encryption.IsZero() {
		return Level5
	}
	return max(c.Properties.requiredLevel(), level3If(c.Sums != UploadSums{}))
}

// ObjectLock is an S3 object lock, which protects an object version from deletion. The zero value is no lock.
type ObjectLock struct {
	Mode  LockMode `cbor:"1,keyasint,omitempty"`
	Until int64    `cbor:"2,keyasint,omitempty"` // 0: there is no Mode
	Hold  bool     `cbor:"3,keyasint,omitempty"` // legal hold: the object is locked until somebody removes the hold
}

// LockMode is the retention mode of an S3 object lock. It decides who may shorten the lock.
type LockMode uint8

const (
	// LockNone means that no retention date is set.
	LockNone LockMode = iota
	// LockGovernance lets only keys with the scope S3Bypass shorten the lock.
	LockGovernance
	// LockCompliance lets nobody shorten the lock.
	LockCompliance
)

// Tag is a key-value pair that a client has attached to an object or a bucket.
type Tag struct {
	Key   string `cbor:"1,keyasint"`
	Value string `cbor:"2,keyasint,omitempty"`
}

// ObjectAccess says who may read a single object.
type ObjectAccess uint8

const (
	// AccessAsBucket means that the bucket's ACL applies to the object.
	AccessAsBucket ObjectAccess = iota
	// AccessPublic lets everybody read the object.
	AccessPublic
	// AccessPrivate lets other accounts read the object only if the bucket policy allows it.
	AccessPrivate
)
