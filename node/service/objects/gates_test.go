package objects

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// None of these callers may write the upload, so only its owner may learn that it exists.
func TestUploadIsHiddenFromAllButItsOwner(t *testing.T) {
	t.Parallel()
	s, _, owner := newService(t)
	u, _ := begun(t, s, owner, "one", "k")
	readOnly := withKey(t, s, "read")
	other := newAccount(t, s, "b")

	for name, row := range map[string]struct {
		c             accounts.Caller
		charged       string
		earlierBucket bool
		want          string
	}{
		"the owner":                     {readOnly, "a", false, ""},
		"another account":               {other, "a", false, "no_such_upload"},
		"the new owner in a transfer":   {readOnly, "b", false, ""},
		"the former owner":              {other, "b", false, "no_such_upload"},
		"the owner of a deleted bucket": {other, "b", true, ""},
		"the next owner of its name":    {readOnly, "b", true, "no_such_upload"},
	} {
		found := meta.UploadState{Upload: u, Found: true}
		found.Upload.Account = row.charged
		if row.earlierBucket {
			found.Upload.Number--
		}
		statetest.ExpectCode(t, name, s.checkUploadMatches("test", row.c, found, "one", "k", access.PutObject), row.want)
	}
}
