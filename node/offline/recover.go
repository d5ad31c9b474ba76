package offline

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
	"ringbin/storage/pebbledb"
	"ringbin/storage/table"
)

// RecoverOptions are the options of [Recover].
type RecoverOptions struct {
	DataDir string
	// Do must be set to carry the recovery out. Otherwise Recover makes a dry run: it only returns
	// the report and writes the list of lost blobs.
	Do bool
	// Force carries the recovery out although other members answer. Without Force, Recover returns
	// KindConflict in that case.
	Force bool
	// LostFile gets a line for each blob that RecoverReport.Lost counts; default:
	// lost-blobs.txt in the data directory.
	LostFile string
	Logger   *slog.Logger
	// Dial connects to the other members. It is for simulations; nil: the machine's network.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// RecoverReport describes what a recovery keeps and what is lost.
type RecoverReport struct {
	Node    storage.NodeID `json:"node"`
	Cluster string         `json:"cluster_id"`
	// LastIndex is the index of the last entry in this node's Raft log. Later entries on
	// other nodes are lost. It is not possible to find out what they were.
	LastIndex uint64    `json:"last_index"`
	LastTerm  uint64    `json:"last_term"`
	LastTime  time.Time `json:"last_time"`              // date of that entry
	Appended  time.Time `json:"last_appended,omitzero"` // when the leader appended it
	// JournalDamage describes damage to the log's journal, which may have had later entries.
	JournalDamage string `json:"journal_damage,omitempty"`
	// LogDamage describes other damage to the log, whose database the recovery then replaces. Stranded counts the intact
	// entries that it cannot apply, because one before them is lost.
	LogDamage string `json:"log_damage,omitempty"`
	Stranded  int    `json:"stranded_entries,omitempty"`
	// Remedy is set with either damage if the cluster has other members, which should repair it instead.
	Remedy string `json:"remedy,omitempty"`
	// Unapplied is the number of log entries that this node did not know to be
	// committed. The recovery commits them.
	Unapplied  uint64          `json:"not_known_committed"`
	Voter      bool            `json:"survivor_was_a_voter"`
	Majority   int             `json:"majority_of_old_cluster"` // voters that a majority needed
	Removed    []RemovedMember `json:"removed"`                 // members that can never join again
	Running    []RemovedMember `json:"answering"`               // those of them that still run
	Accounts   int64           `json:"accounts"`
	References int64           `json:"references"`
	Blobs      int64           `json:"catalogued_blobs"` // stored blobs with a live reference
	BlobBytes  int64           `json:"catalogued_bytes"`
	Lost       int64           `json:"lost_blobs"` // those of them without an intact copy on this node
	LostBytes  int64           `json:"lost_bytes"`
	LostFile   string          `json:"lost_file"`
	BlobsBlank bool            `json:"blob_store_is_blank"`   // this node has lost its blobs too
	Epoch      uint64          `json:"epoch"`                 // number of the new epoch
	Index      uint64          `json:"epoch_index,omitempty"` // first entry of the new epoch; 0: nothing was changed
	Done       bool            `json:"done"`
	// Coded is the part of Blobs that is coded, and of which this node has neither enough shards nor a replica. It is not
	// part of Lost: the node keeps its shards, and the content is readable again once other members' shards are back.
	Coded      int64 `json:"unreadable_coded_blobs,omitempty"`
	CodedBytes int64 `json:"unreadable_coded_bytes,omitempty"`
	// AbsentDrives are the node's drives that are out of service. Their blobs do not count as
	// lost, because the node serves them again when the drive returns.
	AbsentDrives []storage.DriveStatus `json:"absent_drives,omitempty"`
}

// RemovedMember is a member that a recovery removes.
type RemovedMember struct {
	ID   storage.NodeID `json:"id"`
	Name string         `json:"name"`
	RPC  string         `json:"rpc"`
}

const (
	lostFile     = "lost-blobs.txt"
	askWithin    = 3 * time.Second
	askAtOnce    = 256  // addresses at which recover looks for members at the same time
	recoverBatch = 1000 // blobs that the metadata lists in one call
)

// Recover turns a surviving node into a one-node cluster, after its cluster has permanently lost
// its majority. All entries in this node's Raft log become committed. A new epoch begins, in which
// all other members are removed for ever.
//
// Recover works on a copy of the metadata, and changes the node's own files in one
// durable write to its Raft log. If power is lost, the node is either unchanged or
// recovered.
func Recover(ctx context.Context, o RecoverOptions) (RecoverReport, error) {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	d, err := datadir.OpenForRecovery(o.DataDir)
	if err != nil {
		return RecoverReport{}, err
	}
	r := &recovery{o: o, d: d}
	err = explainFullDisk(d, r.explainDamage(r.run(ctx)))
	return r.report, errors.Join(err, r.close())
}

// recoverableLog is a Raft log that was replayed.
type recoverableLog interface {
	CountCommands(from uint64, selects func(command []byte) bool) (int, error)
	ForceSingleVoter(id storage.NodeID, command []byte) (index uint64, err error)
	io.Closer
}

// recovery is a recovery in progress.
type recovery struct {
	o      RecoverOptions
	d      *datadir.Dir
	log    recoverableLog
	ahead  *meta.FSM // a copy of the metadata with the whole Raft log applied
	end    cluster.LogEnd
	report RecoverReport
	// unnamed are members of the Raft configuration that have no record in the metadata, so only their ids are known.
	unnamed []storage.NodeID
}

// explainDamage adds the remedy to an error that is due to a damaged blob store or metadata.
func (r *recovery) explainDamage(err error) error {
	if corrupt, found := errors.AsType[*pebbledb.CorruptError](err); found && !cluster.IsDamage(err) {
		return &storage.Error{
			Op: "offline.Recover", Kind: storage.KindCorrupt, Err: err,
			Text: "the blob store is damaged: recover another node, or move " + corrupt.Path + " away to continue without its content",
		}
	}
	if errors.Is(err, table.ErrDamaged) {
		return r.d.ExplainDamage(storage.E("offline.Recover", storage.KindCorrupt, err))
	}
	return err
}

func (r *recovery) close() error {
	var errs []error
	if r.ahead != nil {
		errs = append(errs, r.ahead.Close())
	}
	if r.log != nil {
		errs = append(errs, r.log.Close())
	}
	return errors.Join(append(errs, r.d.RemoveFolder(datadir.RecoverWork), r.d.Close())...)
}

func (r *recovery) run(ctx context.Context) error {
	const op = "offline.Recover"
	id := r.d.Identity()
	hasLostIdentity := id.Format == 0 // no file has that format
	if id.Cluster == "" && !hasLostIdentity {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: "this node has never been a member of a cluster: there is nothing to recover"}
	}
	if !r.d.Exists(datadir.Raft) && !id.IsAlone() || !r.d.Exists(datadir.Meta) {
		return &storage.Error{Op: op, Kind: storage.KindCorrupt, Text: "this node has lost its Raft log or its metadata, so the cluster cannot be rebuilt from it"}
	}
	r.report.Node, r.report.Cluster = id.Node, id.Cluster
	if err := r.replayLogOnCopy(); err != nil {
		return err
	}
	if hasLostIdentity {
		if err := r.restoreIdentity(); err != nil {
			return err
		}
	}
	r.listOtherMembers()
	r.probeOtherMembers(ctx)
	if r.o.Do {
		if err := r.report.Refusal(r.o); err != nil {
			return err
		}
	}
	if err := r.countLostBlobs(ctx); err != nil {
		return err
	}
	command, err := r.buildEpochEntry()
	if err != nil || !r.o.Do {
		return err
	}
	if r.report.Index, err = r.log.ForceSingleVoter(r.report.Node, command); err != nil {
		return err
	}
	removed, err := r.ahead.RemovedNodes()
	if err != nil {
		return err
	}
	// Also write the removed members to node.json, because at startup the node needs that list before it has replayed
	// the Raft log. If power is lost before this write, running the recovery again completes it.
	err = r.d.UpdateIdentity(func(id *datadir.Identity) { id.Removed = removed })
	r.report.Done = err == nil
	return err
}

