package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/httpserver"
	"ringbin/node/internal/addresses"
	"ringbin/node/optionfile"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// RejoinReport describes what [ResetMembership] would erase, and the evidence that other nodes have it too.
type RejoinReport struct {
	Node    storage.NodeID `json:"node"`
	Cluster string         `json:"cluster_id"` // empty if the node is not a member, or if its reset was interrupted
	// Discards is nil if the state cannot be read, and Unreadable then says why.
	Discards   *Holdings `json:"discards,omitempty"`
	Unreadable string    `json:"unreadable,omitempty"`
	Damaged    bool      `json:"damaged"` // its Raft log or its metadata

	Others     []string `json:"other_members,omitempty"` // their addresses
	Responding int      `json:"responding"`              // how many of them
	// Confirmed is the address of a member whose cluster works without this node. Unasked says why none could be asked.
	Confirmed string `json:"confirmed_by,omitempty"`
	Unasked   string `json:"unasked,omitempty"`
	// Original is the address of a running node with the same id, of whose data directory this one is a copy.
	Original string `json:"original,omitempty"`
	Removed  bool   `json:"removed"`
	// Successor is the cluster that has taken over with all writes in a handover.
	Successor string `json:"successor,omitempty"`

	// LeftOut counts the writes in this node's log that its cluster has lost, because another node was recovered.
	LeftOut int `json:"writes_left_out,omitempty"`
	// MissedRecoveries counts the recoveries since this node's log ended. After several, LeftOut may be too low.
	MissedRecoveries uint64 `json:"missed_recoveries,omitempty"`
	// Uncounted is true if the cluster was recovered, and the later writes in this node's log could not be counted.
	Uncounted bool `json:"writes_uncounted,omitempty"`

	end      cluster.LogEnd // zero unless the log and the metadata are intact
	recovery peer.Recovery  // the cluster's last one, if a member has removed this node
}

// RejoinOptions are the options of [CheckRejoin].
type RejoinOptions struct {
	DataDir string
	// Secret or SecretFile has the cluster secret, which a member requires before it reports its state.
	// The default is the secret in the data directory.
	Secret     []byte
	SecretFile string
}

// Holdings are the main figures of a node's state.
type Holdings struct {
	HadAccounts  bool  `json:"had_accounts"` // including deleted ones
	Accounts     int64 `json:"accounts"`
	References   int64 `json:"references"`
	Objects      int64 `json:"objects"`
	BalanceCents int64 `json:"balance_cents"`
}

// CheckRejoin examines a stopped node and contacts its cluster. Call [RejoinReport.Refusal] before [ResetMembership].
func CheckRejoin(ctx context.Context, o RejoinOptions) (RejoinReport, error) {
	d, err := datadir.OpenForReset(o.DataDir)
	if err != nil {
		return RejoinReport{}, err
	}
	r := &recovery{d: d, o: RecoverOptions{Logger: slog.New(slog.DiscardHandler)}}
	defer func() { _ = r.close() }() // only the copy of the metadata was changed

	id := d.Identity()
	rep := RejoinReport{Node: id.Node}
	if id.Cluster == "" || id.Format == datadir.FormatResetting {
		return rep, nil
	}

	rep.Cluster = id.Cluster
	rep.Removed = slices.Contains(id.Removed, id.Node)
	if rep.Removed {
		rep.recovery = id.Recovery
	}
	rep.Damaged = isStateDamaged(ctx, d)
	if err := rep.readState(ctx, r); err != nil {
		rep.Unreadable = explainFullDisk(d, err).Error()
	}
	responding := rep.probeMembers(ctx, id)
	if err := rep.askMembers(ctx, o, responding); err != nil {
		rep.Unasked = err.Error()
	}
	if rep.recovery.Epoch == 0 {
		return rep, ctx.Err()
	}

	if rep.Unreadable == "" {
		if err := rep.countWritesLeftOut(r); err != nil {
			rep.Unreadable = explainFullDisk(d, err).Error()
		}
	}
	rep.Uncounted = rep.Unreadable != "" && d.HasEntries(datadir.Raft)
	return rep, ctx.Err()
}

// countWritesLeftOut counts the writes that the replayed log has from the index at which another node was recovered.
func (rep *RejoinReport) countWritesLeftOut(r *recovery) error {
	own, err := r.ahead.Epoch()
	if err != nil || own.Number >= rep.recovery.Epoch { // this node has joined after that recovery
		return err
	}
	rep.MissedRecoveries = rep.recovery.Epoch - own.Number

	firstLeftOut := rep.recovery.Index - 1 // the recovery's new configuration has taken its place
	rep.LeftOut, err = r.log.CountCommands(firstLeftOut, func(command []byte) bool {
		summary, _ := meta.SummarizeEntry(command) // a newer version's command counts as a write
		return summary.HasWrites
	})
	return err
}

