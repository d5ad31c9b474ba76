package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// SampleMax is the largest number of blobs in a sample.
const SampleMax = 1_000_000

// VerifyOptions are the options of [Verify].
type VerifyOptions struct {
	Dir    string // location of the backup: a directory, or s3:URL/BUCKET/PREFIX
	Access Access
	Name   string // of the backup to check; without Name, Index, At and Sample, all are checked
	Index  uint64 // selects the backup by its Raft index
	At     string // selects a moment instead; see [RestoreOptions]
	Sample int    // number of blobs to choose at random from one backup, up to SampleMax; 0: all are read
	Logger *slog.Logger
}

// VerifyReport is the manifest of the selected or default backup, and the result of the check.
type VerifyReport struct {
	Manifest

	Checked      int64    `json:"checked_blobs"`
	CheckedBytes int64    `json:"checked_bytes"`
	Problems     []string `json:"problems"`
	// Skipped describes the newer backups that were passed over because they are incomplete or damaged.
	Skipped []string `json:"skipped,omitempty"`
	// Point is the moment that At has selected. Without At, LogReaches is how far the log after the snapshot was verified.
	Point      *Point    `json:"point,omitempty"`
	LogReaches time.Time `json:"log_reaches,omitzero"`
	Coverage   *Coverage `json:"coverage,omitempty"`
	Warnings   []string  `json:"warnings,omitempty"`

	cold int // blobs that were skipped, because the store has moved them to an archive class
}

func (r *VerifyReport) addProblem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// Verify reads and hashes all that a target can restore, or the part that the options select. It
// lists any damage in the report. It returns an error only if the backup could not be checked.
func Verify(ctx context.Context, o VerifyOptions) (VerifyReport, error) {
	var r VerifyReport
	if o.Sample < 0 || o.Sample > SampleMax {
		return r, badOptionError("sample", "%d is not between 0 and %d", o.Sample, SampleMax)
	}
	err := withTargetForReading(ctx, o.Dir, o.Access, o.Logger, func(ctx context.Context, tg *target) error {
		return tg.verify(ctx, o, &r)
	})
	return r, err
}

func (tg *target) verify(ctx context.Context, o VerifyOptions, r *VerifyReport) (err error) {
	r.Problems, r.Coverage = []string{}, newCoverage()
	if o.At != "" {
		err = tg.verifyMoment(ctx, o, r)
	} else {
		err = tg.verifySnapshots(ctx, selection{o.Name, o.Index}, o.Sample, r)
	}
	if err != nil {
		return err
	}

	if _, err := tg.readManifest(ctx, manifestFile); storage.KindOf(err) == storage.KindCorrupt {
		r.Warnings = append(r.Warnings, tg.storedName(manifestFile)+" is damaged. It is only a copy, which the next backup replaces")
	}
	if o.Sample > 0 && (r.Checked < r.Blobs || r.Log != "") {
		r.Coverage.omit("the content outside the sample of %d blobs", r.Checked)
	}
	r.Coverage.Whole = len(r.Coverage.Omitted) == 0
	return nil
}

func (tg *target) verifyMoment(ctx context.Context, o VerifyOptions, r *VerifyReport) error {
	p, err := tg.openSelected(ctx, selection{o.Name, o.Index}, o.At, false, r)
	if err != nil {
		return err
	}
	if problem := p.listedProblem(); problem != "" {
		p.warn("%s, so a restore needs --allow-lost-history", problem)
	}
	err = tg.checkRestorable(ctx, p.fsm, o.Sample, r)
	r.Coverage.addEarlier(Period{r.Point.Time, r.Point.Time}, len(r.Problems) == 0)
	r.Coverage.omit("all other moments and their content")
	return errors.Join(err, p.close())
}

