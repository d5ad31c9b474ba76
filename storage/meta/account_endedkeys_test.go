package meta

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

func numberedKey(n int) CreateKey {
	id := fmt.Sprint("key", n)
	return CreateKey{ID: id, Account: "ann", API: "hashbin", Name: "k", Hash: sha256.Sum256([]byte(id))}
}

// TestEndedKeysAreForgotten creates each key with the one before it, and revokes that one.
func TestEndedKeysAreForgotten(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const made = keyRecordsKept + keysPerCleanup + 10
	for level, want := range map[Level]int{Level3: made, Level4: made - keysPerCleanup} {
		w := newCluster(t)
		w.must(w.raise(level))
		w.must(numberedKey(0))
		for n := 1; n < made; n++ {
			w.now += 1000
			creator := numberedKey(n - 1).ID
			w.mustAs(Header{Actor: Actor{Account: "ann", Key: creator}}, numberedKey(n))
			if n > 1 {
				w.must(RevokeKey{Account: "ann", ID: creator})
			}
		}
		if got := w.rows(tableKeys); got != want {
			t.Errorf("level %d: %d keys, want %d", level, got, want)
		}
		last := numberedKey(0).ID
		for range want - 1 {
			created, err := w.f.KeysCreatedWith(last)
			if err != nil || len(created) != 1 {
				t.Fatalf("level %d: %s created %+v, %v", level, last, created, err)
			}
			last = created[0].ID
		}
		equal(t, "the end of the chain", last, numberedKey(made-1).ID)
		w.sound(t)
	}
}

func TestRevokedTokensAreForgotten(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newKeyStore(t)
	for n := range keyRecordsKept + keysPerCleanup {
		k := numberedKey(n)
		w.must(CreateToken{ID: k.ID, Account: "ann", Name: "k", Hash: k.Hash, Scopes: []string{TokenRead}})
		w.must(RevokeKey{Account: "ann", ID: k.ID})
	}
	equal(t, "tokens", w.rows(tableTokens), keyRecordsKept)
	w.sound(t)
}

// TestIdentitiesAreCapped connects and revokes identities. A revoked identity must stay revoked.
func TestIdentitiesAreCapped(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newKeyStore(t)
	w.must(numberedKey(0))
	h := Header{Actor: Actor{Account: "ann", Key: numberedKey(0).ID}}
	connect := func(subject, n int) AdmitIdentity {
		k := numberedKey(n)
		return AdmitIdentity{Issuer: "https://id.example", Subject: fmt.Sprint(subject), KeyID: k.ID, KeyName: "k", KeyHash: k.Hash}
	}
	for n := 1; n < keyRecordsKept+keysPerCleanup; n++ {
		w.now++
		c := connect(min(n, identitiesMax), n)
		w.mustAs(h, c)
		w.must(RevokeKey{Account: "ann", ID: c.KeyID})
	}
	equal(t, "keys", w.rows(tableKeys), keyRecordsKept)
	w.refused(Header{}, connect(1, -1), storage.KindForbidden, errcode.IdentityRevoked)
	if r := w.do(h, connect(identitiesMax+1, -1)); r.Err == nil {
		t.Error("an identity above the limit is connected")
	}
	w.sound(t)
}

// TestExpiredKeysAreForgotten has fewer than keptMax entries, so the logs of a release include a cleanup.
func TestExpiredKeysAreForgotten(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level4))
	w.must(numberedKey(0))
	token := numberedKey(1)
	w.must(CreateToken{ID: token.ID, Account: "ann", Name: "k", Hash: token.Hash, Scopes: []string{TokenRead}})
	w.must(RevokeKey{Account: "ann", ID: token.ID})
	creator := numberedKey(0).ID
	for n := 2; n < keyRecordsKept+keysPerCleanup; n++ {
		w.now += dayMillis / 4
		k := numberedKey(n)
		k.Days = 1
		w.mustAs(Header{Actor: Actor{Account: "ann", Key: creator}}, k)
		creator = k.ID
	}
	equal(t, "keys", w.rows(tableKeys), keyRecordsKept)
	equal(t, "tokens", w.rows(tableTokens), 0)
	if len(w.log) > keptMax {
		t.Errorf("the log has %d entries, so the fixtures of the next release would lack it", len(w.log))
	}
	w.sound(t)
}

// TestOnlyRevokedKeyIDsAreReassigned checks the other way in which the record of a key is removed.
func TestOnlyRevokedKeyIDsAreReassigned(t *testing.T) {
	t.Parallel()
	w := newKeyStore(t)
	w.s3Key("nas", []string{S3Get}, nil)
	again := CreateS3Key{ID: "nas", Account: "ann", Name: "again", Hash: [32]byte{1}, Sealed: []byte{1}, Scopes: []string{S3Get}, Chosen: true, Reassign: true}
	w.refused(Header{}, again, storage.KindConflict, "id_taken")
	w.must(RevokeKey{Account: "ann", ID: "nas"})
	w.must(again)
	equal(t, "keys", w.rows(tableKeys), 1)
	w.sound(t)
}
