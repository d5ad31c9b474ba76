package transfer

import (
	"context"
	"crypto/md5" //nolint:gosec // the checksum of S3
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/node/service/transfer"
	"ringbin/storage"
	"ringbin/storage/quantity"
)

// The headers of an object's lock.
const (
	lockMode  = "X-Amz-Object-Lock-Mode"
	lockUntil = "X-Amz-Object-Lock-Retain-Until-Date"
	lockHold  = "X-Amz-Object-Lock-Legal-Hold"
)

// keptHeaders are the object headers that an export saves, in addition to those that begin with X-Amz-Meta-.
var keptHeaders = []string{
	"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Type", "Expires",
	lockMode, lockUntil, lockHold,
}

func (r *run) exportBuckets(ctx context.Context, c *client.Client) error {
	buckets, err := listBuckets(ctx, c)
	if err != nil || len(buckets) == 0 {
		return err
	}
	if err := r.remarkQuotasAndMembers(ctx, c); err != nil {
		return err
	}
	return r.withS3Client(ctx, c, []string{"read"}, func(s3 *client.Client) error {
		cluster, err := readClusterLimits(ctx, s3)
		for i := 0; i < len(buckets) && err == nil; i++ {
			err = bucketExport{r, cluster.HasMasterKey}.exportBucket(ctx, s3, buckets[i])
		}
		if httpStatusOf(err) == http.StatusForbidden { // skipping the bucket would drop it from an earlier export
			err = fmt.Errorf(`%w. Connect as the bucket's policy requires, or change it with "ringbin bucket policy"`, err)
		}
		return err
	})
}

// bucketExport is the export of an account's buckets.
type bucketExport struct {
	*run

	encrypts bool // the cluster has used SSE-S3; otherwise its responses only repeat the declaration s3.encrypted_volumes
}

func (x bucketExport) exportBucket(ctx context.Context, s3 *client.Client, b entry) (err error) {
	if b.Settings, err = readBucketSettings(ctx, s3, b.ID); err == nil {
		err = x.dropDormantAccess(ctx, s3, &b)
	}
	if err == nil {
		err = x.exportEncryption(ctx, s3, &b)
	}
	if err != nil {
		return fmt.Errorf("bucket %s: %w", b.ID, err)
	}
	if hasUnfinishedTag(b.Settings) {
		delete(b.Settings, "tagging")
	}
	if err := x.saveMetadataOnly(b); err != nil {
		return err
	}
	versions, err := listVersions(ctx, s3, b.ID)
	if err != nil {
		return err
	}
	return forEachInWindow(ctx, x.run, s3, versions, x.exportObject)
}

// remarkQuotasAndMembers names the buckets that have a quota or are shared, because an export omits quotas and members.
func (r *run) remarkQuotasAndMembers(ctx context.Context, c *client.Client) error {
	all, err := listOwnBuckets(ctx, c)
	for _, b := range all {
		if b.Quota != 0 {
			r.addRemarkOnce(fmt.Sprintf(`the quota of bucket %s is not exported: after the import, run "ringbin bucket quota %[1]s --set %s"`, b.Name, quantity.FormatSize(b.Quota)))
		}
		if b.Shared {
			r.addRemarkOnce(fmt.Sprintf(`bucket %s is shared, and members are not exported: "ringbin bucket share %[1]s" lists and adds them`, b.Name))
		}
	}
	return err
}

func (x bucketExport) exportObject(ctx context.Context, s3 *client.Client, v listedVersion) error {
	if v.Deleted {
		return x.saveMetadataOnly(v.entry)
	}
	e, err := x.fetchObjectEntry(ctx, s3, v)
	if err != nil {
		return x.recordUnreadable(e, err)
	}
	if e.Size == 0 && strings.HasSuffix(e.ID, "/") {
		return x.exportFolder(e)
	}
	return x.saveItem(e, func(was entry) bool { return was.ETag == e.ETag && was.Size == e.Size }, func() error {
		request := client.Request{Path: objectPath(e, url.Values{"versionId": {v.versionID}}), Header: map[string]string{"If-Match": e.ETag}}
		resp, err := openObject(ctx, s3, e.Bucket, request)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }() // it was only read

		sum := md5.New() //nolint:gosec // the checksum of S3
		return x.dir.saveContent(e, io.TeeReader(resp.Body, sum), func(cid storage.CID) bool {
			inParts := strings.Contains(e.ETag, "-") // the ETag then depends on the sizes of the parts
			return cid.Size() == e.Size && (inParts || e.ETag == etagOf(sum.Sum(nil)))
		})
	})
}

