package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"ringbin/node/internal/blobfetch"
	"ringbin/node/resume"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// A backup does not stop the cluster from erasing content, so a blob of its snapshot may be gone when its turn comes.
// The backup then takes a newer snapshot, which no longer refers to that blob, and copies only what is new in it. Each
// such round is shorter than the one before, and a round that is shorter than the deletion grace period finds all
// blobs. The exception is burn-after-read content, which has no grace period: see [backup.markDeletedNotesBurned].

// Limits of copying content.
const (
	roundsMax   = 10
	sampleBlobs = 32        // each backup reads this many blobs back to verify them
	sampleBytes = 256 << 20 // a sample stops growing once it has this many bytes
)

// copySnapshotAndBlobs takes a snapshot, copies its blobs into the backup, and reads a sample back. If the sample has a
// damaged file, copySnapshotAndBlobs starts over and checks all files.
func (b *backup) copySnapshotAndBlobs(ctx context.Context) error {
	var problems []string
	for _, check := range []bool{b.o.Check, true} {
		fsm, err := b.copyUntilConsistent(ctx, check)
		if err != nil {
			return err
		}
		v := VerifyReport{Manifest: b.report.Manifest}
		if _, err = fsm.Audit(ctx); err == nil {
			err = b.checkBlobs(ctx, fsm, sampleBlobs, sampleBytes, &v)
		}
		if err == nil && len(v.Problems) == 0 {
			err = b.replaceSnapshotByIndex(ctx, fsm)
		}
		if err = errors.Join(err, fsm.Close()); err != nil {
			return err
		}
		if b.report.Verified, problems = v.Checked, v.Problems; len(problems) == 0 {
			return nil
		}
		b.logger.Warn("the sample of the backup has damaged content", "first", problems[0])
	}
	return &storage.Error{Op: "backup.copySnapshotAndBlobs", Kind: storage.KindCorrupt, Text: b.address + " does not return what was written to it: " + problems[0]}
}

// copyUntilConsistent returns the metadata of a snapshot of which each blob is either in the backup or lost, and lists
// the lost ones in the report. If `check` is set, it also verifies the blobs that the backup already has.
func (b *backup) copyUntilConsistent(ctx context.Context, check bool) (*meta.FSM, error) {
	files, err := b.listBlobFiles(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = files.close() }() // it is thrown away
	last := &round{}
	for number := 1; number <= roundsMax; number++ {
		fsm, err := b.takeSnapshot(ctx)
		if err != nil {
			return nil, err
		}
		r := &round{backup: b, inventory: files, check: check, deleted: map[storage.CID]bool{}, missing: []storage.CID{}}
		err = r.copyLiveBlobs(ctx, fsm)
		slices.SortFunc(r.missing, storage.CID.Compare)
		if err == nil && number == 1 && b.o.Check {
			err = r.repairBlobsOfLogs(ctx)
		}
		if err == nil && number > 1 { // the first round may have taken days, and a newer snapshot is more exact
			err = b.markDeletedNotesBurned(ctx, fsm, r.deleted)
		}
		if err == nil && len(r.deleted) == 0 && (r.hasNoNewMissingBlobs(last) || number == roundsMax) {
			b.report.Kept, b.report.Missing = r.kept, r.missing
			return fsm, nil
		}
		if err = errors.Join(err, fsm.Close()); err != nil {
			return nil, err
		}
		last = r
	}
	return nil, &storage.Error{
		Op: "backup.copyUntilConsistent", Kind: storage.KindUnavailable,
		Text: fmt.Sprintf("the cluster erased deleted content before the backup could copy it, %d times in a row: raise the setting deletion_grace_seconds", roundsMax),
	}
}

// round copies the blobs of one snapshot.
type round struct {
	*backup

	inventory inventory
	check     bool

	mu      sync.Mutex // protects the fields below and the backup's report
	done    int64
	kept    int64
	missing []storage.CID        // unreadable, and not known to be deleted
	deleted map[storage.CID]bool // erased since the snapshot; it stops growing above burnsMax
}

// hasNoNewMissingBlobs reports whether all missing blobs were already missing in the round before. That proves that
// they are lost, because a snapshot taken after the failed read still refers to them. One round is no proof: a node
// that cannot reach the leader responds in the same way for deleted and for lost content.
func (r *round) hasNoNewMissingBlobs(before *round) bool {
	return !slices.ContainsFunc(r.missing, func(cid storage.CID) bool {
		_, found := slices.BinarySearchFunc(before.missing, cid, storage.CID.Compare)
		return !found
	})
}

// outcome is what a round did about a blob.
type outcome int

const (
	blobKept    outcome = iota // the backup had it before this run
	blobCopied                 // an earlier round fetched it
	blobFetched                // this round fetched it
	blobDeleted
	blobMissing
	blobAbsent // it has yet to be copied
)

