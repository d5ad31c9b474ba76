package meta

import "ringbin/storage"

// Unless a comment says otherwise, times in records are wall-clock times in Unix milliseconds; see
// package clock. Until the cluster is upgraded to feature level Level3, the current time is
// the latest timestamp that a leader has written into the Raft log.

// Account owns content and pays for it.
type Account struct { //nolint:recvcheck // readers get copies, counters are changed in place
	ID           string `cbor:"1,keyasint"`
	Email        string `cbor:"2,keyasint"`
	Name         string `cbor:"3,keyasint"`
	BalanceCents int64  `cbor:"4,keyasint"` // sum of the account's ledger entries (invariant I5), never below zero (invariant I6)
	Disabled     bool   `cbor:"5,keyasint,omitempty"`
	Created      int64  `cbor:"6,keyasint"`
	QuotaBytes   int64  `cbor:"7,keyasint,omitempty"` // 0: Settings.QuotaBytes applies
	UsedBytes    int64  `cbor:"8,keyasint,omitempty"` // stored bytes of all its content
	// UnverifiedEmail is an e-mail address that the owner gave but has not verified. No login link
	// opens an account that has one.
	UnverifiedEmail string `cbor:"9,keyasint,omitempty"`
	Pastes          int64  `cbor:"10,keyasint,omitempty"` // pastes that it owns, including expired ones that are not removed yet
	Links           int64  `cbor:"11,keyasint,omitempty"`

	Number int64 `cbor:"12,keyasint,omitempty"` // its id in PasteWizard, from 1, never reused; 0: none yet
	Admin  bool  `cbor:"13,keyasint,omitempty"` // the account has the role of an administrator in PasteWizard
	Notes  int64 `cbor:"14,keyasint,omitempty"` // notes with content, including expired ones that are not removed yet

	// Paid counts the stored content that the account pays for, and Free the content that it stores at no
	// charge. Both omit content that was stored before the cluster was upgraded to feature level Level2.
	Paid Usage `cbor:"15,keyasint,omitzero"`
	Free Usage `cbor:"16,keyasint,omitzero"`

	// DepositedCents is the sum of all deposits, so the account has spent DepositedCents minus ReversedCents minus
	// BalanceCents. The field is 0 until the cluster is upgraded to feature level Level2.
	DepositedCents int64 `cbor:"17,keyasint,omitempty"`
	// ReversedCents is the sum of all reversals of deposits. From Level7 on.
	ReversedCents int64 `cbor:"30,keyasint,omitempty"`
	// LastUpload is the timestamp of the account's newest upload (refRecord.Uploaded). It keeps uploads made
	// within the same second in order. It is 0 until the cluster is upgraded to feature level Level2.
	LastUpload int64 `cbor:"18,keyasint,omitempty"`
	// Anonymous counts the content that anonymous clients have written to the account's public JSON
	// documents (bins). It is zero until the cluster is upgraded to feature level Level3.
	Anonymous Usage `cbor:"19,keyasint,omitzero"`
	// NewKeys counts the keys created since the last cleanup of the account's revoked and expired keys, from Level4 on.
	NewKeys int64 `cbor:"20,keyasint,omitempty"`
	// Deletion is zero unless the operator has deleted the account. From Level5 on.
	Deletion AccountDeletion `cbor:"21,keyasint,omitzero"`

	// NoKeyLinks is set and read only at Level7, for an account that gets an [Identity].
	NoKeyLinks bool `cbor:"31,keyasint,omitempty"`
}

// Plain marks the type as safe to cache; see [table.Plain].
func (Account) Plain() {}

