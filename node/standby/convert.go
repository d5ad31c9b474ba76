package standby

import (
	"context"
	"errors"
	"slices"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// convertMember makes a standby of a node whose cluster the primary has replaced. After a refusal it is still that node.
func (s *site) convertMember(ctx context.Context, o FollowOptions) error {
	folder := newFolder()
	own, err := s.checkMember(ctx, o, folder)
	if err != nil {
		err = errors.Join(err, s.FS.RemoveAll(s.statePath(folder)))
		_ = s.FS.Remove(s.dir.Path(datadir.States)) // only if it is empty
		return err
	}

	s.Logger.Info("converting the node into a standby", "former_cluster", own.Cluster)
	return s.becomeStandby(o.Link, own)
}

// checkMember copies a member's state into a folder, and returns it if the member may be converted.
func (s *site) checkMember(ctx context.Context, o FollowOptions, folder string) (datadir.StandbyState, error) {
	isMember := s.dir.Identity().Cluster != "" && s.dir.Exists(datadir.Raft)
	if !isMember {
		err := refusal("%s belongs to a node that is not a member of a cluster: use another directory", s.DataDir)
		return datadir.StandbyState{}, err
	}

	own, facts, err := s.copyMemberState(folder)
	if err != nil {
		return own, err
	}
	if facts.handover.Successor == "" && !o.Reuse {
		return own, needsReuseError(s.DataDir)
	}

	b, err := o.Source.Log(ctx, feed.Position{})
	if err != nil {
		return own, err
	}
	if err := facts.checkConversion(o, b); err != nil {
		return own, err
	}
	return own, s.checkMemberSpace(ctx, o, b)
}

// checkConversion returns an error unless the member may become a standby of the cluster that has sent a batch.
func (m memberFacts) checkConversion(o FollowOptions, b feed.Batch) error {
	switch {
	case !slices.Contains(b.Former, m.cluster):
		return refusal("%s is a node of cluster %s, and cluster %s at this URL has not replaced that: correct --url. "+
			"Keep this directory, which may have the only copy of its data", o.DataDir, m.cluster, b.Cluster)
	case o.Reuse:
		return nil
	case !hasAllWritesOf(m.handover, b.Cluster):
		return needsReuseError(o.DataDir)
	case m.hasOnlyPart:
		return refusal("%s has only a part of its cluster's content, "+
			"which is unreadable at this site if too many nodes are converted: "+
			"use --reuse on one node, and keep the others' data until it has caught up", o.DataDir)
	}
	return nil
}

func needsReuseError(dataDir string) error {
	return refusal("%s belongs to a node, and may have the only copy of its writes: use another directory, "+
		"or add --reuse, which keeps them, if a standby has replaced its cluster", dataDir)
}

// checkMemberSpace refuses a member that has no room for the primary's content beside its own.
func (s *site) checkMemberSpace(ctx context.Context, o FollowOptions, b feed.Batch) (err error) {
	s.store, err = openStoreReadOnly(s.Options, s.dir.Identity().Node, o.Drives, o.FreeFloorBytes)
	if err != nil { // only a store that may be written is rebuilt
		s.Logger.Warn("the space is not checked, because the blob store cannot be read", "err", err)
		return nil
	}
	defer func() {
		err = errors.Join(err, s.store.Close())
		s.store = nil
	}()

	folder := newFolder()
	needed, err := s.measurePrimary(ctx, o.Source, b, folder)
	space := measureSpace(s.store)
	lacking := space.lackFor(needed)
	if lacking.total() > 0 || storage.KindOf(err) == storage.KindFull {
		err = s.noRoomError(space, lacking)
	}
	if err != nil {
		return errors.Join(err, s.FS.RemoveAll(s.statePath(folder)))
	}
	return nil
}

// measurePrimary downloads the primary's state into a folder, and adds up the content that the store lacks.
func (s *site) measurePrimary(ctx context.Context, from Source, b feed.Batch, folder string) (demand, error) {
	s.Logger.Info("checking the space for a copy of the primary", "cluster", b.Cluster)
	st, err := s.downloadState(ctx, from, b, folder)
	if err != nil {
		return demand{}, err
	}
	s.downloaded = st.StandbyState

	st.configure(s.store)
	needed, err := st.measureAbsent(ctx, s.store, storage.CID{})
	return needed, errors.Join(err, st.close())
}

func (s *site) noRoomError(space Space, lacking lack) error {
	if i := slices.IndexFunc(space.Drives, storage.DriveStatus.Out); i >= 0 {
		d := space.Drives[i]
		return refusal("%s is unchanged, because drive %s is %s. Mount it. Without it, %s",
			s.DataDir, d.Path, d.StateText(), lacking.describe())
	}
	return refusal("%s is unchanged, because a standby needs space for a whole copy of all content "+
		"beside this node's shards and older data, and %s",
		s.DataDir, lacking.describe())
}

// memberFacts decide whether a member is converted without the operator.
type memberFacts struct {
	cluster     string
	handover    meta.SiteHandover
	hasOnlyPart bool
}

// hasOnlyPart reports whether a member needs others to read some content.
func hasOnlyPart(members, copies int, coded bool) bool {
	lacksReplicas := members > copies
	lacksShards := members > 1 && coded
	return lacksReplicas || lacksShards
}

// copyMemberState copies a member's metadata, with its whole log applied, into a state. It changes none of the
// member's data.
func (s *site) copyMemberState(folder string) (known datadir.StandbyState, facts memberFacts, err error) {
	id := s.dir.Identity()
	known = datadir.StandbyState{
		Folder:     folder,
		Cluster:    id.Cluster,
		Secrets:    id.SecretMarks,
		Incomplete: true, // other members had the rest
	}

	own, err := s.openMeta(s.dir.Path(datadir.Meta))
	if err != nil {
		return known, facts, err
	}
	copyErr := own.CopyTo(s.statePath(folder))
	if err := errors.Join(copyErr, own.Close()); err != nil {
		return known, facts, err
	}

	st, err := s.openState(known)
	if err != nil {
		return known, facts, err
	}
	defer func() { err = errors.Join(err, st.close()) }()

	if err := s.replayMemberLog(st); err != nil {
		return known, facts, err
	}
	st.Index = st.fsm.AppliedIndex()
	st.Reaches = st.fsm.Now()
	st.Level = st.fsm.Level()
	st.noteHandover()

	coded, err := st.fsm.UsesCoding()
	if err != nil {
		return known, facts, err
	}
	facts = memberFacts{
		cluster:     id.Cluster,
		handover:    st.fsm.Handover(),
		hasOnlyPart: hasOnlyPart(len(st.fsm.Nodes()), st.fsm.Settings().Copies, coded),
	}
	return st.StandbyState, facts, nil
}

func (s *site) replayMemberLog(st *state) error {
	log, err := cluster.OpenOfflineLogIn(s.FS, s.dir.Path(datadir.Raft), s.Logger)
	if err != nil {
		return err
	}
	_, err = log.Replay(st.fsm, st.fsm.AppliedIndex())
	return errors.Join(err, log.Close())
}
