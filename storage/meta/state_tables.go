package meta

import (
	"bytes"
	"encoding/binary"

	"ringbin/storage"
	"ringbin/storage/table"
)

// The tables of the database. The first byte of a key identifies its table. Each comment below has
// the form "parts of the key -> value"; some tables have no value. Most tables about content put
// the CID first in the key, so that they could be sharded by CID.
const (
	tableAccounts     byte = 0x01 // id -> Account
	tableEmails       byte = 0x02 // lower-case email -> account id
	tableKeys         byte = 0x03 // id -> Key
	tableKeyHashes    byte = 0x04 // SHA-256 of the secret -> key id
	tableKeysOf       byte = 0x05 // account, api, key id
	tableRefs         byte = 0x06 // cid, kind, holder -> refRecord; only for content that has had several references at once
	tableRefsOf       byte = 0x07 // account, kind, newest upload first, cid; uploads only
	tableRefsUploaded byte = 0x08 // cid, kind, uploaded, account; uploads in tableRefs only
	tableRefsExpiring byte = 0x09 // cid, kind or renewalState, expires, holder; references in tableRefs only
	tableExpiry       byte = 0x0a // expires, cid, kind, holder
	tableBlobs        byte = 0x0b // cid -> blobRecord, which may contain the only reference
	tableEntries      byte = 0x0c // entry id -> Entry
	tableEntriesOf    byte = 0x0d // account, index, ordinal -> entry id
	tableDeposits     byte = 0x0e // kind, reference of a deposit or its reversal, RefundID if any -> entry id
	tableRequests     byte = 0x0f // request id -> log index and place of its result
	tableResults      byte = 0x10 // log index -> time from which the row may be dropped, request ids and results of the entry
	tableIdem         byte = 0x11 // scope, key -> storedResult
	tableIdemAge      byte = 0x12 // time from which the result may be dropped, scope, key
	tableNodes        byte = 0x13 // node id -> Node
	tableRemoved      byte = 0x14 // node id -> time
	tableSingles      byte = 0x15 // name -> one record
	tableTakedowns    byte = 0x16 // index, then a CID or the hash of a target -> takedown
	tableFilenames    byte = 0x17 // account, filename -> filenameRecord
	tableFilenameSets byte = 0x18 // number of the set of an upload, filename

	tableLapsed          byte = 0x19 // account, cid -> lapsedUpload
	tableRenewals        byte = 0x1a // renewalState, expires, cid, kind, account; replaces the upload's row in tableExpiry
	tableRenewalsWaiting byte = 0x1b // account, size times months, cid; renewals that are paused or unpaid

	tableSynced       byte = 0x20 // node id -> partitionsRecord
	tableDraining     byte = 0x21 // node id -> Drain
	tableReplacing    byte = 0x22 // id of a dead member -> id of its replacement
	tableUnreferenced byte = 0x24 // time of deletion, cid: deleted content that nodes must not erase yet
	tableCondemned    byte = 0x25 // time of its Condemn, cid: content that nodes may erase; its record is dropped later
	tableDeletedOf    byte = 0x26 // account, log index of the deletion, cid: deleted content that is charged to the account

	tableDisplaced byte = 0x27 // see displacedID -> displaced
	tableUndoLogs  byte = 0x28 // account -> undoLog
	tablePartLists byte = 0x29 // id of a list -> partList
	tableKeptParts byte = 0x2a // id of a list, number -> Part

	tablePastes    byte = 0x30 // id -> Paste
	tablePastesOf  byte = 0x31 // account, newest first, id
	tableLinks     byte = 0x32 // id -> Link
	tableLinksOf   byte = 0x33 // account, newest first, id
	tableIssued    byte = 0x34 // id of each paste, short link and note, code of each note, and id of each deleted bin; kept for ever, so that none is issued twice
	tableClicks    byte = 0x35 // link, day -> dayRecord; link, day, sort of name, name -> count
	tableVisitors  byte = 0x36 // day, link, hash
	tableSalts     byte = 0x37 // day -> Salt
	tablePending   byte = 0x38 // SHA-256 of the token -> KeyRequest
	tablePendingOf byte = 0x39 // lower-case email -> SHA-256 of the token
	tableDue       byte = 0x3a // time, kind, id: scheduled removals of all records except references

	tableBins          byte = 0x40 // id -> Bin
	tableBinsOf        byte = 0x41 // account, collection, id
	tableBinVersions   byte = 0x42 // bin, clearings, number -> versionRecord
	tableBinAccounts   byte = 0x43 // account -> binAccount
	tableCollections   byte = 0x44 // id -> Collection
	tableCollectionsOf byte = 0x45 // account, id
	tableSchemaDocs    byte = 0x46 // id -> SchemaDoc

	tableNotes          byte = 0x50 // hash -> Note
	tableNoteCodes      byte = 0x51 // short code -> hash
	tableTokens         byte = 0x52 // number -> key id
	tableAccountNumbers byte = 0x53 // number -> account id
	tableSessions       byte = 0x54 // SHA-256 of the secret -> Session
	tableSessionsOf     byte = 0x55 // key id, SHA-256 of the secret
	tableKeysCreated    byte = 0x56 // key id, id of a key that it created

	tableRevokedSecrets byte = 0x57 // [Key].Hash of a secret that was revoked or replaced; kept for ever, so that no key gets it again

	tablePurges byte = 0x58 // account -> purge

	tableGroups        byte = 0x59 // name -> Group
	tableMemberships   byte = 0x5a // account, group -> Membership
	tableGroupAccounts byte = 0x5b // group, account, group

	tableIdentities   byte = 0x5c // issuer, subject -> Identity
	tableIdentitiesOf byte = 0x5d // account, issuer, subject

	tableBlockedDestinations byte = 0x60 // hash of a target that was taken down -> time
	tableReports             byte = 0x61 // kind of item, its id -> Reported

	tableActivities byte = 0x68 // kind and slot -> Activity
	tableDigests    byte = 0x69 // account -> Digest

	tableBuckets      byte = 0x70 // name -> Bucket
	tableBucketsOf    byte = 0x71 // account, name
	tableObjects      byte = 0x72 // number of the bucket, key -> Object
	tableUploads      byte = 0x73 // id -> Upload
	tableUploadsOf    byte = 0x74 // number of the bucket, key, id; unfinished uploads only. Also see resumablesPrefix
	tableParts        byte = 0x75 // upload, number -> Part
	tableCalls        byte = 0x76 // Call -> callRecord
	tableExpirySearch byte = 0x77 // time of the next search for expired objects, name of the bucket
	tableVersions     byte = 0x78 // number of the bucket, key, newest first -> Object; versions that are not current, and markers
	tableNulls        byte = 0x79 // number of the bucket, key -> Sequence of a version in tableVersions whose id is "null"
	tableBucketTexts  byte = 0x7a // number of the bucket, kind -> BucketText
	tableEvents       byte = 0x7b // number of the target, then its events and their queues; see rowEvent
	tableWebhooks     byte = 0x7c // name -> Webhook
	tableKeptQuotas   byte = 0x7d // account, name of a deleted bucket -> keptQuota
	tableSharedWith   byte = 0x7e // kind, account or group, name of the bucket
)

