// Package datadir manages a node's data directory: its lock, the names in it, and
// node.json, which contains the node's identity.
package datadir

import (
	"bytes"
	"crypto/rand"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	iofs "io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster/peer"
	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Names inside the data directory.
const (
	IdentityFile = "node.json"
	IdentityCopy = "node.json.copy"
	LockFile     = drive.LockFile
	DriveStamps  = drive.StampsFile
	SecretFile   = "cluster.secret"
	KeysFile     = "keys.env" // the generated keys of the first account, for the operator
	Raft         = "raft"
	Meta         = "meta"
	Blobs        = "blobs"
	Logs         = "logs"
	Spool        = "spool"
	Ballast      = "ballast"
	States       = "standby"     // the metadata of a standby
	RestoreWork  = "restore.tmp" // the metadata of a backup that is being restored
	RecoverWork  = "recover.tmp" // a copy of the metadata, to which a recovery applies the Raft log first

	// ForgottenSuffix ends the names of Meta and Raft if a release up to 1.4.0 was interrupted while it removed them.
	ForgottenSuffix = ".forgotten"

	// Format versions of node.json. A node writes FormatLeveled once its cluster uses features that ringbin's
	// first release lacks. That release accepts only FormatReleased, so it then refuses to start.
	FormatReleased  = 1
	FormatLeveled   = 2 // the cluster's feature level was raised
	FormatStandby   = 3 // no node may start: it would delete the metadata, and then the content
	FormatRestoring = 4 // only a restore may use the directory, which is incomplete
	FormatJournal   = 5 // the Raft log may have a journal, whose entries versions up to 1.4.0 would ignore
	FormatResetting = 6 // only "cluster rejoin" may use the directory, whose Raft log is incomplete

	formatNewest = FormatResetting
)

// FormatForLevel returns the format of node.json for a node whose cluster is at the given feature
// level.
func FormatForLevel(level meta.Level) int {
	if level > meta.LevelReleased {
		return FormatLeveled
	}
	return FormatReleased
}

// Identity is the content of node.json. The file is written under a temporary name
// and then renamed, so that readers always see a complete one.
type Identity struct {
	Format      int            `json:"format"`
	Node        storage.NodeID `json:"node_id"`
	Incarnation uint64         `json:"incarnation"`
	// Cluster is the cluster's id, set once this node's Raft log records it as a member. If Cluster is set but the
	// log is gone, the node may have forgotten a Raft vote, so it must take a new node id (invariant I15).
	Cluster string `json:"cluster_id,omitempty"`
	// Promise lists the nodes with which this node has agreed to form a new cluster. It will never
	// bootstrap a cluster with any other set of nodes.
	Promise []storage.NodeID `json:"promise,omitempty"`
	// Peers are the last known RPC addresses of the cluster's members. The node uses them at startup,
	// until it can read the current addresses from the replicated metadata.
	Peers map[storage.NodeID]string `json:"peers,omitempty"`
	// Join is the most recent --join value that the node accepted as belonging to its own cluster. It is
	// nil if the node became a member under a version that did not record this.
	Join *string `json:"join,omitempty"`
	// WrongJoin is a --join option whose addresses belong to another cluster.
	WrongJoin string `json:"wrong_join,omitempty"`
	// Removed lists the members that a cluster recovery removed. The node uses this list at
	// startup, until the Raft log is applied and the metadata lists them too. A node that learns of
	// its own removal adds its own id.
	Removed []storage.NodeID `json:"removed,omitempty"`
	// Recovery is the cluster's last one, if any, while Removed has this node's own id. The writes that this node has
	// from there on may exist nowhere else.
	Recovery peer.Recovery `json:"recovery,omitzero"`
	// SecretMarks are fingerprints of the cluster secrets with which this node last reached a
	// leader, see [cluster.Trust.Fingerprints]. The list is empty if an older version ran here last.
	SecretMarks []string `json:"secret_marks,omitempty"`
	// Level is a cluster level that this node has applied. It is 0 if a release before 2.0.0 wrote the file last.
	Level meta.Level `json:"level,omitempty"`
	// Standby is set in FormatStandby. Node and Cluster are then the ids that a promotion will use.
	Standby Standby `json:"standby,omitzero"`
	// Restore is set in FormatRestoring. Node and Cluster are then the ids that the restored node will have.
	Restore Restore `json:"restore,omitzero"`
	// Promoted is set if the node was a standby whose promotion has checked the cluster secret.
	Promoted bool `json:"promoted,omitempty"`
	// HandedOverTo is the last cluster to which this node has seen a handover completed. It stays after a cancellation.
	// HandedOverUntil is the last index at which that handover was known to stand.
	HandedOverTo    string `json:"handed_over_to,omitempty"`
	HandedOverUntil uint64 `json:"handed_over_until,omitempty"`
	// ReplacedBy is a cluster at the other site that was promoted in place of this node's, without such a handover.
	ReplacedBy string `json:"replaced_by,omitempty"`
}

// OtherMembers returns the addresses of the other members in the node's last run, sorted.
func (id Identity) OtherMembers() (addrs []string) {
	for member, addr := range id.Peers {
		if member != id.Node && !slices.Contains(id.Removed, member) {
			addrs = append(addrs, addr)
		}
	}
	slices.Sort(addrs)
	return addrs
}

// IsAlone reports whether the node is known to have been its cluster's only member.
func (id Identity) IsAlone() bool { return len(id.Peers) > 0 && len(id.OtherMembers()) == 0 }

// Dir is the data directory of a node, locked for one process.
type Dir struct {
	fs   vfs.FS
	path string
	lock io.Closer

	mu sync.Mutex // protects id and node.json
	id Identity
}

// Open locks a data directory, protects it from other users, and reads the node's
// identity. It makes the directory and a new identity if there are none. Open returns
// KindConflict (data_dir_in_use) if another process uses the directory, KindForbidden
// (data_dir_access) if this process has no access to it, and KindCorrupt
// (identity_damaged) if node.json is damaged.
func Open(fs vfs.FS, path string) (*Dir, error) { return open(fs, path, (*Dir).loadOrCreateIdentity) }

func open(fs vfs.FS, path string, load func(*Dir) error) (*Dir, error) {
	const op = "datadir.Open"
	if path == "" {
		return nil, storage.Invalid(op, "", "data-dir", "required")
	}
	if err := CheckFirstUse(fs, path); err != nil {
		return nil, err
	}
	if err := durable.MkdirAll(fs, path); err != nil {
		return nil, ExplainAccessError(path, storage.E(op, storage.KindInternal, err))
	}
	lock, err := lockDataDir(fs, path)
	if err != nil {
		return nil, err
	}
	d := &Dir{fs: fs, path: path, lock: lock}
	_ = d.RestrictPermissions() // the node calls RestrictPermissions again after it has started, and logs the error
	if err := load(d); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

func lockDataDir(fs vfs.FS, path string) (io.Closer, error) {
	lock, err := fs.Lock(fs.PathJoin(path, LockFile))
	if _, file := errors.AsType[*iofs.PathError](err); file {
		return nil, ExplainAccessError(path, storage.E("datadir.lockDataDir", storage.KindInternal, err)) // the lock file can't be opened
	}
	if err != nil {
		return nil, &storage.Error{
			Op: "datadir.lockDataDir", Kind: storage.KindConflict, Code: errcode.DataDirInUse,
			Text: fmt.Sprintf("data directory %s is used by another process", path), Err: err,
		}
	}
	return lock, nil
}

func (d *Dir) loadOrCreateIdentity() error {
	err := d.readMemberIdentity()
	if isNotExist(err) && d.hasLostIdentity() {
		return d.identityDamageError("missing", err)
	}
	if isNotExist(err) {
		d.id = Identity{Format: FormatReleased, Node: NewNodeID(), Incarnation: 1}
		return d.saveIdentity()
	}
	if err != nil {
		return err
	}
	d.updateIdentityCopy()
	return d.handleLostData()
}

// readIdentity reads node.json, and refuses an unfinished restore or reset.
func (d *Dir) readIdentity() error {
	if err := d.readAnyIdentity(); err != nil {
		return err
	}
	if err := d.refuseUnfinishedReset(); err != nil {
		return err
	}
	return d.refuseUnfinishedRestore()
}

func (d *Dir) readAnyIdentity() error {
	b, err := d.ReadFile(IdentityFile)
	if err != nil {
		return err
	}
	d.id, err = decodeIdentity(b, d.Path(IdentityFile))
	if storage.KindOf(err) == storage.KindCorrupt {
		return d.identityDamageError("damaged", err)
	}
	return err
}

// handleLostData handles a cluster member that has lost part of its data directory. If the Raft log is
// missing, the node gets a new id, unless it is the only member. If the blob store is missing, the node increments its incarnation
// number, so that the cluster no longer counts on the copies that the node had stored.
func (d *Dir) handleLostData() error {
	if d.id.Cluster == "" {
		return nil
	}
	for _, folder := range []string{Raft, Meta, Blobs} {
		if err := d.checkIsReachable(folder); err != nil {
			return err
		}
	}

	if !d.Exists(Raft) && d.id.IsAlone() && d.HasEntries(Meta) {
		return nil // no other node has that metadata, so the start fails at the Raft log instead
	}
	if !d.Exists(Raft) && d.id.IsAlone() { // a new id would start an empty cluster, and could not decrypt the stored secrets
		return &storage.Error{
			Op: "datadir.handleLostData", Kind: storage.KindCorrupt,
			Text: fmt.Sprintf(`%s and the metadata in %s are missing, and no other node has them: put them back, or mount their volume. `+
				`If they are gone, move the data directory away, and run "ringbin backup restore" or start a new cluster`, d.Path(Raft), d.Path(Meta)),
		}
	}
	if !d.Exists(Raft) {
		// Remove the metadata too. The cluster that this node joins next may have a different history, for
		// example if an operator has restored a backup or recovered the cluster after it lost its majority.
		if err := d.eraseOwnEntries(Meta); err != nil {
			return storage.E("datadir.handleLostData", storage.KindInternal, err)
		}
		d.id = Identity{Format: FormatReleased, Node: NewNodeID(), Incarnation: 1, Peers: d.id.Peers}
		return d.saveIdentity()
	}
	if !d.Exists(Blobs) && d.id.IsAlone() && d.HasEntries(Meta) { // the folder could not be put back over a new database
		return &storage.Error{
			Op: "datadir.handleLostData", Kind: storage.KindCorrupt,
			Text: fmt.Sprintf(`%s is missing, and no other node has its content: put it back, or mount its volume. `+
				`If it is gone, create it empty for the node's user, start the node, and run "ringbin backup refill"`, d.Path(Blobs)),
		}
	}
	blobs, err := blob.HasStore(d.fs, d.Path(Blobs))
	if err == nil && !blobs {
		d.id.Incarnation++
		return d.saveIdentity()
	}
	return err
}

// PeekIdentity reads the identity of a data directory without opening it. It returns the zero value if it cannot, and
// leaves reporting the error to Open.
func PeekIdentity(path string) Identity { return PeekIdentityIn(vfs.Default, path) }

// PeekIdentityIn is [PeekIdentity] for any file system.
func PeekIdentityIn(fs vfs.FS, path string) Identity {
	d := &Dir{fs: fs, path: path}
	if d.readAnyIdentity() != nil {
		return Identity{}
	}
	return d.id
}

// PeekSecret reads the cluster secret in a data directory without opening it. It returns nil if it cannot.
func PeekSecret(fs vfs.FS, path string) []byte {
	secret, _ := (&Dir{fs: fs, path: path}).ReadFile(SecretFile)
	return secret
}

// WasInMultiHostCluster reports whether the node in a data directory has been in a cluster that spans several
// machines. If node.json exists but can't be read, it returns true, and leaves reporting the error to Open.
//
// It looks only at the members' addresses in node.json, which every version of ringbin keeps up to date
// within seconds. If they are all loopback addresses, this node's included, the cluster ran on one machine.
func WasInMultiHostCluster(path string) bool {
	d := &Dir{fs: vfs.Default, path: path}
	if err := d.readAnyIdentity(); err != nil {
		return !isNotExist(err)
	}
	others, remote := false, false
	for id, addr := range d.id.Peers {
		at, err := netip.ParseAddrPort(addr)
		others = others || id != d.id.Node
		remote = remote || err != nil || !at.Addr().IsLoopback()
	}
	return others && remote
}

// RemovalStatus returns the cluster of the node in a data directory, and whether that node knows
// that the cluster has removed it. It takes no lock.
func RemovalStatus(path string) (cluster string, removed bool) {
	d := &Dir{fs: vfs.Default, path: path}
	if err := d.readIdentity(); err != nil {
		return "", false
	}
	return d.id.Cluster, slices.Contains(d.id.Removed, d.id.Node)
}

// RejoinInstructions returns instructions for the operator on how to make a node join its cluster again as
// a new member. They are for a node that can't continue under its old id.
func RejoinInstructions(path string) string {
	return fmt.Sprintf("run \"ringbin cluster rejoin --data-dir %s --yes\", which keeps its copies of content, and start it with --join (docs/operate/troubleshooting.md#rejoin-a-node)", shell.Quote(path))
}

// Exists reports whether the data directory contains a file or subdirectory with this name.
func (d *Dir) Exists(name string) bool {
	_, err := d.fs.Stat(d.Path(name))
	return err == nil
}

// HasEntries reports whether a folder of the data directory contains anything of ringbin's, or may do so.
func (d *Dir) HasEntries(folder string) bool {
	names, err := d.listFolder(folder)
	return err != nil || len(names) > 0
}

func (d *Dir) listFolder(folder string) ([]string, error) {
	names, err := d.fs.List(d.Path(folder))
	if isNotExist(err) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == lostAndFound }), err
}

