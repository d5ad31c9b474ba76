package objects

import (
	"context"
	"strings"

	"golang.org/x/sync/errgroup"

	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Folders are not stored. They exist only in the lists that users see. A folder is a common prefix
// of object names that ends with a slash.

// Limits of searching and renaming many objects at once.
const (
	SearchedMax = 100_000 // names that one search reads
	MovedMax    = 1000    // objects that are renamed at a time
	movesAtOnce = 8
)

// Entry is one entry of a folder listing: an object or a subfolder. For a subfolder, only Bucket and Key are set.
type Entry struct{ Object }

// IsFolder reports whether the entry is a folder.
func (e Entry) IsFolder() bool { return strings.HasSuffix(e.Key, "/") }

// Search returns a page of a folder's entries in the order o, and the number of entries that match o.Search.
// It reads only the first SearchedMax entries. The result `more` reports whether the folder has further ones.
func (s *Service) Search(ctx context.Context, c accounts.Caller, bucket, folder string, o lists.Order) (page []Entry, total int, more bool, err error) {
	const op = "objects.Search"
	if err := s.authorizeRead(ctx, op, c, meta.ActionList, bucket, folder); err != nil {
		return nil, 0, false, err
	}
	now := s.state.ClusterTime()
	scan := func(each func(meta.Listed)) error {
		l := meta.ObjectList{Bucket: bucket, Prefix: folder, Delimiter: "/", Limit: listMax, Now: now}
		for range SearchedMax / listMax {
			found, err := s.state.Applied.Objects(l)
			if err == nil {
				err = permitted(op, c, found.Bucket, meta.ActionList, folder)
			}
			if err != nil {
				return err
			}
			forEachListed(found, folder, each)
			if more = found.More; !more {
				return nil
			}
			l.After = found.Last
		}
		return nil
	}
	page, total, err = lists.Page(o, lists.Objects, scan, func(key string) (Entry, bool, error) {
		if strings.HasSuffix(key, "/") {
			return Entry{Object{Bucket: bucket, Key: key}}, true, nil
		}
		found, err := s.state.Applied.Object(bucket, key, "", now)
		return Entry{objectOf(found.Bucket, found.Object)}, found.Found, err
	})
	return page, total, more, err
}

// forEachListed calls `each` for the objects and folders of a page, sorted by name.
func forEachListed(page meta.ObjectPage, folder string, each func(meta.Listed)) {
	objects, folders := page.Objects, page.Prefixes
	for len(objects)+len(folders) > 0 {
		if len(objects) == 0 || len(folders) > 0 && folders[0] < objects[0].Key {
			each(meta.Listed{ID: []byte(folders[0]), Filename: []byte(folders[0][len(folder):])})
			folders = folders[1:]
			continue
		}
		o := objects[0]
		objects = objects[1:]
		if o.Key != folder { // skip the placeholder object of the folder itself
			each(meta.Listed{ID: []byte(o.Key), Filename: []byte(o.Key[len(folder):]), Size: o.Size, Modified: o.Modified})
		}
	}
}

// Selected returns the objects with the given names. A name that ends with a slash selects all objects below that
// folder. Selected returns at most limit objects. The result `more` reports whether there are further ones.
func (s *Service) Selected(ctx context.Context, c accounts.Caller, bucket string, names []string, limit int) (all []Object, more bool, err error) {
	for _, name := range names {
		if !strings.HasSuffix(name, "/") {
			o, err := s.Object(ctx, c, Name{Bucket: bucket, Key: name})
			if storage.KindOf(err) == storage.KindNotFound { // it was deleted in the meantime
				continue
			}
			if err != nil {
				return nil, false, err
			}
			if len(all) == limit {
				return all, true, nil
			}
			all = append(all, o)
			continue
		}
		for after := ""; ; {
			page, err := s.List(ctx, c, List{Bucket: bucket, Prefix: name, After: after, Limit: min(listMax, limit-len(all)+1)})
			if err != nil {
				return nil, false, err
			}
			if all = append(all, page.Objects...); len(all) > limit {
				return all[:limit], true, nil
			}
			if after = page.Last; !page.More {
				break
			}
		}
	}
	return all, false, nil
}

// Move renames objects within their bucket. The function `rename` maps an old key to the new one, which
// must be unused. Old versions stay under the old keys. After an error, some objects may already be
// renamed; call Move again for the rest.
func (s *Service) Move(ctx context.Context, c accounts.Caller, all []Object, rename func(key string) string) error {
	var group errgroup.Group // one that fails does not stop the others
	group.SetLimit(movesAtOnce)
	for _, o := range all {
		group.Go(func() error { return s.move(ctx, c, o, rename(o.Key)) })
	}
	return group.Wait()
}

// move copies an object and deletes the old one, unless somebody has replaced it in the meantime.
func (s *Service) move(ctx context.Context, c accounts.Caller, o Object, key string) error {
	if key == o.Key {
		return nil
	}
	to := Write{Bucket: o.Bucket, Key: key, KeepTags: true, Traits: o.Traits.ACL(), Condition: Condition{Absent: true}}
	_, err := s.Copy(ctx, c, Source{Name: Name{Bucket: o.Bucket, Key: o.Key}, Match: o.ETag}, to, false)
	if storage.KindOf(err) == storage.KindPrecondition {
		err = s.checkMoved(o, key)
	}
	if err == nil {
		_, err = s.Delete(ctx, c, Name{Bucket: o.Bucket, Key: o.Key}, Condition{ETag: o.ETag})
	}
	return err
}

// checkMoved lets an interrupted rename continue. It returns nil if the object at the new key already has
// o's content, as after an earlier attempt. Otherwise it returns KindConflict (name_taken).
func (s *Service) checkMoved(o Object, key string) error {
	now := s.state.ClusterTime()
	from, err := s.state.Applied.Object(o.Bucket, o.Key, "", now)
	if err != nil {
		return err
	}
	to, err := s.state.Applied.Object(o.Bucket, key, "", now)
	if err != nil {
		return err
	}
	if !from.Found || !to.Found || from.Object.CID != to.Object.CID || from.Object.Upload != to.Object.Upload {
		return &storage.Error{Op: "objects.checkMoved", Kind: storage.KindConflict, Code: "name_taken", Text: "There is a file " + key + " already"}
	}
	return nil
}
