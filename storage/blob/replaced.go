package blob

import (
	"ringbin/storage"
)

// Replaced describes the corrupt databases that [Store.FinishRebuild] would remove.
type Replaced struct {
	Paths []string
	Bytes int64
}

// MeasureReplacedDatabases returns the directories of the replaced databases and their total size. It calls stat
// for each of their files.
func (s *Store) MeasureReplacedDatabases() (Replaced, error) {
	const op = "blob.MeasureReplacedDatabases"
	paths, err := ListQuarantinedDirs(s.fs, s.fs.PathJoin(s.dir, storeAsideDBDir))
	if err != nil {
		return Replaced{}, storage.E(op, storage.KindInternal, err)
	}
	if old, done := s.acquireReplacedStore(); old != nil {
		defer done()
		paths = append(paths, old.path)
	}
	replaced := Replaced{Paths: paths}
	for _, dir := range paths {
		names, err := s.fs.List(dir)
		if err != nil {
			return replaced, storage.E(op, storage.KindInternal, err)
		}
		for _, name := range names {
			if info, err := s.fs.Stat(s.fs.PathJoin(dir, name)); err == nil { // a damaged file may be unreadable
				replaced.Bytes += info.Size()
			}
		}
	}
	return replaced, nil
}
