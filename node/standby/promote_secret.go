package standby

import (
	"slices"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/storage"
	"ringbin/storage/meta"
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

	needed, err := secretNumbersInUse(p.current.fsm)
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

// secretNumbersInUse returns the numbers of the cluster secrets that encrypt a state's stored secrets.
func secretNumbersInUse(fsm *meta.FSM) (map[uint32]bool, error) {
	numbers := map[uint32]bool{}
	add := func(sealed []byte) {
		if len(sealed) > 0 {
			number, _ := secrets.SecretNumber(sealed) // an unknown format still needs some secret
			numbers[number] = true
		}
	}

	for _, m := range fsm.MasterKeys() {
		add(m.Sealed)
	}

	webhooks, err := fsm.Webhooks()
	if err != nil {
		return nil, err
	}
	for _, w := range webhooks {
		add(w.Sealed)
	}

	err = fsm.ForEachSealedKey(func(k meta.Key) bool {
		if k.Revoked == 0 {
			add(k.Sealed)
		}
		return true
	})
	if err != nil {
		return nil, err
	}

	err = fsm.ForEachSealedNote(func(n meta.Note) error {
		add(n.Sealed)
		return nil
	})
	return numbers, err
}
