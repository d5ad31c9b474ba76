package standby

import (
	"slices"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/storage"
)

// checkSecret requires the secrets that the state needs. The argument has the fingerprints of the primary's file.
func (p *promotion) checkSecret(marks []string) error {
	sufficient, err := p.hasNeededSecrets(marks)
	if err != nil {
		return err
	}
	p.report.LostSecret = !sufficient
	if sufficient || p.o.AllowLostSecret {
		return nil
	}

	fault := "this secret is another cluster's, or outdated, or the file lacks one that is still in use"
	if p.o.Trust == nil {
		fault = "required"
	}
	text := "cluster-secret-file: " + fault + ". S3 keys and encrypted objects need the primary's cluster secret, " +
		"and during a rotation all of them: give a copy of its file. " +
		"If that is lost, --allow-lost-secret promotes without them"
	return &storage.Error{Op: "standby.Promote", Kind: storage.KindUnauthenticated, Text: text}
}

// hasNeededSecrets reports whether the promotion has the primary's first secret, and each other one that still
// encrypts something.
func (p *promotion) hasNeededSecrets(marks []string) (bool, error) {
	if p.o.Trust == nil {
		return false, nil
	}

	given := p.o.Trust.Fingerprints()
	isMissing := func(mark string) bool { return !slices.Contains(given, mark) }
	switch {
	case !slices.ContainsFunc(marks, isMissing):
		return true, nil
	case isMissing(marks[0]):
		return false, nil
	case p.site == nil: // a running standby has locked the state
		p.warn("the primary had a further secret, which this file lacks: " +
			"to check that it is retired, stop the standby and repeat the dry run")
		return true, nil
	}

	needed, err := secrets.NumbersInUse(p.current.fsm)
	if err != nil {
		return false, err
	}
	keys, err := p.o.Trust.SealKeys(p.report.From, cluster.SealMasterKeys) // for their numbers
	if err != nil {
		return false, err
	}

	for i, key := range keys {
		if slices.Contains(marks, given[i]) {
			delete(needed, key.Epoch)
		}
	}
	return len(needed) == 0, nil
}
