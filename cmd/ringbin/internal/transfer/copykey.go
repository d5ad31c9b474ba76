package transfer

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

// relistsMax limits how often a key is listed again because it changes while it is copied. The import gives up earlier,
// after attemptsMax attempts without progress.
const relistsMax = 20

// keyImport brings one key up to date.
type keyImport struct {
	*bucketImport

	history
	present  map[string]bool    // the origins that ringbin had when the run began, and whose properties it has not changed
	approved map[[2]string]bool // the planned deletions by id and origin; true if the user has confirmed them

	lost map[string]error // why versions were skipped with the user's consent, by origin

	change  change
	written int              // how many of change.add are in ringbin, or lost
	failed  map[string]error // of updates, by origin
	blocked error            // why a deletion failed
}

// importKey copies what has changed of a key, and counts its versions in the report.
func (b *bucketImport) importKey(ctx context.Context, h history) error {
	k := b.newKeyImport(h)
	err := k.attemptUntilSettled(ctx)
	if k.isOutdated(err) {
		b.outdated.Store(&k.key)
	}

	// All three run even if the import ends here, because no later run publishes the versions that this one has written.
	reportErr := k.report(b.isolateSourceError(ctx, err))
	expiredErr := b.reportExpired(ctx, k.change)
	publishErr := k.publishOldVersions(ctx)
	return cmp.Or(reportErr, expiredErr, publishErr)
}

// newKeyImport approves only the deletions of the listing that the user has confirmed, and none that a later one finds.
func (b *bucketImport) newKeyImport(h history) *keyImport {
	k := &keyImport{
		bucketImport: b,
		history:      h,
		present:      map[string]bool{},
		approved:     map[[2]string]bool{},
		lost:         map[string]error{},
		change:       b.comparer.compare(h),
	}

	for _, v := range h.ringbin {
		k.present[v.Origin] = true
	}
	for _, v := range k.change.deletions() {
		k.approved[[2]string{v.ID, v.Origin}] = b.Delete
	}
	return k
}

// attemptUntilSettled repeats the attempt while the key changes on either side, and returns the last error.
func (k *keyImport) attemptUntilSettled(ctx context.Context) (err error) {
	relist := k.needsOwnListing()
	futile := 0 // attempts in a row that have written nothing
	for range relistsMax {
		err = k.attempt(ctx, relist)
		if !isWorthRetrying(err) {
			return err
		}

		if k.written > 0 {
			futile = 0
		} else {
			futile++
		}
		if futile == attemptsMax {
			return err
		}
		relist = true
	}
	return err
}

// needsOwnListing reports whether even the first attempt must list the key. Such a listing is a snapshot of its
// versions, which the pages of a bucket's listing are not.
func (k *keyImport) needsOwnListing() bool {
	addsAcrossPages := len(k.change.add) > 0 && k.source[len(k.source)-1].Split
	deletesMarker := k.Delete && slices.ContainsFunc(k.change.deletions(), func(v version) bool { return v.Marker })
	return addsAcrossPages || deletesMarker
}

// isOutdated reports whether ringbin may be left with a state that the source no longer has. err is that of the last attempt.
func (k *keyImport) isOutdated(err error) bool {
	failed := err != nil || k.change.refused != nil || len(k.failed) > 0
	hasVersions := len(k.ringbin)+k.written > 0
	if failed && hasVersions {
		return true
	}

	skipsPlannedDeletions := !k.Delete && len(k.approved) > 0
	hasUnapprovedDeletions := slices.ContainsFunc(k.change.erase, func(v version) bool { return !k.isApproved(v) })
	return skipsPlannedDeletions || hasUnapprovedDeletions
}

func (k *keyImport) attempt(ctx context.Context, relist bool) error {
	if relist {
		if err := k.relist(ctx); err != nil {
			return err
		}
	}

	k.written = 0
	k.failed = map[string]error{}
	k.blocked = nil

	if marker := k.change.unexpire; marker != nil {
		if err := k.erase(ctx, *marker); err != nil {
			return err
		}
	}
	if err := k.addVersions(ctx); err != nil {
		return err
	}
	if k.appends {
		return nil
	}

	if err := k.updateKept(ctx); err != nil {
		return err
	}
	return k.applyDeletions(ctx)
}

func (k *keyImport) relist(ctx context.Context) error {
	source, err := k.from.listKey(ctx, k.key)
	if err != nil {
		return err
	}

	var ringbin []version
	if k.exists || k.writes() {
		ringbin, err = k.to.listKey(ctx, k.key)
		if err != nil {
			return err
		}
	}

	k.history = k.sortHistory(ctx, history{k.key, source, ringbin})
	k.change = k.comparer.compare(k.history)
	k.written = 0
	return nil
}

