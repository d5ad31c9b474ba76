package backup

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"golang.org/x/sync/errgroup"

	"ringbin/storage"
)

// Limits of deletions in a bucket.
const (
	batchObjects = 1000 // the limit of DeleteObjects
	batchesMax   = 4    // that are deleted concurrently
)

// objectFilter selects objects, versions or delete markers of a listing.
type objectFilter func(minio.ObjectInfo) (bool, error)

func (b *bucket) remove(ctx context.Context, name string) error {
	return b.removeObject(ctx, minio.ObjectInfo{Key: b.prefix + name})
}

func (b *bucket) removeObject(ctx context.Context, o minio.ObjectInfo) error {
	if err := b.checkLockLease(); err != nil {
		return err
	}

	err := b.client.RemoveObject(ctx, b.name, o.Key, minio.RemoveObjectOptions{VersionID: o.VersionID})
	err = b.wrapS3Error(ctx, "backup.remove", err)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	return err
}

// removeAll deletes all versions of the files, because deleting a name frees nothing in a versioned bucket. Whatever
// is still visible afterwards is deleted by name.
func (b *bucket) removeAll(ctx context.Context, folder string, unneeded func(name string) (bool, error)) (int64, error) {
	filter := func(o minio.ObjectInfo) (bool, error) { return unneeded(o.Key) }
	erased := b.removeVersions(ctx, folder+"/", filter)
	deleted, err := b.removeListedObjects(ctx, folder+"/", false, filter)
	return erased + deleted, err
}

// detectVersioning finds buckets that keep versions although they return no version ids, such as those whose
// versioning is suspended.
func (b *bucket) detectVersioning(ctx context.Context) {
	if b.versioned.Load() {
		return
	}
	v, err := b.client.GetBucketVersioning(ctx, b.name)
	if err == nil && v.Status != "" { // not all stores and keys allow the request
		b.versioned.Store(true)
	}
}

// removeOldVersions removes the versions that each run leaves behind by renewing locks and replacing manifest.json.
func (b *bucket) removeOldVersions(ctx context.Context) {
	b.removeVersions(ctx, locksDir+"/", func(o minio.ObjectInfo) (bool, error) { return !isVisible(o), nil })
	b.removeVersions(ctx, manifestFile, func(o minio.ObjectInfo) (bool, error) { return isReplacedManifest(o), nil })
}

// isVisible reports whether an entry in a listing of versions is what a read of its key returns.
func isVisible(o minio.ObjectInfo) bool { return o.IsLatest && !o.IsDeleteMarker }

func isReplacedManifest(o minio.ObjectInfo) bool {
	isManifest := o.Key == manifestFile || o.Key == manifestFile+sealedSuffix
	return isManifest && !o.IsLatest
}

// removeVersions deletes versions and delete markers, and returns how many of them were current versions. A failure
// only sets b.versionsKept, because operators use object lock and restricted keys on purpose to protect versions.
func (b *bucket) removeVersions(ctx context.Context, start string, filter objectFilter) (current int64) {
	if !b.versioned.Load() {
		return 0
	}

	// Markers go last, since removing one would bring back a version that could not be deleted.
	hasMarkers := false
	current, err := b.removeListedObjects(ctx, start, true, func(o minio.ObjectInfo) (bool, error) {
		goes, err := filter(o)
		if goes && o.IsDeleteMarker {
			hasMarkers = true
			return false, err
		}
		return goes, err
	})
	if err == nil && hasMarkers {
		_, err = b.removeListedObjects(ctx, start, true, filter)
	}

	if err != nil && b.versionsKept == "" {
		b.versionsKept = fmt.Sprintf("bucket %s keeps deleted files as noncurrent versions, which ringbin could not remove (%s). "+
			"Allow the key to list and delete versions, or add a lifecycle rule that expires noncurrent versions",
			b.name, ErrorMessage(err))
	}
	return current
}

// removeListedObjects deletes the selected entries of a listing in batches, and returns how many of them were visible
// objects.
func (b *bucket) removeListedObjects(ctx context.Context, start string, versions bool, filter objectFilter) (int64, error) {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(batchesMax)

	var removed atomic.Int64
	var batch []minio.ObjectInfo
	var visible int64 // objects in batch
	flush := func() {
		objects := batch
		count := visible
		batch = nil
		visible = 0
		g.Go(func() error {
			err := b.removeBatch(ctx, objects)
			if err == nil {
				removed.Add(count)
			}
			return err
		})
	}

	err := b.listObjects(ctx, start, versions, func(o minio.ObjectInfo) error {
		// A batch waits for the entry after it, so the version at which the listing continues is never deleted too early.
		if len(batch) == batchObjects {
			flush()
		}

		goes, err := filter(o)
		if err != nil || !goes {
			return err
		}

		batch = append(batch, minio.ObjectInfo{Key: b.prefix + o.Key, VersionID: o.VersionID})
		if !versions || isVisible(o) {
			visible++
		}
		return nil
	})
	if err == nil && len(batch) > 0 {
		flush()
	}

	if removeErr := g.Wait(); removeErr != nil { // it has canceled the listing
		err = removeErr
	}
	return removed.Load(), err
}

// removeBatch deletes objects with one request. If the store does not confirm all of them, for example because it
// lacks DeleteObjects, removeBatch sends a request for each.
func (b *bucket) removeBatch(ctx context.Context, objects []minio.ObjectInfo) error {
	if err := b.checkLockLease(); err != nil {
		return err
	}
	if b.retryLock != nil {
		if err := b.retryLock(ctx); err != nil {
			return err
		}
	}

	// For Google Cloud Storage the library would send single requests one after the other.
	if !s3utils.IsGoogleEndpoint(*b.client.EndpointURL()) {
		confirmed := b.deleteObjects(ctx, objects)
		if confirmed == len(objects) {
			return nil
		}
	}

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(fetchersMax / batchesMax)
	for _, o := range objects {
		g.Go(func() error { return b.removeObject(ctx, o) })
	}
	return g.Wait()
}

// deleteObjects sends a DeleteObjects request, and returns how many deletions the store confirms.
func (b *bucket) deleteObjects(ctx context.Context, objects []minio.ObjectInfo) (confirmed int) {
	results, err := b.client.RemoveObjectsWithIter(ctx, b.name, slices.Values(objects), minio.RemoveObjectsOptions{})
	if err != nil {
		return 0
	}
	for r := range results {
		if r.Err == nil {
			confirmed++
		}
	}
	return confirmed
}