// readState replays the Raft log as a recovery does, because after a crash the metadata lacks the last writes.
func (rep *RejoinReport) readState(ctx context.Context, r *recovery) error {
	if !r.d.HasEntries(datadir.Meta) {
		return fmt.Errorf("%s is missing or empty", r.d.Path(datadir.Meta))
	}
	if err := table.CheckTables(ctx, vfs.Default, r.d.Path(datadir.Meta)); err != nil {
		return err
	}
	if err := r.replayLogOnCopy(); err != nil {
		return err
	}

	if !rep.Damaged && r.report.LogDamage == "" && r.report.JournalDamage == "" {
		rep.end = r.end
	}
	if handover := r.ahead.Handover(); !handover.Forced {
		rep.Successor = handover.Successor
	}
	var err error
	rep.Discards, err = countHoldings(r.ahead)
	return err
}

func countHoldings(fsm *meta.FSM) (*Holdings, error) {
	state, err := fsm.InitState()
	if err != nil {
		return nil, err
	}
	counts := fsm.RecordCounts()
	h := &Holdings{HadAccounts: !state.New, Accounts: counts.Accounts, References: counts.References, Objects: counts.Objects}

	for cursor := ""; ; {
		page, next, err := fsm.Accounts(cursor, recoverBatch)
		if err != nil {
			return nil, err
		}
		for _, account := range page {
			h.BalanceCents += account.BalanceCents
		}
		if next == "" {
			return h, nil
		}
		cursor = next
	}
}

// probeMembers recognizes members by their ids, so a node that was reset, or one of another cluster, does not count.
// It returns the addresses of those that respond.
func (rep *RejoinReport) probeMembers(ctx context.Context, id datadir.Identity) (responding []string) {
	rep.Others = id.OtherMembers()

	addrs := slices.Collect(maps.Values(id.Peers))
	if id.Join != nil {
		addrs = append(addrs, strings.Split(*id.Join, ",")...)
	}
	running := probeAddresses(ctx, new(net.Dialer).DialContext, addrs)
	rep.Original = running[id.Node]
	for member, addr := range running {
		_, isKnown := id.Peers[member]
		if isKnown && member != id.Node && !slices.Contains(id.Removed, member) {
			responding = append(responding, addr)
		}
	}
	rep.Responding = len(responding)
	return responding
}

// askMembers looks for a member whose cluster works without this node. It calls under this node's id, because a member
// tells only the caller itself that it was removed.
func (rep *RejoinReport) askMembers(ctx context.Context, o RejoinOptions, addrs []string) error {
	if len(addrs) == 0 {
		return nil
	}
	if len(o.Secret) == 0 && o.SecretFile == "" {
		o.Secret = datadir.PeekSecret(vfs.Default, o.DataDir)
	}
	if len(o.Secret) == 0 && o.SecretFile == "" {
		return errors.New("no cluster secret is configured")
	}

	trust, err := optionfile.LoadClusterSecret(o.Secret, o.SecretFile)
	if err != nil {
		return err
	}
	self, err := trust.IssueIdentity(rep.Node)
	if err != nil {
		return err
	}
	peers := addresses.NewVisitorClient(httpserver.System{}, self)
	defer peers.CloseIdle()

	var failure error
	for _, addr := range addrs {
		status, err := peers.StatusAt(ctx, addr)
		switch {
		case cluster.IsSecretMismatch(err):
			failure = fmt.Errorf("%s has another cluster secret", addr)
		case err != nil:
			failure = err
		case !rep.isDispensableFor(status):
		case status.Removed || peers.ConfirmQuorumAt(ctx, addr) == nil: // a leader needs seconds to notice that it has no quorum
			rep.Confirmed, rep.recovery = addr, status.Recovery
			return nil
		}
	}
	return failure
}

// isDispensableFor reports whether a member's cluster works without this node, and has every write that it has
// acknowledged, or has given them up in a recovery. A leader has all entries that were committed up to its term.
func (rep *RejoinReport) isDispensableFor(member peer.Status) bool {
	hasOtherLeader := member.Leader != "" && member.Leader != rep.Node && member.Term >= rep.end.Term
	return member.Removed || hasOtherLeader
}

