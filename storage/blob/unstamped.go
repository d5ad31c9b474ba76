package blob

import (
	"slices"

	"ringbin/storage/drive"
)

// Version 1.1.0 wrote no stamps, so its markers do not say which copy of a data directory has used a drive last. Only
// the files can: one that the index does not place on the drive may be the only copy of another data directory's blob.

// crashLeftoversMax is how many files without an index row a crash can explain, on one drive. A file lacks its
// row only for the time of two fsyncs, while it is being stored or erased.
const crashLeftoversMax = 16

func isUnstamped(d *drive.Drive) bool { return d.Marker().Stamp == drive.Stamp{} }

// compareUnstamped compares a drive that has no stamp with the index, and records the result durably. If the index lacks
// files, all drives are protected. If a crash explains those files, only they are kept, so that the upgrade needs no action.
// They cannot be erased even then, because a snapshot of a running node looks like a crash.
func (r *driveRegistry) compareUnstamped(a *attempt, lacks indexLacks) error {
	d := a.drive
	k, known := r.lookUpKnown(d.ID())
	if !a.unproven || k.Protected {
		return nil
	}

	files, complete := findUnindexedFiles(d, k.Kept, lacks)
	crashed := known && !k.Scanned
	switch {
	case d.Err() != nil:
		return d.Err()
	case complete && len(files) == len(k.Kept):
		return nil
	case complete && crashed:
		r.logger.Info("keeping files that the index lacks, probably since a crash", "drive", d.Path(), "files", files)
		return r.editKnownDrive(d.ID(), func(k *knownDrive) { k.Kept = files })
	}

	r.logger.Warn("protecting all drives, because one has files that the index lacks: this data directory may be an outdated copy",
		"drive", d.Path())
	a.otherCopy = true
	return r.protectKnownDrives()
}

// findUnindexedFiles returns `kept` and the names of the files that the index does not place on a drive. It
// reports false if there are more than crashLeftoversMax, or if it could not see all.
func findUnindexedFiles(d *drive.Drive, kept []string, lacks indexLacks) (files []string, complete bool) {
	files = slices.Clone(kept)
	for shard := range drive.Shards {
		cids, err := d.PeekShard(shard)
		if err != nil {
			return files, false
		}

		for _, cid := range cids {
			if lacks(cid, d.ID()) && !slices.Contains(files, cid.String()) {
				files = append(files, cid.String())
			}
			if len(files) > crashLeftoversMax {
				return files, false
			}
		}
	}
	return files, true
}

// mustStayUnstamped reports whether a drive has no stamp and may be another copy's. A stamp would make that copy
// disown the drive, although it is probably the original. Instead, each protects the files of the other.
func (r *driveRegistry) mustStayUnstamped(d *drive.Drive) bool {
	k, _ := r.lookUpKnown(d.ID())
	return k.Protected && isUnstamped(d)
}

// applyFirstStamps stamps the drives that have entered service without a stamp. It must wait for the comparison
// of all drives, because each of them can prove that the others are another copy's.
func (r *driveRegistry) applyFirstStamps(attempts []*attempt) {
	for _, a := range attempts {
		d := a.drive
		mayWrite := a.verdict.state.InService() && a.verdict.writable
		if !mayWrite || !isUnstamped(d) || r.mustStayUnstamped(d) {
			continue
		}

		if err := r.stamps.Apply(d, nil); err != nil { // it is stamped after its next write
			r.logger.Warn("cannot update the marker of a drive", "drive", d.Path(), "err", err)
		}
	}
}

// keptFiles names the files that must stay on a drive, although others there may be deleted.
func (ds *driveSet) keptFiles(d *drive.Drive) []string {
	k, _ := ds.lookUpKnown(d.ID())
	return k.Kept
}

// keepsFilesFor implements [Store.KeepsFilesFor].
func (r *driveRegistry) keepsFilesFor(path string) string {
	for _, d := range r.activeDrivesMatching(anySlot) {
		if d.Path() == path && len(r.keptFiles(d)) > 0 {
			return otherCopy
		}
	}
	return ""
}
