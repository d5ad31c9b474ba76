package blob

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"

	"ringbin/storage/pebbledb"
)

// File names in a store's directory. The first database is "db". If it gets corrupt, "db-2" replaces it, and
// so on. If there are two, the store writes to the one with the higher number, and only reads the other one.
// A database is built under a temporary name, and renamed when it is complete. It is renamed again before it
// is removed. So a database under a numbered name is always complete.
const (
	storeDBDir      = "db"
	storeErasedDir  = "db.gone"
	storeAsideDBDir = "db.bad-" // begins the name of a database that could not be opened
	storeStagingDir = "staging"
)

// Limits at which Pebble stalls writes.
const (
	memTablesMax = 4
	sublevelsMax = 64 // of L0
)

func dbName(number int) string {
	if number == 1 {
		return storeDBDir
	}
	return storeDBDir + "-" + strconv.Itoa(number)
}

// dbNumbers returns the numbers of the databases in a store's directory,
// ascending.
func dbNumbers(names []string) []int {
	var numbers []int
	for _, name := range names {
		if name == storeDBDir {
			numbers = append(numbers, 1)
			continue
		}
		n, err := strconv.Atoi(strings.TrimPrefix(name, storeDBDir+"-"))
		if err == nil && n > 1 && name == dbName(n) {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// makeDatabase creates an empty database. After a crash the database is complete or missing.
func (s *Store) makeDatabase(number int) error {
	return pebbledb.Create(s.fs, s.fs.PathJoin(s.dir, dbName(number)), pebbleOptions(s))
}

func (s *Store) removeAll(path string) error {
	if err := s.fs.RemoveAll(path); err != nil && !isNotExist(err) {
		return fmt.Errorf("remove %s: %w", path, err)
	}
	return nil
}

// pebbleOptions returns Pebble options that were chosen by measurement. With Pebble's defaults, small
// blobs cost several times the CPU time, and each byte is written several times.
//
// Memtables are small, because larger ones leave no cache for blocks, which triples the cost of small reads and
// writes. The high L0 threshold keeps compactions as rare as large memtables would; raising it further trades cheaper
// writes for equally more expensive reads. Value separation is off because of Pebble's bugs in it in 2025 and 2026.
//
// It is no method, for the reason that pebbledb gives for its interfaces.
func pebbleOptions(s *Store) *pebble.Options {
	const (
		fileBytes  = 64 << 20
		blockBytes = 32 << 10
		indexBytes = 256 << 10
		bloomBits  = 10
	)
	o := &pebble.Options{
		FS:                 blobFS{thriftyFS{pebbledb.ZeroAheadFS(pebbledb.OrderedFS(s.fs)), &s.space}, s.files},
		FormatMajorVersion: storeFormat,
		MemTableSize:       s.opts.MemTableBytes, MemTableStopWritesThreshold: memTablesMax,
		L0CompactionThreshold: 32, L0StopWritesThreshold: sublevelsMax, LBaseMaxBytes: 1 << 30, FlushSplitBytes: fileBytes,
		CompactionConcurrencyRange: func() (int, int) { return 1, 2 },
	}
	// Only small blobs are compressed: the tables of large ones are written by blobTable. Pebble keeps
	// a block uncompressed if compression saves little, so random content costs nothing more to read.
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionFastest })
	for i := range o.TargetFileSizes {
		o.TargetFileSizes[i] = fileBytes
	}
	for i := range o.Levels {
		o.Levels[i].BlockSize = blockBytes
		o.Levels[i].IndexBlockSize = indexBytes
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBits)
	}
	log := pebbledb.Log{Logger: s.logger, Fatal: s.onFatal, Slow: s.opts.OnDiskSlow}
	o.Logger = log
	o.EventListener = &pebble.EventListener{
		BackgroundError: s.onBackgroundError,
		FlushEnd:        log.WatchFlushes(true),
		DataCorruption:  s.onCorruptBlock,
		DiskSlow:        log.DiskSlow,
	}
	return o
}
