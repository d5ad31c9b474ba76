package meta

import "testing"

func TestPastKeepsLaterEncryption(t *testing.T) {
	t.Parallel()
	set := func(to EncryptionSetting) Command {
		return SetSettings{Patch: SettingsPatch{S3: &S3Patch{Encryption: &to}}}
	}
	w := newUndoWorld(t)

	past, listed := w.rewindAfter(t, func() {
		w.must(PutMasterKey{Key: MasterKey{Number: 1, Sealed: []byte("sealed")}})
		w.must(set(EncryptionRequested))
		w.must(UpdateBucket{Name: "one", Encryption: &BucketEncryption{ByDefault: true}})
	})
	equal(t, "listed", listed, "setting: requested instead of off\nbucket: encrypts new objects by default")
	equal(t, "master keys", past.f.MasterKeys(), w.f.MasterKeys())
	b, _, err := past.f.Bucket("one")
	equal(t, "error", err, nil)
	equal(t, "default", b.Encryption.ByDefault, true)

	past, _ = w.rewindAfter(t, func() { w.must(set(EncryptionAlways)) })
	equal(t, "stricter", past.f.Settings().S3.Encryption, EncryptionAlways)

	past, listed = w.rewindAfter(t, func() { w.must(set(EncryptionRequested)) })
	equal(t, "looser", past.f.Settings().S3.Encryption, EncryptionAlways)
	equal(t, "listed", listed, "")
}
