package transfer

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"ringbin/storage/meta"
)

// SeaweedFS (4.18) fills a page of ListObjectVersions in the order of its own directory entries, but continues after the
// page's greatest key. So ordinary paging skips the keys that sort before that marker and are stored after it:
//
//   - "a-1" and "a.jpg" if the marker is inside the folder "a/", because the folder's entry is named "a".
//   - "a" if the marker is "a-1" or "a.jpg", because the versions of a key are in an entry named KEY.versions.

const seaweedVersionsSuffix = ".versions"

// listSeaweedFS lists a versioned bucket. Only ListObjectsV2 has the folder objects that have a Content-Type of their own.
func (r *remote) listSeaweedFS(ctx context.Context, visit func(version) error) error {
	if err := r.listFolder(ctx, "", visit); err != nil {
		return err
	}
	return r.withoutVersions().listAll(ctx, func(v version) error {
		if !strings.HasSuffix(v.Key, "/") {
			return nil
		}
		return visit(v)
	})
}

func (r *remote) withoutVersions() *remote {
	plain := newRemote(r.client.Load(), r.bucket)
	plain.versioned, plain.isSource = false, r.isSource
	return plain
}

// listFolder lists the versions below a prefix without skipping any. If they need several pages, it lists the folder's
// own keys, then each subfolder separately, and asks for the keys that each marker may have skipped.
func (r *remote) listFolder(ctx context.Context, prefix string, visit func(version) error) error {
	page, err := r.listPage(ctx, url.Values{"prefix": {prefix}})
	if err != nil {
		return err
	}
	// A complete page can have other keys too, and only this listing is sure to have the folder's own object.
	wanted := slices.DeleteFunc(page.versions, func(v version) bool {
		return !strings.HasPrefix(v.Key, prefix) || page.next != nil && v.Key != prefix
	})
	if err := visitEach(wanted, visit); err != nil || page.next == nil {
		return err
	}
	var next url.Values
	var last string      // the entry that `next` is derived from
	var folders []string // those of the previous page, which the next can repeat
	for {
		if page, err = r.listPage(ctx, url.Values{"prefix": {prefix}, "delimiter": {"/"}}, next); err != nil {
			return err
		}
		if err := r.visitFolderPage(ctx, prefix, page, folders, visit); err != nil || page.next == nil {
			return err
		}
		before, previous := next, last
		if next, last = page.safeMarker(); next.Encode() == before.Encode() || next.Get("key-marker") < before.Get("key-marker") {
			return errNoNextPage
		}
		if err := r.visitStems(ctx, last, len(prefix), previous, visit); err != nil {
			return err
		}
		folders = page.prefixes
	}
}

// safeMarker returns the parameters that continue a folder's listing without skipping more than the stems of `last`. For
// that, a subfolder counts as its name without the slash.
func (p listingPage) safeMarker() (next url.Values, last string) {
	var marker, id string
	if n := len(p.versions); n > 0 {
		last, marker, id = p.versions[n-1].Key, p.versions[n-1].Key, p.versions[n-1].ID
	}
	for _, folder := range p.prefixes {
		if name := strings.TrimSuffix(folder, "/"); name > marker {
			last, marker, id = folder, name, ""
		}
	}
	return url.Values{"key-marker": {marker}, "version-id-marker": {id}}, last
}

func (r *remote) visitFolderPage(ctx context.Context, prefix string, page listingPage, done []string, visit func(version) error) error {
	if err := visitEach(page.versions, visit); err != nil {
		return err
	}
	for _, folder := range page.prefixes {
		if len(folder) <= len(prefix) || !strings.HasPrefix(folder, prefix) || slices.Contains(done, folder) {
			continue
		}
		if err := r.listFolder(ctx, folder, visit); err != nil {
			return err
		}
	}
	return nil
}

// visitStems lists the keys that are a beginning of `marker`, are longer than `minimum`, and can be stored after it. It
// omits those that it has listed for the marker `previous`.
func (r *remote) visitStems(ctx context.Context, marker string, minimum int, previous string, visit func(version) error) error {
	for end := minimum + 1; end < len(marker); end++ {
		if marker[end] > '/' || strings.HasPrefix(previous, marker[:end+1]) {
			continue
		}
		all, _, err := r.listKeyByPrefix(ctx, marker[:end], marker[:end]+seaweedVersionsSuffix)
		if err == nil {
			err = visitEach(all, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// placeNullVersion corrects a history, oldest first, in which SeaweedFS has listed the version null as the oldest although
// it was written while versioning was suspended. Setting a lock changes a version's time there, so the bucket must have none.
func placeNullVersion(all []version) {
	if len(all) == 0 || all[0].ID != meta.VersionNull {
		return
	}
	for i := 1; i < len(all) && all[i].Modified < all[i-1].Modified; i++ {
		all[i-1], all[i] = all[i], all[i-1]
	}
}