// Key authenticates requests. The state contains the SHA-256 of its secret, and
// never the secret in clear.
type Key struct {
	ID            string   `cbor:"1,keyasint"`
	Account       string   `cbor:"2,keyasint"`
	API           string   `cbor:"3,keyasint"` // the one API that accepts it
	Name          string   `cbor:"4,keyasint"`
	Hash          [32]byte `cbor:"5,keyasint"`
	Created       int64    `cbor:"6,keyasint"`
	Expires       int64    `cbor:"7,keyasint"`           // 0: never
	Revoked       int64    `cbor:"8,keyasint,omitempty"` // 0: not revoked
	LastUsed      int64    `cbor:"9,keyasint,omitempty"` // 0: not used yet; approximate
	Scopes        []string `cbor:"10,keyasint,omitempty"`
	RatePerMinute int64    `cbor:"11,keyasint,omitempty"` // 0: [Settings].RateKeyPerMinute applies; for a token of PasteWizard: no limit

	// Sealed is the key's secret, encrypted. Only two kinds of key have it: JSONBin access keys, which
	// their owner can view again, and S3 keys, whose secret is needed to verify request signatures.
	Sealed []byte `cbor:"12,keyasint,omitempty"`

	Number int64 `cbor:"13,keyasint,omitempty"` // id of a token in PasteWizard, from 1, never reused

	// CreatedWith is the id of the API key that was used to create this key, directly or through a web session. It
	// is empty if the operator created this key, or if the key predates the upgrade to feature level Level2.
	CreatedWith string `cbor:"14,keyasint,omitempty"`
	// Index is the Raft log index at which the key was created. It orders keys created within the same second. It is
	// set only for keys of the HashBin, Paste69 and S3 APIs that were created at feature level Level2 or later.
	Index uint64 `cbor:"15,keyasint,omitempty"`
	// Buckets restricts an S3 key. Each entry is BUCKET, or BUCKET/PREFIX for the names that begin with
	// PREFIX. If it is empty, the key works for all buckets of the account.
	Buckets  []string     `cbor:"16,keyasint,omitempty"`
	Policy   *KeyPolicy   `cbor:"17,keyasint,omitempty"`
	Imported *ImportedKey `cbor:"18,keyasint,omitempty"`

	// RevokedImports has the hashes of the imported secrets of this id that were revoked or rotated, the newest last, from Level7 on.
	RevokedImports [][32]byte `cbor:"19,keyasint,omitempty"`

	// Collection restricts a JSONBin access key to the bins of one collection, from Level8 on. It stays if the collection is
	// deleted, so that the key then reaches no bin.
	Collection string `cbor:"20,keyasint,omitempty"`
}

// Plain marks the type as safe to cache; see [table.Plain].
func (Key) Plain() {}

// Blob is the metadata of one CID. It summarizes all uploads and other records that refer to that content.
type Blob struct {
	CID           storage.CID
	ContentType   string // of the earliest upload that has not expired
	Uploaded      int64  // time of that upload
	Expires       int64  // expiry of the upload that expires last
	HasLiveUpload bool   // it has an upload that has not expired; if not, API responses must not reveal that the content exists
	Alive         bool   // it has a reference of any kind that has not expired
	Blocked       bool   // taken down: neither accepted nor served
	Condemned     uint64
}

// Reference records that an account has uploaded the content with a CID, and when that upload expires.
type Reference struct {
	CID         storage.CID
	Account     string
	ContentType string
	Uploaded    int64
	Expires     int64

	Filename      string // the first of its filenames in byte order, if it has any; only its owner may see it
	MoreFilenames bool   // it has further filenames, which [FSM.Files] lists

	RenewDays     int  // the period for which it is renewed from the balance; 0: it is not renewed
	RenewalUnpaid bool // its renewal was due, and cost more than the balance
	KeptWhileLost bool // it is not renewed, but kept without charge until a copy of its content returns; see [KeepLostUpload]
	// Expired means that it is not served, but can still be extended. An upload whose renewal has not been tried yet
	// has not expired, even after Expires.
	Expired bool
}

// IsKeptByRenewal reports whether the upload outlasts its expiry without an extension.
func (r Reference) IsKeptByRenewal() bool {
	return r.RenewDays > 0 && !r.RenewalUnpaid || r.KeptWhileLost
}