// loadSnapshot loads the metadata of the backup that r describes, and checks it against the manifest. If the metadata is
// damaged and can't be read, loadSnapshot returns a nil FSM and records the problem in r.
func (tg *target) loadSnapshot(ctx context.Context, r *VerifyReport) (fsm *meta.FSM, err error) {
	m := r.Manifest
	if err = tg.copySnapshot(ctx, m); err != nil && !isMissingOrCorrupt(err) {
		return nil, err
	}
	if err == nil {
		fsm, err = tg.openLocalSnapshot()
	}
	if storage.CodeOf(err) == errcode.NewerLevel || drive.IsFull(err) {
		return nil, err // the backup is not damaged: this program is too old, or this machine's disk is full
	}
	if err != nil {
		r.addProblem("snapshot %s: %s", m.Snapshot, ErrorMessage(err))
		return nil, nil // the problem is in the report
	}
	is := manifestFromMetadata(fsm)
	if is.Index != m.Index || is.StateHash != m.StateHash || is.Counts != m.Counts {
		r.addProblem("snapshot %s: index %d, hash %s; the manifest says %d, %s", m.Snapshot, is.Index, is.StateHash, m.Index, m.StateHash)
	}
	if _, err := fsm.Audit(ctx); err != nil {
		r.addProblem("snapshot %s: %v", m.Snapshot, err)
	}
	return fsm, nil
}

