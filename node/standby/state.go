package standby

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// entriesPerCommit bounds the memory of applying entries. The last commit of a batch takes place only if its hash is right.
const entriesPerCommit = 1024

// state is an open metadata database.
type state struct {
	datadir.StandbyState // for the current state, only node.json has the valid Incomplete

	fsm *meta.FSM
}

func (st *state) close() error {
	if st == nil {
		return nil
	}
	return st.fsm.Close()
}

func (st *state) position() feed.Position {
	if st == nil {
		return feed.Position{}
	}
	p := feed.Position{Index: st.Index}
	copy(p.Digest[:], st.Digest)
	return p
}

func (st *state) setPosition(p feed.Position) {
	st.Index = p.Index
	st.Digest = p.Digest[:]
}

func (st *state) mark() blob.Mark {
	return blob.Mark{Generation: st.fsm.AppliedIndex(), Time: st.fsm.Times().Running}
}

func (s *site) statePath(folder string) string {
	return s.FS.PathJoin(s.dir.Path(datadir.States), folder)
}

func newFolder() string { return strings.ToLower(rand.Text()[:10]) }

func (s *site) openMeta(path string) (*meta.FSM, error) {
	return meta.Open(path, meta.Options{
		FS:          s.FS,
		Logger:      s.Logger,
		Brief:       s.oneCommand,
		OnHalt:      func(err error) { s.halt(path, err) },
		OnCondemned: func(cids []storage.CID) { s.condemned(cids) },
	})
}

// openState opens an existing state.
func (s *site) openState(known datadir.StandbyState) (*state, error) {
	if _, err := s.FS.Stat(s.statePath(known.Folder)); err != nil {
		return nil, err
	}

	fsm, err := s.openMeta(s.statePath(known.Folder))
	if err != nil {
		return nil, err
	}
	if applied := fsm.AppliedIndex(); applied < known.Index {
		return nil, errors.Join(fmt.Errorf("it ends at index %d instead of %d", applied, known.Index), fsm.Close())
	}

	st := &state{StandbyState: known, fsm: fsm}
	st.noteHandover()
	return st, nil
}

// noteHandover copies a completed handover into the state's description. A retired primary still advances its clock, but
// that no longer proves that there are no other writes.
func (st *state) noteHandover() {
	h := st.fsm.Handover()
	st.Successor = h.Successor
	if h.Successor != "" {
		st.Reaches = min(st.Reaches, h.Date)
	}
}

// copyState opens a copy of a state, which shares its files.
func (s *site) copyState(st *state) (*state, error) {
	known := st.StandbyState
	known.Folder = newFolder()
	if err := st.fsm.CopyTo(s.statePath(known.Folder)); err != nil {
		return nil, err
	}
	return s.openState(known)
}

// downloadState loads a snapshot that is at least as new as the head of a batch.
func (s *site) downloadState(ctx context.Context, from Source, b feed.Batch, folder string) (*state, error) {
	if err := s.store.CheckFreeSpace(); err != nil {
		return nil, err
	}

	body, id, err := from.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }() // it was only read
	if id != b.Cluster {
		return nil, fmt.Errorf("the URLs lead to two clusters, %s and %s: correct --url", b.Cluster, id)
	}

	st := &state{StandbyState: datadir.StandbyState{Folder: folder, Cluster: id}}
	st.setPosition(b.Head)
	st.fsm, err = s.openMeta(s.statePath(st.Folder))
	if err != nil {
		return nil, err
	}

	if err := st.fsm.Restore(io.NopCloser(boundedBySpace{body, s.store})); err != nil {
		spaceErr := s.store.CheckFreeSpace()
		return nil, errors.Join(cmp.Or(spaceErr, err), st.close())
	}
	st.Snapshot = st.fsm.AppliedIndex()
	return st, nil
}

// boundedBySpace is a reader that fails when the disk is full.
type boundedBySpace struct {
	from  io.Reader
	store *blob.Store
}

// Read implements io.Reader.
func (r boundedBySpace) Read(p []byte) (int, error) {
	if err := r.store.CheckFreeSpace(); err != nil {
		return 0, err
	}
	return r.from.Read(p)
}

// filledFile is among the states once node.json has named one.
const filledFile = "filled"

// promotedFile marks the Raft log of the node that this standby has become. If that folder is a link or a mount point, a
// copy of the standby's directory leads there too, and must not take it for an unfinished promotion.
func (s *site) promotedFile() string {
	return s.FS.PathJoin(datadir.Raft, "promoted-"+string(s.dir.Identity().Node))
}

