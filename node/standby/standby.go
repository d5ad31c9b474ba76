// Package standby keeps a copy of a cluster at another site, and promotes it to a cluster of its own.
//
// A standby reads the feed of committed entries, and is no member. It has two invariants:
//
//   - The state that node.json names is one that the primary had, and its content is stored. Whatever cannot be applied to
//     that state directly is prepared beside it, and replaces it with one write of node.json.
//   - A blob is erased only by [storage.Standing.Fate], on the durable part of that state, and while no other
//     state needs it.
package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/errcode"
	"ringbin/storage/pebbledb"
)

// Source is the primary's API. Its methods are called from several goroutines.
type Source interface {
	feed.Source
	Snapshot(ctx context.Context) (body io.ReadCloser, clusterID string, err error)
	// Blob returns KindGone if the primary has erased the content, and KindNotFound if it cannot read it.
	Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error)
	Bundle(ctx context.Context, cids []storage.CID) (feed.Bundle, error)
	// TakeOver returns KindConflict unless the primary is handed over to this standby.
	TakeOver(ctx context.Context, t feed.Takeover) error
}

// Options locate a standby.
type Options struct {
	DataDir string
	Logger  *slog.Logger
	FS      vfs.FS          // default: the operating system's
	RaftLog cluster.LogKind // of the promoted node; "": bolt
}

// site is a standby's open data directory.
type site struct {
	Options

	dir        *datadir.Dir
	store      *blob.Store
	current    *state        // nil before the first copy is complete, and after damage
	damage     error         // why the current state is not open
	oneCommand bool          // it is open for one command, and does not follow
	phase      *phaseMachine // nil without a follower
	wanted     *wanted
	condemned  func([]storage.CID) // gets the blobs that a state has made erasable
	sawCorrupt atomic.Bool         // since the last change of the current state
	partials   partials
	// downloaded is a closed snapshot of the primary that the follower has not taken yet.
	downloaded datadir.StandbyState
	// fail ends the context of all work after a fault of a database.
	fail context.CancelCauseFunc
}

func refusal(format string, args ...any) error {
	return &storage.Error{Op: "standby.refusal", Kind: storage.KindConflict, Text: fmt.Sprintf(format, args...)}
}

func (o Options) withDefaults() Options {
	o.FS = cmp.Or(o.FS, vfs.Default)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// withSite locks a data directory, calls work, and closes whatever that has opened.
func withSite(ctx context.Context, o Options, work func(context.Context, *site) error) (err error) {
	s := &site{Options: o.withDefaults(), wanted: newWanted(), condemned: func([]storage.CID) {}}
	s.FS = datadir.InheritingFS(s.FS)
	s.dir, err = datadir.OpenForStandby(s.FS, s.DataDir)
	if err != nil {
		return err
	}

	ctx, s.fail = context.WithCancelCause(ctx)
	defer s.fail(nil)
	err = s.checkAndRun(ctx, work)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}

	err = errors.Join(err, s.current.close())
	if s.store != nil {
		s.store.CloseDrives()
		err = errors.Join(err, s.store.Close())
	}
	err = errors.Join(err, s.dir.Close())
	return datadir.ExplainAccessError(s.DataDir, s.explainFullDisk(err))
}

func (s *site) checkAndRun(ctx context.Context, work func(context.Context, *site) error) error {
	if err := s.checkIdentityIsCurrent(); err != nil {
		return err
	}
	if err := s.probeSpace(); err != nil {
		return err
	}
	return work(ctx, s)
}

// withStopped is withSite for an existing standby that is not following. It also opens the store and the state.
func withStopped(ctx context.Context, o Options, work func(context.Context, *site) error) error {
	o = o.withDefaults()
	_, err := o.FS.Stat(o.FS.PathJoin(o.DataDir, datadir.IdentityFile))
	if errors.Is(err, os.ErrNotExist) && o.DataDir != "" {
		return refusal("%s is not a standby's data directory: check --data-dir, and that its disk is mounted", o.DataDir)
	}

	err = withSite(ctx, o, func(ctx context.Context, s *site) error {
		if id := s.dir.Identity(); id.Format != datadir.FormatStandby {
			return refusal(`%s is not a standby, but a node of cluster %s: start it with "ringbin serve"`,
				o.DataDir, id.Cluster)
		}

		s.oneCommand = true
		if err := s.open(ctx, -1); err != nil { // the space that a standby keeps free is meant for its promotion
			return err
		}
		return work(ctx, s)
	})

	if storage.CodeOf(err) == errcode.DataDirInUse {
		text := o.DataDir + ` is in use: first stop the standby ("ringbin serve" or "ringbin standby follow")`
		return &storage.Error{Op: "standby.withStopped", Kind: storage.KindConflict, Code: errcode.DataDirInUse, Text: text}
	}
	return err
}

func (s *site) record() datadir.Standby { return s.dir.Identity().Standby }

