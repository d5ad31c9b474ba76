package s3

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// An empty count, as a template with an unset variable produces, must not expire all old versions.
func TestEmptyCountOfKeptVersions(t *testing.T) {
	t.Parallel()
	var old lifecycleOld
	const text = `<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays><NewerNoncurrentVersions/></NoncurrentVersionExpiration>`
	if err := decodeXML(t.Context(), []byte(text), &old); err != nil {
		t.Fatal(err)
	}
	if err := old.applyToRule(&meta.ExpiryRule{}); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("got %v, want an invalid argument", err)
	}
}
