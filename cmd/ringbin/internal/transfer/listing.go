package transfer

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

// version is an entry of a bucket's listing: an object, one of its versions, or a delete marker.
type version struct {
	Key, ID  string // ID is "null" in a bucket without versioning
	ETag     string // without quotes; "" if the source has none
	Size     int64
	Modified int64 // in Unix milliseconds
	Marker   bool
	Latest   bool
	// Split is true for the last entry of a page that is not the last. Its key may have more versions on the next page,
	// and a concurrent write can then hide some of them.
	Split bool

	Origin string // in ringbin: see [meta.ObjectOrigin]
	Edited bool

	// The fields below are for a source that is not a server.

	Position   int       // by which the source finds it
	Items      int64     // that it counts as in a quota; 0: unknown
	OtherETags [2]string // that its content gets in other parts; see addOtherETags
}

// listingPage is a page of ListObjectVersions or ListObjectsV2, with decoded keys.
type listingPage struct {
	versions []version
	prefixes []string
	next     url.Values // the parameters that select the next page; nil: there is none
}

var errNoNextPage = skipItemError("the listing is truncated, but does not lead to another page")

// listingXML is the response to either kind of listing.
type listingXML struct {
	XMLName               xml.Name
	EncodingType          string
	IsTruncated           bool
	NextKeyMarker         string
	NextVersionID         string `xml:"NextVersionIdMarker"`
	NextContinuationToken string
	Prefixes              []string `xml:"CommonPrefixes>Prefix"`
	Elements              []struct {
		XMLName           xml.Name
		Key, ETag, Origin string
		VersionID         string `xml:"VersionId"`
		Size              int64
		LastModified      time.Time
		IsLatest          bool
		OriginEdited      bool
	} `xml:",any"` // versions and markers are mixed, and their order counts
}

// listPage returns one page of the bucket's listing. `params` may have a prefix, a delimiter and the previous page's `next`.
func (r *remote) listPage(ctx context.Context, params ...url.Values) (page listingPage, err error) {
	query, root := url.Values{"encoding-type": {"url"}, "list-type": {"2"}}, "ListBucketResult"
	if r.versioned {
		query, root = url.Values{"encoding-type": {"url"}, "versions": {""}}, "ListVersionsResult"
	}
	if !r.isSource {
		query.Set(s3api.OriginsParameter, "true")
	}
	for _, some := range params {
		for name := range some {
			if value := some.Get(name); value != "" {
				query.Set(name, value)
			}
		}
	}
	text, _, err := r.call(ctx, client.Request{Path: r.path() + "?" + s3utils.QueryEncode(query)})
	if err != nil {
		return page, err
	}
	var in listingXML
	err = xml.Unmarshal(text, &in)
	if err == nil && in.XMLName.Local != root {
		err = errors.New("it is a " + in.XMLName.Local)
	}
	if err != nil {
		return page, skipItemError("the response to a listing is not a %s: %w", root, err)
	}
	page = in.decode()
	for name := range page.next {
		if page.next.Get(name) != query.Get(name) {
			return page, nil
		}
	}
	if in.IsTruncated {
		return page, errNoNextPage
	}
	return page, nil
}

func (in listingXML) decode() (page listingPage) {
	decode := func(key string) string {
		if plain, err := url.QueryUnescape(key); err == nil && in.EncodingType == "url" { // some servers ignore the parameter
			return plain
		}
		return key
	}
	for _, e := range in.Elements {
		if kind := e.XMLName.Local; kind == "Version" || kind == "DeleteMarker" || kind == "Contents" {
			page.versions = append(page.versions, version{
				Key: decode(e.Key), ID: cmp.Or(e.VersionID, meta.VersionNull), ETag: unquoteETag(e.ETag), Size: e.Size, Modified: e.LastModified.UnixMilli(),
				Marker: kind == "DeleteMarker", Latest: e.IsLatest || kind == "Contents", Origin: e.Origin, Edited: e.OriginEdited,
			})
		}
	}
	for _, prefix := range in.Prefixes {
		page.prefixes = append(page.prefixes, decode(prefix))
	}
	last := len(page.versions) - 1
	switch {
	case !in.IsTruncated:
	case in.NextKeyMarker != "":
		page.next = url.Values{"key-marker": {decode(in.NextKeyMarker)}, "version-id-marker": {in.NextVersionID}}
		if last >= 0 {
			page.versions[last].Split = true
		}
	case in.NextContinuationToken != "":
		page.next = url.Values{"continuation-token": {in.NextContinuationToken}}
	case last >= 0 && in.XMLName.Local == "ListBucketResult": // the server has only the first version of ListObjects
		page.next = url.Values{"marker": {page.versions[last].Key}}
	}
	return page
}