// EmptyFolder durably removes the content of a folder. The folder stays, because it may be a link or a mount point.
func (d *Dir) EmptyFolder(folder string) error {
	names, err := d.listFolder(folder)
	for _, name := range names {
		err = errors.Join(err, d.fs.RemoveAll(d.fs.PathJoin(d.Path(folder), name)))
	}
	if err != nil || !d.Exists(folder) {
		return err
	}
	return durable.SyncDir(d.fs, d.Path(folder))
}

// RemoveFolder removes a folder and its content.
func (d *Dir) RemoveFolder(folder string) error { return d.fs.RemoveAll(d.Path(folder)) }

// Path returns the path of a file or subdirectory of the data directory.
func (d *Dir) Path(name string) string { return d.fs.PathJoin(d.path, name) }

// Identity returns the node's identity. It is called often, so it does not copy maps and
// slices. That is safe, because updates replace them instead of modifying them.
func (d *Dir) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.id
}

// UpdateIdentity applies change to the node's identity, and writes node.json durably. If the write fails, it
// also undoes the change in memory, so that callers do not take it for saved.
func (d *Dir) UpdateIdentity(change func(*Identity)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	was := d.id
	change(&d.id)
	err := d.saveIdentity()
	if err != nil {
		d.id = was
	}
	return err
}