// HistoryEntry is a ledger entry in the form that the account's owner sees.
type HistoryEntry struct {
	ID                string
	Type              string // deposit, deposit_reversal, upload_payment, cid_extension
	AmountCents       int64  // negative for spending
	BalanceAfterCents int64
	CID               *storage.CID
	Created           int64
	Days              int64 // that were paid for
	Renewal           bool  // see [Entry]
}

// Node is one entry in the replicated list of the cluster's members.
type Node struct {
	ID          storage.NodeID `cbor:"1,keyasint"`
	Name        string         `cbor:"2,keyasint"`
	Incarnation uint64         `cbor:"3,keyasint"`
	RPC         string         `cbor:"4,keyasint"` // host:port
	Gossip      string         `cbor:"5,keyasint"`
	HTTP        string         `cbor:"6,keyasint"`
	Zone        string         `cbor:"7,keyasint,omitempty"`
	Capacity    uint64         `cbor:"8,keyasint"`
	Version     string         `cbor:"9,keyasint,omitempty"`
	Level       Level          `cbor:"10,keyasint,omitempty"` // the highest feature level that its program knows; stored from LevelMembers on
}

// Settings are the replicated settings of the cluster. Only commands in the Raft log
// change them.
type Settings struct {
	MaxUploadBytes      int64    `cbor:"1,keyasint" json:"max_upload_bytes"`
	PriceCentsPerGiB    int64    `cbor:"2,keyasint" json:"price_cents_per_gib_month"`
	RateKeyPerMinute    int64    `cbor:"3,keyasint" json:"rate_limit_key_per_minute"` // 0: off
	RateIPPerMinute     int64    `cbor:"4,keyasint" json:"rate_limit_ip_per_minute"`  // 0: off
	CORSOrigins         []string `cbor:"5,keyasint,omitempty" json:"cors_origins"`
	AdminAPI            bool     `cbor:"6,keyasint" json:"admin_api"`
	QuotaBytes          int64    `cbor:"7,keyasint" json:"quota_bytes"`           // for each account without a quota of its own; 0: no quota
	AnonymousQuotaBytes int64    `cbor:"8,keyasint" json:"anonymous_quota_bytes"` // for all anonymous uploads together; 0: no quota
	Copies              int      `cbor:"9,keyasint" json:"copies"`                // number of copies of each blob, if there are enough nodes
	VoterTarget         int      `cbor:"10,keyasint" json:"voter_target"`         // number of nodes that vote in Raft; 0: chosen by the number of nodes

	// DeletionGraceSeconds is how long deleted content is kept before nodes may erase it. Time in
	// which the whole cluster is off does not count.
	DeletionGraceSeconds int64 `cbor:"45,keyasint" json:"deletion_grace_seconds"`

	// ClockProofSeconds keeps a wrong clock from destroying data. If a clock jump makes records expire,
	// they are removed only after the jump has lasted this many seconds of cluster uptime. 0 means
	// three days. The setting is stored only after the cluster is upgraded to feature level Level3.
	ClockProofSeconds int64 `cbor:"66,keyasint,omitempty" json:"clock_proof_seconds"`

	// ErasureCoding is the scheme for large content. It is stored only from feature level Level5 on.
	ErasureCoding CodingSetting `cbor:"67,keyasint,omitempty" json:"erasure_coding"`

	// EmailLogin says whether visitors can log in and sign up by a mailed link. It is stored only from Level7 on.
	EmailLogin EmailLogin `cbor:"75,keyasint,omitempty" json:"email_login"`

	// KeysMax limits the valid keys of an account in each API. 0 means 25. It is stored only from Level6 on.
	KeysMax int64 `cbor:"68,keyasint,omitempty" json:"keys_max"`

	// ExpiryDigest turns on the mail that warns of expiring uploads and keys. It is stored only from Level7 on.
	ExpiryDigest bool `cbor:"90,keyasint,omitempty" json:"expiry_digest"`

	// Undo keeps the records of deleted and overwritten items for DeletionGraceSeconds. UndoRecordsMax is the cap for
	// each account, and 0 means undoRecordsDefault. They are stored only from Level7 on.
	Undo           bool  `cbor:"91,keyasint,omitempty" json:"undo"`
	UndoRecordsMax int64 `cbor:"92,keyasint,omitempty" json:"undo_records_max"`

	// MediumBlobsOnDrives makes nodes with drives move blobs above 64 KiB there. It is stored only from Level7 on.
	MediumBlobsOnDrives bool `cbor:"93,keyasint,omitempty" json:"medium_blobs_on_drives"`

	// SingleNodeOK declares that a cluster of one member is intended. It is stored only from Level6 on.
	SingleNodeOK bool `cbor:"69,keyasint,omitempty" json:"single_node_ok"`

	Paste69 Paste69Settings `cbor:"46,keyasint" json:"paste69"`

	JSONBin JSONBinSettings `cbor:"47,keyasint" json:"jsonbin"`

	PasteWizard PasteWizardSettings `cbor:"48,keyasint" json:"pastewizard"`

	// ConcurrentKey and ConcurrentIP limit how many requests one client may have in progress on a
	// node. They are stored only after the cluster is upgraded to feature level Level2.
	ConcurrentKey int64 `cbor:"60,keyasint,omitempty" json:"concurrent_requests_key"` // requests with keys of one account; 0: no limit
	ConcurrentIP  int64 `cbor:"61,keyasint,omitempty" json:"concurrent_requests_ip"`  // requests without a key from one client address; 0: no limit

	// The following settings limit unpaid use of the cluster. They are stored only after the cluster
	// is upgraded to feature level Level2.

	// FreeQuotaBytes limits what each account stores without paying for it. It does
	// not apply to accounts with a quota of their own. 0: no quota.
	FreeQuotaBytes int64 `cbor:"55,keyasint,omitempty" json:"free_quota_bytes"`
	// AnonymousDailyBytes is how much one client address may upload to a node in a day
	// without a key. 0: no limit.
	AnonymousDailyBytes int64 `cbor:"56,keyasint,omitempty" json:"anonymous_daily_bytes"`
	// UnlimitedOK turns off the health report's warning that quotas or other limits are not configured.
	UnlimitedOK bool `cbor:"57,keyasint,omitempty" json:"unlimited_ok"`
	// HideAfterReports is how many people must report a paste, link or other content as abuse before it is
	// hidden. It then stays hidden from visitors until the operator reviews it. 0: reports never hide anything.
	HideAfterReports int64 `cbor:"62,keyasint,omitempty" json:"hide_after_reports"`
	// Contact is an e-mail address or URL at which people can reach the operator; it may be empty. It
	// is stored only after the cluster is upgraded to feature level Level2.
	Contact string `cbor:"65,keyasint,omitempty" json:"contact"`
	// PaymentURL and TermsURL are pages of the operator, and may be empty. They are stored only from Level7 on.
	PaymentURL string `cbor:"80,keyasint,omitempty" json:"payment_url"`
	TermsURL   string `cbor:"81,keyasint,omitempty" json:"terms_url"`

	// HashBin holds the settings of the HashBin API. They are stored only after the cluster is
	// upgraded to feature level Level2.
	HashBin HashBinSettings `cbor:"63,keyasint,omitzero" json:"hashbin"`

	// S3 holds the settings of the S3 API. They are stored only after the cluster is upgraded to
	// feature level Level2.
	S3 S3Settings `cbor:"64,keyasint,omitzero" json:"s3"`
}

