package transfer

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
)

// exportedBucket is a bucket in an export directory, as the source of an import.
type exportedBucket struct {
	dir      *directory
	settings map[string]string
	objects  map[string][]entry // the versions of each key, oldest first
}

// inspectBuckets plans the import of the buckets and objects among tasks.
func (im *importer) inspectBuckets(ctx context.Context, c, s3 *client.Client, tasks []task) (buckets []*bucketImport, err error) {
	objects := map[string]map[string][]entry{}
	for _, t := range tasksOfKind(tasks, kindObject) {
		e := t.entries[0]
		if objects[e.Bucket] == nil {
			objects[e.Bucket] = map[string][]entry{}
		}
		objects[e.Bucket][e.ID] = t.entries
	}
	for _, t := range tasksOfKind(tasks, kindBucket) {
		e := t.entries[0]
		b := im.buckets.newBucketImport(s3, e.ID)
		b.from, b.identity, b.exists = exportedBucket{im.dir, e.Settings, objects[e.ID]}, exportIdentity, len(t.had) > 0
		b.accounts = im.findAccounts(ctx, c, principalsOf(e.Settings["policy"], e.ID))
		delete(objects, e.ID)
		if err := b.inspect(ctx); err == nil {
			buckets = append(buckets, b)
		} else if err := im.recordBucketError(ctx, b, err); err != nil {
			return nil, err
		}
	}
	for _, keys := range objects {
		for _, versions := range keys {
			im.reportSkipped(versions, indexFile+" has no line for its bucket")
		}
	}
	return buckets, nil
}

// findAccounts returns those of the accounts that the cluster may have. Only the admin token can rule one out.
func (im *importer) findAccounts(ctx context.Context, c *client.Client, ids []string) []string {
	if im.token == "" {
		return ids
	}
	operator := c.Clone()
	operator.Key = im.token
	find := func(id string) error {
		return operator.Call(ctx, http.MethodGet, "/api/admin/accounts/"+url.PathEscape(id), nil, nil)
	}
	return slices.DeleteFunc(ids, func(id string) bool {
		return httpStatusOf(find(id)) == http.StatusNotFound && find(im.limits.Account) == nil // or the port has no admin API
	})
}

func (im *importer) importBuckets(ctx context.Context, buckets []*bucketImport) error {
	for _, b := range buckets {
		if err := im.recordBucketError(ctx, b, b.execute(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// recordBucketError is [importRun.recordBucketError], and also reports the objects if the import did not get to them.
func (im *importer) recordBucketError(ctx context.Context, b *bucketImport, err error) error {
	if isItemError(err) && !b.prepared {
		_ = b.from.listAll(ctx, func(v version) error { // neither fails
			return im.recordOutcome(b.entryOf(v), false, skipItemError("its bucket was left out"))
		})
	}
	return im.buckets.recordBucketError(b.name, err)
}

func (x exportedBucket) readSetting(_ context.Context, name string) (string, http.Header, error) {
	return x.settings[name], http.Header{transitionSize: {x.settings[transitionSize]}, effectiveHeader: {"true"}}, nil
}

func (x exportedBucket) listAll(_ context.Context, visit func(version) error) error {
	for key := range x.objects {
		if err := visitEach(x.versionsOf(key), visit); err != nil {
			return err
		}
	}
	return nil
}

func (x exportedBucket) listKey(_ context.Context, key string) ([]version, error) {
	return x.versionsOf(key), nil
}

// versionsOf returns the versions of a key, newest first. An export has no id for the current one.
func (x exportedBucket) versionsOf(key string) (all []version) {
	for i, e := range slices.Backward(x.objects[key]) {
		all = append(all, version{
			Key: key, ID: e.OldVersion, ETag: unquoteETag(e.ETag), Size: e.Size, Marker: e.Deleted, Latest: e.OldVersion == "",
			Position: i, Items: e.itemQuotaCost(),
		})
	}
	return all
}

func (x exportedBucket) entryOf(v version) entry { return x.objects[v.Key][v.Position] }

func (x exportedBucket) headerOf(v version) http.Header {
	e := x.entryOf(v)
	h := http.Header{"Etag": {e.ETag}}
	for _, some := range []map[string]string{e.Headers, e.Checksum} {
		for name, value := range some {
			h.Set(name, value)
		}
	}
	return h
}

func (x exportedBucket) stat(_ context.Context, v version) (http.Header, error) {
	return x.headerOf(v), x.dir.verifyFile(x.entryOf(v))
}

// read verifies the whole file before a read from its beginning. Reads of parts follow stat, which has done so.
func (x exportedBucket) read(_ context.Context, v version, s span) (out extent, err error) {
	e := x.entryOf(v)
	out = extent{header: x.headerOf(v), offset: s.offset, size: cmp.Or(s.length, e.Size), body: http.NoBody}
	switch {
	case s.part > len(e.PartSizes):
		return out, errNoParts
	case s.part > 0:
		for _, size := range e.PartSizes[:s.part-1] {
			out.offset += size
		}
		if out.size = e.PartSizes[s.part-1]; out.offset < 0 || out.size < 0 || out.size > e.Size-out.offset {
			return out, errNoParts
		}
	case s.offset == 0:
		err = x.dir.verifyFile(e)
	}
	if err == nil && out.size > 0 {
		out.body, _, err = x.dir.requestBody(nil, e, out.offset, out.size)()
	}
	return out, err
}

func (exportedBucket) readTags(_ context.Context, _ version, h http.Header) (string, error) {
	return h.Get(tagsHeader), nil
}

func (x exportedBucket) readACL(_ context.Context, v version) (accessList, error) {
	return accessList{public: x.entryOf(v).Privacy == transfer.Public}, nil
}
