package main

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/node/backup"
	"ringbin/node/optionfile"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// The ids of an [oldState].
const (
	oldCluster = "old-cluster"
	oldAccount = "user_old"
)

// oldState is metadata with records of a level below the floor, at which no node writes any. It has one account, and
// only content that is small enough for its CID.
type oldState struct {
	t      *testing.T
	fsm    *meta.FSM
	secret []byte
}

func newOldState(t *testing.T, level meta.Level, secret []byte) *oldState {
	t.Helper()
	s := &oldState{t: t, secret: secret}
	var err error
	s.fsm, err = meta.Open("meta", meta.Options{FS: vfs.NewMem()})
	s.must(err)
	ring, err := layout.ComputeRing(nil, []storage.RingNode{{ID: "old", Incarnation: 1, Capacity: 1}}, 1)
	s.must(err)

	s.apply(meta.PutNode{Node: meta.Node{ID: "old", Name: "old", Incarnation: 1, Capacity: 1}})
	s.raiseTo(level)
	s.apply(meta.SetRing{Ring: ring}, meta.CreateAccount{ID: oldAccount, Email: "old@example.com", Name: "Old", Numbered: true})
	return s
}

func (s *oldState) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *oldState) apply(commands ...meta.Command) {
	s.t.Helper()
	for _, c := range commands {
		var h meta.Header
		_, _ = rand.Read(h.ID[:]) // never fails
		encoded, err := meta.EncodeCommand(h, c)
		s.must(err)

		now := time.Now().UnixMilli()
		result := s.fsm.ExpectResult(h.ID)
		s.must(cluster.ApplyOffline(s.fsm, s.fsm.AppliedIndex()+1, 1, table.EncodeEntry(clock.Stamp{Running: now, Date: now}, [][]byte{encoded})))
		if refusal := (<-result.Done()).Err; refusal != nil {
			s.t.Fatalf("%T: %v", c, refusal)
		}
	}
}

func (s *oldState) raiseTo(level meta.Level) {
	s.t.Helper()
	s.apply(meta.RaiseLevel{Level: level, Members: []storage.NodeID{"old"}})
}

func (s *oldState) putObject(bucket, key string, p meta.ObjectProperties) {
	s.t.Helper()
	s.apply(meta.PutObject{Bucket: bucket, Key: key, CID: storage.SumCID([]byte("a")), ETag: "0cc175b9c0f1b6a831c399e269772661", Properties: p})
}

func (s *oldState) createS3Key(id, secret string, scopes ...string) {
	s.t.Helper()
	trust, err := optionfile.LoadClusterSecret(s.secret, "")
	s.must(err)
	keys, err := trust.SealKeys(oldCluster, cluster.SealS3Keys)
	s.must(err)
	block, err := aes.NewCipher(keys[0].Key)
	s.must(err)
	aead, err := cipher.NewGCMWithRandomNonce(block)
	s.must(err)

	// The stored form of a secret: a version, the number of the cluster secret, the nonce and the ciphertext.
	hash := sha256.Sum256([]byte(secret))
	sealed := binary.BigEndian.AppendUint32([]byte{1}, keys[0].Epoch)
	sealed = aead.Seal(sealed, nil, []byte(secret), append([]byte(oldAccount), hash[:]...))
	s.apply(meta.CreateS3Key{ID: id, Account: oldAccount, Name: "app", Hash: hash, Sealed: sealed, Scopes: scopes})
}

// toDataDir raises the state to the floor, as an upgrade does, and returns a data directory that has it.
func (s *oldState) toDataDir() string {
	s.t.Helper()
	s.raiseTo(meta.LevelFloor)
	s.apply(meta.SetSettings{Patch: meta.NewClusterSettings(0).Patch()})

	saved, dataDir := s.t.TempDir(), filepath.Join(s.t.TempDir(), "data")
	_, err := backup.Create(s.t.Context(), backup.CreateOptions{Dir: saved, Source: s})
	s.must(err)
	s.must(s.fsm.Close())
	_, err = backup.Restore(s.t.Context(), backup.RestoreOptions{Dir: saved, DataDir: dataDir, Secret: s.secret})
	s.must(err)
	return dataDir
}

// Snapshot implements backup.Source.
func (s *oldState) Snapshot(context.Context) (io.ReadCloser, string, error) {
	state, err := s.fsm.OpenSnapshotStream()
	if err != nil {
		return nil, "", err
	}
	defer state.Close()
	var b bytes.Buffer
	err = state.Write(&b)
	return io.NopCloser(&b), oldCluster, err
}

// Blob implements backup.Source.
func (*oldState) Blob(context.Context, storage.CID) (io.ReadCloser, error) {
	return nil, storage.E("test", storage.KindNotFound, os.ErrNotExist)
}
