package undo

import (
	"cmp"
	"context"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// A move leaves the old versions of a file under its earlier name, below a delete marker. Only that marker shows that they
// still belong to the file: without it, a user has undeleted them. Whatever is above it is another file.

// eraseEarlier deletes the versions that moves have left behind. Each link is deleted after what it leads to, so that an
// interruption leaves none of them unreachable.
func (s *Service) eraseEarlier(ctx context.Context, c accounts.Caller, bucket string, links []objects.Earlier) (erased int64, err error) {
	for _, link := range links {
		n, err := s.eraseBelowMarker(ctx, c, bucket, link)
		erased += n
		if err != nil {
			return erased, err
		}
	}
	return erased, nil
}

func (s *Service) eraseBelowMarker(ctx context.Context, c accounts.Caller, bucket string, link objects.Earlier) (erased int64, err error) {
	marker, err := s.state.Applied.Object(bucket, link.Key, link.Marker, s.state.ClusterTime())
	if err != nil || !marker.Object.Marker {
		return 0, err
	}

	for more := true; more; {
		var page earlierPage
		if page, more, err = s.readBelowMarker(ctx, c, bucket, link); err != nil {
			return erased, err
		}
		if !more {
			page.add(objects.Version{Object: objects.Object{Key: link.Key, Version: link.Marker, Earlier: objects.EarlierOf(marker.Bucket, marker.Object)}, Marker: true})
		}

		n, err := s.eraseEarlier(ctx, c, bucket, page.links)
		erased += n
		if err != nil {
			return erased, err
		}
		if err := s.deleteAll(ctx, c, bucket, page.deletions); err != nil {
			return erased, err
		}
		erased += page.versions
	}
	return erased, s.ForgetErased(ctx, c, bucket, link.Key)
}

// earlierPage has some of the versions and markers that a move has left behind.
type earlierPage struct {
	deletions []meta.ObjectDeletion
	links     []objects.Earlier
	versions  int64 // without the markers
}

func (p *earlierPage) add(o objects.Version) {
	p.deletions = append(p.deletions, meta.ObjectDeletion{Key: o.Key, Version: o.Version})
	if o.Earlier.Key != "" {
		p.links = append(p.links, o.Earlier)
	}
	if !o.Marker {
		p.versions++
	}
}

// readBelowMarker returns the next versions below a move's marker. `more` is false if there are none.
func (s *Service) readBelowMarker(ctx context.Context, c accounts.Caller, bucket string, link objects.Earlier) (page earlierPage, more bool, err error) {
	defer fairshare.Mark(ctx)()
	const limit = 100 // most names have few versions, and the list continues with longer names
	list, err := s.objects.Versions(ctx, c, objects.VersionList{
		Bucket: bucket, Prefix: link.Key, AfterKey: link.Key, AfterVersion: link.Marker, Limit: limit, Brief: true,
	})
	for _, o := range list.Versions {
		if o.Key == link.Key {
			page.add(o)
		}
	}
	return page, len(page.deletions) > 0, err
}

func (s *Service) deleteAll(ctx context.Context, c accounts.Caller, bucket string, all []meta.ObjectDeletion) error {
	results, err := s.objects.DeleteMany(ctx, c, bucket, all, objects.Condition{})
	for _, r := range results {
		err = cmp.Or(err, r.Err)
	}
	return err
}