func (k *keyImport) isApproved(v version) bool { return k.approved[[2]string{v.ID, v.Origin}] }

func (k *keyImport) addVersions(ctx context.Context) error {
	deletionAt := k.change.deletingMarker()
	if deletionAt >= 0 && !k.isApproved(*k.change.replaced) {
		k.stopBeforeDeletion(deletionAt)
	}

	after := k.change.after
	endsWithContent := len(k.ringbin) > 0 && !k.ringbin[len(k.ringbin)-1].Marker
	served := k.change.unexpire != nil || endsWithContent
	for i, v := range k.change.add {
		copied, err := k.copyOrSkip(ctx, v, after)
		if err != nil {
			return err
		}

		if copied {
			after = v.origin()
			served = !v.Marker
		} else if v.Latest && served {
			if err := k.hideEarlierState(ctx, v, after); err != nil {
				return err
			}
		}

		if i == deletionAt {
			k.countDeletion()
		}
		k.progress.versions.Add(1)
		k.written = i + 1
	}
	return nil
}

// stopBeforeDeletion leaves out the delete marker at a position of k.change.add, and all versions after it.
func (k *keyImport) stopBeforeDeletion(at int) {
	later := k.change.add[at+1:]
	for _, v := range later {
		k.failed[v.origin()] = fixableError{skipItemError("it follows a deletion: add --delete")}
	}
	k.change.gaps = slices.Concat(k.change.gaps, later)
	k.change.add = k.change.add[:at]
}

// updateKept compares the properties of the versions that both sides have, if the user asks for it. It always does so after
// an expiry that the source does not share, which a changed tag can cause, and for another tool's copies in a bucket with locks.
func (k *keyImport) updateKept(ctx context.Context) error {
	for _, p := range k.change.kept {
		if p.source.Marker {
			continue
		}
		if p.source.ETag == "" && p.source.isNull() {
			k.note(k.key, noteNoETag)
		}
		if !k.comparesProperties(p.ringbin) {
			if p.ringbin.isDirect() {
				k.note(k.key, "copied by another tool, perhaps without their metadata and tags. --verify compares them")
			}
			continue
		}

		updated, err := k.updateProperties(ctx, p)
		k.progress.versions.Add(1)
		if err == nil {
			if updated {
				delete(k.present, p.source.origin())
			}
			continue
		}

		k.failed[p.source.origin()] = err
		retriesKey := isWorthRetrying(err) && k.change.unexpire == nil
		if retriesKey || !isItemError(err) {
			return err
		}
	}
	return nil
}

func (k *keyImport) comparesProperties(inRingbin version) bool {
	mayLackLock := inRingbin.isDirect() && k.isLocked()
	return k.comparesAll || k.change.unexpire != nil || mayLackLock
}

// applyDeletions erases the approved versions, oldest first. It stops at the first that must stay, because removing a
// later delete marker would make that one current again.
func (k *keyImport) applyDeletions(ctx context.Context) error {
	for _, v := range k.change.erase {
		if !k.isApproved(v) {
			return nil
		}
		if err := k.checkAndErase(ctx, v); err != nil {
			k.blocked = err
			return err
		}
		k.countDeletion()
	}
	return nil
}

func (k *keyImport) checkAndErase(ctx context.Context, v version) error {
	if err := k.checkNotLocked(ctx, v); err != nil {
		return err
	}
	if err := k.checkDeletedAtSource(ctx, v); err != nil {
		return err
	}
	return k.erase(ctx, v)
}

func (k *keyImport) countDeletion() {
	if k.writes() {
		k.count(kindObject, func(c *Count) { c.Deleted++ })
	}
}

// checkNotLocked gives the reason why ringbin will refuse to erase a version, also in a dry run.
func (k *keyImport) checkNotLocked(ctx context.Context, v version) error {
	if v.Marker || k.has["object-lock"] == "" {
		return nil
	}
	d, err := k.head(ctx, k.to, v)
	if d.isLocked() {
		return skipItemError("an import never deletes a locked version: "+
			"delete the version %s yourself, with a key that has the scope bypass, or wait for its lock", v.ID)
	}
	return err
}

var errStillAtSource = itemError{again: true, error: errors.New("not deleted, because the source still serves it although it does not list it")}

