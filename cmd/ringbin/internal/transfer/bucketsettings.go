package transfer

import (
	"cmp"
	"crypto/md5" //nolint:gosec // the checksum of S3
	"encoding/base64"
	"net/http"
	"net/url"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

const (
	versionsEnabled = `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`
	lockEnabled     = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>`
)

// parsedSetting returns one of a bucket's settings, which come from ringbin or have passed its checks.
func parsedSetting(all map[string]string, name string) s3api.Setting {
	s, _ := s3api.ParseSetting(name, all[name])
	return s
}

// blocks reports whether a bucket's public access block has a flag. One that cannot be parsed has them all.
func blocks(all map[string]string, flag meta.BlockFlags) bool {
	s, err := s3api.ParseSetting("publicAccessBlock", all["publicAccessBlock"])
	return err != nil || s.Block&flag != 0
}

// disablesACLs reports whether a bucket's ownership controls disable ACLs, or cannot be parsed.
func disablesACLs(all map[string]string) bool {
	s, err := s3api.ParseSetting("ownershipControls", all["ownershipControls"])
	return err != nil || s.Ownership == meta.OwnershipEnforced
}

func refusesPublicACLs(all map[string]string) bool {
	return blocks(all, meta.BlockPublicACLs) || disablesACLs(all)
}

// interimBlock returns the public access block that a bucket has while an import fills it. That is the source's,
// except that it accepts the public ACLs and the public policy that are in effect there.
func interimBlock(all map[string]string) string {
	final := parsedSetting(all, "publicAccessBlock").Block
	interim := final
	if final&meta.IgnorePublicACLs == 0 {
		interim &^= meta.BlockPublicACLs
	}
	if final&meta.RestrictPublicBuckets == 0 {
		interim &^= meta.BlockPublicPolicy
	}
	if interim == final {
		return all["publicAccessBlock"]
	}
	return s3api.PublicBlockDocument(interim)
}

// settingRequest returns the request that replaces a setting of a bucket, or removes it if the text is "".
func settingRequest(bucket, name, text string) client.Request {
	put := client.Request{Method: http.MethodPut, Path: "/" + url.PathEscape(bucket) + "?" + name, Header: map[string]string{}}
	if name == "notification" {
		text = cmp.Or(text, "<NotificationConfiguration/>")
	}
	switch {
	case name == "acl":
		put.Header[aclHeader] = cmp.Or(text, "private")
	case text == "":
		put.Method = http.MethodDelete
	default:
		sum := md5.Sum([]byte(text)) //nolint:gosec // the checksum of S3
		put.Header["Content-Md5"], put.Body = base64.StdEncoding.EncodeToString(sum[:]), bodyOpener([]byte(text))
	}
	return put
}