// WriteIdentity writes node.json into a directory that is being prepared for a new node.
func WriteIdentity(fs vfs.FS, path string, id Identity) error {
	return (&Dir{fs: fs, path: path, id: id}).saveIdentity()
}

func (d *Dir) saveIdentity() error {
	b, err := encodeIdentity(d.id)
	if err != nil {
		return err
	}
	if err := d.removeIdentityCopy(); err != nil {
		return err
	}
	if err := d.WriteFile(IdentityFile, b); err != nil {
		return err
	}
	d.updateIdentityCopy()
	return nil
}

// WriteFile replaces a file of the directory in one durable step.
func (d *Dir) WriteFile(name string, b []byte) error {
	return storage.Wrap("datadir.WriteFile", storage.KindInternal, durable.WriteFile(d.fs, d.Path(name), b))
}

// ReadFile returns the content of a file of the directory. If there is no such file,
// the error is fs.ErrNotExist.
func (d *Dir) ReadFile(name string) ([]byte, error) {
	f, err := d.fs.Open(d.Path(name))
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, storage.Wrap("datadir.ReadFile", storage.KindInternal, errors.Join(err, f.Close()))
}

// Close releases the lock of the directory.
func (d *Dir) Close() error {
	return storage.Wrap("datadir.Close", storage.KindInternal, d.lock.Close())
}

