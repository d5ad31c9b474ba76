package transfer

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
)

// Time limits for the temporary S3 key that a move creates.
const (
	s3KeyDays    = 30 // the key expires even if the program is killed
	revokeWithin = 10 * time.Second
)

// settings lists the bucket settings (S3 subresources) that are exported. An import applies them in this order:
// what protects precedes what publishes, except that the public access block would reject it (see interimBlock). The
// tags are last because they replace the tag unfinishedKey.
var settings = []string{"versioning", "object-lock", "lifecycle", "cors", "notification", "ownershipControls", "policy", "acl", "publicAccessBlock", "tagging"}

// transitionSize is a header of the lifecycle configuration. An export saves it as a setting of that name, unless it
// has the default value.
const (
	transitionSize        = "X-Amz-Transition-Default-Minimum-Object-Size"
	transitionSizeDefault = "all_storage_classes_128K"
)

// publicRead is what an export saves as the "acl" setting of a public bucket. It does not save S3's ACL
// document, because that names the owner, and the imported bucket has another owner.
const publicRead = "public-read"

// withS3Client calls the function `use` with an S3 client for the account. The client's key exists only during the
// call.
func (r *run) withS3Client(ctx context.Context, c *client.Client, scopes []string, use func(s3 *client.Client) error) error {
	var key struct{ ID, Key string }
	wish := map[string]any{"name": "Export or import", "scopes": scopes, "expiresInDays": s3KeyDays}
	if err := c.CallOnce(ctx, http.MethodPost, "/api/auth/s3keys", wish, &key); err != nil {
		return fmt.Errorf("a key for the buckets: %w", err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revokeWithin+r.pace.gap)
		defer cancel()
		if err := c.Call(ctx, http.MethodDelete, "/api/auth/credentials/"+key.ID, nil, nil); err != nil {
			r.addRemark(`the temporary S3 key of this run is still valid: revoke it with "ringbin key revoke %s"`, key.ID)
		}
	}()
	keyless := r.Client.Clone()
	keyless.Key = ""
	return use(r.rateLimitedClient(keyless, func(req *http.Request) *http.Request {
		req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD") // uploads have Content-MD5
		return signer.SignV4(*req, key.ID, key.Key, "", "ringbin")
	}))
}

// listBuckets returns the buckets of an account, without their settings.
func listBuckets(ctx context.Context, c *client.Client) ([]entry, error) {
	response, err := getJSON[struct {
		Buckets []struct {
			Name    string
			Created time.Time
		}
	}](ctx, c, "/api/buckets")
	var all []entry
	for _, b := range response.Buckets {
		all = append(all, entry{Item: transfer.Item{Kind: kindBucket, ID: b.Name, Created: b.Created}})
	}
	return all, err
}

func callXML[T any](ctx context.Context, s3 *client.Client, r client.Request) (v T, err error) {
	text, _, err := call(ctx, s3, r)
	if err == nil {
		err = xml.Unmarshal(text, &v)
	}
	return v, err
}

// isPublicACL reports whether an ACL lets everybody read.
func isPublicACL(acl []byte) bool { return strings.Contains(string(acl), "/groups/global/AllUsers<") }

// readBucketSettings returns the settings that a bucket has.
func readBucketSettings(ctx context.Context, s3 *client.Client, bucket string) (map[string]string, error) {
	all := map[string]string{}
	for _, name := range settings {
		text, h, err := call(ctx, s3, client.Request{Path: "/" + url.PathEscape(bucket) + "?" + name})
		if size := h.Get(transitionSize); size != "" && size != transitionSizeDefault {
			all[transitionSize] = size
		}
		var document struct {
			Inside string `xml:",innerxml"`
		}
		switch {
		case httpStatusOf(err) == http.StatusNotFound:
		case err != nil:
			return nil, err
		case name == "acl" && isPublicACL(text):
			all[name] = publicRead
		case name == "acl", name != "policy" && xml.Unmarshal(text, &document) == nil && document.Inside == "":
		default:
			all[name] = string(text)
		}
	}
	return all, nil
}

// objectPath returns the path of an object with a query.
func objectPath(e entry, query url.Values) string {
	return "/" + url.PathEscape(e.Bucket) + "/" + s3utils.EncodePath(e.ID) + "?" + s3utils.QueryEncode(query)
}

// listedVersion is a version of an object, together with its S3 version id.
type listedVersion struct {
	entry

	versionID string
}

// listVersions returns all versions of the objects in a bucket. The versions of one object follow each other,
// oldest first.
func listVersions(ctx context.Context, s3 *client.Client, bucket string) (all []listedVersion, err error) {
	query := url.Values{"versions": {""}, "encoding-type": {"url"}}
	for more := true; more; {
		page, err := callXML[struct {
			IsTruncated   bool
			NextKeyMarker string
			NextVersion   string `xml:"NextVersionIdMarker"`
			Elements      []struct {
				XMLName      xml.Name
				Key, ETag    string
				VersionID    string `xml:"VersionId"`
				Size         int64
				LastModified time.Time
			} `xml:",any"` // versions and markers are mixed, and their order counts
		}](ctx, s3, client.Request{Path: "/" + url.PathEscape(bucket) + "?" + s3utils.QueryEncode(query)})
		if err != nil {
			return nil, fmt.Errorf("bucket %s: %w", bucket, err)
		}
		for _, v := range page.Elements {
			marker := v.XMLName.Local == "DeleteMarker"
			if !marker && v.XMLName.Local != "Version" {
				continue
			}
			e := entry{Item: transfer.Item{Kind: kindObject, ID: unescapeKey(v.Key), Created: v.LastModified}, Bucket: bucket, Size: v.Size, ETag: v.ETag, Deleted: marker}
			if len(all) > 0 && all[len(all)-1].ID == e.ID {
				e.OldVersion = v.VersionID
			}
			all = append(all, listedVersion{e, v.VersionID})
		}
		if len(all) > entriesMax {
			return nil, errTooMany
		}
		more = page.IsTruncated
		query.Set("key-marker", unescapeKey(page.NextKeyMarker))
		query.Set("version-id-marker", page.NextVersion)
	}
	slices.Reverse(all)
	for i := 1; i < len(all); i++ {
		if all[i].ID == all[i-1].ID {
			all[i].Version = all[i-1].Version + 1
		}
	}
	return all, nil
}

// unescapeKey decodes an object key from a listing that was requested with encoding-type=url.
func unescapeKey(key string) string {
	if plain, err := url.QueryUnescape(key); err == nil {
		return plain
	}
	return key
}
