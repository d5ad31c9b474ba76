package mistakes_test

import (
	"maps"
	"path"
	"slices"

	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the mistakes with drives, and the ways to undo them. A mistake stays in effect until a later step
// undoes it, so mistakes overlap.

func driveMistakes() []step {
	return []step{
		{4, onAnyDrive((*sequence).unmount)},
		{3, onAnyDrive((*sequence).remountReadOnly)},
		{2, onAnyDrive((*sequence).exhaustInodes)},
		{4, onAnyDrive((*sequence).reown)},
		{3, onAnyDrive((*sequence).unlist)},
		{2, onAnyDrive((*sequence).swap)},
		{1, onAnyDrive((*sequence).replaceByClone)},
		{5, onAnyDrive((*sequence).replaceByPartialCopy)},
		{2, onAnyDrive((*sequence).replaceByEmptyDrive)},
		{3, onAnyDrive((*sequence).rollBack)},
		{3, onAnyDrive((*sequence).listClone)},
	}
}

// onAnyDrive makes a mistake with a drive of one member. Sometimes it repeats the mistake on all
// members, as a script would.
func onAnyDrive(mistake func(s *sequence, i, d int)) func(*sequence) {
	return func(s *sequence) {
		for _, i := range s.oneOrAllNodes() {
			mistake(s, i, pick(s, s.mountPoints(i)))
		}
	}
}

func (s *sequence) oneOrAllNodes() []int {
	if s.oneIn(4) {
		return s.rng.Perm(s.Len())
	}
	return []int{s.anyNode()}
}

// mountPoints returns the mount points of a member that the operator has not retired.
func (s *sequence) mountPoints(i int) (points []int) {
	for d := range s.Drives(i) {
		if !slices.Contains(s.machines[i].retired, d) {
			points = append(points, d)
		}
	}
	return points
}

func (s *sequence) isListed(i, d int) bool {
	return slices.Contains(s.Config(i).Drives, s.DrivePath(i, d))
}

// undoAny undoes one of the mistakes that are in effect.
func (s *sequence) undoAny() {
	if len(s.undos) > 0 {
		k := s.rng.IntN(len(s.undos))
		undo := s.undos[k]
		s.undos = slices.Delete(s.undos, k, k+1)
		undo()
	}
}

// addFault applies a mistake that sticks to the drive, wherever that is mounted later.
func (s *sequence) addFault(kind string, i, d int, apply func(i, d int), undo func(*simdisk.DriveFaults)) {
	volume := s.Drives(i)[d]
	s.atAnyTime(i, func() {
		s.note("mistake: "+kind, "%s", s.describeDrive(i, d))
		apply(i, d)
	})
	s.undos = append(s.undos, func() {
		s.byHand(func() {
			s.note("undo", "%s: %s", kind, s.record(volume).name)
			volume.ChangeFaults(undo)
		})
	})
}

func (s *sequence) unmount(i, d int) {
	s.addFault("unmount a drive", i, d, s.PullDrive, func(f *simdisk.DriveFaults) { f.Pulled = false })
}

func (s *sequence) remountReadOnly(i, d int) {
	s.addFault("remount a drive read-only", i, d, s.RemountDriveReadOnly, func(f *simdisk.DriveFaults) { f.ReadOnly = false })
}

func (s *sequence) exhaustInodes(i, d int) {
	s.addFault("exhaust a drive's inodes", i, d, s.ExhaustInodes, func(f *simdisk.DriveFaults) { f.NoInodes = false })
}

// reown gives another user a whole drive, its marker, or the directories or files of some blobs.
func (s *sequence) reown(i, d int) {
	volume, scope := s.Drives(i)[d], s.rng.IntN(6)
	s.atAnyTime(i, func() {
		kind, names := "a drive", []string{"/"}
		files := slices.DeleteFunc(slices.Sorted(maps.Values(blobFiles(volume))), func(string) bool { return s.oneIn(3) })
		switch scope {
		case 0:
			kind, names = "a marker", []string{drive.MarkerFile}
		case 1, 2:
			kind, names = "files", files
		case 3, 4:
			kind, names = "directories", nil
			for _, name := range files {
				names = append(names, path.Dir(name))
			}
		}
		s.note("mistake: re-own "+kind, "%s, %d of them", s.describeDrive(i, d), len(names))
		s.ReownDrive(i, d, names...)
	})
	s.undos = append(s.undos, func() {
		s.note("undo", "re-own: %s", s.record(volume).name)
		s.byHand(volume.RestoreOwner)
	})
}

// unlist drops a drive from the options.
func (s *sequence) unlist(i, d int) {
	s.whileDown(i, func() {
		s.note("mistake: drop a drive from the options", "%s", s.describeDrive(i, d))
		s.UnlistDrive(i, d)
	})
	s.undos = append(s.undos, func() {
		if slices.Contains(s.mountPoints(i), d) && !s.isListed(i, d) {
			s.whileDown(i, func() {
				s.note("undo", "list %s", s.describeDrive(i, d))
				s.ListDrive(i, d)
			})
		}
	})
}

// swap needs no undoing, because a drive may be at any listed path.
func (s *sequence) swap(i, d int) {
	others := without(s.mountPoints(i), d)
	if len(others) == 0 {
		return
	}
	other := pick(s, others)
	s.atAnyTime(i, func() {
		s.note("mistake: swap two drives", "%s and %s", s.describeDrive(i, d), s.describeDrive(i, other))
		s.SwapDrives(i, d, other)
	})
}

// clone returns a complete copy of a mounted drive.
func (s *sequence) clone(i, d int) *simdisk.Drive {
	return s.copyDrive(i, d, func(_ string, size int64) int64 { return size })
}

func (s *sequence) copyDrive(i, d int, portion func(name string, size int64) int64) *simdisk.Drive {
	s.observe()
	other := s.CopyDrivePartly(i, d, portion)
	s.recordCopy(other, s.Drives(i)[d])
	return other
}

// replace mounts another drive in the place of drive d. The operator keeps the old one, and will need it again.
func (s *sequence) replace(kind string, i, d int, other *simdisk.Drive) {
	s.note("mistake: "+kind, "%s by %s", s.describeDrive(i, d), s.describeFiles(other))
	s.keepSpare(i, s.MountDrive(i, d, other))
}

func (s *sequence) keepSpare(i int, old *simdisk.Drive) {
	s.machines[i].spares = append(s.machines[i].spares, old)
	s.undos = append(s.undos, func() {
		s.machines[i].spares = without(s.machines[i].spares, old)
		s.bringBack(i, old)
	})
}

func (s *sequence) replaceByClone(i, d int) {
	s.atAnyTime(i, func() { s.replace("replace a drive by its clone", i, d, s.clone(i, d)) })
}

// replaceByPartialCopy forgets the last pass of rsync, so that some files are missing and others are cut short.
func (s *sequence) replaceByPartialCopy(i, d int) {
	s.atAnyTime(i, func() {
		s.replace("replace a drive by a partial copy", i, d, s.copyDrive(i, d, func(_ string, size int64) int64 {
			return pick(s, []int64{-1, -1, size / 2, size, size})
		}))
	})
}

func (s *sequence) replaceByEmptyDrive(i, d int) {
	s.atAnyTime(i, func() {
		s.note("mistake: replace a drive by an empty one", "%s", s.describeDrive(i, d))
		s.keepSpare(i, s.ReplaceDrive(i, d))
	})
}

// ageingClone clones a drive, and lets the cluster work on. It returns the clone, and the mount point that has
// the drive now, or -1.
func (s *sequence) ageingClone(i, d int) (*simdisk.Drive, int) {
	original, clone := s.Drives(i)[d], s.clone(i, d)
	s.note("clone a drive", "%s to %s", s.describeDrive(i, d), s.record(clone).name)
	s.cloneWaits = true
	s.takeSteps(s.rng.IntN(4), s.steps.work)
	s.cloneWaits = false
	return clone, slices.Index(s.Drives(i), original)
}

func (s *sequence) rollBack(i, d int) {
	if snapshot, d := s.ageingClone(i, d); d >= 0 {
		s.atAnyTime(i, func() { s.replace("roll a drive back", i, d, snapshot) })
	}
}

// listClone lists a drive and its clone, in either order. The advice ends this mistake.
func (s *sequence) listClone(i, d int) {
	if clone, d := s.ageingClone(i, d); d >= 0 {
		s.whileDown(i, func() {
			added := s.MountAnotherDrive(i, clone)
			s.ListDrive(i, added)
			if s.oneIn(2) {
				s.SwapDrives(i, d, added)
			}
			s.note("mistake: list a drive and its clone", "%s and %s", s.describeDrive(i, d), s.describeDrive(i, added))
		})
	}
}

// bringBack attaches the files of a spare drive again: at a new path, or merged with those of its mounted copy.
func (s *sequence) bringBack(i int, spare *simdisk.Drive) {
	d := slices.IndexFunc(s.Drives(i), func(other *simdisk.Drive) bool { return s.record(other).original == s.record(spare).original })
	switch way := s.rng.IntN(3); {
	case d < 0 || way == 0:
		s.whileDown(i, func() {
			added := s.MountAnotherDrive(i, spare)
			s.ListDrive(i, added)
			s.note("undo", "list %s", s.describeDrive(i, added))
		})
	case way == 1:
		s.atAnyTime(i, func() {
			s.rsync(spare, s.Drives(i)[d])
			s.note("undo", "rsync %s to %s", s.record(spare).name, s.describeDrive(i, d))
		})
	default:
		s.atAnyTime(i, func() {
			s.rsync(s.Drives(i)[d], spare)
			s.note("undo", "rsync %s to %s, and mount that instead", s.describeDrive(i, d), s.describeFiles(spare))
			s.MountDrive(i, d, spare)
		})
	}
}

// rsync copies the files that a drive lacks, and the marker if that is newer, as "rsync --update" does.
func (s *sequence) rsync(from, to *simdisk.Drive) {
	s.guardOnlyRealContent() // the operator puts these files on a drive of the cluster
	source, target, had := s.record(from), s.record(to), to.Files()
	err := to.CopyFrom(from, func(name string, size int64) int64 {
		if _, isBlob := blobOfFile(name); isBlob && had[name] < size || path.Base(name) == drive.MarkerFile && source.written > target.written {
			return size
		}
		return -1
	})
	if err != nil {
		s.t.Fatal(err)
	}
	target.written = max(target.written, source.written)
}