// restoreIdentity derives node.json from the state of a cluster that has never had another member. That node has founded
// the cluster alone, so the cluster's id follows from its own. A dry run only reports the ids.
func (r *recovery) restoreIdentity() error {
	removed, err := r.ahead.RemovedNodes()
	if err != nil {
		return err
	}
	members := r.ahead.Nodes()
	wasAlwaysAlone := len(members) == 1 && len(r.end.Members) == 1 && len(removed) == 0
	if !wasAlwaysAlone {
		return &storage.Error{
			Op: "offline.Recover", Kind: storage.KindCorrupt,
			Text: fmt.Sprintf("nothing was changed, because %s is missing and cannot be derived: the cluster has had other members, or was restored or promoted. "+
				`Put back a copy of the file, recover another node, or move the data directory away and use "ringbin backup restore"`, r.d.Path(datadir.IdentityFile)),
		}
	}

	self := members[0]
	r.report.Node, r.report.Cluster = self.ID, cluster.DeriveID([]storage.NodeID{self.ID})
	r.report.Voter = true
	if !r.o.Do {
		return nil
	}
	return r.d.UpdateIdentity(func(id *datadir.Identity) {
		*id = datadir.Identity{
			Format: datadir.FormatJournal, Node: self.ID, Incarnation: max(self.Incarnation, 1), Cluster: r.report.Cluster,
			Peers: map[storage.NodeID]string{self.ID: self.RPC},
		}
	})
}

