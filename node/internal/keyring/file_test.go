package keyring

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/secrets"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage/meta"
)

func TestWhichSecretFilesAreLost(t *testing.T) {
	t.Parallel()
	one, two, other := cluster.NewSecret(), "2"+cluster.NewSecret()[1:], cluster.NewSecret()
	for name, c := range map[string]struct {
		running, file                  []string
		masterKey                      string // the secret that seals it
		resealed, unreadable, unproven bool
		lost                           string
	}{
		"appended":                     {running: []string{one}, file: []string{one, two}, masterKey: one},
		"reordered":                    {running: []string{one, two}, file: []string{two, one}, masterKey: one},
		"overwritten":                  {running: []string{one}, file: []string{two}, resealed: true, lost: "lacks secret number 1"},
		"replaced under its number":    {running: []string{one}, file: []string{other}, masterKey: one, lost: "no longer unlocks"},
		"retired":                      {running: []string{two, one}, file: []string{two}, masterKey: two, resealed: true},
		"removed too early":            {running: []string{two, one}, file: []string{two}, masterKey: two, lost: "lacks secret number 1"},
		"sealed by another leader":     {running: []string{two, one}, file: []string{two}, masterKey: one, resealed: true, lost: "no longer unlocks"},
		"the previous secret put back": {running: []string{other}, file: []string{one}, masterKey: one, unreadable: true},
		"which lacks a newer key":      {running: []string{other}, file: []string{one}, masterKey: other, unreadable: true, lost: "no longer unlocks"},
		"corrected before joining":     {running: []string{other}, file: []string{one}, unproven: true},
	} {
		st, log := statetest.New(t)
		dir, err := datadir.Open(vfs.NewMem(), "data")
		if err != nil {
			t.Fatal(err)
		}
		kr := New(&localview.View{FSM: log.FSM, Dir: dir}, Config{SecretGiven: true}, viewtest.Trust(t, c.running...), st)
		if c.masterKey != "" {
			sealer, err := secrets.Derive(viewtest.Trust(t, c.masterKey), cluster.SealMasterKeys)
			if err != nil {
				t.Fatal(err)
			}
			statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.LevelNewest})
			statetest.MustRun(t, st, meta.PutMasterKey{Key: encryption.NewMasterKey(sealer, 1)})
		}
		kr.resealed.Store(c.resealed)
		kr.secretProven.Store(!c.unproven)
		if c.unreadable {
			kr.unreadable.Store(&health.Reason{})
		}
		if got := kr.lostByRestart(viewtest.Trust(t, c.file...)); !strings.HasPrefix(got, c.lost) || (got == "") != (c.lost == "") {
			t.Errorf("%s: %q, want %q", name, got, c.lost)
		}
		if err := dir.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestHangingSecretFileBlocksNoHealthCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mounted, trust := make(chan struct{}), viewtest.Trust(t, cluster.NewSecret())
		var reads atomic.Int64
		file := secretFile{"secret", func() (*cluster.Trust, error) {
			reads.Add(1)
			<-mounted
			return trust, nil
		}}.withTimeLimit()
		kr := &Keyring{trust: trust, file: file}
		for range 3 {
			kr.CheckSecretFile()
		}
		if st := kr.SecretsStatus(); reads.Load() != 1 || st.Lost != "" || len(st.Running) != 1 || st.File != nil {
			t.Errorf("after %d reads that hang: %+v", reads.Load(), st)
		}
		close(mounted)
		synctest.Wait()
		if kr.CheckSecretFile(); len(kr.SecretsStatus().File) != 1 {
			t.Errorf("once the file responds: %+v", kr.SecretsStatus())
		}
	})
}

// TestServiceWatchesTheOriginalSecret checks that a node under systemd does not watch its private copy, which never changes.
func TestServiceWatchesTheOriginalSecret(t *testing.T) {
	t.Parallel()
	credentials, secret := t.TempDir(), cluster.NewSecret()
	cfg, original := Config{SecretFile: filepath.Join(credentials, "cluster.secret")}, filepath.Join(t.TempDir(), "cluster.secret")
	kr := New(&localview.View{Logger: slog.New(slog.DiscardHandler)}, Config{SecretGiven: true}, viewtest.Trust(t, secret), nil)
	for text, want := range map[string]string{secret: original, cluster.NewSecret(): ""} {
		if err := os.WriteFile(original, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := kr.findSecretFile(cfg, credentials, original).path; got != want {
			t.Errorf("it watches %q, want %q", got, want)
		}
	}
	if got := kr.findSecretFile(cfg, "", original).path; got != cfg.SecretFile {
		t.Errorf("without systemd, it watches %q", got)
	}
}