// Keys of the table tableSingles, which holds records that exist only once in the cluster, such as the settings.
const (
	singleTime       = "time" // the running time
	singleClocks     = "clocks"
	singleSettings   = "settings"
	singleRing       = "ring"
	singleNextRing   = "next-ring"
	singleSynced     = "synced"
	singleRingStatus = "ring-note"
	singleCounts     = "counts"
	singleFloor      = "condemn-floor"  // the highest log index of a Condemn whose record was dropped; older receipts are refused
	singleUnpaid     = "anonymous-used" // stored bytes of all content that was uploaded without an account
	singleAnonymous  = "anonymous"      // Usage of all anonymous content since the feature level Level2

	singleReceiptsSince = "grace-since" // running time; a change of the grace period or a new ring has expired all earlier receipts

	singleCoding     = "coding"      // codingRecord
	singleMasterKeys = "master-keys" // []MasterKey

	singleLevel = "level" // the cluster's feature level; not stored below LevelMembers

	singleAccountNumber = "account-number" // the last account number that was given
	singleTokenNumber   = "token-number"   // the last token number that was given
	singleBucketNumber  = "bucket-number"  // the last bucket number that was given
	singleWebhookNumber = "target-number"  // the last number that was given to a target of events
	singleFilenameSet   = "filename-set"   // the last number that was given to a set of filenames

	singleActivityNumber = "activity-number" // number of the last Activity; "activity-number-KIND" counts one kind
	singleObserved       = "observed"        // the leader and the cluster's problems, as the leader last reported them
	singleBackup         = "backup"          // the last backup
)

// keyBuilder joins the parts of a key. Strings end in a zero byte, which no id
// contains. Numbers are big-endian. CIDs contain their own length.
type keyBuilder []byte

func key(letter byte) keyBuilder { return append(make(keyBuilder, 0, 128), letter) }

func (k keyBuilder) str(s string) keyBuilder { return append(append(k, s...), 0) }

func (k keyBuilder) raw(b []byte) keyBuilder { return append(k, b...) }

func (k keyBuilder) byte(b byte) keyBuilder { return append(k, b) }

func (k keyBuilder) cid(c storage.CID) keyBuilder {
	b, _ := c.AppendBinary(k) // never fails
	return b
}

func (k keyBuilder) u64(v uint64) keyBuilder { return binary.BigEndian.AppendUint64(k, v) }

// time appends a time so that earlier ones sort first; times are after 1970.
func (k keyBuilder) time(ms int64) keyBuilder { return k.u64(uint64(ms)) }