// replayLogOnCopy applies the whole Raft log to a copy of the metadata, which shows the state
// after the recovery.
func (r *recovery) replayLogOnCopy() error {
	if err := r.d.RemoveFolder(datadir.RecoverWork); err != nil {
		return err
	}
	if err := disk.ProbeSpace(vfs.Default, r.d.Path(datadir.RecoverWork), probeBytes); err != nil {
		return err
	}
	own, err := stores.OpenMeta(r.d.Path(datadir.Meta), r.o.Logger)
	if err != nil {
		return r.d.ExplainDamage(err)
	}
	applied, term := own.AppliedIndex(), own.AppliedTerm()
	if err := errors.Join(own.CopyTo(r.d.Path(datadir.RecoverWork)), own.Close()); err != nil {
		return err
	}
	if r.ahead, err = stores.OpenMeta(r.d.Path(datadir.RecoverWork), r.o.Logger); err != nil {
		return err
	}
	err = r.replayLog(applied)
	if cluster.IsDamage(err) || storage.KindOf(err) == storage.KindNotFound {
		err = r.replayDamagedLog(err, applied, term)
	}
	if err != nil {
		return err
	}

	rep := &r.report
	rep.LastIndex, rep.LastTerm, rep.Appended = r.end.Index, r.end.Term, r.end.Appended
	rep.Stranded = r.end.Stranded
	if isDamaged := rep.JournalDamage != "" || rep.LogDamage != ""; isDamaged && len(r.d.Identity().OtherMembers()) > 0 {
		rep.Remedy = r.d.LogRemedy()
	}
	rep.LastTime = time.UnixMilli(r.ahead.Now()).UTC()
	rep.Unapplied = r.end.Index - min(applied, r.end.Index)
	counts := r.ahead.RecordCounts()
	rep.Accounts, rep.References = counts.Accounts, counts.References
	voters := 0
	for _, s := range r.end.Members {
		if s.Voter {
			voters++
			rep.Voter = rep.Voter || s.ID == rep.Node
		}
	}
	rep.Majority = voters/2 + 1
	return nil
}

