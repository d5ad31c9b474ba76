package undo

import (
	"cmp"
	"context"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// erasedPerPage is how many versions [Service.Erase] lists and deletes in one step.
const erasedPerPage = 1000

// Erase leaves nothing of the selected names, which the caller has deleted: no change to undo and, in a bucket, no
// version. A name that exists again keeps its versions. The selection must name no period and no author. Erase returns
// how many versions it has deleted, without the delete markers.
func (s *Service) Erase(ctx context.Context, c accounts.Caller, q Selection) (versions int64, err error) {
	if _, err := s.admit(ctx, "undo.Erase", c, q); err != nil {
		return 0, err
	}

	if q.Place == Objects {
		if versions, err = s.eraseDeletedObjects(ctx, c, q); err != nil {
			return versions, err
		}
	}
	_, err = s.Forget(ctx, c, q)
	return versions, err
}

// eraseDeletedObjects deletes the markers last, so that no old version becomes current if it is interrupted.
func (s *Service) eraseDeletedObjects(ctx context.Context, c accounts.Caller, q Selection) (int64, error) {
	b, err := s.enter(ctx, c, q.Bucket)
	if err != nil || b.Versioning == meta.VersionsNever {
		return 0, err
	}

	versions, err := s.eraseHidden(ctx, c, &hiddenWalk{Selection: q})
	if err != nil {
		return versions, err
	}
	_, err = s.eraseHidden(ctx, c, &hiddenWalk{Selection: q, wantsMarkers: true})
	return versions, err
}

// hiddenWalk finds the versions of the selected names whose newest version is a delete marker.
type hiddenWalk struct {
	Selection

	wantsMarkers bool // it finds only the markers, and otherwise only the other versions

	last     string // name of the previous version
	isHidden bool   // of that name
}

func (w *hiddenWalk) find(page []objects.Version) (found []meta.ObjectDeletion, links []objects.Earlier) {
	for _, o := range page {
		if o.Key != w.last {
			w.last, w.isHidden = o.Key, o.Marker
		}
		isSelected := w.Name == "" || o.Key == w.Name
		if isSelected && w.isHidden && o.Marker == w.wantsMarkers {
			found = append(found, meta.ObjectDeletion{Key: o.Key, Version: o.Version})
		}
		if isSelected && w.isHidden && o.Earlier.Key != "" {
			links = append(links, o.Earlier)
		}
	}
	return found, links
}

func (s *Service) eraseHidden(ctx context.Context, c accounts.Caller, w *hiddenWalk) (erased int64, err error) {
	list := objects.VersionList{Bucket: w.Bucket, Prefix: w.Prefix + w.Name, Limit: erasedPerPage, Brief: true}
	for more := true; more && err == nil; {
		var n int64
		n, more, err = s.erasePage(ctx, c, w, &list)
		erased += n
	}
	return erased, err
}

// erasePage deletes what the walk finds in one page of the list, and moves the list to the next page.
func (s *Service) erasePage(ctx context.Context, c accounts.Caller, w *hiddenWalk, list *objects.VersionList) (erased int64, more bool, err error) {
	defer fairshare.Mark(ctx)()
	page, err := s.objects.Versions(ctx, c, *list)
	if err != nil {
		return 0, false, err
	}

	next := *w
	found, links := next.find(page.Versions)
	if erased, err = s.eraseEarlier(ctx, c, w.Bucket, links); erased > 0 || err != nil {
		return erased, true, err // the page may have had some of them, so it is read again
	}
	*w = next
	list.AfterKey, list.AfterVersion = page.LastKey, page.Last

	results, err := s.objects.DeleteMany(ctx, c, w.Bucket, found, objects.Condition{})
	for _, r := range results {
		if r.Err == nil {
			erased++
		}
		err = cmp.Or(err, r.Err)
	}
	return erased, page.More && (w.Name == "" || page.LastKey == w.Name), err
}