func (s *site) save(change func(*datadir.Standby)) error {
	return s.dir.UpdateIdentity(func(id *datadir.Identity) { change(&id.Standby) })
}

func (s *site) markIncomplete(incomplete bool) error {
	if st := s.record().State; st.Incomplete == incomplete || !st.Exists() {
		return nil
	}
	return s.save(func(r *datadir.Standby) { r.State.Incomplete = incomplete })
}

// openCurrent opens the state that node.json names, or records why that is impossible.
func (s *site) openCurrent() (err error) {
	known := s.record().State
	if !known.Exists() {
		return nil
	}

	s.current, err = s.openState(known)
	if err != nil {
		s.damage = unreadableStateError(err)
		return nil
	}

	if s.current.Successor == known.Successor {
		return nil
	}
	// The record lacks the handover after a crash, or if version 1.3.0 has written it.
	return s.save(func(r *datadir.Standby) { r.State = s.current.StandbyState })
}

func unreadableStateError(cause error) error {
	return refusal(`the standby's metadata cannot be opened (%s): `+
		`if it is damaged, run "ringbin standby follow --resync". `+
		`If the primary is lost too, keep this directory, whose content "ringbin backup refill" can still read`,
		describe(cause))
}

// halt ends all work after a fault of the metadata at a path, unless that is damaged and about to be replaced.
func (s *site) halt(path string, cause error) {
	r := s.record()
	switch {
	case !pebbledb.IsCorrupt(cause):
		s.fail(cause)
	case !r.Resync || path != s.statePath(r.State.Folder):
		s.fail(unreadableStateError(cause))
	}
}

// open opens the state and the store.
func (s *site) open(ctx context.Context, freeFloor int64) error {
	if err := s.openCurrent(); err != nil {
		return err
	}

	exists, err := blob.HasStore(s.FS, s.dir.Path(datadir.Blobs))
	if err != nil {
		return err
	}
	if !exists {
		if err := s.markIncomplete(true); err != nil {
			return err
		}
	}

	s.store, err = blob.Open(s.dir.Path(datadir.Blobs), s.storeOptions(freeFloor))
	if corrupt, ok := errors.AsType[*pebbledb.CorruptError](err); ok {
		return refusal("the blob store is damaged: move %s away, and start the standby again to fetch its content. "+
			"Keep the moved files until it lacks nothing, because they may have the only copy", corrupt.Path)
	}
	if err != nil {
		return err
	}

	if err := s.store.EnableIndex(); err != nil {
		return err
	}
	s.attachDrives(ctx)
	return nil
}

func (s *site) storeOptions(freeFloor int64) blob.Options {
	return blob.Options{
		FS:             s.FS,
		Logger:         s.Logger,
		FreeFloorBytes: freeFloor,
		KeepPartial:    true,
		Drives:         s.record().Link.Drives,
		Node:           s.dir.Identity().Node,
		DataDir:        datadir.PathForMarkers(s.FS, s.DataDir),
		OnDriveChange:  s.wanted.addAll,
		OnFatal:        s.fail,
		OnCorrupt: func(cid storage.CID, _ error) {
			s.sawCorrupt.Store(true)
			s.wanted.add(cid)
		},
		OnDamaged: func() {
			s.fail(errors.New("a blob database is damaged: start the standby again to rebuild it"))
		},
	}
}

func (s *site) attachDrives(ctx context.Context) {
	id := s.dir.Identity()
	s.store.AttachAndRefreshDrives(ctx, blob.Membership{
		Cluster:    id.Cluster,
		Node:       id.Node,
		WasRemoved: func(storage.NodeID) bool { return false },
	})
	s.endProtections()
}

// openStoreReadOnly opens the blob store of the node or standby with this id.
func openStoreReadOnly(o Options, node storage.NodeID, drives []string, freeFloor int64) (*blob.Store, error) {
	return blob.Open(o.FS.PathJoin(o.DataDir, datadir.Blobs), blob.Options{
		FS: o.FS, Logger: o.Logger, ReadOnly: true, FreeFloorBytes: freeFloor,
		Drives: drives, Node: node, DataDir: datadir.PathForMarkers(o.FS, o.DataDir),
	})
}

// describeBadDrive returns "" if all listed drives are in service.
func (s *site) describeBadDrive() string {
	for _, d := range s.store.Drives() {
		isListed := !d.Displaced && slices.Contains(s.record().Link.Drives, d.Path)
		if isListed && !d.State.InService() {
			return fmt.Sprintf(`drive %s is %s: mount it, prepare a new one with "ringbin drive add", or omit its --drive`,
				d.Path, d.StateText())
		}
	}
	return ""
}

func describe(err error) string { return backup.ErrorMessage(err) }

func toTime(ms int64) time.Time { return time.UnixMilli(ms).UTC().Truncate(time.Second) }