func (r *recovery) replayLog(applied uint64) error {
	log, err := cluster.OpenOfflineLog(r.d.Path(datadir.Raft), r.o.Logger)
	if err != nil {
		return err
	}

	err = log.Verify(table.VerifyChecksum)
	if err == nil {
		r.end, err = log.Replay(r.ahead, applied)
	}
	if err != nil {
		return errors.Join(err, log.Close())
	}
	r.log, r.report.JournalDamage = log, log.JournalDamage()
	return nil
}

// replayDamagedLog continues from the last entry of the node's own metadata with whatever is intact.
func (r *recovery) replayDamagedLog(cause error, applied, term uint64) error {
	r.report.LogDamage = r.d.Path(datadir.Raft) + " has no database"
	if damage, found := errors.AsType[*cluster.DamageError](cause); found {
		r.report.LogDamage = strings.ReplaceAll(damage.Error(), "\n", "; ")
	}

	log, err := cluster.OpenDamagedLog(cluster.LogOptions{
		FS: datadir.InheritingFS(vfs.Default), Dir: r.d.Path(datadir.Raft), Logger: r.o.Logger, CheckCommand: table.VerifyChecksum,
	})
	if err != nil {
		return err
	}
	r.log = log
	if r.end, err = log.Replay(r.ahead, applied, term); err != nil || r.end.Members != nil {
		return err
	}

	for _, m := range r.ahead.Nodes() { // the metadata does not record who votes
		r.end.Members = append(r.end.Members, cluster.Server{ID: m.ID, Voter: true})
	}
	return nil
}

// listOtherMembers lists the other members, which the recovery removes.
func (r *recovery) listOtherMembers() {
	rep := &r.report
	rep.Removed = []RemovedMember{}
	for _, m := range r.ahead.Nodes() {
		if m.ID != rep.Node {
			rep.Removed = append(rep.Removed, RemovedMember{m.ID, m.Name, m.RPC})
		}
	}
	for _, s := range r.end.Members {
		if _, named := r.ahead.Node(s.ID); !named && s.ID != rep.Node {
			r.unnamed = append(r.unnamed, s.ID)
			rep.Removed = append(rep.Removed, RemovedMember{ID: s.ID})
		}
	}
	slices.SortFunc(rep.Removed, func(a, b RemovedMember) int { return strings.Compare(string(a.ID), string(b.ID)) })
}

// probeOtherMembers finds out which of the other members are still running. It probes every address that this node
// knows, since a member may have moved. Members are recognized by their node id, even if their cluster secret differs.
// So an unrelated node at an old address is ignored.
func (r *recovery) probeOtherMembers(ctx context.Context) {
	id := r.d.Identity()
	addrs := slices.Collect(maps.Values(id.Peers))
	for _, m := range r.report.Removed {
		addrs = append(addrs, m.RPC)
	}
	if id.Join != nil {
		addrs = append(addrs, strings.Split(*id.Join, ",")...)
	}
	running := probeAddresses(ctx, r.o.Dial, addrs)
	r.report.Running = []RemovedMember{}
	for _, m := range r.report.Removed {
		if addr, runs := running[m.ID]; runs {
			r.report.Running = append(r.report.Running, RemovedMember{m.ID, m.Name, addr})
		}
	}
}

// probeAddresses returns the nodes that respond at some addresses, each with the first of its addresses in sorted order.
func probeAddresses(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), addrs []string) map[storage.NodeID]string {
	slices.Sort(addrs)
	addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == "" })
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()

	found := make([]storage.NodeID, len(addrs))
	var asking errgroup.Group
	asking.SetLimit(askAtOnce)
	for i, addr := range addrs {
		asking.Go(func() error {
			found[i], _ = cluster.ProbeNodeID(ctx, dial, addr) // an address without a member is no error
			return nil
		})
	}
	_ = asking.Wait()

	running := map[storage.NodeID]string{}
	for i, id := range slices.Backward(found) {
		if id != "" {
			running[id] = addrs[i]
		}
	}
	return running
}

