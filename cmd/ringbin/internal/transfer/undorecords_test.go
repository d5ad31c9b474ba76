package transfer

import (
	"testing"

	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

func TestDeletedNameIsPublicOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	listed := []undo.Change{{Deleted: 1}}
	for name, c := range map[string]struct {
		records                 undo.Changes
		backupHasDeletion, want bool
	}{
		"no evidence":                 {undo.Changes{}, false, false},
		"only the backup":             {undo.Changes{}, true, true},
		"a public record":             {undo.Changes{Changes: listed, Privacy: meta.DeletedNotPrivate}, false, true},
		"a private record":            {undo.Changes{Changes: listed, Privacy: meta.WasPrivate}, true, false},
		"an unlisted private record":  {undo.Changes{Privacy: meta.WasPrivate}, true, false},
		"the record of an older node": {undo.Changes{Changes: listed}, true, false},
	} {
		if got := wasDeletedWhilePublic(c.records, c.backupHasDeletion); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
