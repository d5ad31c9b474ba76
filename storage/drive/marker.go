package drive

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"strconv"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/durable"
)

// MarkerFile is the name of the file that makes a directory a drive.
const MarkerFile = "ringbin-drive.json"

const (
	markerFormat   = 1
	markerBytesMax = 64 << 10
	claimLockFile  = "ringbin-drive.lock"
	idDigits       = 16
)

// ID identifies a drive wherever it is mounted. It is random and never 0.
type ID uint64

// String returns the id as 16 hexadecimal digits.
func (id ID) String() string { return fmt.Sprintf("%0*x", idDigits, uint64(id)) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(b []byte) error {
	n, err := strconv.ParseUint(string(b), 16, 64)
	if err != nil || n == 0 || ID(n).String() != string(b) {
		return fmt.Errorf("%q is not a drive id", b)
	}
	*id = ID(n)
	return nil
}

func newID() ID {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return ID(max(binary.BigEndian.Uint64(b[:]), 1))
}

// Removal is the progress of removing a drive from its node. It is empty for a drive in use.
type Removal string

// The stages of a removal.
const (
	RemovalStarted  Removal = "started"
	RemovalFinished Removal = "finished"
)

// Marker is the content of [MarkerFile].
type Marker struct {
	Format int `json:"format"`
	ID     ID  `json:"id"`
	// Node is empty until a node claims the drive. After a takeover, Cluster and FormerNode name the previous owner.
	Cluster    string         `json:"cluster_id,omitempty"`
	Node       storage.NodeID `json:"node_id,omitempty"`
	FormerNode storage.NodeID `json:"former_node_id,omitempty"`
	MinFree    int64          `json:"min_free_bytes,omitempty"` // 0: DefaultMinFreePercent of the volume
	Removal    Removal        `json:"removal,omitempty"`
	// Stamp and DataDir identify the data directory that used the drive last. Version 1.1.0 wrote neither.
	Stamp   Stamp  `json:"stamp,omitzero"`
	DataDir string `json:"data_dir,omitempty"`
	// ProtectedFor names a former owner whose blobs may be on the drive. While it is set, no blob is deleted.
	ProtectedFor string `json:"protected_for,omitempty"`
}

// Claimed reports whether a node counts on the drive.
func (m Marker) Claimed() bool { return m.Node != "" && m.Removal != RemovalFinished }

// DescribeOwner names the node that has claimed the drive, for a message.
func (m Marker) DescribeOwner() string {
	owner := fmt.Sprintf("node %s of cluster %s", m.Node, m.Cluster)
	if m.DataDir != "" {
		owner += ", whose data directory was " + m.DataDir
	}
	return owner
}

// sameOwner reports whether two markers differ at most in MinFree, which the operator may change while a node runs.
func (m Marker) sameOwner(other Marker) bool {
	other.MinFree = m.MinFree
	return m == other
}

// errBadMarker is wrapped by the error for a marker that was read but can't be understood.
var errBadMarker = errors.New("the marker is damaged or was written by a newer version")

// ReadMarker returns the marker of the drive at path. If there is none, the error is fs.ErrNotExist.
func ReadMarker(fs vfs.FS, path string) (Marker, error) {
	name := fs.PathJoin(path, MarkerFile)
	f, err := fs.Open(name)
	if err != nil {
		return Marker{}, err
	}
	b, err := io.ReadAll(io.LimitReader(f, markerBytesMax))
	if err := errors.Join(err, f.Close()); err != nil {
		return Marker{}, err
	}
	var m Marker
	if err := decodeStrictly(b, &m); err != nil || m.Format != markerFormat || m.ID == 0 || m.MinFree < 0 {
		return Marker{}, fmt.Errorf("%s: %w", name, errBadMarker)
	}
	return m, nil
}

// decodeStrictly refuses an unknown field, which may be a known one with a damaged name. A new field needs a new format.
func decodeStrictly[T any](b []byte, into *T) error {
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}

func writeMarker(fs vfs.FS, path string, m Marker) error {
	b, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(fs, fs.PathJoin(path, MarkerFile), append(b, '\n'))
}

// withMarkerLock runs op, which reads and writes the marker, while no other process does.
func withMarkerLock(fs vfs.FS, path string, op func() error) error {
	lock, err := fs.Lock(fs.PathJoin(path, claimLockFile))
	if err != nil {
		return fmt.Errorf("lock the marker: %w", err)
	}
	return errors.Join(op(), lock.Close())
}

// SetMinFree changes a drive's minimum free space and nothing else, so its node may be running.
func SetMinFree(fs vfs.FS, path string, minFree int64) error {
	return storage.Wrap("drive.SetMinFree", storage.KindInternal, withMarkerLock(fs, path, func() error {
		m, err := ReadMarker(fs, path)
		if err != nil {
			return err
		}
		m.MinFree = minFree
		return writeMarker(fs, path, m)
	}))
}

// AddOptions are the options of [Add].
type AddOptions struct {
	MinFree int64 // bytes that must stay free; 0: unchanged, or the default for a new drive
	// TakeOver releases a drive from the node that has claimed it, and replaces a damaged marker.
	// The next node that lists the path adopts its blobs, and protects them if they may be another cluster's.
	TakeOver bool
}

// Add makes an existing directory a drive, which the first node that lists the path will claim. It
// keeps any blobs that the directory has from earlier use. The error is KindConflict if a node
// has claimed the drive, unless o.TakeOver is set or the node has removed the drive.
func Add(fs vfs.FS, path string, o AddOptions) (Marker, error) {
	const op = "drive.Add"
	names, err := fs.List(path)
	if err != nil {
		return Marker{}, &storage.Error{
			Op: op, Kind: storage.KindNotFound, Err: err,
			Text: fmt.Sprintf("cannot list the directory %s: mount the drive, and create the directory on it", path),
		}
	}
	old, err := ReadMarker(fs, path)
	switch {
	case errors.Is(err, iofs.ErrNotExist), errors.Is(err, errBadMarker) && o.TakeOver:
		old = Marker{ID: recoverID(names)}
	case errors.Is(err, errBadMarker):
		return Marker{}, &storage.Error{
			Op: op, Kind: storage.KindConflict, Text: err.Error() + ": use --take-over to replace it and keep the blobs",
		}
	case err != nil:
		return Marker{}, storage.E(op, storage.KindInternal, err)
	case old.Claimed() && !o.TakeOver:
		return Marker{}, &storage.Error{
			Op: op, Kind: storage.KindConflict,
			Text: fmt.Sprintf("%s is already a drive of node %s: use --take-over only if that node will never use it again", path, old.Node),
		}
	}
	m := old
	m.Format, m.Node, m.FormerNode, m.Removal = markerFormat, "", cmp.Or(old.Node, old.FormerNode), ""
	if o.MinFree > 0 {
		m.MinFree = o.MinFree
	}
	// The directories come first, so a marker without them has a damaged id.
	root := fs.PathJoin(path, m.ID.String())
	if err = durable.MkdirAll(fs, root); err == nil {
		err = createDirectories(fs, root)
	}
	if err == nil {
		err = writeMarker(fs, path, m)
	}
	return m, storage.Wrap(op, storage.KindInternal, err)
}

// recoverID returns the id of a drive that has lost its marker, which is the name of its directory
// of blobs. If there is no such name, it returns a new id.
func recoverID(names []string) ID {
	for _, name := range names {
		var id ID
		if id.UnmarshalText([]byte(name)) == nil {
			return id
		}
	}
	return newID()
}
