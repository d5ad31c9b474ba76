package cluster

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	iofs "io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage/durable"
)

// Raft starts with the position and the members in the description of the newest snapshot, without reading its content.
// Its own store has no checksum for a description, and skips one that it cannot parse. But a snapshot's name repeats the
// position, and the description has each member's id and the number of voters twice.

const (
	snapshotMetaFile  = "meta.json" // in Raft's own store
	snapshotStateFile = "state.bin"
)

// storedSnapshot is a finished snapshot of either kind of log.
type storedSnapshot struct {
	path  string   // of the file or folder
	at    position // according to its name
	meta  raft.SnapshotMeta
	crc   []byte // of the content, in Raft's own store
	fault error  // a [*DamageError] for the description
}

// inspectSnapshots reads the descriptions of the snapshots in a Raft directory, the newest first. It changes nothing.
func inspectSnapshots(fs vfs.FS, raftDir string) ([]storedSnapshot, error) {
	dir := fs.PathJoin(raftDir, snapshotsDir)
	names, err := fs.List(dir)
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}

	var all []storedSnapshot
	for _, name := range names {
		s := storedSnapshot{path: fs.PathJoin(dir, name)}
		if _, err := fmt.Sscanf(name, "%d-%d-", &s.at.term, &s.at.index); err != nil || strings.HasSuffix(name, snapshotTmp) {
			continue
		}
		if err := s.readDescription(fs); errors.Is(err, iofs.ErrPermission) {
			return nil, err
		} else if err != nil {
			s.fault = damageIn(s.descriptionPath(), err)
		}
		all = append(all, s)
	}

	slices.SortFunc(all, func(a, b storedSnapshot) int {
		return cmp.Or(cmp.Compare(b.at.term, a.at.term), cmp.Compare(b.at.index, a.at.index), strings.Compare(b.path, a.path))
	})
	return all, nil
}

func (s *storedSnapshot) isSingleFile() bool { return strings.HasSuffix(s.path, snapshotSuffix) }

func (s *storedSnapshot) descriptionPath() string {
	if s.isSingleFile() {
		return s.path
	}
	return filepath.Join(s.path, snapshotMetaFile)
}

func (s *storedSnapshot) readDescription(fs vfs.FS) error {
	f, err := fs.Open(s.descriptionPath())
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it is only read
	if err := s.decodeDescription(f); err != nil {
		return err
	}

	m := s.meta
	matchesName := m.ID == strings.TrimSuffix(fs.PathBase(s.path), snapshotSuffix) && s.at == position{m.Index, m.Term}
	if !matchesName || m.Version != raft.SnapshotVersionMax || m.ConfigurationIndex > m.Index {
		return errors.New("its description does not match its name")
	}
	// Raft takes members at index 0 for none, and would wait forever for an election.
	if m.ConfigurationIndex == 0 && m.Index > 0 {
		return errors.New("its description has no index for its members")
	}
	return checkConfiguration(m.Configuration)
}

func (s *storedSnapshot) decodeDescription(f vfs.File) error {
	if s.isSingleFile() {
		m, _, err := readSnapshotMeta(f)
		if err == nil {
			s.meta = *m
		}
		return err
	}

	var m struct {
		raft.SnapshotMeta

		CRC []byte
	}
	decoder := json.NewDecoder(f)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&m); err != nil {
		return err
	}
	s.meta, s.crc = m.SnapshotMeta, m.CRC

	var voters [][]byte
	if err := decodeMsgpack(m.Peers, &voters); err != nil || len(voters) != countVoters(m.Configuration) {
		return errors.New("its two lists of voters differ")
	}
	return nil
}

// openContent verifies the content of a snapshot with an intact description, and opens it. It does not use Raft's own
// store, which writes to the directory when it is opened.
func (s *storedSnapshot) openContent(fs vfs.FS) (io.ReadCloser, error) {
	if s.isSingleFile() {
		_, from, err := (&snapshotFiles{fs: fs, dir: fs.PathDir(s.path)}).Open(s.meta.ID)
		return from, err
	}

	f, err := os.Open(filepath.Join(s.path, snapshotStateFile))
	if err != nil {
		return nil, err
	}
	h := crc64.New(crc64.MakeTable(crc64.ECMA))
	n, err := io.Copy(h, f)
	if err == nil && (n != s.meta.Size || !bytes.Equal(h.Sum(nil), s.crc)) {
		err = fmt.Errorf("%d bytes fail their checksum", n)
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// requireSnapshotDescriptions returns the fault of the newest snapshot's description. A node uses no older snapshot, so it
// removes one with a bad description, which could otherwise pass for the newest.
func requireSnapshotDescriptions(o LogOptions) error {
	all, err := inspectSnapshots(o.FS, o.Dir)
	if err != nil || len(all) == 0 {
		return err
	}
	if all[0].fault != nil {
		return all[0].fault
	}

	for _, older := range all[1:] {
		if older.fault == nil {
			continue
		}
		o.Logger.Warn("removing a damaged snapshot that a newer one has replaced: check the disk", "err", older.fault)
		if err := durable.Rename(o.FS, older.path, older.path+snapshotTmp); err != nil { // see removeUnfinished
			return err
		}
	}
	return nil
}
