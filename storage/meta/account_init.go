package meta

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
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

// singleInit is the key of the initRecord in tableSingles.
const singleInit = "init"

// initRecord identifies the InitCluster command that took effect.
type initRecord struct {
	Account     string   `cbor:"1,keyasint"`
	Fingerprint [32]byte `cbor:"2,keyasint"`
}

func (c InitCluster) requiredLevel() Level {
	return max(c.S3Key.requiredLevel(), c.Settings.requiredLevel())
}

func (t *tx) initCluster(h Header, c InitCluster) InitResult {
	first, recorded := table.Get[initRecord](t, singletonKey(singleInit))
	if recorded && first.Fingerprint == c.Fingerprint {
		return InitResult{Account: first.Account, Repeated: true}
	}
	refuseIf(hadAccounts(t), storage.KindConflict, errcode.AlreadyInitialized)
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

// hadAccounts reports whether the cluster has or ever had an account. A deleted account keeps its row for the ledger.
func hadAccounts(r table.Reader) bool {
	all := key(tableAccounts)
	return len(table.Keys(r, all, table.PrefixEnd(all), 1)) > 0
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
		first, _ := table.Get[initRecord](r, singletonKey(singleInit))
		s = InitState{New: !hadAccounts(r), Account: first.Account, Fingerprint: first.Fingerprint}
	})
	return s, err
}
