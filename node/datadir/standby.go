package datadir

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// Standby is the part of node.json that describes a standby. Each of its steps takes effect with one write of that file.
type Standby struct {
	Link Link `json:"link"`
	// State is the one that a promotion uses. It is zero until the first copy is complete.
	State StandbyState `json:"state,omitzero"`
	// Former is a state that may have writes which the primary lacks. While it is set, no blob is erased.
	Former StandbyState `json:"former,omitzero"`
	// Resync is set while the operator wants State replaced by the primary's. It then becomes Former.
	Resync bool `json:"resync,omitempty"`
	// Stopped says why the standby must not follow until the operator decides.
	Stopped string `json:"stopped,omitempty"`
	// Reported is an index that the primary has recorded for this standby. No later report is lower.
	Reported uint64 `json:"reported,omitempty"`
	// Released has the drives of a state that was given up, by id, with the protection that ends when they are in service.
	Released map[string]string `json:"released,omitempty"`
	// Copy is random, and is set by the first attempt to complete a handover.
	Copy string `json:"copy,omitempty"`
}

// Link has the options with which a standby last ran, so that a promotion does not need them again.
type Link struct {
	Name   string   `json:"name"`
	URLs   []string `json:"urls"`
	CAFile string   `json:"ca_file,omitempty"`
	Drives []string `json:"drives,omitempty"`
}

// StandbyState describes a metadata database in the folder [States].
type StandbyState struct {
	Folder  string `json:"folder"`
	Cluster string `json:"cluster_id"` // that had this state
	// Index and Digest name an entry that the database contains durably. After a crash it may contain later ones too.
	Index   uint64   `json:"index"`
	Digest  []byte   `json:"digest"`
	Reaches int64    `json:"reaches_ms"` // it has all writes before this date
	Secrets []string `json:"secret_marks"`
	// Level is its cluster level, or 0 if an older version has written the file.
	Level meta.Level `json:"level,omitempty"`
	// Snapshot is the index at which the database began. That entry may be one of Raft's own, which the feed omits.
	Snapshot uint64 `json:"snapshot_index"`
	// Burned is the content of burn-after-read notes that the primary had erased before the standby asked for it.
	Burned []storage.CID `json:"burned,omitempty"`
	// Unverified is set while it has entries that came without a state hash, as they do until a standby has caught up.
	Unverified bool `json:"unverified,omitempty"`
	// Incomplete is set while other content may be missing.
	Incomplete bool `json:"incomplete,omitempty"`
	// Successor is the cluster to which Cluster has completed a handover. All later writes go there, so Reaches stays.
	Successor string `json:"successor,omitempty"`
}

// Exists reports whether there is such a state.
func (s StandbyState) Exists() bool { return s.Folder != "" }

// OpenForStandby is like [Open], but accepts any identity and changes none. That of a new directory is the zero value.
func OpenForStandby(fs vfs.FS, path string) (*Dir, error) {
	return open(fs, path, func(d *Dir) error {
		if err := d.readIdentity(); !isNotExist(err) {
			return err
		}
		if d.hasState() {
			return d.lostIdentityError()
		}
		return nil
	})
}

// readMemberIdentity is readIdentity for everything that must not touch a standby's directory.
func (d *Dir) readMemberIdentity() error {
	switch err := d.readIdentity(); {
	case isNotExist(err) && d.Exists(States):
		return d.lostIdentityError()
	case err != nil, d.id.Format != FormatStandby:
		return err
	}
	return &storage.Error{
		Op: "datadir.readMemberIdentity", Kind: storage.KindInvalid,
		Text: fmt.Sprintf(`%s belongs to a standby: run "ringbin standby follow" to keep it current, or "ringbin standby promote" to make it a node. To join a cluster, use another directory, because this one may have the only copy of its data`, d.path),
	}
}

func (d *Dir) lostIdentityError() error {
	return &storage.Error{
		Op: "datadir.lostIdentityError", Kind: storage.KindInvalid,
		Text: fmt.Sprintf("%s has data but no %s: restore that file, or use another directory and keep this one, which may have the only copy", d.path, IdentityFile),
	}
}

// SetReplacedBy changes that field in the identity of a stopped node.
func SetReplacedBy(path, cluster string) error {
	if PeekIdentity(path).ReplacedBy == cluster {
		return nil
	}
	d, err := OpenExisting(path)
	if err != nil {
		return err
	}
	err = d.UpdateIdentity(func(id *Identity) { id.ReplacedBy = cluster })
	return errors.Join(err, d.Close())
}