// checkIdentityIsCurrent refuses an old copy of node.json, by which the real metadata would look like leftovers.
func (s *site) checkIdentityIsCurrent() error {
	has := func(name string) bool { return s.dir.Exists(s.FS.PathJoin(datadir.States, name)) }
	id := s.dir.Identity()
	if id.Format != datadir.FormatStandby {
		return nil
	}

	st := id.Standby.State
	hasNamedState := st.Exists() && has(st.Folder)
	wasPromoted := s.dir.Exists(s.promotedFile())
	if hasNamedState && !wasPromoted {
		return nil
	}

	hadMetadata := has(filledFile) || s.dir.HasEntries(datadir.Raft)
	if !hadMetadata {
		return nil
	}
	return refusal("%s does not match the metadata beside it: restore a newer copy of that file, "+
		"or use another directory and keep this one, which may have the only copy",
		s.dir.Path(datadir.IdentityFile))
}

// saveAndTidy writes node.json, and then removes the metadata that it does not name: unfinished and replaced states, an
// unfinished promotion, and the files of a former member. No such state may be open.
func (s *site) saveAndTidy(change func(*datadir.Standby)) error {
	if err := s.save(change); err != nil {
		return err
	}

	r := s.record()
	folders, err := s.FS.List(s.dir.Path(datadir.States))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	needed := []string{r.State.Folder, r.Former.Folder, s.downloaded.Folder, filledFile}
	for _, folder := range folders {
		if !slices.Contains(needed, folder) {
			err = errors.Join(err, s.FS.RemoveAll(s.statePath(folder)))
		}
	}
	return errors.Join(err, s.dir.EmptyFolder(datadir.Meta), s.dir.EmptyFolder(datadir.Raft))
}

func (s *site) tidy() error { return s.saveAndTidy(func(*datadir.Standby) {}) }

// newEntries returns the entries of a batch that the state lacks. The state may be ahead of the position that the primary
// has confirmed, so the bool reports whether the batch's other entries are those that it has.
func (st *state) newEntries(b feed.Batch) ([]feed.Entry, bool) {
	applied := st.fsm.AppliedIndex()
	old := slices.IndexFunc(b.Entries, func(e feed.Entry) bool { return e.Index > applied })
	if old < 0 {
		old = len(b.Entries)
	}

	confirmed := st.Index
	if old > 0 {
		last := b.Entries[old-1]
		endsEarly := old == len(b.Entries) && last.Index < applied
		if endsEarly && b.StateHash == nil {
			return nil, true // a later batch decides
		}
		confirmed = last.Index
		if !st.fsm.HasJustApplied(last.Data) {
			return nil, false
		}
	}

	stillAtSnapshot := confirmed < applied && applied == st.Snapshot
	return b.Entries[old:], confirmed == applied || stillAtSnapshot
}

// apply applies entries and makes them durable. Unless `hash` is nil, they must lead to it.
func (st *state) apply(entries []feed.Entry, hash []byte) error {
	logs := make([]*raft.Log, len(entries))
	for i, e := range entries {
		logs[i] = &raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogCommand, Data: e.Data}
	}

	last := max(len(logs)-entriesPerCommit, 0)
	for some := range slices.Chunk(logs[:last], entriesPerCommit) {
		if err := st.fsm.ApplyIfHash(some, nil); err != nil {
			return err
		}
	}
	if err := st.fsm.ApplyIfHash(logs[last:], hash); err != nil {
		return err
	}

	if len(logs) == 0 {
		return nil
	}
	_, err := st.fsm.Sync()
	return err
}

// selectLive returns those of the blobs that the state may need.
func (st *state) selectLive(cids []storage.CID) []storage.CID {
	return slices.DeleteFunc(slices.Clone(cids), func(cid storage.CID) bool { return !st.mayNeed(cid) })
}

// mayNeed reports whether the state refers to a blob, or whether that is not known.
func (st *state) mayNeed(cid storage.CID) bool {
	b, _, err := st.fsm.Blob(cid, st.fsm.Times().Settled)
	return err != nil || b.Alive
}

// blobsPerPage is how many blobs are looked up and fetched together.
const blobsPerPage = 4096

// forEachPage calls `each` for the live blobs after the cursor. It moves the cursor past each page that has succeeded.
func (st *state) forEachPage(ctx context.Context, cursor *storage.CID, each func([]storage.CID) error) error {
	for ctx.Err() == nil {
		after := cursor
		if cursor.Inline() {
			after = nil
		}
		page, err := st.fsm.Blobs(after, blobsPerPage, st.fsm.Times().Settled)
		if err != nil || len(page) == 0 {
			return err
		}

		cids := make([]storage.CID, len(page))
		for i, b := range page {
			cids[i] = b.CID
		}
		if err := each(cids); err != nil {
			return err
		}
		*cursor = cids[len(cids)-1]
	}
	return context.Cause(ctx)
}

// configure makes a store follow the settings of the state.
func (st *state) configure(store *blob.Store) {
	store.MoveMediumBlobs(st.fsm.Settings().MediumBlobsOnDrives)
}
