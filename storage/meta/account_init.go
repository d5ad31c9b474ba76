package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// InitCluster gives a new cluster its first account with keys and buckets, and changes its settings, all in one step.
// It is refused if the cluster has or ever had an account, unless it repeats the command that created the first one.
// Applying it returns an [InitResult].
type InitCluster struct {
	// Fingerprint is a hash of what the operator asked for. Commands with the same fingerprint are repetitions,
	// although each proposer draws its own ids.
	Fingerprint [32]byte      `cbor:"1,keyasint"`
	Account     CreateAccount `cbor:"2,keyasint"`
	Key         *CreateKey    `cbor:"3,keyasint,omitempty"`
	S3Key       CreateS3Key   `cbor:"4,keyasint"`
	Buckets     []string      `cbor:"5,keyasint,omitempty"`
	Settings    SettingsPatch `cbor:"6,keyasint"`
}

// InitResult is the result of InitCluster.
type InitResult struct {
	Account  string `cbor:"1,keyasint"`
	Repeated bool   `cbor:"2,keyasint,omitempty"` // an earlier command with the same fingerprint created the account
}

// InitBucketsMax is the largest number of buckets in an InitCluster command.
const InitBucketsMax = 100

// CodeAlreadyInitialized is the error code for an InitCluster command in a cluster that has or had accounts.
const CodeAlreadyInitialized = "already_initialized"

// singleInit is the key of the initRecord in tableSingles.
const singleInit = "init"

// initRecord shows that a cluster is not new, even after all its accounts were deleted. It is stored from Level5 on.
// Its fields are zero if InitCluster did not create the first account.
type initRecord struct {
	Account     string   `cbor:"1,keyasint"`
	Fingerprint [32]byte `cbor:"2,keyasint"`
}

func (c InitCluster) requiredLevel() Level {
	return max(c.S3Key.requiredLevel(), c.Settings.requiredLevel())
}

func (t *tx) initCluster(h Header, c InitCluster) InitResult {
	first, recorded := table.Get[initRecord](t, singletonKey(singleInit))
	if first.Account != "" && first.Fingerprint == c.Fingerprint {
		return InitResult{Account: first.Account, Repeated: true}
	}
	// t.stored still counts an account that an earlier command of this log entry has deleted.
	refuseIf(recorded || t.counts.Accounts > 0 || t.stored.Accounts > 0, storage.KindConflict, CodeAlreadyInitialized)
	refuseInvalidIf(len(c.Buckets) > InitBucketsMax, "buckets", "at most 100")
	t.setSettings(h, SetSettings{Patch: c.Settings})
	a := t.createAccount(h, c.Account)
	if c.Key != nil {
		t.createKey(h, *c.Key)
	}
	t.createS3Key(h, c.S3Key)
	for _, name := range c.Buckets {
		t.createBucket(h, CreateBucket{Name: name, Account: a.ID})
	}
	table.Put(t, singletonKey(singleInit), initRecord{Account: a.ID, Fingerprint: c.Fingerprint})
	return InitResult{Account: a.ID}
}

// recordFormerAccounts keeps a cluster from looking new when the current log entry has deleted its last account.
// No account is deleted below Level5.
func (t *tx) recordFormerAccounts() {
	if t.counts.Accounts > 0 || t.stored.Accounts == 0 {
		return
	}
	if _, recorded := table.Value(t, singletonKey(singleInit)); !recorded {
		table.Put(t, singletonKey(singleInit), initRecord{})
	}
}

// InitState describes whether a cluster is new.
type InitState struct {
	New bool // it has never had an account

	// Account and Fingerprint are those of the InitCluster command that took effect, or zero.
	Account     string
	Fingerprint [32]byte
}

// InitState reports whether the cluster is new, and how it got its first account.
func (f *FSM) InitState() (s InitState, err error) {
	err = f.viewSnapshot("InitState", func(r table.Reader) {
		first, recorded := table.Get[initRecord](r, singletonKey(singleInit))
		counts, _ := table.Get[Counts](r, singletonKey(singleCounts))
		s = InitState{New: !recorded && counts.Accounts == 0, Account: first.Account, Fingerprint: first.Fingerprint}
	})
	return s, err
}
