package dashboard

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Limits of deleting old versions in bulk.
const (
	erasedMax       = 10_000 // versions and delete markers in one request
	forgottenAtOnce = 8      // files whose undo records are dropped concurrently
)

// erasePage is the plan for deleting all old versions of a file or folder.
type erasePage struct {
	versionScope
	walkEnd

	Old     namedFiles // versions with content
	Gone    namedFiles // deleted files of which nothing will be left
	Moved   namedFiles // those of Old that belong to files which have another name now
	Markers int64
	Locked  int64 // old versions that stay

	erased []meta.ObjectDeletion // without the markers that are the newest version of their file
}

// isErasable reports whether deleting a version leaves its file as it is. The newest version is either the file, or a
// delete marker without which an older version would return.
func isErasable(o objects.Version, now int64) bool {
	return !o.Latest && !isLocked(o.Properties.Lock, now)
}

// IsEmpty reports whether there is nothing to delete.
func (p *erasePage) IsEmpty() bool { return p.Old.Count+p.Markers == 0 }

// Terms ties the form to exactly the versions that the page has counted.
func (p *erasePage) Terms() forms.Terms {
	sum := sha256.New()
	for _, o := range p.erased {
		_, _ = fmt.Fprintf(sum, "%q%q%q", o.Key, o.Version, o.ETag) // a hash never fails
	}
	statement := fmt.Sprintf("This would delete %s (%s) in %s", site.Pluralize(p.Old.Count, "old version", "old versions"), site.FormatSize(p.Old.Bytes), p.Place())
	if p.Moved.Count > 0 {
		statement += ", including " + site.FormatCount(p.Moved.Count) + " of files that were moved or renamed"
	}
	return forms.Terms{{Name: "versions", Statement: statement, Basis: hex.EncodeToString(sum.Sum(nil))}}
}

// fileHistory is what a plan has seen of one file's versions.
type fileHistory struct {
	newest        objects.Version
	erases, keeps bool // some older version with content
	isMoved       bool // the walk is below the marker of a move
}

// finish counts a file's newest delete marker, which is removed if it hides nothing afterwards.
func (p *erasePage) finish(h fileHistory) {
	if !h.newest.Marker || h.keeps {
		return
	}
	p.Markers++
	if h.erases && !h.newest.MovedAway && !isPlaceholder(h.newest.Object) {
		p.Gone.add(h.newest.Object)
	}
}

func (d *Dashboard) planErase(v *forms.Visit) (*erasePage, error) {
	scope, err := requestedVersionScope(v)
	if err != nil {
		return nil, err
	}
	if err := reserveWalkMemory(v, 2*erasedMax); err != nil {
		return nil, err
	}

	page := &erasePage{versionScope: scope}
	var file fileHistory
	page.walkEnd, err = d.walkVersions(v, scope, func(o objects.Version) bool {
		if page.Old.Count+page.Markers >= erasedMax {
			return false
		}

		switch {
		case o.Latest:
			page.finish(file)
			file = fileHistory{newest: o, isMoved: o.MovedAway}
		case !isErasable(o, v.Now):
			file.keeps = true
			page.Locked++
		case o.Marker:
			file.isMoved = o.MovedAway
			page.Markers++
			page.erased = append(page.erased, meta.ObjectDeletion{Key: o.Key, Version: o.Version, Only: meta.AsMarker})
		default:
			file.erases = true
			page.Old.add(o.Object)
			if file.isMoved {
				page.Moved.add(o.Object)
			}
			page.erased = append(page.erased, meta.ObjectDeletion{Key: o.Key, Version: o.Version, ETag: o.ETag, Only: meta.AsOldVersion})
		}
		return true
	})
	if !page.IsCut {
		page.finish(file)
	}
	return page, err
}

// RestPath returns the path of the plan for the files that a limit has left out.
func (p *erasePage) RestPath() string {
	rest := p.versionScope
	rest.After = p.after
	return rest.PathOf("erase")
}

func (d *Dashboard) showErase(v *forms.Visit) error {
	page, err := d.planErase(v)
	if err != nil {
		return err
	}
	return v.Show("erase", "Delete old versions", page)
}

// eraseOldVersions carries out the plan that the user has seen.
func (d *Dashboard) eraseOldVersions(v *forms.Visit) error {
	page, err := d.planErase(v)
	if err != nil {
		return err
	}
	if page.IsEmpty() {
		return v.Unchanged(page.Place() + " has no old versions that can be deleted")
	}
	if v.Field(site.TermPrefix+"versions") == "" {
		return &storage.Error{Op: "dashboard.eraseOldVersions", Kind: storage.KindInvalid, Text: "Nothing was deleted. Review the versions on this page, and confirm"}
	}
	if err := v.Check(page.Terms()); err != nil {
		return err
	}

	erased, eraseErr := d.deleteVersions(v, page.Bucket, page.erased)
	erased = slices.DeleteFunc(erased, func(o objects.Deleted) bool { return o.Marker })
	forgetErr := d.forgetErased(v, page.Bucket, erased)
	if eraseErr != nil {
		return partialFailureError("deleted", len(erased), eraseErr)
	}
	if forgetErr != nil {
		return explainUnforgotten(forgetErr)
	}
	if err := d.removeLoneMarkers(v, page.versionScope); err != nil {
		return partialFailureError("deleted", len(erased), err)
	}

	outcome := "Permanently deleted " + site.Pluralize(int64(len(erased)), "old version", "old versions") + " in " + page.Place()
	if len(erased) == 0 {
		outcome = "Removed the delete markers that hid nothing in " + page.Place()
	}
	if page.IsCut {
		v.Next = page.RestPath()
		return v.Done(outcome + ". There are more to review")
	}
	v.Next = page.VersionsPath()
	return v.Done(outcome)
}

// forgetErased keeps erased versions, which are sorted by name, from returning with their bucket.
func (d *Dashboard) forgetErased(v *forms.Visit, bucket string, erased []objects.Deleted) error {
	var group errgroup.Group
	group.SetLimit(forgottenAtOnce)
	for i, o := range erased {
		if i == 0 || erased[i-1].Key != o.Key {
			group.Go(func() error { return d.s.Undo.ForgetErased(v.R.Context(), v.Caller, bucket, o.Key) })
		}
	}
	return group.Wait()
}

// removeLoneMarkers removes the delete markers that are the only version of their name. It lists the versions again, so
// that no file returns whose old versions were not all deleted.
func (d *Dashboard) removeLoneMarkers(v *forms.Visit, s versionScope) error {
	var lone []meta.ObjectDeletion
	var previous objects.Version
	keepIfLone := func() {
		if previous.Latest && previous.Marker {
			lone = append(lone, meta.ObjectDeletion{Key: previous.Key, Version: previous.Version, Only: meta.AsMarker})
		}
	}

	end, err := d.walkVersions(v, s, func(o objects.Version) bool {
		if o.Key != previous.Key {
			keepIfLone()
		}
		previous = o
		return len(lone) < erasedMax
	})
	if err != nil {
		return err
	}
	if !end.IsCut {
		keepIfLone()
	}

	_, err = d.deleteVersions(v, s.Bucket, lone)
	return err
}
