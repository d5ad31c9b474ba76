package backup

import (
	"fmt"
	"slices"
	"strings"

	"ringbin/cluster"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/secrets"
	"ringbin/node/optionfile"
	"ringbin/storage"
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
	why := "and none was given"
	if len(o.Secret) > 0 || o.SecretFile != "" {
		if sealer, err := o.masterKeySealer(); err != nil {
			why = fmt.Sprintf("and the given secret is unusable (%s)", ErrorMessage(err))
		} else {
			why = "which is not among the given secrets"
			keys = slices.DeleteFunc(slices.Clone(keys), func(m meta.MasterKey) bool {
				_, _, err := encryption.OpenMasterKey(sealer, m)
				return err == nil
			})
		}
	}
	if len(keys) == 0 || o.AllowLostSecret {
		return secretsOf(keys), nil
	}
	return nil, &storage.Error{Op: "backup.checkMasterKeys", Kind: storage.KindUnauthenticated, Text: fmt.Sprintf(
		"the backup's encrypted objects need %v, %s: specify the secret file from the time of the backup with --cluster-secret-file. "+
			"If that secret is lost, --allow-lost-secret restores everything else", secretsOf(keys), why)}
}

func (o RestoreOptions) masterKeySealer() (*secrets.Sealer, error) {
	trust, err := optionfile.LoadClusterSecret(o.Secret, o.SecretFile)
	if err != nil {
		return nil, err
	}
	return secrets.Derive(trust, cluster.SealMasterKeys)
}