// mayBeNeededForQuorum reports whether all other members together may lack a majority of the votes.
func (rep *RejoinReport) mayBeNeededForQuorum() bool {
	if rep.end.Members == nil {
		return len(rep.Others) < datadir.QuorumWithoutOne
	}

	var own, others int
	for _, s := range rep.end.Members {
		switch {
		case !s.Voter:
		case s.ID == rep.Node:
			own++
		default:
			others++
		}
	}
	return others <= own
}

// Refusal returns KindConflict if the node may have the only record of acknowledged writes, or if its
// cluster has no quorum without it.
func (rep *RejoinReport) Refusal() error {
	const (
		unchanged    = "nothing was changed, because "
		orForce      = "If another cluster has replaced this one, or to discard this data permanently, copy the data directory and add --force"
		toKeepWrites = `To keep them, stop the recovered node, run "ringbin cluster recover" here, ` +
			"and rejoin that node with --force, which discards the writes since its recovery."
	)
	refuse := func(format string, args ...any) error {
		return &storage.Error{Op: "offline.Refusal", Kind: storage.KindConflict, Text: unchanged + fmt.Sprintf(format, args...)}
	}

	// One member that responds proves nothing, because it may have missed the last writes. But each write has reached
	// a majority of the voters, so all members together have it.
	allVotersRemain := rep.Responding >= len(rep.Others) && !rep.mayBeNeededForQuorum()
	isUnused := rep.Discards != nil && !rep.Discards.HadAccounts && !rep.Damaged
	livesElsewhere := allVotersRemain || rep.Confirmed != "" || rep.Original != "" || rep.Successor != ""
	others := strings.Join(rep.Others, ", ")

	switch {
	case rep.MissedRecoveries > 1 && !isUnused: // the cluster records only the index of the last one
		return refuse("the cluster was recovered %d times without this node, so it may lack later writes that this node has. %s %s",
			rep.MissedRecoveries, toKeepWrites, orForce)
	case rep.LeftOut > 0:
		return refuse("the cluster was recovered from another node, and lacks up to %d later writes that this node has. %s %s",
			rep.LeftOut, toKeepWrites, orForce)
	case rep.Uncounted:
		return refuse("the cluster was recovered from another node, and this node's state cannot be checked for later writes. "+
			"Correct the cause if you can: %s. %s", rep.Unreadable, orForce)
	case rep.Cluster == "" || rep.Removed || isUnused || livesElsewhere:
		return nil
	case len(rep.Others) == 0:
		return refuse("this node is the only member of its cluster, so it has the only copy of the metadata. "+
			"To form a cluster with another node, rejoin the one that has no data. %s", orForce)
	case rep.Responding == 0 && !rep.Damaged:
		return refuse("none of the other members (%s) responds, so this node may have the last copy of the metadata. "+
			"Start them first, or after a recovery, the recovered node. %s", others, orForce)
	case rep.Unasked != "":
		return refuse("this node may have the only record of the last writes, and the other members (%s) could not be asked for theirs: %s. "+
			"Run the command again with the node's --config or --cluster-secret-file", others, rep.Unasked)
	case rep.Damaged:
		return refuse("this node is damaged and the other members (%s) have no quorum without it, so it may have the only record of the last writes. "+
			"Start those that are down. If that gives them no quorum, %s", others, datadir.RemedyWithoutQuorum)
	}
	return refuse("the other members (%s) have no quorum without this node, so resetting it would stop the cluster, and could erase its last writes. "+
		"Start this node again, and first start or replace the members that are down. %s", others, orForce)
}

func isStateDamaged(ctx context.Context, d *datadir.Dir) bool {
	if cluster.CheckLog(d.Path(datadir.Raft), meta.CheckEntry, func(string) {}).Damaged {
		return true
	}
	return d.Exists(datadir.Meta) && table.CheckTables(ctx, vfs.Default, d.Path(datadir.Meta)) != nil
}

// ResetMembership turns a former member into a new node that keeps its blobs. The node gets a
// new id and joins like any other, but need not fetch the blobs that it already has.
// Use it for the other members after a recovery, and for old disks that turn up
// later. It returns the old and the new id.
func ResetMembership(path string) (was, is storage.NodeID, err error) {
	d, err := datadir.OpenForReset(path)
	if err != nil {
		return "", "", err
	}

	was = d.Identity().Node
	err = d.ResetMembership()
	is = d.Identity().Node
	return was, is, explainFullDisk(d, errors.Join(err, d.Close()))
}
