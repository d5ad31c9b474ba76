package standby

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/node/datadir"
	"ringbin/node/internal/disk"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
)

// lowSpacePercent is the share of the usable space below which a standby warns.
const lowSpacePercent = 10

// Space describes a standby's volumes.
type Space struct {
	// These three are about the data directory. They are 0 if its file system does not report them.
	FreeBytes  int64 `json:"free_bytes"`
	TotalBytes int64 `json:"total_bytes"`
	FloorBytes int64 `json:"floor_bytes"`

	Drives []storage.DriveStatus `json:"drives,omitempty"`
}

// measureSpace causes no I/O on a drive.
func measureSpace(store *blob.Store) Space {
	free, total, _ := store.FreeBytes() // the next write reports an error
	return Space{FreeBytes: free, TotalBytes: total, FloorBytes: store.FloorBytes(), Drives: store.Drives()}
}

// capacity is the space of one or more volumes above their minimum of free space.
type capacity struct {
	room, usable int64 // room is negative below that minimum
	unknown      bool
}

func (c capacity) isLow() bool { return !c.unknown && c.room < c.usable/100*lowSpacePercent }

func (c capacity) lackFor(bytes int64) int64 {
	if c.unknown {
		return 0
	}
	return max(bytes-c.room, 0)
}

func (s Space) ofDataDir() capacity {
	return capacity{room: s.FreeBytes - s.FloorBytes, usable: s.TotalBytes - s.FloorBytes, unknown: s.TotalBytes == 0}
}

// isNewDrive reports whether the standby is about to claim a drive.
func isNewDrive(d storage.DriveStatus) bool { return d.State == storage.DriveWaiting && !d.Unlisted }

func (s Space) usesDrives() bool {
	return slices.ContainsFunc(s.Drives, func(d storage.DriveStatus) bool { return d.TakesLargeBlobs() || isNewDrive(d) })
}

func (s Space) ofDrives() (c capacity) {
	writable := slices.DeleteFunc(slices.Clone(s.Drives), func(d storage.DriveStatus) bool {
		return !d.Writable() && !isNewDrive(d)
	})
	for _, d := range storage.OnePerVolume(writable) {
		c.room += max(d.FreeBytes-d.FloorBytes, 0)
		c.usable += max(d.TotalBytes-d.FloorBytes, 0)
		c.unknown = c.unknown || d.TotalBytes == 0
	}
	return c
}

// describeLow returns "" unless the standby will soon be full.
func (s Space) describeLow() string {
	const text = "space is low, with room for %s %s: add space now, because a full standby stops following"
	if drives := s.ofDrives(); drives.isLow() {
		return fmt.Sprintf(text, formatBytes(drives.room), onDrives)
	}
	if dir := s.ofDataDir(); dir.isLow() {
		return fmt.Sprintf(text, formatBytes(dir.room), inDataDir)
	}
	return ""
}

const (
	inDataDir = "in the data directory"
	onDrives  = "on the drives"
)

func formatBytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

// demand is the size of content that is still to be stored. The large part goes to drives.
type demand struct{ small, large int64 }

// addAbsent adds those of the blobs that a store does not have.
func (d *demand) addAbsent(store *blob.Store, cids []storage.CID) {
	for _, cid := range cids {
		info, found, err := store.Stat(cid)
		switch {
		case err == nil && found && !info.Corrupt:
		case store.BelongsOnDrive(cid):
			d.large += cid.Size()
		default:
			d.small += cid.Size()
		}
	}
}

// lack is the number of bytes by which a demand exceeds the space.
type lack struct{ dataDir, drives int64 }

func (s Space) lackFor(d demand) lack {
	if !s.usesDrives() {
		return lack{dataDir: s.ofDataDir().lackFor(d.small + d.large)}
	}
	return lack{dataDir: s.ofDataDir().lackFor(d.small), drives: s.ofDrives().lackFor(d.large)}
}

func (l lack) total() int64 { return l.dataDir + l.drives }

// describe names the missing space and the way to get it.
func (l lack) describe() string {
	var places []string
	if l.dataDir > 0 {
		places = append(places, formatBytes(l.dataDir)+" "+inDataDir)
	}
	if l.drives > 0 {
		places = append(places, formatBytes(l.drives)+" "+onDrives)
	}

	const remedy = "enlarge the volume, add a --drive for large blobs, or free some space that other programs use"
	if places == nil { // no single drive has room for a large blob, or a quota or the inodes are exhausted
		return "a write was refused: " + remedy
	}
	return "it lacks about " + strings.Join(places, " and ") + ": " + remedy
}

// The probe is small, so that it refuses no promotion that would fit.
const (
	probeFile  = "space.probe"
	probeBytes = 1 << 20
)

// probeSpace fails if there is no room to open the directory's databases.
func (s *site) probeSpace() error {
	if !s.dir.Exists(datadir.IdentityFile) {
		return nil // a crash must leave no unknown file in a new directory
	}
	return disk.ProbeSpace(s.FS, s.dir.Path(probeFile), probeBytes)
}

// explainFullDisk returns other errors unchanged.
func (s *site) explainFullDisk(err error) error {
	if !drive.IsFull(err) {
		return err
	}
	text := fmt.Sprintf("there is no space left in %s: "+
		"enlarge the volume, or free some space that other programs use, and run the command again", s.DataDir)
	return &storage.Error{Op: "standby.explainFullDisk", Kind: storage.KindFull, Text: text}
}
