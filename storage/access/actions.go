package access

// Actions is a set of things that a client can do with a bucket or an object. Statements store it, so the value of an
// action never changes.
type Actions uint64

// Actions on objects.
const (
	GetObject Actions = 1 << iota
	GetAttributes
	GetTagging // ask for the tags, which also tells whether the object exists
	SeeTags    // receive them, in any response
	GetACL
	GetRetention
	GetLegalHold
	PutObject
	DeleteObject
	PutTagging
	DeleteTagging
	PutACL
	PutRetention
	PutLegalHold
	Bypass // of an object lock in governance mode
	AbortUpload
	ListParts
)

const (
	firstOnBuckets = 18
	firstInternal  = 54
)

// Actions on buckets. The name in a [Request] is empty, or the prefix of a listing.
const (
	ListBuckets Actions = 1 << (firstOnBuckets + iota)
	CreateBucket
	DeleteBucket
	HeadBucket
	ListObjects
	ListVersions
	ListUploads
	GetLocation
	GetUnsupported // a configuration that ringbin lacks, and reports as not set
	GetBucketACL
	PutBucketACL
	GetLifecycle
	PutLifecycle
	GetCORS
	PutCORS
	GetVersioning
	PutVersioning
	GetLock
	PutLock
	GetBucketTags
	PutBucketTags
	GetEncryption
	PutEncryption
	GetEvents
	PutEvents
	GetPublicBlock
	PutPublicBlock
	GetOwnership
	PutOwnership
	GetPolicy
	GetPolicyStatus
	PutPolicy
	DeletePolicy
	GetExtension // read what only ringbin has: the record of an import
	PutExtension // import versions, and set the quota
)

// Distinctions that scopes and ownership make, but policies cannot. A request needs them besides an action from above.
const (
	Enter           Actions = 1 << (firstInternal + iota) // have any right in the bucket
	Own                                                   // own the bucket, with a key that covers all of it
	Inspect                                               // like Own, with a key that may read
	Replace                                               // change an object or an upload that exists
	Remove                                                // delete or hide an object that exists
	OverwriteNull                                         // replace the old version null while versioning is suspended
	PublishNew                                            // upload a public object
	PublishExisting                                       // make an object public
	Lock                                                  // set a retention period or a legal hold
	Backdate                                              // keep the Last-Modified and the ETag of an imported version
)

// Sets of actions.
const (
	All       = ^Actions(0)
	OnObjects = Actions(1)<<firstOnBuckets - 1
	OnBuckets = Actions(1)<<firstInternal - 1 - OnObjects

	Read   = GetObject | GetAttributes | GetTagging | GetACL | GetRetention | GetLegalHold
	Update = PutTagging | DeleteTagging | PutACL | PutRetention | PutLegalHold
	List   = ListObjects | ListVersions | ListUploads

	// Locate is what clients ask before they use a bucket. A right to some names in the bucket is enough for it.
	Locate = HeadBucket | GetLocation | GetUnsupported | GetEncryption

	ReadSettings = GetBucketACL | GetLifecycle | GetCORS | GetVersioning | GetLock | GetBucketTags | GetEvents | GetPublicBlock | GetOwnership |
		GetPolicyStatus | GetExtension
	Configure = PutBucketACL | PutLifecycle | PutCORS | PutVersioning | PutLock | PutBucketTags | PutEncryption | PutEvents | PutPublicBlock |
		PutOwnership | PutPolicy | DeletePolicy | PutExtension

	// preliminary is what a right to some names in a bucket can allow on the bucket itself.
	preliminary = Locate | GetVersioning
	// onNames is what a statement allows only on the objects that it names.
	onNames = OnObjects | OverwriteNull
)

// WithImplied adds what comes with the actions that a bucket allows a client, for requests without and with a version id.
// `named` is false if the bucket allows them to all clients: public access opens an object's content, but not its tags, its
// ACL or its lock.
func WithImplied(actions, versions Actions, named bool) (allActions, allVersions Actions) {
	always := Enter | Locate
	reading := GetAttributes | GetTagging
	if named {
		always |= GetVersioning
		reading = Read
	}
	if named && (actions|versions)&GetObject != 0 {
		always |= SeeTags
	}

	if actions&GetObject != 0 {
		actions |= reading
	}
	if versions&GetObject != 0 {
		versions |= reading
	}
	return actions | always, versions | always
}
