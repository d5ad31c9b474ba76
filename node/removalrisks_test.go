package node

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/membermanager"
	"ringbin/node/internal/partstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
	"ringbin/testcluster/wait"
)

// No owner of a shard responds in this test.
func TestRemovalOfNeededShardsNeedsForce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		id                 storage.NodeID
		coded, force, want bool
	}{
		"nothing is coded":      {id: "a", want: true},
		"its shards are needed": {id: "a", coded: true},
		"forced":                {id: "a", coded: true, force: true, want: true},
		"it has no shards":      {id: "idle", coded: true, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := partstest.New(t)
			p.Elect(t)
			statetest.MustRun(t, p.State, meta.RaiseLevel{Level: meta.LevelNewest})
			statetest.MustRun(t, p.State, meta.PutNode{Node: p.Membership.OwnMemberRecord()})
			p.Reads.MarkTermStarted(p.Raft.Term())
			viewtest.PutMember(t, p.State, meta.Node{ID: "idle"})
			viewtest.AddShardOwners(t, p.State, c.coded)

			manager := membermanager.New(membermanager.Options{
				View: p.View, Peers: p.Addresses.Peers(), State: p.State, Proposer: p.Proposer, Reads: p.Reads,
				Reporter: p.Reporter, Monitor: p.Monitor,
			})
			s := &Service{n: &Node{view: p.View, reads: p.Reads, monitor: p.Monitor, manager: manager}, logger: p.View.Logger}
			remove := s.RemoveNode
			if c.force {
				remove = s.ForceRemoveNode
			}

			err := remove(t.Context(), accounts.Caller{Operator: true}, c.id)
			refused := storage.KindOf(err) == storage.KindConflict
			if p.View.WasRemoved(c.id) != c.want || refused == c.want {
				t.Errorf("removed: %t, %v", p.View.WasRemoved(c.id), err)
			}
		})
	}
}

func TestCloneRemovalRisk(t *testing.T) {
	t.Parallel()
	original, clone := t.TempDir(), t.TempDir()
	marker, err := drive.Add(vfs.Default, original, drive.AddOptions{MinFree: 1})
	viewtest.Must(t, err)
	n := openReady(t, original, clone)
	wait.For(t, partsTimeout, "the drive", func() bool {
		d, _ := DriveAt(n.Drives(), original)
		return d.State.InService()
	})
	data := driveBlob()
	_, err = n.store.Put(t.Context(), storage.SumCID(data), bytes.NewReader(data), freshMark(n))
	viewtest.Must(t, err)

	blobs := filepath.Join(original, marker.ID.String())
	viewtest.Must(t, os.CopyFS(filepath.Join(clone, marker.ID.String()), os.DirFS(blobs)))
	text, err := fs.ReadFile(os.DirFS(original), drive.MarkerFile)
	viewtest.Must(t, err)
	viewtest.Must(t, os.WriteFile(filepath.Join(clone, drive.MarkerFile), text, 0o600))
	wait.For(t, partsTimeout, "the clone", func() bool {
		n.ProbeDrives(t.Context())
		d, _ := DriveAt(n.Drives(), clone)
		return d.Conflict == storage.ConflictClone
	})

	if risk := n.cloneRemovalRisk(t.Context(), clone); risk != "" {
		t.Errorf("the original has all blobs: %q", risk)
	}
	if risk := n.cloneRemovalRisk(t.Context(), t.TempDir()); !strings.Contains(risk, "could not be checked") {
		t.Errorf("an unreadable clone: %q", risk)
	}

	files, err := filepath.Glob(filepath.Join(blobs, "??", "*"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	viewtest.Must(t, os.Remove(files[0]))
	_, err = n.service.RemoveDrive(t.Context(), accounts.Caller{Operator: true}, n.ID(), clone, false)
	if storage.KindOf(err) != storage.KindConflict || !strings.Contains(err.Error(), "other drives lack") {
		t.Errorf("the original lacks a blob: %v", err)
	}
}
