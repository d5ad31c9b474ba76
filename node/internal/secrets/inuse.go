package secrets

import "ringbin/storage/meta"

// NumbersInUse returns the numbers of the cluster secrets that encrypt a state's stored secrets.
func NumbersInUse(fsm *meta.FSM) (map[uint32]bool, error) {
	numbers := map[uint32]bool{}
	add := func(sealed []byte) {
		if len(sealed) > 0 {
			number, _ := SecretNumber(sealed) // an unknown format still needs some secret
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
