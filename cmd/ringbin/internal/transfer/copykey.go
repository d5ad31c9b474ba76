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
	k := &keyImport{bucketImport: b, history: h, present: map[string]bool{}, approved: map[[2]string]bool{}, lost: map[string]error{}}
	k.change = b.comparer.compare(h)
	for _, v := range h.ringbin {
		k.present[v.Origin] = true
	}
	// A listing of one key is a snapshot of its versions, which the pages of a bucket's listing are not.
	relist := len(k.change.add) > 0 && h.source[len(h.source)-1].Split
	for _, v := range k.change.deletions() {
		k.approved[[2]string{v.ID, v.Origin}], relist = b.Delete, relist || b.Delete && v.Marker
	}
	var err error
	for attempt, futile := 1, 0; attempt <= relistsMax && futile < attemptsMax; attempt, relist = attempt+1, true {
		if err = k.attempt(ctx, relist); !isWorthRetrying(err) {
			break
		}
		if futile++; k.written > 0 {
			futile = 0
		}
	}
	failed := err != nil || k.change.refused != nil || len(k.failed) > 0
	undeleted := !b.Delete && len(k.approved) > 0 || slices.ContainsFunc(k.change.erase, func(v version) bool { return !k.isApproved(v) })
	if failed && len(k.ringbin)+k.written > 0 || undeleted {
		b.outdated.Store(&k.key)
	}
	return cmp.Or(k.report(b.isolateSourceError(ctx, err)), b.reportExpired(ctx, k.change), k.publishOldVersions(ctx))
}

func (k *keyImport) attempt(ctx context.Context, relist bool) error {
	if relist {
		if err := k.relist(ctx); err != nil {
			return err
		}
	}
	k.written, k.failed, k.blocked = 0, map[string]error{}, nil
	c := k.change
	if c.unexpire != nil {
		if err := k.erase(ctx, *c.unexpire); err != nil {
			return err
		}
	}
	if err := k.addVersions(ctx); err != nil || k.appends {
		return err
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
		if ringbin, err = k.to.listKey(ctx, k.key); err != nil {
			return err
		}
	}
	k.history = k.sortHistory(ctx, history{k.key, source, ringbin})
	k.change, k.written = k.comparer.compare(k.history), 0
	return nil
}

func (k *keyImport) isApproved(v version) bool { return k.approved[[2]string{v.ID, v.Origin}] }

func (k *keyImport) addVersions(ctx context.Context) error {
	after, at := k.change.after, k.change.deletingMarker()
	if at >= 0 && !k.isApproved(*k.change.replaced) {
		for _, v := range k.change.add[at+1:] {
			k.failed[v.origin()] = fixableError{skipItemError("it follows a deletion: add --delete")}
		}
		k.change.gaps, k.change.add = slices.Concat(k.change.gaps, k.change.add[at+1:]), k.change.add[:at]
	}
	served := k.change.unexpire != nil || len(k.ringbin) > 0 && !k.ringbin[len(k.ringbin)-1].Marker
	for i, v := range k.change.add {
		copied, err := k.copyOrSkip(ctx, v, after)
		if copied {
			after, served = v.origin(), !v.Marker
		} else if err == nil && v.Latest && served {
			err = k.hideEarlierState(ctx, v, after)
		}
		if err != nil {
			return err
		}
		if i == at {
			k.countDeletion()
		}
		k.progress.versions.Add(1)
		k.written = i + 1
	}
	return nil
}

// updateKept compares the properties of the versions that both sides have, if the user asks for it. It always does so after
// an expiry that the source does not share, which a changed tag can cause, and for another tool's copies in a bucket with locks.
func (k *keyImport) updateKept(ctx context.Context) error {
	for _, p := range k.change.kept {
		if p.source.Marker {
			continue
		}
		if !k.comparesAll && k.change.unexpire == nil && (!p.ringbin.isDirect() || !k.isLocked()) {
			if p.ringbin.isDirect() {
				k.note(k.key, "copied by another tool, perhaps without their metadata and tags. --verify compares them")
			}
			continue
		}
		updated, err := k.updateProperties(ctx, p)
		k.progress.versions.Add(1)
		switch {
		case isWorthRetrying(err) && k.change.unexpire == nil, err != nil && !isItemError(err):
			k.failed[p.source.origin()] = err
			return err
		case err != nil:
			k.failed[p.source.origin()] = err
		case updated:
			delete(k.present, p.source.origin())
		}
	}
	return nil
}

