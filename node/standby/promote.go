package standby

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// PromoteOptions are the options of [Promote].
type PromoteOptions struct {
	Options

	Primary []Endpoint     // the nodes to ask; none: the primary is not asked, which needs Force
	Trust   *cluster.Trust // the cluster secret, or nil

	Force           bool // without a handover
	DryRun          bool
	AllowLost       bool
	AllowLostSecret bool
}

// Promotion describes the new cluster, or after a dry run the one that a promotion would create.
type Promotion struct {
	Node    storage.NodeID `json:"node"`
	Cluster string         `json:"cluster_id"`
	From    string         `json:"from_cluster_id"`
	Index   uint64         `json:"index"`
	Reaches time.Time      `json:"reaches"` // it has all writes before this second
	Planned bool           `json:"planned"` // and there were no later ones
	Drives  []string       `json:"drives,omitempty"`
	// Checked counts the blobs that were looked up. That is done only in a dry run, or if some may be missing.
	Checked        int64    `json:"checked_blobs"`
	Lost           int64    `json:"lost_blobs"`
	LostSecret     bool     `json:"lost_secret"`
	PausedWebhooks []string `json:"paused_targets,omitempty"`
	DigestPaused   bool     `json:"digest_paused,omitempty"`
	Warnings       []string `json:"warnings,omitempty"`
	Done           bool     `json:"done"`
}

// promotion is a promotion in progress.
type promotion struct {
	*site

	o       PromoteOptions
	report  Promotion
	primary Source // a node that has confirmed the handover, or nil
}

// Promote turns a standby that is not following into the only node of a new cluster. It writes the node's files beside
// the standby's, and takes effect with one write of node.json. Its time does not depend on the amount of data.
func Promote(ctx context.Context, o PromoteOptions) (Promotion, error) {
	p := &promotion{o: o}
	err := withStopped(ctx, o.Options, func(ctx context.Context, s *site) error {
		p.site = s
		if s.damage != nil {
			return s.damage
		}

		err := p.run(ctx)
		if err != nil || o.DryRun {
			return errors.Join(err, p.tidy())
		}
		return p.commit()
	})

	if o.DryRun && storage.CodeOf(err) == errcode.DataDirInUse {
		id := datadir.PeekIdentity(o.DataDir)
		if id.Format == datadir.FormatStandby {
			err = p.checkRunning(id)
		}
	}
	return p.report, err
}

// checkRunning is the dry run for a standby that has locked its databases.
func (p *promotion) checkRunning(id datadir.Identity) error {
	p.warn("the standby is running, so its content was not checked")
	if err := p.checkRecord(id); err != nil {
		return err
	}
	if id.Standby.State.Incomplete && !p.o.AllowLost {
		return refusal("the standby lacks some content: its health report has the cause")
	}
	return nil
}

func (p *promotion) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.report.Warnings, text) {
		p.report.Warnings = append(p.report.Warnings, text)
	}
}

func (p *promotion) run(ctx context.Context) error {
	if err := p.checkRecord(p.dir.Identity()); err != nil {
		return err
	}
	if err := p.meetPrimary(ctx); err != nil {
		return err
	}

	if err := p.checkRecord(p.dir.Identity()); err != nil { // the last writes have changed it
		return err
	}
	if err := p.checkContent(ctx); err != nil {
		return err
	}

	if err := p.writeNodeFiles(); err != nil {
		return err
	}
	if p.primary == nil {
		return nil
	}
	return p.completeHandover(ctx)
}

func (p *promotion) completeHandover(ctx context.Context) error {
	err := p.save(func(r *datadir.Standby) {
		if r.Copy == "" {
			r.Copy = rand.Text()
		}
	})
	if err != nil {
		return err
	}

	return p.primary.TakeOver(ctx, feed.Takeover{
		Log:       string(p.report.Node),
		Applied:   p.report.Index,
		Successor: p.report.Cluster,
		Copy:      p.record().Copy,
		Forced:    !p.report.Planned,
	})
}

// checkRecord checks all that node.json shows, and copies it into the report.
func (p *promotion) checkRecord(id datadir.Identity) error {
	r := id.Standby
	p.report.Node = id.Node
	p.report.Cluster = id.Cluster
	p.report.Drives = r.Link.Drives
	p.report.From = r.State.Cluster
	p.report.Index = r.State.Index
	p.report.Reaches = toTime(r.State.Reaches)
	p.warnAboutRecord(id)

	switch {
	case !r.State.Exists():
		return refusal("the first copy is not complete, so there is nothing to promote: " +
			"let the standby run until it has caught up")
	case r.Former.Exists():
		return refusal("%s. A node would erase them", describeFormer(r))
	}
	return p.checkSecret(r.State.Secrets)
}

