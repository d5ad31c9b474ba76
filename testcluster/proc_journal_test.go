//go:build !quick

package testcluster_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/offline"
	"ringbin/storage"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestSingleNodeLosesItsJournal follows the advice of a killed node whose journal was deleted. Its metadata has applied
// most of the lost entries.
func TestSingleNodeLosesItsJournal(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	recoverAfterHarm(t, 0, os.Remove)
}

// TestSingleNodeKeepsTheWritesBehindDamage damages the journal's first record. The last uploads are only in later ones.
func TestSingleNodeKeepsTheWritesBehindDamage(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	recoverAfterHarm(t, 5, func(journal string) error {
		image, err := os.ReadFile(journal)
		if err != nil {
			return err
		}
		image[40] ^= 1
		return os.WriteFile(journal, image, 0o600)
	})
}

// waitForJournal returns the path of the first node's journal once it takes the entries. The file exists earlier, while
// they still go to the database. Only an append changes it without changing its size.
func waitForJournal(t *testing.T, p *processes.Cluster) (journal string) {
	t.Helper()
	journal = filepath.Join(p.Dir(0), datadir.Raft, "raft.journal")
	grace := 90_000
	p.WaitFor("an entry in the journal", func() bool {
		before, errBefore := os.ReadFile(journal)
		grace++
		setGrace(t, p, grace)
		after, errAfter := os.ReadFile(journal)
		return errors.Join(errBefore, errAfter) == nil && len(before) == len(after) && !bytes.Equal(before, after)
	})
	return journal
}

// fillMetadataBuffer pushes the earlier writes out of the metadata's buffer, so that they outlive a kill.
func fillMetadataBuffer(t *testing.T, p *processes.Cluster) {
	t.Helper()
	for grace := range 300 {
		setGrace(t, p, 100_000+grace)
	}
}

// recoverAfterHarm kills a node right after its last uploads, harms its journal, recovers it and reads all uploads.
func recoverAfterHarm(t *testing.T, lastUploads int, harm func(journal string) error) {
	t.Helper()
	p := processes.Start(t, processes.Build(t), 1, processes.Options{})
	journal := waitForJournal(t, p)

	key := p.Account(100_000)
	var cids []storage.CID
	upload := func(n int) {
		for range n {
			u, err := p.PutUntil(t.Context(), 0, key, content(uint64(len(cids)), 500), 30)
			if err != nil {
				t.Fatal(err)
			}
			cids = append(cids, u.CID)
		}
	}
	upload(20)
	fillMetadataBuffer(t, p)
	upload(lastUploads)
	p.Kill(0)
	if err := harm(journal); err != nil {
		t.Fatal(err)
	}

	p.Start(0)
	if exited, _ := p.EndedWithin(0, time.Minute); !exited || !strings.Contains(p.LogText(0), "ringbin cluster recover") {
		t.Fatalf("the node does not refuse to start: %s", tail(p.LogText(0)))
	}
	report, err := offline.Recover(t.Context(), offline.RecoverOptions{DataDir: p.Dir(0), Do: true})
	if err != nil || report.JournalDamage == "" {
		t.Fatalf("the recovery reports %+v, %v", report, err)
	}

	for range 2 { // the second start follows a crash soon after the first
		p.Start(0)
		p.WaitReady()
		for _, cid := range cids {
			if _, err := p.Client(0, "").Get(cid); err != nil {
				t.Error(err)
			}
		}
		p.Kill(0)
	}
	if checked, err := offline.Fsck(t.Context(), offline.FsckOptions{DataDir: p.Dir(0)}); err != nil || len(checked.Problems) > 0 {
		t.Errorf("fsck: %q, %v", checked.Problems, err)
	}
}
