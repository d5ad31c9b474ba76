package offline

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// Limits of pruning.
const (
	snapshotFilesMax = 1_000_000
	// keepSlack delays pruning until the oldest snapshot's age exceeds the retention period by 25 % (1/keepSlack).
	// Pruning reads every snapshot that stays, which is too expensive to do after each backup.
	keepSlack = 4
)

// prune removes the snapshots that are not kept, and then all blobs that no kept snapshot needs. It removes
// manifests first, so that an interruption leaves no backup with missing files.
func (b *backup) prune(ctx context.Context) error {
	var names []string
	err := b.files.list(ctx, snapshotsDir, func(name string, _ int64) error {
		if names = append(names, name); len(names) > snapshotFilesMax {
			return fmt.Errorf("%s has more than %d files", snapshotsDir, snapshotFilesMax)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.Sort(names) // INDEX.json before INDEX.snap
	kept, due, err := b.keptBackups(ctx, names)
	if err != nil || !due {
		return err
	}
	unused, err := b.takeInventory(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = unused.close() }() // it is thrown away
	for _, m := range kept {
		if err := b.strikeBlobs(ctx, m, unused); err != nil {
			return &storage.Error{Op: "node.prune", Kind: storage.KindOf(err), Text: fmt.Sprintf("snapshot %s: %s", m.Snapshot, Cause(err))}
		}
	}
	remove := func(name string) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		err := b.files.remove(ctx, name)
		if err == nil {
			b.report.Pruned++
		}
		return err
	}
	for _, name := range names {
		index, _, ours := parseSnapshotName(name)
		if _, stays := kept[index]; ours && !stays {
			if err := remove(name); err != nil {
				return err
			}
		}
	}
	return unused.each(remove)
}

// parseSnapshotName returns the log index in the name of a file in snapshots/, and whether the file is a
// manifest. `ours` is false for files that no backup has written.
func parseSnapshotName(name string) (index uint64, isManifest, ours bool) {
	number, kind, _ := strings.Cut(strings.TrimSuffix(path.Base(name), sealedSuffix), ".")
	index, err := strconv.ParseUint(number, 10, 64)
	return index, kind == "json", err == nil && (kind == "json" || kind == "snap")
}

// keptBackups returns the manifests of the backups that stay, by index, and whether it is time to prune.
func (b *backup) keptBackups(ctx context.Context, names []string) (kept map[uint64]Manifest, due bool, err error) {
	newest, err := b.manifest(ctx, 0) // another process may have finished a backup after this one
	if err != nil {
		return nil, false, err
	}
	kept = map[uint64]Manifest{b.report.Index: b.report.Manifest, newest.Index: newest}
	if b.o.Keep == 0 {
		return kept, true, nil
	}
	var oldest time.Duration
	for _, name := range names {
		index, isManifest, ours := parseSnapshotName(name)
		if !ours || !isManifest {
			continue
		}
		m, err := b.manifest(ctx, index)
		if err != nil {
			return nil, false, err
		}
		// A single wrong clock must not delete backups. So measure the age twice and take the lower value: by this
		// machine's clock, and by the cluster's clock that ignores recent jumps (b.settled).
		age := min(b.report.Created.Sub(m.Created), b.settled.Sub(m.Time))
		if oldest = max(oldest, age); age <= b.o.Keep {
			kept[index] = m
		}
	}
	return kept, oldest > b.o.Keep+b.o.Keep/keepSlack, nil
}

// strikeBlobs protects the blobs of the backup m from pruning, by taking them off `from`, the list of files to delete.
func (b *backup) strikeBlobs(ctx context.Context, m Manifest, from inventory) error {
	if err := b.copySnapshot(ctx, m); err != nil {
		return err
	}
	fsm, err := b.openCopy()
	if err != nil {
		return err
	}
	err = eachAlive(ctx, fsm, func(blob meta.Blob) error { return from.strike(b.stored(b.blobName(blob.CID))) })
	return errors.Join(err, fsm.Close())
}
