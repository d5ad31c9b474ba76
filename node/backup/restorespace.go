package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/dustin/go-humanize"

	"ringbin/node/internal/disk"
	"ringbin/storage"
)

// Figures for the space that a restore needs in the data directory.
const (
	restoreFloorBytes = 8 << 20 // stays free, because the databases do not survive a full disk
	bytesPerBlob      = 100     // for its rows in the store
	bytesPerFile      = 2 << 10 // on a drive, for the unused part of its last block
	compressionSample = 64      // small blobs

	// A memtable of the store takes a share of the free space. Its logs and the ballast take that of several memtables.
	memTableShare    = 128
	memTableMin      = 512 << 10
	memTableMax      = 16 << 20
	logMemTables     = 6
	ballastMemTables = 4
)

// fullError is for a database that has found the data directory's volume full.
func (r *restore) fullError() error {
	return &storage.Error{
		Op: "backup.Restore", Kind: storage.KindFull,
		Text: "there is no space left in " + r.o.DataDir + ": free some space on its volume or enlarge it, " +
			"and run the same command again, which continues the restore",
	}
}

func (r *restore) memTableBytes() int64 {
	usage, _ := r.fs.GetDiskUsage(r.o.DataDir) // not every file system reports it
	if usage.TotalBytes == 0 {
		return memTableMax
	}
	return min(max(int64(usage.AvailBytes/memTableShare), memTableMin), memTableMax)
}

// lackingContent describes the blobs that a restore has yet to download.
type lackingContent struct {
	largeBlobs, largeBytes int64
	smallBlobs, smallBytes int64
	sample                 []storage.CID // a random choice of the small ones
}

func (l *lackingContent) add(cid storage.CID, large bool) {
	if large {
		l.largeBlobs++
		l.largeBytes += cid.Size()
		return
	}

	l.smallBlobs++
	l.smallBytes += cid.Size()
	if len(l.sample) < compressionSample {
		l.sample = append(l.sample, cid)
	} else if i := rand.Int64N(l.smallBlobs); i < compressionSample { //nolint:gosec // a sample is no secret
		l.sample[i] = cid
	}
}

// mayCompressContent reports whether too little free space is only a reason for a warning.
func mayCompressContent(o RestoreOptions) bool {
	dir := o.DataDir
	if _, err := os.Stat(dir); err != nil {
		dir = filepath.Dir(filepath.Clean(dir))
	}
	return disk.MayCompress(dir) || slices.ContainsFunc(o.Drives, disk.MayCompress)
}

// checkSpace returns KindFull if the lacking content does not fit.
func (c *contentRestore) checkSpace(ctx context.Context, lacking lackingContent) error {
	partial, err := c.store.PrunePartials(func(cid storage.CID) bool {
		record, _, err := c.fsm.Blob(cid, c.fsm.Times().Settled)
		return err != nil || record.Alive
	})
	if err != nil {
		return err
	}
	large := max(lacking.largeBytes-partial, 0)

	needed, err := c.raftSnapshotBytes()
	if err != nil {
		return err
	}
	needed += (lacking.largeBlobs + lacking.smallBlobs) * bytesPerBlob
	needed += logMemTables * c.memTable
	if len(c.o.Drives) == 0 {
		needed += large
	} else if err := c.requireDriveSpace(large + lacking.largeBlobs*bytesPerFile); err != nil {
		return err
	}

	shortage := c.requireSpace(needed + lacking.smallBytes)
	if shortage == nil || c.requireSpace(needed) != nil {
		return shortage
	}
	// The store compresses small blobs, so a disk like the original one may do although their total size exceeds it.
	ratio, err := c.measureCompression(ctx, lacking.sample)
	if err != nil {
		return err
	}
	return c.requireSpace(needed + int64(ratio*float64(lacking.smallBytes)))
}

type byteCounter int64

// Write implements io.Writer.
func (n *byteCounter) Write(p []byte) (int, error) {
	*n += byteCounter(len(p))
	return len(p), nil
}

// raftSnapshotBytes returns the size of the file that the restore writes last.
func (c *contentRestore) raftSnapshotBytes() (int64, error) {
	stream, err := c.fsm.OpenSnapshotStream()
	if err != nil {
		return 0, err
	}
	defer stream.Close()
	var size byteCounter
	err = stream.Write(&size)
	return int64(size), err
}

// measureCompression returns the share of their size to which some blobs can be compressed.
func (c *contentRestore) measureCompression(ctx context.Context, sample []storage.CID) (float64, error) {
	var plain bytes.Buffer
	for _, cid := range sample {
		err := c.readFile(ctx, c.blobName(cid), func(content io.Reader) error {
			_, err := plain.ReadFrom(io.LimitReader(content, cid.Size()))
			return err
		})
		if err != nil && !isMissingOrCorrupt(err) {
			return 0, err
		}
	}
	compressed := newCompressor().EncodeAll(plain.Bytes(), nil)
	return min(float64(len(compressed))/float64(max(plain.Len(), 1)), 1), nil
}

// requireSpace returns KindFull if the data directory is known to have no room for so many more bytes.
func (r *restore) requireSpace(needed int64) error {
	needed += restoreFloorBytes
	usage, _ := r.fs.GetDiskUsage(r.o.DataDir) // not every file system reports it
	if usage.TotalBytes == 0 || uint64(needed) <= usage.AvailBytes {
		return nil
	}
	return &storage.Error{
		Op: "backup.requireSpace", Kind: storage.KindFull,
		Text: fmt.Sprintf("the restore needs at least %s in %s, which has only %s free: free some space, mount a larger volume there, or put large objects on a --drive",
			humanize.IBytes(uint64(needed)), r.o.DataDir, humanize.IBytes(usage.AvailBytes)),
	}
}

func (c *contentRestore) requireDriveSpace(needed int64) error {
	var room int64
	for _, d := range storage.OnePerVolume(c.store.Drives()) {
		room += max(d.FreeBytes-d.FloorBytes, 0)
	}
	if needed <= room {
		return nil
	}
	return &storage.Error{
		Op: "backup.requireDriveSpace", Kind: storage.KindFull,
		Text: fmt.Sprintf("the drives need %s for the backup's content, but have only %s free: free some space, or add another --drive",
			humanize.IBytes(uint64(needed)), humanize.IBytes(uint64(room))),
	}
}
