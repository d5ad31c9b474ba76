package objects

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Clients send some requests before or after their work, and give up if those are refused. The functions in this file
// recognize when such a request can get a response that reveals and changes nothing.

// IsUploadTarget reports whether a bucket exists, and is one of those into which the caller is meant to upload. The name of an
// object can still be refused. A key from MinIO has only what its policy names, so for such a key the result is false.
func (s *Service) IsUploadTarget(ctx context.Context, c accounts.Caller, bucket string) bool {
	client := c.Client()
	b, err := s.Locate(ctx, c, access.Enter, bucket)
	if err != nil || client.Imported != nil {
		return false
	}

	isWriter := b.Account == c.Account || client.RoleIn(&b) == meta.Writer || b.LetsUpload(c.Account)
	d := client.Decide(nil, access.Request{Actions: access.PutObject, Bucket: bucket, Extent: access.SomeObject, Encryption: access.NotChosen})
	lacksAllow := d.RefusedByPolicy() && !d.Denied
	return isWriter && c.Objects().Allow(meta.ActionAdd) && !lacksAllow
}

// RepeatACL handles a request for the ACL that an object already has, from a caller that may upload the object but not
// change its ACL. It stores nothing, and returns the object's version or the failure of the condition. For any other
// request, `isRepeat` is false and [Service.Update] must decide.
func (s *Service) RepeatACL(
	ctx context.Context, c accounts.Caller, n Name, public bool, cond Condition,
) (version string, isRepeat bool, err error) {
	if cond.Import != nil || !s.mayOnlyRepeatACL(ctx, c, n) {
		return "", false, nil
	}

	n.For = access.GetACL
	found, err := s.findMetadata(ctx, "objects.RepeatACL", c, n)
	if err != nil || found.Bucket.IsPublic(found.Object) != public {
		return "", false, nil //nolint:nilerr // Update refuses the request
	}
	return found.Bucket.VersionID(found.Object), true, cond.Match().Check(found.ObjectState)
}

// mayOnlyRepeatACL reports whether a caller may upload an object, but not change its ACL. It is false under a Deny, and
// for a key from MinIO, which refused such a request.
func (s *Service) mayOnlyRepeatACL(ctx context.Context, c accounts.Caller, n Name) bool {
	client := c.Client()
	b, err := s.Locate(ctx, c, access.Enter, n.Bucket)
	if err != nil || client.Imported != nil {
		return false
	}

	change := client.Decide(&b, n.request(access.PutACL))
	mayChange := change.Allowed && client.Decide(nil, n.request(access.Replace)).Allowed
	mayUpload := client.Decide(&b, toUpload(access.PutObject, n.Bucket, n.Key)).Allowed
	return mayUpload && !mayChange && !change.Denied
}

// NotFoundIfFolder replaces the refusal to read a name by no_such_key if that is the name of the caller's topmost folder,
// whether or not there is such an object. Before it lists a folder, rclone asks whether that is a file.
func (s *Service) NotFoundIfFolder(ctx context.Context, c accounts.Caller, n Name, refusal error) error {
	client, d := c.Client(), access.DecisionOf(refusal)
	lacksAllow := d.Layer != 0 && !d.Denied
	if !lacksAllow || n.Version != "" || c.Account == "" || client.Imported != nil {
		return refusal
	}
	b, err := s.Locate(ctx, c, access.Enter, n.Bucket)
	if err != nil {
		return refusal
	}

	mayList := func(prefix string) bool {
		return client.Decide(&b, access.Request{Actions: access.ListObjects, Bucket: n.Bucket, Name: prefix, Delimiter: "/"}).Allowed
	}
	if mayList(n.Key) || !mayList(n.Key+"/") {
		return refusal
	}
	return missingError("objects.NotFoundIfFolder", errcode.NoSuchKey)
}
