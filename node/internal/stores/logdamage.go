package stores

import (
	"errors"
	"fmt"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/storage"
)

// ExplainLogDamage adds the remedy to an error that reports a damaged Raft log. It returns other errors unchanged.
func ExplainLogDamage(d *datadir.Dir, err error) error {
	damage, found := errors.AsType[*cluster.DamageError](err)
	if !found {
		return err
	}
	return &storage.Error{
		Op: "stores.ExplainLogDamage", Kind: storage.KindCorrupt,
		Text: fmt.Sprintf("the Raft log cannot be used, because %v. Check the disk, and %s", damage, d.LogRemedy()),
	}
}
