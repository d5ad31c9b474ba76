package backup

import (
	"fmt"
	"slices"
	"strings"

	"ringbin/cluster"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/secrets"
	"ringbin/storage/meta"
)

// SecretNumbers are the sorted numbers of cluster secrets, which precede the colon in a secret file.
type SecretNumbers []uint32

// String returns a phrase such as "cluster secret number 2".
func (n SecretNumbers) String() string {
	words := make([]string, len(n))
	for i, number := range n {
		words[i] = fmt.Sprint("number ", number)
	}
	return "cluster secret " + strings.Join(words, " and ")
}

// secretsOf returns the cluster secrets that have sealed these master keys.
func secretsOf(keys []meta.MasterKey) (numbers SecretNumbers) {
	for _, m := range keys {
		number, _ := secrets.SecretNumber(m.Sealed) // a key of an unknown format still needs some secret
		numbers = append(numbers, number)
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// checkMasterKeys returns the cluster secrets that a backup's master keys need and the options lack. That is an error
// unless the options allow it. Without master keys it does not read the secret file, which need not exist yet.
func (o RestoreOptions) checkMasterKeys(keys []meta.MasterKey) (SecretNumbers, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	if sealer, err := o.masterKeySealer(); err == nil {
		keys = slices.DeleteFunc(slices.Clone(keys), func(m meta.MasterKey) bool {
			_, _, err := encryption.OpenMasterKey(sealer, m)
			return err == nil
		})
	}
	if len(keys) == 0 || o.AllowLostSecret {
		return secretsOf(keys), nil
	}
	return nil, o.missingSecretError("encrypted objects", secretsOf(keys))
}

// versionsPerPage is how many object versions are read at a time.
const versionsPerPage = 1000

// checkMasterKeysOf is like checkMasterKeys, but accepts the loss of master keys if a bucket has no object that needs one.
func (o RestoreOptions) checkMasterKeysOf(fsm *meta.FSM, bucket string) error {
	_, refusal := o.checkMasterKeys(fsm.MasterKeys())
	if refusal == nil {
		return nil
	}
	list := meta.VersionList{Bucket: bucket, Limit: versionsPerPage}
	for {
		page, err := fsm.ObjectVersions(list)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(page.Versions, func(v meta.ListedVersion) bool { return v.Encryption.Mode == meta.WithClusterKey }) {
			return refusal
		}
		if !page.More {
			return nil
		}
		list.AfterKey, list.AfterVersion = page.LastKey, page.Last
	}
}

func (o RestoreOptions) masterKeySealer() (*secrets.Sealer, error) {
	trust, err := o.loadSecret()
	if err != nil {
		return nil, err
	}
	return secrets.Derive(trust, cluster.SealMasterKeys)
}
