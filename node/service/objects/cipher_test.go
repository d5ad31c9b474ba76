package objects

import (
	"context"
	"strings"
	"testing"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestChooseMode(t *testing.T) {
	t.Parallel()
	s, _ := newEncryptingService(t)
	const off, requested, always = meta.EncryptionOff, meta.EncryptionRequested, meta.EncryptionAlways
	type bucket = meta.BucketEncryption
	sseC := Protection{ClientKey: &ClientKey{}}
	sseS3 := Protection{Cluster: true}

	for name, row := range map[string]struct {
		setting meta.EncryptionSetting
		volumes bool
		bucket  bucket
		asked   Protection
		want    meta.EncryptionMode
		code    string
	}{
		"plain":               {setting: requested},
		"always":              {setting: always, want: meta.WithClusterKey},
		"asked":               {setting: requested, asked: sseS3, want: meta.WithClusterKey},
		"asked, volumes":      {setting: requested, volumes: true, asked: sseS3, want: meta.WithClusterKey},
		"asked, off":          {setting: off, asked: sseS3, code: errcode.EncryptionOff},
		"asked, only volumes": {setting: off, volumes: true, asked: sseS3},
		"by default":          {setting: requested, bucket: bucket{ByDefault: true}, want: meta.WithClusterKey},
		"by default, off":     {setting: off, bucket: bucket{ByDefault: true}, code: errcode.EncryptionOff},
		"SSE-C":               {setting: always, asked: sseC, want: meta.WithClientKey},
		"SSE-C, blocked":      {setting: always, bucket: bucket{BlocksClientKeys: true}, asked: sseC, code: errcode.ClientKeysBlocked},
	} {
		patch := meta.S3Patch{Encryption: &row.setting, EncryptedVolumes: &row.volumes}
		statetest.MustRun(t, s.state, meta.SetSettings{Patch: meta.SettingsPatch{S3: &patch}})

		got, err := s.cipher.chooseMode(meta.Bucket{Encryption: row.bucket}, row.asked)
		statetest.ExpectCode(t, name, err, row.code)
		if got != row.want {
			t.Errorf("%s: mode %v, want %v", name, got, row.want)
		}
	}
}

func TestOnlyTheRightKeyOpensAnObject(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	right := NewClientKey([ClientKeyBytes]byte{1})
	wrong := NewClientKey([ClientKeyBytes]byte{2})

	for name, row := range map[string]struct {
		stored Protection
		sent   *ClientKey
		want   string
	}{
		"SSE-C":             {Protection{ClientKey: right}, right, ""},
		"SSE-C, wrong key":  {Protection{ClientKey: right}, wrong, errcode.ClientKeyWrong},
		"SSE-C, no key":     {Protection{ClientKey: right}, nil, errcode.ClientKeyMissing},
		"SSE-S3":            {Protection{Cluster: true}, nil, ""},
		"SSE-S3 with a key": {Protection{Cluster: true}, right, errcode.ClientKeyUnexpected},
		"plain":             {Protection{}, nil, ""},
		"plain with a key":  {Protection{}, right, errcode.ClientKeyUnexpected},
	} {
		statetest.ExpectCode(t, name, statetest.ErrorOf(putText(t.Context(), s, c, row.stored, "x", nil)), "")
		_, err := s.findReadableBytes(t.Context(), "test", c, Name{Bucket: "one", Key: "k", ClientKey: row.sent})
		statetest.ExpectCode(t, name, err, row.want)
	}
}

func TestFirstMasterKeyEndsTheLease(t *testing.T) {
	t.Parallel()
	s, st, _ := newService(t)
	st.Within = func(context.Context, time.Duration) error {
		enableEncryption(t, s)
		return nil
	}
	st.CatchUp = func(context.Context) error {
		setEncryption(t, s, meta.EncryptionAlways)
		return nil
	}

	if key, err := s.cipher.newObjectKey(t.Context(), Write{Bucket: "one"}); err != nil || key.mode() != meta.WithClusterKey {
		t.Errorf("mode %v, %v", key.mode(), err)
	}
}

func TestMaySend(t *testing.T) {
	t.Parallel()
	s, _ := newEncryptingService(t)
	for name, row := range map[string]struct {
		setting meta.EncryptionSetting
		in      incoming
		want    string
	}{
		"plain":     {meta.EncryptionRequested, incoming{plainFor: "one"}, ""},
		"cut short": {meta.EncryptionRequested, incoming{plainFor: "one", rest: strings.NewReader("x")}, errcode.EncryptionRequired},
		"required":  {meta.EncryptionAlways, incoming{plainFor: "one"}, errcode.EncryptionRequired},
		"encrypted": {meta.EncryptionAlways, incoming{}, ""},
	} {
		setEncryption(t, s, row.setting)
		statetest.ExpectCode(t, name, s.cipher.checkMaySend(t.Context(), row.in), row.want)
	}
}

func TestPartAgreesWithItsUpload(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	for encrypted, want := range map[bool]string{true: "", false: errcode.ClientKeyUnexpected} {
		u, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "k", Protection: Protection{Cluster: encrypted}})
		if err != nil {
			t.Fatal(err)
		}
		to := UploadName{Bucket: "one", Key: "k", ID: u.ID, Protection: Protection{Cluster: true}}
		statetest.ExpectCode(t, "a part with SSE-S3", statetest.ErrorOf(s.checkPart(t.Context(), "test", c, to, 1, 1)), want)
	}
}
