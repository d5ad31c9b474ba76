package transfer

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node/service/transfer"
)

// Time limits for the temporary S3 key that a move creates.
const (
	s3KeyDays    = 30 // the key expires even if the program is killed
	revokeWithin = 10 * time.Second
)

// settings lists the bucket settings (S3 subresources) that are exported. An import applies them in this order:
// what protects precedes what publishes, except that the public access block would reject it (see interimBlock).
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

// s3Key describes the temporary S3 key of a run.
type s3Key struct {
	name   string
	scopes []string
	// exclusive revokes the account's other keys with this name. They belong to runs that were killed, or that must stop now.
	exclusive              bool
	account, operatorToken string // set if the operator must create the key
}

// createS3Key creates a key, and returns its id and its secret.
func createS3Key(ctx context.Context, c *client.Client, k s3Key) (key s3Credentials, err error) {
	wish, path := map[string]any{"name": k.name, "scopes": k.scopes, "expiresInDays": s3KeyDays}, "/api/auth/s3keys"
	creator := c.Clone()
	if k.operatorToken != "" {
		wish["api"], path, creator.Key = "s3", "/api/admin/accounts/"+url.PathEscape(k.account)+"/apikeys", k.operatorToken
	}
	err = creator.CallOnce(ctx, http.MethodPost, path, wish, &key)
	if k.operatorToken != "" && httpStatusOf(err) == http.StatusNotFound {
		err = adminAPIError(c)
	}
	if k.operatorToken != "" && httpStatusOf(err) == http.StatusUnauthorized {
		err = fmt.Errorf("the admin token: %w", err)
	}
	return key, err
}

func adminAPIError(c *client.Client) error {
	return exitcode.Attach(exitcode.NotFound, fmt.Errorf("%s does not serve the admin API: enable the setting admin_api for the import", c.URL()))
}

// revokeKeysNamed revokes the account's S3 keys with a name.
func revokeKeysNamed(ctx context.Context, c *client.Client, name string) error {
	all, err := listAllPages[struct{ ID, Name string }](ctx, c, "/api/auth/credentials")
	for _, k := range all {
		if k.Name == name && err == nil {
			err = c.Call(ctx, http.MethodDelete, "/api/auth/credentials/"+url.PathEscape(k.ID), nil, nil)
		}
	}
	return err
}

// withS3Key calls `use` with an S3 client whose key exists only during the call. Unlike temporary credentials, a key can have
// scopes that the account's key lacks, and a later run can stop this one by revoking it.
func (r *run) withS3Key(ctx context.Context, c *client.Client, k s3Key, use func(s3 *client.Client) error) error {
	if k.exclusive {
		if err := revokeKeysNamed(ctx, c, k.name); err != nil {
			return fmt.Errorf("the key of an earlier run: %w", err)
		}
	}
	key, err := createS3Key(ctx, c, k)
	if err != nil {
		return fmt.Errorf("a key for the buckets: %w", err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revokeWithin+r.pace.gap)
		defer cancel()
		if err := c.Call(ctx, http.MethodDelete, "/api/auth/credentials/"+key.ID, nil, nil); err != nil {
			r.addRemark(`the temporary S3 key of this run could not be revoked: do that later with "ringbin key revoke %s"`, key.ID)
		}
	}()
	return use(r.signingClient(func(context.Context) s3Credentials { return key }))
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
func isPublicACL(acl []byte) bool { return parseACL(string(acl)).public }

// readBucketSettings returns the settings that a bucket has.
func readBucketSettings(ctx context.Context, s3 *client.Client, bucket string) (map[string]string, error) {
	all := map[string]string{}
	for _, name := range settings {
		text, h, err := readBucketSetting(ctx, s3, bucket, name)
		if err != nil {
			return nil, fmt.Errorf("reading its %s configuration: %w", name, err)
		}
		if size := h.Get(transitionSize); size != "" && size != transitionSizeDefault {
			all[transitionSize] = size
		}
		if text != "" {
			all[name] = text
		}
	}
	return all, nil
}

// readBucketSetting returns one setting of a bucket, or "" if it is not set.
func readBucketSetting(ctx context.Context, s3 *client.Client, bucket, name string) (string, http.Header, error) {
	text, h, err := call(ctx, s3, client.Request{Path: "/" + url.PathEscape(bucket) + "?" + name})
	var document struct {
		Inside string `xml:",innerxml"`
	}
	switch {
	case isUnset(err):
		return "", h, nil
	case err != nil:
		return "", h, err
	case name == "acl" && isPublicACL(text):
		return publicRead, h, nil
	case name == "acl", name != "policy" && xml.Unmarshal(text, &document) == nil && document.Inside == "":
		return "", h, nil
	}
	return string(text), h, nil
}

// isUnset reports whether an error means that a bucket lacks a setting. A proxy's 404, or one for the bucket, does not.
func isUnset(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code() != "NoSuchBucket" && (strings.HasPrefix(e.Code(), "NoSuch") || strings.HasSuffix(e.Code(), "NotFoundError"))
}

// objectPath returns the path of an object with a query.
func objectPath(e entry, query url.Values) string {
	return "/" + url.PathEscape(e.Bucket) + "/" + s3utils.EncodePath(e.ID) + strings.TrimSuffix("?"+s3utils.QueryEncode(query), "?")
}