func etagOf(sum []byte) string { return fmt.Sprintf(`"%x"`, sum) }

// fetchObjectEntry returns the entry of a version with its headers, its tags and its privacy.
func (x bucketExport) fetchObjectEntry(ctx context.Context, s3 *client.Client, v listedVersion) (entry, error) {
	e := v.entry
	subresource := func(name string) client.Request {
		return client.Request{Path: objectPath(e, url.Values{name: {""}, "versionId": {v.versionID}})}
	}
	head := client.Request{Method: http.MethodHead, Path: objectPath(e, url.Values{"versionId": {v.versionID}})}
	head.Header = map[string]string{checksumPrefix + "Mode": "ENABLED"}
	_, h, err := call(ctx, s3, head)
	if httpStatusOf(err) == http.StatusBadRequest { // the response to HEAD has no message
		err = errClientKey
	}
	if err != nil {
		return e, err
	}
	e.Headers, e.Checksum = objectHeaders(h), checksumHeaders(h)
	if e.PartSizes, err = readPartSizes(ctx, s3, subresource("attributes"), partCount(unquoteETag(e.ETag))); err != nil {
		return e, err
	}
	if h.Get(s3api.WithheldHeader) != "" {
		x.addRemarkOnce("the policy of bucket " + e.Bucket + " denies reading the tags or locks of objects, so the export lacks them")
	}
	if x.encrypts && h.Get(sseHeader) != "" { // as a header, so that no version of the import can ignore it
		e.Headers[sseHeader] = sseAlgorithm
		x.addRemarkOnce("bucket " + e.Bucket + " has encrypted objects (SSE-S3), which the export contains as plaintext: protect the directory")
	}
	if h.Get("X-Amz-Tagging-Count") != "" {
		text, _, err := call(ctx, s3, subresource("tagging"))
		if err == nil {
			e.Headers[tagsHeader], err = tagsAsHeader(text)
		}
		if err != nil {
			return e, err
		}
	}
	acl, h, err := call(ctx, s3, onlyEffective(subresource("acl")))
	if h.Get(effectiveHeader) == "reduced" {
		x.remarkDormantAccess(e.Bucket)
	}
	e.Privacy = transfer.PrivacyOf(!isPublicACL(acl))
	return e, err
}

func checksumHeaders(h http.Header) (kept map[string]string) {
	for name := range h {
		if strings.HasPrefix(name, checksumPrefix) {
			if kept == nil {
				kept = map[string]string{}
			}
			kept[name] = h.Get(name)
		}
	}
	return kept
}

// readPartSizes sends a request for GetObjectAttributes, and returns the sizes of the object's parts. It returns none for
// a single part, or unless the server lists `count` of them.
func readPartSizes(ctx context.Context, s3 *client.Client, request client.Request, count int) (sizes []int64, err error) {
	for marker, more := "0", count > 1; more && len(sizes) <= count; {
		request.Header = map[string]string{"X-Amz-Object-Attributes": "ObjectParts", "X-Amz-Part-Number-Marker": marker}
		page, err := callXML[struct {
			Sizes     []int64 `xml:"ObjectParts>Part>Size"`
			Next      string  `xml:"ObjectParts>NextPartNumberMarker"`
			Truncated bool    `xml:"ObjectParts>IsTruncated"`
		}](ctx, s3, request)
		if err != nil && !isUnsupported(err) && httpStatusOf(err) != http.StatusForbidden { // the import reports what is lost without them
			return nil, err
		}
		sizes, marker, more = append(sizes, page.Sizes...), page.Next, page.Truncated && len(page.Sizes) > 0
	}
	if len(sizes) != count {
		return nil, nil
	}
	return sizes, nil
}

// objectHeaders returns the headers of a response that are stored with the object.
func objectHeaders(h http.Header) map[string]string {
	kept := map[string]string{}
	for name, values := range h {
		if slices.Contains(keptHeaders, name) || strings.HasPrefix(name, "X-Amz-Meta-") {
			kept[name] = strings.Join(values, ",")
		}
	}
	return kept
}

// tagsAsHeader converts the response to GetObjectTagging to the value of tagsHeader.
func tagsAsHeader(text []byte) (string, error) {
	var tagging struct {
		Tags []struct{ Key, Value string } `xml:"TagSet>Tag"`
	}
	if err := xml.Unmarshal(text, &tagging); err != nil {
		return "", skipItemError("its tags are not valid XML: %w", err)
	}
	tags := url.Values{}
	for _, tag := range tagging.Tags {
		tags.Set(tag.Key, tag.Value)
	}
	return tags.Encode(), nil
}
