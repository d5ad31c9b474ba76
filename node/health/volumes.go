package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// Volume is a volume that has too little free space, or the sum of a node's drives.
type Volume struct {
	Node string `json:"node"`
	Kind string `json:"kind"`
}

// The kinds of a Volume, which decide what helps it.
const (
	volumeOnly    = "only"     // the data directory of a node without drives
	volumeDataDir = "data_dir" // that of a node with drives
	volumeDrives  = "drives"
)

// String names the node, and the volume if it has several.
func (v Volume) String() string {
	return v.Node + map[string]string{volumeDataDir: " (data directory)", volumeDrives: " (drives)"}[v.Kind]
}

// lackOfSpace marks the volumes of a member that a reason is about.
type lackOfSpace struct{ dataDir, drives bool }

// spaceChecks have the reasons about space.
var spaceChecks = map[string]func(st peer.Status) lackOfSpace{
	CodeDisk: func(st peer.Status) lackOfSpace {
		return lackOfSpace{isDataDirLow(st, st.FloorBytes), drivesFull(st)}
	},
	CodeDiskSoon: func(st peer.Status) lackOfSpace {
		if IsDiskLow(st) {
			return lackOfSpace{}
		}
		return lackOfSpace{isDataDirLow(st, 2*st.FloorBytes), areDrivesNearlyFull(st)}
	},
	CodeBallast: func(st peer.Status) lackOfSpace { return lackOfSpace{dataDir: st.BallastOut} },
	CodeNoRoom: func(st peer.Status) lackOfSpace {
		return lackOfSpace{st.BallastOut || isDataDirLow(st, FloorAfterFull(st.FloorBytes)), drivesFull(st)}
	},
}

// FloorAfterFull returns the free space from which a full disk counts as having room again. It is a tenth above the minimum,
// because compactions make the free space go up and down.
func FloorAfterFull(floor int64) int64 { return floor + floor/10 }

func isDataDirLow(st peer.Status, floor int64) bool {
	return floor > 0 && st.TotalBytes > 0 && st.FreeBytes < floor
}

// IsShortOfSpace reports whether a member erases its leftovers without waiting for the grace period, unless the ring is
// weak. It does so if a reason about space names it, or if they take more space than it has left for uploads, which may
// be too little for a large one.
func IsShortOfSpace(st peer.Status) bool {
	space := st.ContentSpace(st.FloorBytes)
	isCrowded := space.Total > 0 && st.Leftovers.Bytes > space.Free-space.Floor
	return isCrowded || st.BallastOut || IsDiskLow(st) || IsDiskFilling(st)
}

// NameVolumes adds the affected volumes to the reasons about space, and their figures to the texts.
func NameVolumes(reasons []Reason, statuses map[storage.NodeID]peer.Status) {
	name := func(st peer.Status) string { return cmp.Or(st.Name, string(st.ID)) }
	members := slices.SortedFunc(maps.Values(statuses), func(a, b peer.Status) int { return cmp.Compare(name(a), name(b)) })

	for i := range reasons {
		r := &reasons[i]
		check := spaceChecks[r.Code]
		if check == nil {
			continue
		}
		for _, st := range members {
			lack := check(st)
			switch {
			case lack.dataDir && st.UsesDrives():
				addVolume(r, Volume{name(st), volumeDataDir}, st.FreeBytes, st.FloorBytes)
			case lack.dataDir:
				addVolume(r, Volume{name(st), volumeOnly}, st.FreeBytes, st.FloorBytes)
			}
			if lack.drives {
				free, floor := sumDriveSpace(st)
				addVolume(r, Volume{name(st), volumeDrives}, free, floor)
			}

			isNamed := lack != lackOfSpace{} && len(r.Volumes) <= namedMax
			if isNamed && st.Leftovers.Blobs > 0 {
				r.Text += "; " + describeLeftovers(st.Leftovers)
			}
			if isNamed && lack.dataDir && st.CompactionNeeds > 0 {
				r.Text += fmt.Sprintf("; its erased small blobs keep their space until %s are free for a compaction", formatBytes(st.CompactionNeeds))
			}
		}
	}
}

// describeLeftovers says when a member that is short of space erases its leftovers.
func describeLeftovers(left peer.Leftovers) string {
	if left.WeakRing {
		return fmt.Sprintf("it keeps up to %s of leftovers for their grace period, because their content has less redundancy than the settings require", formatBytes(left.Bytes))
	}
	return fmt.Sprintf("it erases %s of leftovers as soon as all owners confirm their copies", formatBytes(left.Bytes))
}

func addVolume(r *Reason, v Volume, free, floor int64) {
	r.Volumes = append(r.Volumes, v)
	if len(r.Volumes) <= namedMax {
		r.Text += fmt.Sprintf("; %s has %s free, and its minimum is %s", v, humanize.IBytes(uint64(max(free, 0))), humanize.IBytes(uint64(max(floor, 0))))
	}
}

// sumDriveSpace counts each minimum in full, unlike [peer.Status.ContentSpace], which would make it equal to the free space of a full drive.
func sumDriveSpace(st peer.Status) (free, floor int64) {
	writable := slices.DeleteFunc(slices.Clone(st.Drives), func(d storage.DriveStatus) bool { return !d.Writable() })
	for _, d := range storage.OnePerVolume(writable) {
		free += d.FreeBytes
		floor += d.FloorBytes
	}
	return free, floor
}

// adviseDataDirs replaces the advice to add drives where only the data directory lacks space.
func adviseDataDirs(f *Finding, volumes []Volume, s situation) {
	var dataDirs, others []string
	for _, v := range volumes {
		if v.Kind == volumeDataDir {
			dataDirs = append(dataDirs, v.Node)
		} else {
			others = append(others, v.String())
		}
	}
	if dataDirs == nil {
		return
	}

	advice := "On " + strings.Join(dataDirs, ", ") + ", it is the data directory that lacks space, so more drives do not help. "
	if s.has(CodeMediumBlobs) {
		advice += "Move files from there to the drives, see " + CodeMediumBlobs + ". "
	}
	advice += "Free space on the volume of the data directory, or enlarge it. "
	if others != nil {
		advice += "For " + strings.Join(others, ", ") + ": " + adviceMoreSpace + " "
	}
	f.Do = strings.TrimSuffix(f.Do, adviceFreeSpace) + advice + adviceDeletedContent
}
