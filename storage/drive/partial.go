package drive

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

// PartialSuffix follows the CID in the name of a staged file whose download can be resumed.
const PartialSuffix = ".partial"

// PartialPath returns the path of a blob's resumable file.
func (d *Drive) PartialPath(cid storage.CID) string {
	return d.fs.PathJoin(d.blobDir(), stagingDir, cid.String()+PartialSuffix)
}

// OpenPartial is like [Drive.CreateStaged] for a blob's resumable file. Writes begin at its start, but do not truncate it.
func (d *Drive) OpenPartial(cid storage.CID) (vfs.File, error) {
	return d.openStaged(func() (vfs.File, error) { return d.fs.OpenReadWrite(d.PartialPath(cid), vfs.WriteCategoryUnspecified) })
}

// ReduceReservation gives up the part of a reservation that was written, and that the drive's usage therefore includes.
func (d *Drive) ReduceReservation(written int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reserved -= written
}

// Partials returns the sizes of the drive's resumable files.
func (d *Drive) Partials() (map[storage.CID]int64, error) {
	return runWithTimeout(d, func() (map[storage.CID]int64, error) {
		return ListPartials(d.fs, d.fs.PathJoin(d.blobDir(), stagingDir))
	})
}

// ListPartials returns the sizes of the resumable files in a staging directory.
func ListPartials(fs vfs.FS, dir string) (map[storage.CID]int64, error) {
	names, err := fs.List(dir)
	sizes := map[storage.CID]int64{}
	for _, name := range names {
		text, isPartial := strings.CutSuffix(name, PartialSuffix)
		cid, invalid := storage.ParseBlobName(text)
		if !isPartial || invalid != nil {
			continue
		}
		if info, err := fs.Stat(fs.PathJoin(dir, name)); err == nil { // otherwise its download has just ended
			sizes[cid] = info.Size()
		}
	}
	return sizes, err
}
