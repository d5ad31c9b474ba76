package storage

// A drive rejects a blob that would take it below its minimum free space, so it never quite reaches
// that minimum. It counts as full when its room is below both of these margins.
const (
	driveFullBytes = 64 << 20
	driveFullParts = 100 // of the volume's size
)

// Room returns how many more bytes of blobs the drive accepts. It is 0 unless the state is DriveOK.
func (d DriveStatus) Room() int64 {
	if d.State != DriveOK {
		return 0
	}
	return max(0, d.FreeBytes-d.FloorBytes)
}

// Full reports whether the drive works, but has practically reached its minimum free space.
func (d DriveStatus) Full() bool {
	return d.State == DriveOK && d.Room() < min(driveFullBytes, d.TotalBytes/driveFullParts)
}

// Out reports whether the node needs the drive and cannot use it.
func (d DriveStatus) Out() bool {
	return d.State == DriveMissing || d.State == DriveFailed || d.State == DriveForeign
}

// StateText returns the drive's state, followed by its reason if there is one.
func (d DriveStatus) StateText() string {
	if d.Reason == "" {
		return string(d.State)
	}
	return string(d.State) + ": " + d.Reason
}