// SettingsPatch changes the settings whose fields are not nil.
type SettingsPatch struct {
	MaxUploadBytes      *int64    `cbor:"1,keyasint,omitempty" json:"max_upload_bytes,omitempty"`
	PriceCentsPerGiB    *int64    `cbor:"2,keyasint,omitempty" json:"price_cents_per_gib_month,omitempty"`
	RateKeyPerMinute    *int64    `cbor:"3,keyasint,omitempty" json:"rate_limit_key_per_minute,omitempty"`
	RateIPPerMinute     *int64    `cbor:"4,keyasint,omitempty" json:"rate_limit_ip_per_minute,omitempty"`
	CORSOrigins         *[]string `cbor:"5,keyasint,omitempty" json:"cors_origins,omitempty"`
	AdminAPI            *bool     `cbor:"6,keyasint,omitempty" json:"admin_api,omitempty"`
	QuotaBytes          *int64    `cbor:"7,keyasint,omitempty" json:"quota_bytes,omitempty"`
	AnonymousQuotaBytes *int64    `cbor:"8,keyasint,omitempty" json:"anonymous_quota_bytes,omitempty"`
	Copies              *int      `cbor:"9,keyasint,omitempty" json:"copies,omitempty"`
	VoterTarget         *int      `cbor:"10,keyasint,omitempty" json:"voter_target,omitempty"`

	DeletionGraceSeconds *int64 `cbor:"45,keyasint,omitempty" json:"deletion_grace_seconds,omitempty"`
	ClockProofSeconds    *int64 `cbor:"66,keyasint,omitempty" json:"clock_proof_seconds,omitempty"`

	EmailLogin *EmailLogin `cbor:"75,keyasint,omitempty" json:"email_login,omitempty"`

	ErasureCoding *CodingSetting `cbor:"67,keyasint,omitempty" json:"erasure_coding,omitempty"`
	ExpiryDigest  *bool          `cbor:"90,keyasint,omitempty" json:"expiry_digest,omitempty"`
	KeysMax       *int64         `cbor:"68,keyasint,omitempty" json:"keys_max,omitempty"`
	SingleNodeOK  *bool          `cbor:"69,keyasint,omitempty" json:"single_node_ok,omitempty"`

	Undo           *bool  `cbor:"91,keyasint,omitempty" json:"undo,omitempty"`
	UndoRecordsMax *int64 `cbor:"92,keyasint,omitempty" json:"undo_records_max,omitempty"`

	MediumBlobsOnDrives *bool `cbor:"93,keyasint,omitempty" json:"medium_blobs_on_drives,omitempty"`

	Paste69 *Paste69Patch `cbor:"46,keyasint,omitempty" json:"paste69,omitempty"`

	JSONBin *JSONBinPatch `cbor:"47,keyasint,omitempty" json:"jsonbin,omitempty"`

	PasteWizard *PasteWizardPatch `cbor:"48,keyasint,omitempty" json:"pastewizard,omitempty"`

	ConcurrentKey       *int64  `cbor:"60,keyasint,omitempty" json:"concurrent_requests_key,omitempty"`
	ConcurrentIP        *int64  `cbor:"61,keyasint,omitempty" json:"concurrent_requests_ip,omitempty"`
	FreeQuotaBytes      *int64  `cbor:"55,keyasint,omitempty" json:"free_quota_bytes,omitempty"`
	AnonymousDailyBytes *int64  `cbor:"56,keyasint,omitempty" json:"anonymous_daily_bytes,omitempty"`
	UnlimitedOK         *bool   `cbor:"57,keyasint,omitempty" json:"unlimited_ok,omitempty"`
	HideAfterReports    *int64  `cbor:"62,keyasint,omitempty" json:"hide_after_reports,omitempty"`
	Contact             *string `cbor:"65,keyasint,omitempty" json:"contact,omitempty"`
	PaymentURL          *string `cbor:"80,keyasint,omitempty" json:"payment_url,omitempty"`
	TermsURL            *string `cbor:"81,keyasint,omitempty" json:"terms_url,omitempty"`

	HashBin *HashBinPatch `cbor:"63,keyasint,omitempty" json:"hashbin,omitempty"`

	S3 *S3Patch `cbor:"64,keyasint,omitempty" json:"s3,omitempty"`
}