func (p *promotion) warnAboutRecord(id datadir.Identity) {
	r := id.Standby
	successor := r.State.Successor
	if successor != "" && successor != id.Cluster {
		p.warn("the primary was handed over to cluster %s, and this standby has none of that cluster's writes", successor)
	}

	if r.State.Level < meta.LevelNewest {
		p.warn("the primary's upgrade is not complete, but the new cluster will use this version's level: " +
			"upgrade each machine that is to follow or join it")
	}

	if storedPhase(r) == phaseStopped {
		p.warn("the standby had %s", storedStop(r).summary)
		if r.State.Unverified {
			p.warn("it was catching up, so its last entries were not compared with the primary's state hash")
		}
	}
}

// meetPrimary fetches the last writes if the primary is handed over to this standby. Otherwise it must be gone.
func (p *promotion) meetPrimary(ctx context.Context) error {
	if p.o.DryRun {
		return nil
	}

	responses := p.askPrimary(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	self := candidate{
		name:    p.record().Link.Name,
		log:     string(p.report.Node),
		primary: p.report.From,
	}
	var err error
	p.primary, err = self.findHandover(responses)
	switch {
	case err != nil:
		return err
	case p.primary != nil:
		return p.fetchLastWrites(ctx)
	case !p.o.Force:
		return p.explainSilence(describeFailures(responses))
	}

	p.warn("the primary is taken for lost: %s", describeFailures(responses))
	return nil
}

func (p *promotion) askPrimary(ctx context.Context) []response {
	connectTimeout := responseTimeout
	if p.o.Force {
		connectTimeout = briefTimeout
	}
	return askAll(ctx, p.o.Primary, p.report.From, connectTimeout)
}

// explainSilence refuses a promotion that no node has confirmed, and says what forcing it would leave behind.
func (p *promotion) explainSilence(why string) error {
	h := p.current.fsm.Handover()
	isForAnother := h.Index != 0 && h.Log != string(p.report.Node)
	if isForAnother {
		return refusal("the primary does not respond (%s), and was handed over to the standby %s, "+
			"which may have later writes: follow that one. "+
			"Only if both are lost, make sure that they stay off, and add --force", why, h.Name)
	}
	return refusal("the primary has not confirmed a handover (%s): start it or repair the connection, and try again. "+
		"Only if it is lost, make sure that it stays off, and add --force, which leaves behind any writes since %s",
		why, p.report.Reaches.Format(time.RFC3339))
}

func (p *promotion) fetchLastWrites(ctx context.Context) (err error) {
	f := newFollower(p.site, p.primary, nil)
	for err == nil && !p.report.Planned {
		p.report.Planned, err = f.step(ctx)
	}
	closeErr := f.close()

	err = errors.Join(err, closeErr, context.Cause(ctx))
	if err == nil {
		return nil
	}
	if p.o.Force && ctx.Err() == nil {
		p.warn("the last writes were not fetched: %s", describe(err))
		return nil
	}
	return refusal(`the last writes were not fetched (%s): `+
		`try again, or run "ringbin cluster handover --cancel" at the primary`, describe(err))
}

// contentDoubts are the reasons for which a standby may lack some of its state's content.
type contentDoubts struct {
	incomplete   bool // by its record
	absentCopies bool // on a drive that is out of service
	rebuilding   bool // after damage to a blob database
}

// skipsContentCheck reports whether a promotion may rely on the blobs without looking them up.
func skipsContentCheck(doubts contentDoubts, dryRun bool) bool {
	mayLack := doubts.incomplete || doubts.absentCopies || doubts.rebuilding
	return !mayLack && !dryRun
}

func (p *promotion) checkContent(ctx context.Context) error {
	doubts := contentDoubts{
		incomplete:   p.record().State.Incomplete,
		absentCopies: p.store.HasAbsentCopies(),
		rebuilding:   p.store.Rebuilding(),
	}
	if skipsContentCheck(doubts, p.o.DryRun) {
		return nil
	}

	if err := p.countLost(ctx); err != nil {
		return err
	}
	if p.report.Lost == 0 {
		return nil
	}

	if err := p.markIncomplete(true); err != nil {
		return err
	}
	if p.o.AllowLost {
		return nil
	}

	remedy := cmp.Or(p.describeBadDrive(), `"ringbin standby follow" fetches them again`)
	return refusal("%d of %d blobs are missing or corrupt; %s. To promote without them, add --allow-lost",
		p.report.Lost, p.report.Checked, remedy)
}

func (p *promotion) countLost(ctx context.Context) error {
	if err := p.store.IndexDriveFiles(ctx, p.current.mark()); err != nil {
		return err
	}
	return p.current.forEachPage(ctx, new(storage.CID), func(cids []storage.CID) error {
		lacking := p.selectLacking(ctx, cids, existing)
		p.report.Checked += int64(len(cids))
		p.report.Lost += int64(len(lacking))
		return nil
	})
}

// writeNodeFiles writes the metadata and the Raft log of the new cluster.
func (p *promotion) writeNodeFiles() error {
	path := p.dir.Path(datadir.Meta)
	p.report.Index = p.current.fsm.AppliedIndex()
	if err := p.tidy(); err != nil {
		return err
	}
	if err := p.copyStateInto(path); err != nil {
		return err
	}

	fsm, err := p.openMeta(path)
	if err != nil {
		return err
	}
	epochErr := p.beginEpoch(fsm)
	if err := errors.Join(epochErr, fsm.Close()); err != nil {
		return err
	}

	log := cluster.LogOptions{FS: p.FS, Dir: p.dir.Path(datadir.Raft), Kind: p.RaftLog, Logger: p.Logger}
	voters := []storage.NodeID{p.report.Node}
	return cluster.BootstrapFromState(log, voters, fsm.AppliedIndex(), fsm.AppliedTerm(), cluster.Placeholder{})
}

// copyStateInto fills a folder that may exist, as a link or a mount point. A database is copied only to a new one.
func (p *promotion) copyStateInto(path string) error {
	if err := durable.MkdirAll(p.FS, path); err != nil {
		return err
	}
	staged := p.FS.PathJoin(path, newFolder())
	if err := p.current.fsm.CopyTo(staged); err != nil {
		return err
	}

	names, err := p.FS.List(staged)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := p.FS.Rename(p.FS.PathJoin(staged, name), p.FS.PathJoin(path, name)); err != nil {
			return err
		}
	}

	if err := p.FS.Remove(staged); err != nil {
		return err
	}
	return durable.SyncDir(p.FS, path)
}

