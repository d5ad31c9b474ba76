package storage

import (
	"fmt"
	"slices"
)

// A drive rejects a blob that would take it below its minimum free space, so it never quite reaches
// that minimum. It counts as full when its room is below both of these margins.
const (
	driveFullBytes = 64 << 20
	driveFullParts = 100 // of the volume's size
)

// Writable reports whether the node may put new blobs on the drive, if it has room.
func (d DriveStatus) Writable() bool { return d.State == DriveOK && !d.Unlisted }

// Room returns how many more bytes of blobs the drive accepts. It is 0 unless the drive is writable.
func (d DriveStatus) Room() int64 {
	if !d.Writable() {
		return 0
	}
	return max(0, d.FreeBytes-d.FloorBytes)
}

// OnePerVolume returns the drives whose space can be added up. Of those on one volume, it keeps the one with the most room.
func OnePerVolume(drives []DriveStatus) (kept []DriveStatus) {
	for _, d := range drives {
		i := slices.IndexFunc(kept, func(k DriveStatus) bool { return k.Volume == d.Volume })
		if i < 0 || d.Volume == "" {
			kept = append(kept, d)
		} else if d.FreeBytes-d.FloorBytes > kept[i].FreeBytes-kept[i].FloorBytes {
			kept[i] = d
		}
	}
	return kept
}

// Full reports whether the drive works, but has practically reached its minimum free space.
func (d DriveStatus) Full() bool {
	return d.Writable() && d.Room() < min(driveFullBytes, d.TotalBytes/driveFullParts)
}

// Out reports whether the node needs the drive and cannot use it.
func (d DriveStatus) Out() bool {
	return d.State == DriveMissing || d.State == DriveFailed || d.State == DriveForeign
}

// TakesLargeBlobs reports whether the node's large blobs belong on this drive, now or once it is back in service.
func (d DriveStatus) TakesLargeBlobs() bool {
	return !d.Unlisted && !d.Displaced && (d.State == DriveOK || d.Out())
}

// CountedOn is like TakesLargeBlobs, but false for a clone, which only duplicates a drive that the node counts on.
func (d DriveStatus) CountedOn() bool { return d.TakesLargeBlobs() && d.Conflict != ConflictClone }

// StateText returns the drive's state, followed by its reason if there is one.
func (d DriveStatus) StateText() string {
	if d.Reason == "" {
		return string(d.State)
	}
	return string(d.State) + ": " + d.Reason
}

// Notes describes what is unusual about the drive. Each note continues the sentence "The drive is".
func (d DriveStatus) Notes() (notes []string) {
	if d.State != DriveOK || d.Reason != "" {
		notes = append(notes, d.StateText())
	}
	if d.Unreadable > 0 {
		notes = append(notes, fmt.Sprintf("unreadable in %d places, such as %s", d.Unreadable, d.UnreadableCause))
	}
	if d.ProtectedFor != "" {
		notes = append(notes, "protected for "+d.ProtectedFor)
	}
	return notes
}