// applyDeletions erases the approved versions, oldest first. It stops at the first that must stay, because removing a
// later delete marker would make that one current again.
func (k *keyImport) applyDeletions(ctx context.Context) error {
	for _, v := range k.change.erase {
		if !k.isApproved(v) {
			return nil
		}
		err := k.checkNotLocked(ctx, v)
		if err == nil {
			err = k.checkDeletedAtSource(ctx, v)
		}
		if err == nil {
			err = k.erase(ctx, v)
		}
		if k.blocked = err; err != nil {
			return err
		}
		k.countDeletion()
	}
	return nil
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
		return skipItemError("an import never deletes a locked version: delete the version %s yourself, with a key that has the scope bypass, or wait for its lock", v.ID)
	}
	return err
}

var errStillAtSource = itemError{again: true, error: errors.New("not deleted, because the source still serves it although it does not list it")}

// checkDeletedAtSource returns nil only if the source confirms that an imported version is gone. Its absence from a listing
// is not enough: MinIO, for example, does not list "a/b" while an object "a" exists.
func (k *keyImport) checkDeletedAtSource(ctx context.Context, v version) error {
	overwritten := v.sourceID() == meta.VersionNull && (slices.ContainsFunc(k.change.add, version.isNull) ||
		slices.ContainsFunc(k.change.kept, func(p pair) bool { return p.source.isNull() })) // and ringbin has the new one
	if overwritten || v.Origin == meta.OriginExpiry || v.Origin == originLost {
		return nil
	}
	request := k.server.versionRequest(http.MethodGet, version{Key: v.Key, ID: v.sourceID()}, "")
	request.Header["Range"] = "bytes=0-0" // only the response to GET has an error code
	resp, err := k.server.open(ctx, request)
	e, _ := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		_ = resp.Body.Close()                                                        // it is not needed
		if k.server.seaweedFS && strings.HasSuffix(resp.Header.Get("Etag"), `-0"`) { // a directory that is not an object
			return nil
		}
		return errStillAtSource
	case e != nil && e.Status == http.StatusNotFound && (e.Code() == "NoSuchKey" || e.Code() == "NoSuchVersion"):
		return nil
	case e != nil && (e.Status == http.StatusMethodNotAllowed || e.Status == http.StatusRequestedRangeNotSatisfiable):
		return errStillAtSource // a delete marker, or an empty object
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
		reported = reported || reason != nil && !k.accepts(v, reason)
		_ = k.recordVersion(v, copied, reason) // it returns nil for an item's error
	}
	for _, p := range c.kept {
		record(p.source, !k.appends && !p.ringbin.isDirect() && !k.present[p.source.origin()], k.failed[p.source.origin()])
	}
	for _, v := range c.gaps {
		record(v, false, missingError{cmp.Or(k.failed[v.origin()], k.lost[v.origin()], k.reasonOfGap(v))})
	}
	for i, v := range c.add {
		switch {
		case i < k.written:
			record(v, true, k.lost[v.origin()])
		case i == k.written:
			record(v, false, fixableError{err}) // else it would have been skipped
		default:
			record(v, false, fixableError{skipItemError("an earlier version was left out, so ringbin has an older state of this key, or none. --accept-lost-versions skips that one")})
		}
	}
	if k.blocked != nil {
		record(version{Key: k.key}, false, skipItemError("its deletion: %w", k.blocked))
	} else if err != nil && !reported {
		record(version{Key: k.key}, false, err)
	}
	return nil
}