func (p *promotion) beginEpoch(fsm *meta.FSM) error {
	burned := map[storage.CID]bool{}
	addAll(burned, p.current.selectLive(p.current.Burned))
	if len(burned) > 0 {
		if _, err := fsm.BurnNotesWithout(burned); err != nil {
			return err
		}
	}

	begin := meta.NewEpoch{
		Node:    meta.Node{ID: p.report.Node, Incarnation: 1, Capacity: storage.DefaultCapacity},
		Former:  p.report.From,
		Reason:  fmt.Sprintf("%s of cluster %s at index %d", stores.PromotionReason, p.report.From, p.report.Index),
		Planned: p.report.Planned,
	}
	if _, _, err := stores.NewEpochEntry(fsm, begin, fsm.AppliedIndex()+1, fsm.AppliedTerm()); err != nil {
		return err
	}

	digestPaused, err := fsm.IsDigestPaused()
	if err != nil {
		return err
	}
	p.report.DigestPaused = digestPaused

	p.report.PausedWebhooks, err = stores.PausedWebhooks(fsm)
	return err
}

func (p *promotion) commit() error {
	err := p.dir.UpdateIdentity(func(id *datadir.Identity) {
		id.Format = datadir.FormatLeveled
		id.Standby = datadir.Standby{}
		id.Join = new(string)
		id.Promoted = !p.report.LostSecret
	})
	if err != nil {
		return err
	}
	p.report.Done = true

	if err := p.dir.WriteFile(p.promotedFile(), nil); err != nil {
		p.warn("run no command on a copy of this standby's directory, because its Raft log could not be marked: %v", err)
	}

	closeErr := p.current.close()
	p.current = nil
	removeErr := p.FS.RemoveAll(p.dir.Path(datadir.States))
	if err := errors.Join(closeErr, removeErr); err != nil {
		p.warn("delete %s, which is no longer needed: %v", p.dir.Path(datadir.States), err)
	}
	return nil
}
