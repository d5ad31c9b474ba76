package operator

import (
	"ringbin/node/service/operations"
	"ringbin/storage"
)

// driveRow is a drive in the table of the cluster page.
type driveRow struct {
	storage.DriveStatus

	Node  string // name of its member
	Label string // its state, or "full"
	Class string // CSS class of the label
}

// driveRows returns the drives of all members that are reachable.
func driveRows(members []operations.MemberStatus) []driveRow {
	var rows []driveRow
	for _, m := range members {
		for _, d := range m.Drives {
			row := driveRow{DriveStatus: d, Node: m.Name, Label: string(d.State), Class: "warn"}
			switch {
			case d.Out():
				row.Class = "bad"
			case d.Full():
				row.Label = "full"
			case d.State == storage.DriveOK:
				row.Class = "good"
			case d.State == storage.DriveRemoved:
				row.Class = ""
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// Used returns the value of the usage bar: the bytes of the volume that are not free.
func (d driveRow) Used() int64 { return d.TotalBytes - d.FreeBytes }

// WarnAt returns the usage from which the bar has the warning colour: twice the minimum free space is left.
func (d driveRow) WarnAt() int64 { return max(0, d.TotalBytes-2*d.FloorBytes) }