func unquoteETag(etag string) string { return strings.Trim(etag, `"`) }

// listAll calls visit for each version in the bucket. The versions of a key come newest first, and can be repeated. Only
// ringbin is known to sort the keys.
func (r *remote) listAll(ctx context.Context, visit func(version) error) error {
	if r.seaweedFS && r.versioned {
		return r.listSeaweedFS(ctx, visit)
	}
	for next := (url.Values{}); next != nil; {
		page, err := r.listPage(ctx, url.Values{"prefix": {r.prefix}}, next)
		if err != nil {
			return err
		}
		if err := r.addMissingETags(ctx, page.versions); err != nil {
			return err
		}
		if err := visitEach(page.versions, visit); err != nil {
			return err
		}
		next = page.next
	}
	return nil
}

func visitEach(all []version, visit func(version) error) error {
	for _, v := range all {
		if err := visit(v); err != nil {
			return err
		}
	}
	return nil
}

// listKey returns the versions of one key, newest first.
func (r *remote) listKey(ctx context.Context, key string) ([]version, error) {
	all, complete, err := r.listKeyByPrefix(ctx, key, key)
	switch {
	case err != nil || !r.seaweedFS || !r.versioned:
	case strings.HasSuffix(key, "/"):
		var folder []version
		folder, _, err = r.withoutVersions().listKeyByPrefix(ctx, key, key)
		all = append(all, folder...)
	case !complete && len(all) == 0:
		all, _, err = r.listKeyByPrefix(ctx, key, key+seaweedVersionsSuffix)
	}
	if err != nil {
		return all, err
	}
	return all, r.addMissingETags(ctx, all)
}

// listKeyByPrefix returns the versions of a key from the listing of a prefix, and whether it read all of that listing.
// It stops at the first page that ends with another key, because a key sorts before all others that begin with it.
func (r *remote) listKeyByPrefix(ctx context.Context, key, prefix string) (all []version, complete bool, err error) {
	params := url.Values{"prefix": {prefix}}
	if !strings.HasSuffix(key, "/") {
		params.Set("delimiter", "/")
	}
	var next url.Values
	for {
		page, err := r.listPage(ctx, params, next)
		if err != nil {
			return nil, false, err
		}
		continues := len(page.versions) > 0 && page.versions[len(page.versions)-1].Key == key
		all = append(all, slices.DeleteFunc(page.versions, func(v version) bool { return v.Key != key })...)
		if len(all) > historyMax {
			return nil, false, errLongHistory
		}
		if next = page.next; next == nil || !continues {
			return all, next == nil, nil
		}
	}
}

// listedVersion is a version of an object, together with its S3 version id.
type listedVersion struct {
	entry

	versionID string
}

// listVersions returns all versions of the objects in one of ringbin's buckets. The versions of one object follow each
// other, oldest first.
func listVersions(ctx context.Context, s3 *client.Client, bucket string) (all []listedVersion, err error) {
	err = newRemote(s3, bucket).listAll(ctx, func(v version) error {
		e := entry{Bucket: bucket, Size: v.Size, Deleted: v.Marker}
		e.Kind, e.ID, e.Created = kindObject, v.Key, time.UnixMilli(v.Modified).UTC()
		if !v.Marker {
			e.ETag = `"` + v.ETag + `"`
		}
		if len(all) > 0 && all[len(all)-1].ID == e.ID {
			e.OldVersion = v.ID
		}
		if all = append(all, listedVersion{e, v.ID}); len(all) > entriesMax {
			return errTooMany
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("bucket %s: %w", bucket, err)
	}
	slices.Reverse(all)
	for i := 1; i < len(all); i++ {
		if all[i].ID == all[i-1].ID {
			all[i].Version = all[i-1].Version + 1
		}
	}
	return all, nil
}
