package objects

import (
	"context"
	"slices"
	"strings"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// Folders are not stored. They exist only in the lists that users see. A folder is a common prefix
// of object names that ends with a slash.

// Limits of a search.
const (
	SearchedMax = 100_000 // names that one search reads

	searchedFoldersMax = 10_000 // subfolders that one search opens, each with a read of its own
)

// Entry is one entry of a folder listing: an object or a subfolder. For a subfolder, only Bucket and Key are set.
type Entry struct{ Object }

// IsFolder reports whether the entry is a folder.
func (e Entry) IsFolder() bool { return strings.HasSuffix(e.Key, "/") }

// Search returns a page of a folder's entries in the order o, and the number of entries that match o.Search.
// It reads only the first SearchedMax entries. The result `more` reports whether the folder has further ones.
func (s *Service) Search(ctx context.Context, c accounts.Caller, bucket, folder string, o lists.Order) (page []Entry, total int, more bool, err error) {
	return s.search(ctx, folderWalk{s: s, caller: c, bucket: bucket, top: folder}, o)
}

// SearchTree is [Service.Search] for a folder and those of its subfolders that the caller may list. Entries that are
// nearer to the folder come first. The result `more` reports whether a limit has left some unread.
func (s *Service) SearchTree(ctx context.Context, c accounts.Caller, bucket, folder string, o lists.Order) (page []Entry, total int, more bool, err error) {
	return s.search(ctx, folderWalk{s: s, caller: c, bucket: bucket, top: folder, descends: true}, o)
}

func (s *Service) search(ctx context.Context, start folderWalk, o lists.Order) (page []Entry, total int, more bool, err error) {
	c, bucket, q := start.caller, start.bucket, start.request(start.top)
	if err := s.authorizer.authorizeRead(ctx, opSearch, c, q); err != nil {
		return nil, 0, false, err
	}
	if err := s.authorizer.authorizeListing(opSearch, c, q); err != nil {
		return nil, 0, false, err
	}

	now := s.state.ClusterTime()
	scan := func(each func(meta.Listed)) error {
		walk := start // the scan is repeated if it has to wait for memory
		err := walk.run(ctx, now, each)
		more = walk.incomplete
		return err
	}
	page, total, err = lists.SelectPage(ctx, o, lists.Objects, scan, func(key string) (Entry, bool, error) {
		if strings.HasSuffix(key, "/") {
			return Entry{Object{Bucket: bucket, Key: key}}, true, nil
		}
		found, err := s.state.Applied.Object(bucket, key, "", now)
		return Entry{s.listedObject(c, found.Bucket, found.Object, "", false)}, found.Found, err
	}, func(e Entry) int { return len(e.Key) + meta.MetadataBytes(e.Header, e.Properties.Tags) })
	return page, total, more, err
}

const opSearch = "objects.Search"

// folderWalk reads folders breadth first, so that one large subfolder cannot use up the limit before its siblings are
// seen. It authorizes each like a listing of that folder, because a policy can allow one prefix and deny a longer one.
type folderWalk struct {
	s        *Service
	caller   accounts.Caller
	bucket   string
	top      string
	descends bool

	queue      []string // all folders that were found, including those that have been read
	queueBytes int
	names      int // how many were read
	incomplete bool
}

func (w *folderWalk) request(folder string) access.Request {
	return access.Request{Actions: access.ListObjects, Bucket: w.bucket, Name: folder, Delimiter: "/"}
}

func (w *folderWalk) run(ctx context.Context, now int64, each func(meta.Listed)) error {
	w.queue = []string{w.top}
	for i := 0; i < len(w.queue); i++ {
		if err := ctx.Err(); err != nil {
			return storage.E(opSearch, storage.KindUnavailable, err)
		}
		if err := w.readFolder(w.queue[i], now, each); err != nil {
			return err
		}
	}
	return nil
}

func (w *folderWalk) readFolder(folder string, now int64, each func(meta.Listed)) error {
	l := meta.ObjectList{Bucket: w.bucket, Prefix: folder, Delimiter: "/", Now: now, Detail: meta.DetailBrief}
	for w.names < SearchedMax {
		l.Limit = min(listMax, SearchedMax-w.names)
		found, err := w.s.state.Applied.Objects(l)
		if err != nil {
			return err
		}
		if err := w.s.authorizer.checkAccess(opSearch, w.caller, found.Bucket, w.request(folder)); err != nil {
			return err
		}

		w.names += len(found.Objects) + len(found.Prefixes)
		forEachListed(found, folder, each)
		if w.descends {
			w.enqueueSubfolders(found)
		}

		if !found.More {
			return nil
		}
		l.After = found.Last
	}
	w.incomplete = true
	return nil
}

func (w *folderWalk) enqueueSubfolders(page meta.ObjectPage) {
	for _, folder := range page.Prefixes {
		if w.s.authorizer.checkAccess(opSearch, w.caller, page.Bucket, w.request(folder)) != nil {
			continue
		}

		isFull := len(w.queue) > searchedFoldersMax || w.queueBytes+len(folder) > pageBytesMax
		if isFull {
			w.incomplete = true
			return
		}
		w.queue = append(w.queue, folder)
		w.queueBytes += len(folder)
	}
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

// SelectedMemory returns how many bytes [Service.Selected] needs for `limit` objects and the page that it reads.
func SelectedMemory(limit int) int64 { return int64(limit+listMax) * (entryMemory + meta.ObjectKeyMax) }

// Selected returns the objects with the given names. A name that ends with a slash selects all objects below that
// folder. Selected returns at most limit objects, each once and [withoutTagsAndHeaders]. The result `more` reports
// whether there are further ones. The caller reserves the memory, see [SelectedMemory].
func (s *Service) Selected(ctx context.Context, c accounts.Caller, bucket string, names []string, limit int) (all []Object, more bool, err error) {
	ctx = state.WithOneBarrier(fairshare.WithoutReservation(ctx))
	for _, name := range WithoutNestedNames(names) {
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
			all = append(all, withoutTagsAndHeaders(o))
			continue
		}
		if all, err = s.appendFolderObjects(ctx, c, all, List{Bucket: bucket, Prefix: name}, limit+1); err != nil {
			return nil, false, err
		}
		if len(all) > limit {
			return all[:limit], true, nil
		}
	}
	return all, false, nil
}

// appendFolderObjects appends the objects that l lists, until `all` has `limit` entries.
func (s *Service) appendFolderObjects(ctx context.Context, c accounts.Caller, all []Object, l List, limit int) ([]Object, error) {
	for more := true; more && len(all) < limit; {
		l.Limit = min(listMax, limit-len(all))
		page, err := s.List(ctx, c, l)
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			all = append(all, withoutTagsAndHeaders(o))
		}
		l.After, more = page.Last, page.More
	}
	return all, nil
}

// WithoutNestedNames returns the names in order, without duplicates and without those inside a folder that is also
// named.
func WithoutNestedNames(names []string) []string {
	var kept []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if n := len(kept); n == 0 || !strings.HasSuffix(kept[n-1], "/") || !strings.HasPrefix(name, kept[n-1]) {
			kept = append(kept, name)
		}
	}
	return kept
}

// withoutTagsAndHeaders returns o without its tags and with only the start of one header, Content-Encoding. The rest
// can take kilobytes per object.
func withoutTagsAndHeaders(o Object) Object {
	const encodingMax = 64
	encoding := o.Header.ContentEncoding
	o.Header = meta.ObjectHeader{ContentEncoding: strings.Clone(encoding[:min(len(encoding), encodingMax)])}
	o.Properties.Tags = nil
	return o
}
