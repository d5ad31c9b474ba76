package offline

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// absentDrives returns the drives of a store that are out of service.
func absentDrives(store *blob.Store) []storage.DriveStatus {
	return slices.DeleteFunc(store.Drives(), func(d storage.DriveStatus) bool { return !d.Out() })
}

// isOnAbsentDrive reports whether the store's index places a blob on a drive that is out of service.
func isOnAbsentDrive(store *blob.Store, cid storage.CID) bool {
	id := store.DriveIDOf(cid).String()
	return slices.ContainsFunc(absentDrives(store), func(d storage.DriveStatus) bool { return d.ID == id })
}