// NewNodeID returns a new id with 80 random bits. It is in lower-case base32, because certificates
// contain it as a DNS name.
func NewNodeID() storage.NodeID {
	b := make([]byte, 10)
	_, _ = rand.Read(b) // never fails: crypto/rand ends the process instead
	return storage.NodeID(strings.ToLower(base32.StdEncoding.EncodeToString(b)))
}

func isNotExist(err error) bool { return errors.Is(err, iofs.ErrNotExist) }

// OpenExisting locks an existing data directory and reads the node's identity. Unlike
// Open, it makes no files and does not check for lost directories. OpenExisting returns
// KindNotFound if there is no node.json. It returns KindConflict (data_dir_in_use) if
// another process uses the directory, and KindCorrupt (identity_damaged) if node.json is
// damaged.
func OpenExisting(path string) (*Dir, error) { return openExisting(path, (*Dir).readMemberIdentity) }

func openExisting(path string, load func(*Dir) error) (*Dir, error) {
	const op = "datadir.OpenExisting"
	fs := InheritingFS(vfs.Default)
	d := &Dir{fs: fs, path: path}
	if path == "" {
		return nil, storage.Invalid(op, "", "data-dir", "required")
	}
	if _, err := fs.Stat(d.Path(IdentityFile)); isNotExist(err) && d.hasLostIdentity() {
		return nil, d.identityDamageError("missing", err)
	}
	if !d.Exists(IdentityFile) {
		text := fmt.Sprintf("%s is not a node's data directory: it has no %s. Check the path, that its disk is mounted, and that this user may read it", path, IdentityFile)
		return nil, &storage.Error{Op: op, Kind: storage.KindNotFound, Text: text}
	}
	lock, err := lockDataDir(fs, path)
	if err != nil {
		return nil, err
	}
	d.lock = lock
	if err := load(d); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

// Modes of the data directory and of the secret in it: other users have no rights.
const (
	dirMode    = 0o700
	secretMode = 0o600

	othersBits = 0o077
)

// RestrictPermissions removes other users' permissions from the data directory, and from the secrets
// that the node made in it. An administrator, a restore or a copy may have loosened the modes.
// Callers only log the error, since a node also runs in a directory whose mode it can't change.
func (d *Dir) RestrictPermissions() error {
	if vfs.Root(d.fs) != vfs.Default {
		return nil // a file system in memory has no modes
	}
	return errors.Join(restrictMode(d.path, dirMode), restrictMode(d.Path(SecretFile), secretMode), restrictMode(d.Path(KeysFile), secretMode))
}

// errShared is the error for a directory with the sticky bit, such as /tmp. Protect
// does not change its mode, since other users need it.
var errShared = errors.New("it is shared with other users: give the node a directory of its own")

// restrictMode sets the mode of a file or directory if other users have rights to it. A
// missing path is no error.
func restrictMode(path string, mode os.FileMode) error {
	st, err := os.Stat(path)
	switch {
	case isNotExist(err):
		return nil
	case err != nil:
	case st.Mode().Perm()&othersBits == 0:
	case st.Mode()&os.ModeSticky != 0:
		err = errShared
	default:
		err = os.Chmod(path, mode)
	}
	if err != nil {
		return fmt.Errorf("protect %s: %w", path, err)
	}
	return nil
}

// WriteSecret writes the cluster secret of a node that runs alone. Only this user can
// read the file.
func (d *Dir) WriteSecret(b []byte) error { return d.writePrivate(SecretFile, b) }

// WriteKeys writes KeysFile in the same way.
func (d *Dir) WriteKeys(b []byte) error { return d.writePrivate(KeysFile, b) }

func (d *Dir) writePrivate(name string, b []byte) error {
	if err := d.WriteFile(name, b); err != nil {
		return err
	}
	_ = d.RestrictPermissions() // the node calls RestrictPermissions again after it has started, and logs the error
	return nil
}

// checksumMember is the start of the last JSON field in node.json. The field holds the
// checksum of all bytes before it. Older versions ignore that field and write the file without
// it, so a file without a checksum is valid.
const checksumMember = ",\n  \"checksum\": \""

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksumOf(b []byte) string { return fmt.Sprintf("%08x", crc32.Checksum(b, castagnoli)) }

func encodeIdentity(id Identity) ([]byte, error) {
	b, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return nil, storage.E("datadir.encodeIdentity", storage.KindInternal, err)
	}
	b = bytes.TrimSuffix(b, []byte("\n}"))
	return fmt.Appendf(b, "%s%s\"\n}\n", checksumMember, checksumOf(b)), nil
}

// decodeIdentity decodes node.json and checks its checksum. The path is only for
// error messages.
func decodeIdentity(b []byte, path string) (Identity, error) {
	const op = "datadir.decodeIdentity"
	var id Identity
	err := json.Unmarshal(b, &id)
	if at := bytes.LastIndex(b, []byte(checksumMember)); err == nil && at >= 0 {
		var sum struct {
			Checksum string `json:"checksum"`
		}
		if err = json.Unmarshal(b, &sum); err == nil && sum.Checksum != checksumOf(b[:at]) {
			err = fmt.Errorf("its checksum is %s, and should be %s", sum.Checksum, checksumOf(b[:at]))
		}
	}
	if err != nil {
		return id, storage.E(op, storage.KindCorrupt, err)
	}
	if id.Format < FormatReleased || id.Format > formatNewest {
		return id, storage.E(op, storage.KindConflict, fmt.Errorf("%s has format %d, but this version supports only %d", path, id.Format, formatNewest))
	}
	return id, nil
}