// copyLiveBlobs copies those blobs of a snapshot that the backup lacks.
func (r *round) copyLiveBlobs(ctx context.Context, fsm *meta.FSM) error {
	live := func(ctx context.Context, each func(context.Context, storage.CID) error) error {
		return forEachLiveBlobParallel(ctx, fsm, each)
	}
	job := copyJob{from: r.o.Source, blobs: live, lookUp: r.lookUpBlob, record: r.recordLiveBlob}
	return r.copyAbsentBlobs(ctx, &r.fetcher, job)
}

// recordLiveBlob is recordBlob for a blob that the snapshot needs.
func (r *round) recordLiveBlob(cid storage.CID, result outcome) error {
	if err := r.recordBlob(cid, result); err != nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	switch result {
	case blobKept:
		r.kept++
	case blobDeleted:
		if len(r.deleted) <= burnsMax {
			r.deleted[cid] = true
		}
	case blobMissing:
		r.missing = append(r.missing, cid)
	case blobCopied, blobFetched, blobAbsent:
	}

	r.done++
	if r.o.Progress != nil {
		r.o.Progress(r.done, r.report.Blobs)
	}
	return nil
}

// recordBlob enters an outcome into the inventory and the report.
func (r *round) recordBlob(cid storage.CID, result outcome) error {
	if result == blobKept || result == blobCopied {
		return nil
	}

	name := r.storedName(r.blobName(cid))
	if result != blobFetched {
		return r.inventory.remove(name)
	}
	if err := r.inventory.set(name, fileInfo{r.storedSize(cid.Size()), fileFetched}); err != nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Fetched++
	r.report.FetchedBytes += cid.Size()
	return nil
}

// lookUpBlob returns blobAbsent unless the backup has a blob. It counts those that it finds with wrong bytes.
func (r *round) lookUpBlob(ctx context.Context, cid storage.CID) (outcome, error) {
	name := r.storedName(r.blobName(cid))
	file, err := r.inventory.get(name)
	switch {
	case err != nil:
		return 0, err
	case file.size != r.storedSize(cid.Size()):
		return blobAbsent, nil
	case file.state == fileFetched:
		return blobCopied, nil
	case file.state == fileChecked || !r.check:
		return blobKept, nil
	}

	err = r.checkBlob(ctx, cid)
	if err == nil {
		return blobKept, r.inventory.set(name, fileInfo{file.size, fileChecked})
	}
	if !isMissingOrCorrupt(err) {
		return 0, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Damaged++
	return blobAbsent, nil
}

// copyBlob copies a blob into the backup with a request of its own. It counts as missing if the source cannot read it,
// or sends no intact copy in fetchTriesMax attempts. A broken connection says nothing about it, and is an error.
func (tg *target) copyBlob(ctx context.Context, from Source, cid storage.CID) (outcome, error) {
	var fault error // of the source
	for range fetchTriesMax {
		body, err := from.Blob(ctx, cid)
		if blobfetch.IsErased(err) {
			return blobDeleted, nil
		}
		if blobfetch.IsUnreadable(err) {
			fault = err
			break
		}
		if err != nil {
			return 0, err
		}

		checked := newBlobReader(&reportingReader{ctx: ctx, r: body}, cid)
		err = tg.writeFile(ctx, tg.blobName(cid), checked, cid.Size())
		_ = body.Close() // it was only read, so an error does no harm

		fault = checked.err
		if fault == nil {
			return blobFetched, err
		}
		if errors.Is(fault, resume.ErrInterrupted) {
			return 0, storage.E("backup.copyBlob", storage.KindUnavailable, fault)
		}
	}

	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	tg.logger.Warn("content has no readable replica or too few shards", "blob", cid, "err", fault)
	return blobMissing, nil
}

// blobReader verifies a blob while it is read. It withholds the last bytes unless the whole blob matches its CID. So
// a writer never completes a file with wrong bytes, even if it stops at the expected size without waiting for EOF.
type blobReader struct {
	r    io.Reader
	cid  storage.CID
	left int64
	hash *storage.Hasher
	err  error // why the source gave no intact copy
}

func newBlobReader(r io.Reader, cid storage.CID) *blobReader {
	return &blobReader{r: r, cid: cid, left: cid.Size(), hash: storage.NewHasher()}
}

var errOtherBytes = errors.New("does not match its CID")

func (r *blobReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.r.Read(p[:min(int64(len(p)), r.left)])
	_, _ = r.hash.Write(p[:n]) // an error shows in the CID
	if r.left -= int64(n); r.left == 0 {
		if got, err := r.hash.CID(); err != nil || got != r.cid {
			r.err = errOtherBytes
		}
	} else if errors.Is(err, resume.ErrInterrupted) {
		r.err = err
	} else if err != nil {
		r.err = errors.New("the transfer was interrupted: " + err.Error()) // not wrapped, so that it never matches io.EOF
	}
	if r.err != nil {
		return 0, r.err
	}
	return n, nil
}
