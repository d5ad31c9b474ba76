package drive

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"maps"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
)

// A copy of a data directory has the node's id too, so the id does not prove that a data directory knows
// what is on a drive. Stamps do. A node stamps a drive when it attaches it and after it has added blobs, and
// records each stamp in its data directory before it writes it into the marker. So after a power cut at any
// point, a data directory knows the stamp of every state of the drive that it has produced, including
// old clones, and does not know the stamps that another copy of itself has issued.

// Names in a node's data directory.
const (
	StampsFile = "drives.json"
	LockFile   = "LOCK" // locked by the process that uses the directory
)

const (
	stampsFormat = 1
	// stampsKept is how many periods of use are remembered for each drive. A clone that is older needs a takeover.
	stampsKept     = 100
	stampsBytesMax = 16 << 20
)

// Stamp identifies a state of a drive. The zero Stamp is that of a drive that was never stamped.
type Stamp struct {
	Token ID     `json:"token"` // random for each period of use
	Count uint64 `json:"count"` // grows within that period
}

// Stamps are the stamps that a data directory has issued.
type Stamps struct {
	fs      vfs.FS
	dataDir string
	damaged bool

	inUse  chan struct{}  // has an element while `issued` is used; not a mutex, because it is held during I/O
	issued map[ID][]Stamp // the last stamp of each period of use, the most recent last
}

type stampsFile struct {
	Format int            `json:"format"`
	Drives map[ID][]Stamp `json:"drives"`
}

// LoadStamps reads the stamps of a data directory. A missing or damaged file counts as empty, so
// that no stamped drive is taken for the directory's own.
func LoadStamps(fs vfs.FS, dataDir string) (*Stamps, error) {
	s := &Stamps{fs: fs, dataDir: dataDir, inUse: make(chan struct{}, 1), issued: map[ID][]Stamp{}}
	f, err := fs.Open(fs.PathJoin(dataDir, StampsFile))
	if errors.Is(err, iofs.ErrNotExist) {
		return s, nil
	} else if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(io.LimitReader(f, stampsBytesMax))
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("read %s: %w", StampsFile, err)
	}
	var file stampsFile
	s.damaged = decodeStrictly(b, &file) != nil || file.Format != stampsFormat
	if !s.damaged {
		maps.Copy(s.issued, file.Drives)
	}
	return s, nil
}

// WasDamaged reports whether [LoadStamps] has found a file that it could not understand.
func (s *Stamps) WasDamaged() bool { return s.damaged }

func (s *Stamps) use() (done func()) {
	s.inUse <- struct{}{}
	return func() { <-s.inUse }
}

// Age places a state of a drive in the history of a data directory.
type Age struct {
	Periods int    // of use, that have begun since
	Counts  uint64 // stamps that were issued later in the same period
}

// AgeOf returns the age of the state that a marker describes. The bool is false if the data directory has
// not issued its stamp. A marker without a stamp is older than all others, and proves nothing about its owner.
func (s *Stamps) AgeOf(m Marker) (Age, bool) {
	defer s.use()()
	issued := s.issued[m.ID]
	if m.Stamp == (Stamp{}) {
		return Age{Periods: len(issued)}, true
	}
	i := slices.IndexFunc(issued, func(last Stamp) bool { return last.Token == m.Stamp.Token && last.Count >= m.Stamp.Count })
	if i < 0 {
		return Age{}, false
	}
	return Age{Periods: len(issued) - 1 - i, Counts: issued[i].Count - m.Stamp.Count}, true
}

// Apply gives a drive a new stamp, and makes a further change to its marker in the same step unless
// `change` is nil. The first stamp of each Drive begins a period of use.
func (s *Stamps) Apply(d *Drive, change func(*Marker)) error {
	stamp, err := s.issue(d)
	if err != nil {
		return err
	}
	return d.UpdateMarker(func(m *Marker) {
		if m.Stamp, m.DataDir = stamp, s.dataDir; change != nil {
			change(m)
		}
	})
}

// issue records the next stamp of a drive durably.
func (s *Stamps) issue(d *Drive) (Stamp, error) {
	defer s.use()()
	next, inMarker := Stamp{Token: d.token, Count: 1}, d.Marker().Stamp
	var history []Stamp
	for i, stamp := range s.issued[d.id] {
		switch {
		case stamp.Token == next.Token:
			next.Count = stamp.Count + 1
		case stamp.Token == inMarker.Token, len(s.issued[d.id])-i < stampsKept: // the marker may never get the new stamp
			history = append(history, stamp)
		}
	}
	return next, s.save(d.id, append(history, next))
}

// Disown durably forgets the period of use that a marker describes. The data directory then counts as older than the drive.
func (s *Stamps) Disown(m Marker) error {
	defer s.use()()
	history := slices.DeleteFunc(slices.Clone(s.issued[m.ID]), func(stamp Stamp) bool { return stamp.Token == m.Stamp.Token })
	if len(history) == len(s.issued[m.ID]) {
		return nil
	}
	return s.save(m.ID, history)
}

// save replaces the stamps of one drive durably. The caller has called `use`.
func (s *Stamps) save(id ID, history []Stamp) error {
	file := stampsFile{Format: stampsFormat, Drives: maps.Clone(s.issued)}
	file.Drives[id] = history
	b, err := json.Marshal(file)
	if err == nil {
		err = durable.WriteFile(s.fs, s.fs.PathJoin(s.dataDir, StampsFile), append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("record a stamp: %w", err)
	}
	s.issued = file.Drives
	return nil
}

// Owner is the state of another data directory to which a drive belongs.
type Owner uint8

// The values of Owner.
const (
	NoOtherOwner Owner = iota
	OwnerAbsent        // it was moved here, or else renamed, unmounted or left on another machine
	OwnerStopped
	OwnerRunning
)

// FindOtherOwner looks at the data directory that has stamped the drive last, unless that is dataDir. An equal
// path may be another directory in another container, which only [Drive.IsLocked] reveals.
func (d *Drive) FindOtherOwner(dataDir string) (Owner, error) {
	m := d.Marker()
	if m.DataDir == "" || m.DataDir == dataDir {
		return NoOtherOwner, nil
	}
	return runWithTimeout(d, func() (Owner, error) {
		// Opening and closing the caller's own lock file under another name would release its lock.
		if isSameDirectory(m.DataDir, dataDir) {
			return NoOtherOwner, nil
		}
		return inspectOwner(d.fs, m), nil
	})
}

func inspectOwner(fs vfs.FS, m Marker) Owner {
	stamps, err := LoadStamps(fs, m.DataDir)
	if err != nil {
		return OwnerStopped // something is there, and it may need the drive
	}
	if _, issued := stamps.AgeOf(m); !issued {
		return OwnerAbsent
	}
	name := fs.PathJoin(m.DataDir, LockFile)
	if _, err := fs.Stat(name); err != nil { // Lock would create it
		return OwnerStopped
	}
	lock, err := fs.Lock(name)
	if err == nil {
		_ = lock.Close() // the process releases it at the latest when it exits
		return OwnerStopped
	}
	if _, cannotOpen := errors.AsType[*iofs.PathError](err); cannotOpen {
		return OwnerStopped
	}
	return OwnerRunning
}

func isSameDirectory(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