// day appends a day, counted from 1970.
func (k keyBuilder) day(d int32) keyBuilder { return binary.BigEndian.AppendUint32(k, uint32(d)) }

// timeDesc appends a time so that later ones sort first.
func (k keyBuilder) timeDesc(ms int64) keyBuilder { return k.u64(^uint64(ms)) }

func singletonKey(name string) []byte { return key(tableSingles).str(name) }

// lastKeyString returns the string at the end of a key. What precedes it, if anything, must be a string too.
func lastKeyString(k []byte) string {
	k = k[:len(k)-1]
	return string(k[bytes.LastIndexByte(k, 0)+1:])
}

// cidFromKey decodes b, a slice of a database key, as a CID.
func cidFromKey(b []byte) storage.CID {
	cid, err := storage.CIDFromBinary(b)
	if err != nil {
		table.AbortDamaged("%w", err)
	}
	return cid
}

// cutCID decodes the CID at the start of b, a slice of a database key. It also returns the bytes after the CID.
func cutCID(b []byte) (cid storage.CID, rest []byte) {
	n := storage.CIDBinaryLen(b)
	if n < 0 || n > len(b) {
		table.AbortDamaged("key %x", b)
	}
	return cidFromKey(b[:n]), b[n:]
}

// blobRecord is the stored metadata of a CID.
type blobRecord struct {
	ContentType string `cbor:"1,keyasint,omitempty"` // of all uploads that predate Level5
	References  int64  `cbor:"2,keyasint,omitempty"` // including expired ones that are not removed yet
	// Unreferenced is when the content was blocked or lost its last reference, on the cluster's monotonic clock.
	// It is 0 while the content is in use, and again after a Condemn command has allowed nodes to erase it.
	Unreferenced int64  `cbor:"3,keyasint,omitempty"`
	Blocked      bool   `cbor:"4,keyasint,omitempty"`
	Condemned    uint64 `cbor:"5,keyasint,omitempty"` // log index of the last Condemn
	// CondemnedAt is when a Condemn command allowed nodes to erase the content, on the cluster's monotonic
	// clock. It is 0 unless this record is a tombstone, which a DropCondemned command removes later.
	CondemnedAt int64 `cbor:"6,keyasint,omitempty"`
	// Only holds the content's sole reference (such as an upload) inline, which saves separate rows. Once
	// a second reference is added, this field is cleared, and stays empty until all references are gone.
	Only onlyRef `cbor:"7,keyasint,omitzero"`
	// Deleted identifies the account whose quota is still charged for the content after its deletion.
	// It is set from the removal of the last reference until nodes are allowed to erase the content.
	Deleted deletedBy `cbor:"8,keyasint,omitzero"`
	// Shards decides the content's form. Read it through [cached.formOf] or [blobRecord.scheme].
	Shards shardRecord `cbor:"9,keyasint,omitzero"`
}

// takedown is an audit record: the operator blocked or unblocked some content or a short link's target URL.
type takedown struct {
	Block       bool   `cbor:"1,keyasint"`
	Reason      string `cbor:"2,keyasint"`
	Time        int64  `cbor:"3,keyasint"`
	Destination string `cbor:"4,keyasint,omitempty"` // destination of short links; empty: content was taken down, whose CID is in the key of this row
	Name        string `cbor:"5,keyasint,omitempty"` // name of the file or paste that showed the content
}

// Counts are the numbers of records in the state.
type Counts struct {
	Accounts   int64 `cbor:"1,keyasint" json:"accounts"`
	Keys       int64 `cbor:"2,keyasint" json:"keys"`
	References int64 `cbor:"3,keyasint" json:"references"`
	Entries    int64 `cbor:"4,keyasint" json:"entries"`
	Blobs      int64 `cbor:"5,keyasint" json:"blobs"`

	Pastes      int64 `cbor:"6,keyasint,omitempty" json:"pastes"`
	Links       int64 `cbor:"7,keyasint,omitempty" json:"links"`
	KeyRequests int64 `cbor:"8,keyasint,omitempty" json:"key_requests"`

	Bins        int64 `cbor:"11,keyasint,omitempty" json:"bins"`
	Collections int64 `cbor:"12,keyasint,omitempty" json:"collections"`
	SchemaDocs  int64 `cbor:"13,keyasint,omitempty" json:"schema_docs"`

	Notes int64 `cbor:"14,keyasint,omitempty" json:"notes"` // including burned and expired ones

	Reports int64 `cbor:"20,keyasint,omitempty" json:"reports"` // items with reports that wait for the operator
	Hidden  int64 `cbor:"21,keyasint,omitempty" json:"hidden"`  // items that are hidden until the operator decides

	Buckets int64 `cbor:"22,keyasint,omitempty" json:"buckets"`
	Objects int64 `cbor:"23,keyasint,omitempty" json:"objects"`
}