// Refusal returns KindConflict if other members answer and the options do not force the recovery.
func (rep RecoverReport) Refusal(o RecoverOptions) error {
	if len(rep.Running) == 0 || o.Force {
		return nil
	}
	named := make([]string, len(rep.Running))
	for i, m := range rep.Running {
		named[i] = fmt.Sprintf("%s (id %s, %s)", m.Name, m.ID, m.RPC)
	}
	advice := "Check the network and the cluster secret to find out why this node cannot reach them. To recover without them anyway, stop them first"
	if rep.Remedy != "" {
		advice = fmt.Sprintf("This node's Raft log is damaged (%s), so %s", cmp.Or(rep.LogDamage, rep.JournalDamage), rep.Remedy)
	}
	return &storage.Error{
		Op: "offline.Refusal", Kind: storage.KindConflict,
		Text: "nothing was changed, because other members are running: " + strings.Join(named, ", ") + ". A recovery now would create a second cluster. " + advice,
	}
}

// countLostBlobs counts the content that this node cannot reproduce, and lists the part of it that is not coded.
func (r *recovery) countLostBlobs(ctx context.Context) error {
	const op = "offline.Recover"
	rep := &r.report
	if rep.LostFile = r.o.LostFile; rep.LostFile == "" {
		rep.LostFile = r.d.Path(lostFile)
	}
	has, err := blob.HasStore(vfs.Default, r.d.Path(datadir.Blobs))
	if err != nil {
		return err
	}
	rep.BlobsBlank = !has // don't create an empty store: it would hide the loss from the node
	var store *blob.Store
	if has {
		if store, err = stores.OpenBlobs(r.d.Path(datadir.Blobs), rep.Node, nil, r.o.Logger); err != nil { // a store outlives the call that opens it
			return err
		}
		defer func() { _ = store.Close() }() // it was only read, so an error does no harm
		rep.AbsentDrives = absentDrives(store)
	}
	f, err := os.OpenFile(rep.LostFile, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	w := bufio.NewWriter(f)
	err = stores.ForEachLiveBlob(ctx, r.ahead, func(b meta.Blob) error { return r.checkBlob(store, b.CID, w) })
	return storage.Wrap(op, storage.KindInternal, errors.Join(err, w.Flush(), f.Sync(), f.Close()))
}

func (r *recovery) checkBlob(store *blob.Store, cid storage.CID, lost io.Writer) error {
	r.report.Blobs++
	r.report.BlobBytes += cid.Size()
	has := func(name storage.CID) bool {
		if store == nil {
			return false
		}
		status, err := store.CopyStatus(name)
		return err == nil && status == storage.CopyGood || isOnAbsentDrive(store, name)
	}
	if has(cid) {
		return nil
	}
	form, err := r.ahead.Form(cid)
	if err != nil || stores.HasEnoughShards(form, has) {
		return err
	}
	if form.Scheme.IsCoded() {
		r.report.Coded++
		r.report.CodedBytes += cid.Size()
		return nil
	}
	r.report.Lost++
	r.report.LostBytes += cid.Size()
	_, err = fmt.Fprintf(lost, "%s %d\n", cid, cid.Size())
	return err
}

// buildEpochEntry builds the Raft log entry that restarts the cluster's history (a new epoch) with this node
// as the only member. It first tries the entry on the copy of the metadata, since a refused entry
// must not get into the log.
func (r *recovery) buildEpochEntry() (entry []byte, err error) {
	rep := &r.report
	self, known := r.ahead.Node(rep.Node)
	if !known {
		self = meta.Node{ID: rep.Node, Name: string(rep.Node), Capacity: storage.DefaultCapacity}
	}
	self.Incarnation = max(self.Incarnation, r.d.Identity().Incarnation)
	reason := fmt.Sprintf("recovered from node %s, whose log ends at index %d of term %d; what came later is lost", self.ID, rep.LastIndex, rep.LastTerm)
	entry, epoch, err := stores.NewEpochEntry(r.ahead, meta.NewEpoch{Node: self, Others: r.unnamed, Reason: reason}, rep.LastIndex+2, rep.LastTerm)
	rep.Epoch = epoch.Number
	return entry, err
}