// checkDeletedAtSource returns nil only if the source confirms that an imported version is gone. Its absence from a listing
// is not enough: MinIO, for example, does not list "a/b" while an object "a" exists.
func (k *keyImport) checkDeletedAtSource(ctx context.Context, v version) error {
	neverAtSource := v.Origin == meta.OriginExpiry || v.Origin == originLost
	if neverAtSource || k.change.hasSuccessorOf(v) {
		return nil
	}

	request := k.server.versionRequest(http.MethodGet, version{Key: v.Key, ID: v.sourceID()}, "")
	request.Header["Range"] = "bytes=0-0" // only the response to GET has an error code
	resp, err := k.server.open(ctx, request)
	if err != nil {
		return checkMeansDeleted(err)
	}
	_ = resp.Body.Close() // it is not needed

	isOnlyDirectory := k.server.seaweedFS && strings.HasSuffix(resp.Header.Get("Etag"), `-0"`)
	if isOnlyDirectory {
		return nil
	}
	return errStillAtSource
}

// hasSuccessorOf reports whether v is the copy of a version null that the source has overwritten, and ringbin has the
// new one after the change.
func (c change) hasSuccessorOf(v version) bool {
	if v.sourceID() != meta.VersionNull {
		return false
	}
	addsNull := slices.ContainsFunc(c.add, version.isNull)
	keepsNull := slices.ContainsFunc(c.kept, func(p pair) bool { return p.source.isNull() })
	return addsNull || keepsNull
}

// checkMeansDeleted returns nil only if the failure of a read proves that the source no longer has the version.
func checkMeansDeleted(err error) error {
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}

	switch e.Status {
	case http.StatusNotFound:
		if e.Code() == "NoSuchKey" || e.Code() == "NoSuchVersion" {
			return nil
		}
	case http.StatusMethodNotAllowed, http.StatusRequestedRangeNotSatisfiable: // a delete marker, or an empty object
		return errStillAtSource
	}
	return err
}

// erase permanently deletes an imported version. ringbin refuses if a client has changed it, or if it is locked.
func (k *keyImport) erase(ctx context.Context, v version) error {
	if !k.writes() {
		return nil
	}
	request := k.to.versionRequest(http.MethodDelete, v, "")
	request.Header[s3api.IfOriginHeader] = v.Origin
	_, _, err := k.to.call(ctx, request)
	return explainWriteError(err)
}

func (k *keyImport) reasonOfGap(v version) error {
	switch {
	case k.failed[v.origin()] != nil:
		return k.failed[v.origin()]
	case k.lost[v.origin()] != nil:
		return k.lost[v.origin()]
	case k.appends && k.comparer.onlyCurrent && !v.Latest:
		return errOnlyCurrent
	case k.change.gapReason == nil && k.accepted.coversVersion(v):
		return skipItemError("ringbin has later versions of this key, and cannot insert one before them")
	}
	return cmp.Or(k.change.gapReason, errOutOfOrder)
}

// report counts the key's versions. err is the failure of the last attempt, which it returns if that ends the run.
func (k *keyImport) report(err error) error {
	c := k.change
	if err != nil && !isItemError(err) {
		for _, v := range c.add[:k.written] {
			_ = k.recordVersion(v, true, k.lost[v.origin()]) // it returns nil for an item's error
		}
		return k.recordVersion(version{Key: k.key}, false, err)
	}
	if c.refused != nil {
		return k.recordVersion(version{Key: k.key}, false, c.refused)
	}

	reported := false
	record := func(v version, copied bool, reason error) {
		if reason != nil && !k.accepts(v, reason) {
			reported = true
		}
		_ = k.recordVersion(v, copied, reason) // it returns nil for an item's error
	}

	for _, p := range c.kept {
		copiedByThisRun := !k.appends && !p.ringbin.isDirect() && !k.present[p.source.origin()]
		record(p.source, copiedByThisRun, k.failed[p.source.origin()])
	}
	for _, v := range c.gaps {
		record(v, false, missingError{k.reasonOfGap(v)})
	}
	for i, v := range c.add {
		switch {
		case i < k.written:
			record(v, true, k.lost[v.origin()])
		case i == k.written:
			record(v, false, fixableError{err}) // else it would have been skipped
		default:
			record(v, false, fixableError{skipItemError("an earlier version was left out, " +
				"so ringbin has an older state of this key, or none. --accept-lost-versions skips that one")})
		}
	}

	if k.blocked != nil {
		record(version{Key: k.key}, false, skipItemError("its deletion: %w", k.blocked))
	} else if err != nil && !reported {
		record(version{Key: k.key}, false, err)
	}
	return nil
}
