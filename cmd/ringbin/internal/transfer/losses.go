package transfer

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage/meta"
)

// Losses are what the user agrees to do without. An import still tries to copy each, and lists it as accepted if that fails.
type Losses struct {
	Versions bool     // any that are not current
	Objects  []string // BUCKET/KEY, or BUCKET/PREFIX*
	Settings []string // BUCKET/NAME, or */NAME
}

// Check returns an error if a loss has an invalid name.
func (l Losses) Check() error {
	for _, object := range l.Objects {
		if bucket, key, _ := strings.Cut(object, "/"); !meta.IsBucketName(bucket) || key == "" {
			return exitcode.Usagef("accept-lost-object: expected BUCKET/KEY or BUCKET/PREFIX*, not %q", object)
		}
	}
	names := append([]string{encryptionResource}, settings...)
	for _, other := range otherSettings {
		names = append(names, other.name)
	}
	slices.Sort(names)
	for _, setting := range l.Settings {
		if bucket, name, _ := strings.Cut(setting, "/"); bucket != "*" && !meta.IsBucketName(bucket) || !slices.Contains(names, name) {
			return exitcode.Usagef("accept-lost-setting: expected BUCKET/NAME or */NAME, not %q. The names are %s", setting, strings.Join(slices.Compact(names), ", "))
		}
	}
	return nil
}

// bucketLosses are the accepted losses as they apply to one bucket.
type bucketLosses struct {
	Losses

	bucket string
}

func (l bucketLosses) coversKey(key string) bool {
	return slices.ContainsFunc(l.Objects, func(object string) bool {
		prefix, open := strings.CutSuffix(object, "*")
		return object == l.bucket+"/"+key || open && strings.HasPrefix(l.bucket+"/"+key, prefix)
	})
}

func (l bucketLosses) coversVersion(v version) bool {
	return l.Versions && !v.Latest || l.coversKey(v.Key)
}

func (l bucketLosses) coversSetting(name string) bool {
	return slices.Contains(l.Settings, l.bucket+"/"+name) || slices.Contains(l.Settings, "*/"+name)
}

// missingError is why a version of the source cannot be copied or compared, as opposed to a difference of its copy.
type missingError struct{ error }

// Unwrap returns the cause.
func (e missingError) Unwrap() error { return e.error }

// fixableError is a failure that is never an accepted loss, because the source has the version and ringbin can store it.
type fixableError struct{ error }

// Unwrap returns the cause.
func (e fixableError) Unwrap() error { return e.error }

// accepts reports whether the user has agreed to do without a version that has failed with err.
func (b *bucketImport) accepts(v version, err error) bool {
	_, fixable := errors.AsType[fixableError](err)
	_, missing := errors.AsType[missingError](err)
	inRingbin := httpStatusOf(err) != 0 && !b.isFromSource(err)
	ringbinFailed := inRingbin && httpStatusOf(err) == http.StatusInternalServerError
	switch {
	case !isItemError(err), fixable, ringbinFailed:
		return false
	case missing && !inRingbin:
		return b.accepted.coversVersion(v)
	}
	return b.accepted.coversKey(v.Key)
}

// copyOrSkip copies a version, or records it in k.lost if it cannot be copied and the user has accepted that. Later
// versions make a gap permanent, so it first retries, and makes sure that the source does not refuse everything.
func (k *keyImport) copyOrSkip(ctx context.Context, v version, after string) (copied bool, err error) {
	if _, skipped := k.lost[v.origin()]; skipped {
		return false, nil
	}

	for range attemptsMax {
		losses, copyErr := k.copyVersion(ctx, v, after)
		if copyErr == nil {
			k.note(v.Key, losses...)
			return true, nil
		}

		err = k.isolateSourceError(ctx, copyErr)
		maySkip := !v.Marker && k.accepts(v, missingError{err})
		if !maySkip {
			return false, err
		}
		if !isWorthRetrying(err) {
			break
		}
	}

	responds := k.sourceResponds(ctx)
	if !responds {
		return false, fixableError{err}
	}
	k.lost[v.origin()] = missingError{err}
	return false, nil
}

// originLost is the origin of a delete marker that stands in for a current version whose loss was accepted.
const originLost = "ringbin-lost"

// hideEarlierState keeps ringbin from serving an earlier version in place of the lost current version v. It neither
// erases one, nor hides what a client may have written.
func (k *keyImport) hideEarlierState(ctx context.Context, v version, after string) error {
	if k.has["versioning"] == "" || k.frozen && len(k.ringbin) > 0 {
		k.outdated.Store(&k.key)
		k.note(k.key, "lost. Until you delete such a key in ringbin, it serves the earlier content, also publicly if that was public")
		return nil
	}
	if k.appends { // a later run cannot tell this marker from a client's
		k.note(k.key, "lost, and replaced by a delete marker. Remove that marker before you import a repaired export")
	}
	_, err := k.copyVersion(ctx, version{Key: v.Key, ID: originLost, Marker: true}, after)
	return err
}

// matchAroundLosses is [comparer.match] for a history that may have markers with originLost. They stay, unless one hides
// what has become current at the source.
func (p comparer) matchAroundLosses(h history) change {
	c := p.match(h)
	if len(h.source) == 0 || len(h.ringbin) == 0 || c.refused != nil {
		return c
	}
	c.erase = slices.DeleteFunc(c.erase, func(v version) bool { return v.Origin == originLost })
	if last := h.ringbin[len(h.ringbin)-1]; last.Origin == originLost && len(c.add) == 0 {
		c.unexpire = &last
	}
	return c
}

// acceptLoss lists an item in the report as an accepted loss, and counts it unless it is only a setting of a bucket.
func (r *run) acceptLoss(l LeftOut) {
	if l.Kind == kindObject {
		r.count(l.Kind, func(c *Count) { c.Accepted++ })
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.overflow != nil && l.Kind == kindObject && len(r.report.Accepted) >= leftOutMax {
		r.overflow("accepted loss", l)
		return
	}
	r.report.Accepted = append(r.report.Accepted, l)
}