// copySnapshot copies the snapshot of a manifest to this machine, and checks it.
func (tg *target) copySnapshot(ctx context.Context, m Manifest) error {
	if m.Format >= formatChunked {
		return tg.joinChunks(ctx, m)
	}
	// The backup of a cluster below Level6 has its snapshot in one file.
	return tg.readFile(ctx, m.snapshotName(), func(r io.Reader) error {
		f, err := os.OpenFile(tg.localSnapshotPath(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
		if err != nil {
			return blob.DiskError("backup.copySnapshot", err)
		}
		return errors.Join(m.checkSnapshot(io.TeeReader(r, f)), f.Close())
	})
}

// checkSnapshot returns KindCorrupt unless r has the snapshot that the manifest describes.
func (m Manifest) checkSnapshot(r io.Reader) error {
	const op = "backup.checkSnapshot"
	sum := sha256.New()
	size, err := io.Copy(sum, io.LimitReader(r, m.SnapshotBytes+1))
	if err != nil {
		return blob.DiskError(op, err)
	}
	if size != m.SnapshotBytes || hex.EncodeToString(sum.Sum(nil)) != m.SnapshotSHA256 {
		return &storage.Error{Op: op, Kind: storage.KindCorrupt, Text: "the file of the snapshot does not match the checksum in its manifest"}
	}
	return nil
}

// omits reports whether the manifest says that the backup lacks a blob.
func (m Manifest) omits(cid storage.CID) bool {
	_, burned := slices.BinarySearchFunc(m.Burned, cid, storage.CID.Compare)
	_, missing := slices.BinarySearchFunc(m.Missing, cid, storage.CID.Compare)
	return burned || missing
}

// blobChecker returns a function that hashes a blob and adds the result to r. It may be called concurrently.
func (tg *target) blobChecker(r *VerifyReport) func(context.Context, storage.CID) error {
	var mu sync.Mutex // protects r
	return func(ctx context.Context, cid storage.CID) error {
		if r.omits(cid) {
			return nil
		}
		err := tg.checkBlob(ctx, cid)
		mu.Lock()
		defer mu.Unlock()
		if isInColdStorage(err) {
			r.cold++
			return nil
		}
		if err != nil && !isMissingOrCorrupt(err) {
			return err
		}
		r.Checked++
		r.CheckedBytes += cid.Size()
		if err != nil {
			r.addProblem("blob %s: %s", cid, ErrorMessage(err))
		}
		return nil
	}
}

// checkBlobs hashes the blobs of the backup that r describes, and adds the result to r. If count is above 0,
// it checks only that many random blobs, and stops early once their total size reaches the argument `bytes`.
func (tg *target) checkBlobs(ctx context.Context, fsm *meta.FSM, count int, bytes int64, r *VerifyReport) error {
	check := tg.blobChecker(r)
	defer func() { slices.Sort(r.Problems) }()
	if count == 0 {
		return forEachLiveBlobParallel(ctx, fsm, check)
	}
	chosen, err := randomLiveBlobs(ctx, fsm, count)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(fetchersMax)
	for _, cid := range chosen {
		g.Go(func() error { return check(ctx, cid) })
		if bytes -= cid.Size(); bytes <= 0 {
			break
		}
	}
	return g.Wait()
}

// checkRestorable is [target.checkBlobs] for a reader, to which an archived blob is of no use.
func (tg *target) checkRestorable(ctx context.Context, fsm *meta.FSM, count int, r *VerifyReport) error {
	err := tg.checkBlobs(ctx, fsm, count, math.MaxInt64, r)
	if r.cold > 0 {
		r.addProblem("%d blobs could not be read, because they are in an archive storage class: retrieve them with the store's tools", r.cold)
	}
	return err
}

// randomLiveBlobs returns up to count blobs in random order. Each blob with a live reference has the same chance.
func randomLiveBlobs(ctx context.Context, fsm *meta.FSM, count int) ([]storage.CID, error) {
	var chosen []storage.CID
	seen := 0
	err := stores.ForEachLiveBlob(ctx, fsm, func(b meta.Blob) error {
		seen++
		i := rand.IntN(seen) //nolint:gosec // a sample is no secret
		if seen <= count {
			chosen = append(chosen, b.CID)
			chosen[seen-1] = chosen[i]
		}
		if i < count {
			chosen[i] = b.CID
		}
		return nil
	})
	return chosen, err
}

// checkBlob checks the bytes of a blob's file against the CID.
func (tg *target) checkBlob(ctx context.Context, cid storage.CID) error {
	return tg.checkFile(ctx, tg.blobName(cid), cid)
}

func (tg *target) checkFile(ctx context.Context, name string, cid storage.CID) error {
	return tg.readFile(ctx, name, func(r io.Reader) error {
		h := storage.NewHasher()
		_, _ = io.Copy(h, io.LimitReader(r, cid.Size()+1)) // a.read reports the errors of r
		if got, err := h.CID(); err != nil || got != cid {
			return &storage.Error{Op: "backup.checkBlob", Kind: storage.KindCorrupt, Text: errOtherBytes.Error()}
		}
		return nil
	})
}

// forEachLiveBlobParallel calls the callback concurrently for every blob with a live reference. It stops at the first error.
func forEachLiveBlobParallel(ctx context.Context, fsm *meta.FSM, each func(context.Context, storage.CID) error) error {
	return forEachBlobParallel(ctx, func(ctx context.Context, start func(storage.CID) error) error {
		return stores.ForEachLiveBlob(ctx, fsm, func(b meta.Blob) error {
			return start(b.CID)
		})
	}, each)
}

// forEachOfBlobsParallel is [forEachBlobParallel] for a list.
func forEachOfBlobsParallel(ctx context.Context, cids []storage.CID, each func(context.Context, storage.CID) error) error {
	return forEachBlobParallel(ctx, func(_ context.Context, start func(storage.CID) error) (err error) {
		for i := 0; err == nil && i < len(cids); i++ {
			err = start(cids[i])
		}
		return err
	}, each)
}

// forEachBlobParallel calls `each` concurrently for every blob that `list` passes to `start`. It stops at the first error.
func forEachBlobParallel(
	ctx context.Context, list func(ctx context.Context, start func(storage.CID) error) error, each func(context.Context, storage.CID) error,
) error {
	g, ctx := errgroup.WithContext(ctx)
	slots := semaphore.NewWeighted(fetchersMax)
	err := list(ctx, func(cid storage.CID) error {
		taken := slotsFor(cid)
		if slots.Acquire(ctx, taken) != nil {
			return ctx.Err()
		}
		g.Go(func() error {
			defer slots.Release(taken)
			return each(ctx, cid)
		})
		return nil
	})
	if first := g.Wait(); first != nil {
		return first
	}
	return err
}

// slotsFor returns how many of the fetchersMax slots the transfer of a blob takes.
func slotsFor(cid storage.CID) int64 { return min(cid.Size()/slotBytes+1, slotsPerBlob) }
