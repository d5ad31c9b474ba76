package accounts

import (
	"bytes"
	"crypto/sha256"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/storage"
)

func sealerOf(t *testing.T, epochs ...uint32) *secrets.Sealer {
	t.Helper()
	keys := make([]cluster.SealKey, len(epochs))
	for i, e := range epochs {
		key := sha256.Sum256([]byte{byte(e)})
		keys[i] = cluster.SealKey{Epoch: e, Key: key[:]}
	}
	s, err := secrets.New(keys)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestSealedAcrossEpochs checks that a key can be decrypted as long as the node has
// the secret of the epoch that encrypted it, and no longer.
func TestSealedAcrossEpochs(t *testing.T) {
	t.Parallel()
	const account, secret = "acct_1", "$2b$10$secret"
	hash := sha256.Sum256([]byte(secret))
	was, both, turned, is := sealerOf(t, 1), sealerOf(t, 1, 2), sealerOf(t, 2, 1), sealerOf(t, 2)
	old, anew := EncryptKey(was, account, hash, secret), EncryptKey(turned, account, hash, secret)
	for _, c := range []struct {
		name   string
		sealer *secrets.Sealer
		sealed []byte
		opens  bool
		stale  bool
	}{
		{"old under old", was, old, true, false},
		{"old under both", both, old, true, false},
		{"new under both", both, anew, true, true},
		{"old under both, turned", turned, old, true, true},
		{"new under both, turned", turned, anew, true, false},
		{"old after all", is, old, false, true},
		{"new after all", is, anew, true, false},
	} {
		got, current, err := DecryptKey(c.sealer, account, hash, c.sealed)
		if c.opens != (err == nil) || c.opens && got != secret {
			t.Errorf("%s: opens %t (%v)", c.name, err == nil, err)
		}
		if err != nil && (storage.KindOf(err) != storage.KindInternal || strings.Contains(err.Error(), secret)) {
			t.Errorf("%s: %v", c.name, err)
		}
		if current == c.stale {
			t.Errorf("%s: current is %t", c.name, current)
		}
	}
	if bytes.Equal(old, EncryptKey(was, account, hash, secret)) {
		t.Error("sealed twice under one nonce")
	}
	if bytes.Contains(old, []byte(secret)) {
		t.Error("sealed in clear")
	}
}

// TestSealedIsBound checks that an encrypted key does not open if a bit was changed
// or if it was copied into another record. Only the number of the cluster secret may differ, and it is then sealed again.
func TestSealedIsBound(t *testing.T) {
	t.Parallel()
	s := sealerOf(t, 3)
	rapid.Check(t, func(rt *rapid.T) {
		account, secret := rapid.String().Draw(rt, "account"), rapid.String().Draw(rt, "secret")
		hash := sha256.Sum256([]byte(secret))
		sealed := EncryptKey(s, account, hash, secret)
		if got, current, err := DecryptKey(s, account, hash, sealed); err != nil || got != secret || !current {
			rt.Fatalf("not opened: %v", err)
		}
		at := rapid.IntRange(0, len(sealed)-1).Draw(rt, "at")
		flipped := bytes.Clone(sealed)
		flipped[at] ^= 1 << rapid.IntRange(0, 7).Draw(rt, "bit")
		for name, broken := range map[string]func() (string, bool, error){
			"flipped":         func() (string, bool, error) { return DecryptKey(s, account, hash, flipped) },
			"cut":             func() (string, bool, error) { return DecryptKey(s, account, hash, sealed[:at]) },
			"another account": func() (string, bool, error) { return DecryptKey(s, account+"x", hash, sealed) },
			"another secret":  func() (string, bool, error) { return DecryptKey(s, account, sha256.Sum256([]byte(secret+"x")), sealed) },
		} {
			got, current, err := broken()
			if renumbered := name == "flipped" && at >= 1 && at <= 4; renumbered {
				if err != nil || got != secret || current {
					rt.Fatalf("with another number of the cluster secret: %q, current %t, %v", got, current, err)
				}
			} else if err == nil {
				rt.Fatalf("%s: opened as %q", name, got)
			}
		}
	})
}
