package minioiam

import (
	"path"
	"slices"
	"strings"

	"ringbin/api/web/policy"
)

// level says to what an action applies. MinIO matches all against BUCKET/KEY, with empty parts where there are none.
type level uint8

const (
	onObjects level = iota
	onListings
	onBucket
	onACLs // of objects, which MinIO decides by their bucket
	onService
	levels
)

// MinIO's actions that have rules of their own.
const (
	getObject     = "s3:GetObject"
	getVersion    = "s3:GetObjectVersion"
	getAttributes = "s3:GetObjectAttributes"
	oldAttributes = "s3:GetObjectVersionAttributes"
	getTagging    = "s3:GetObjectTagging"
	putTagging    = "s3:PutObjectTagging"
	putObject     = "s3:PutObject"
	putLegalHold  = "s3:PutObjectLegalHold"
	bypass        = "s3:BypassGovernanceRetention" //nolint:gosec // an action, not a password
	deleteObject  = "s3:DeleteObject"
	deleteVersion = "s3:DeleteObjectVersion"
	listBucket    = "s3:ListBucket"
	listVersions  = "s3:ListBucketVersions"
	listBuckets   = "s3:ListAllMyBuckets"
	getLocation   = "s3:GetBucketLocation"
	getPolicy     = "s3:GetBucketPolicy"
	putPolicy     = "s3:PutBucketPolicy"
	deletePolicy  = "s3:DeleteBucketPolicy"
	getReplicas   = "s3:GetReplicationConfiguration"
	allActions    = "s3:*"
)

// common has the actions that both servers know by the same name.
var common = [levels][]string{
	onObjects: {
		getObject, putObject, deleteObject, getTagging, putTagging, "s3:DeleteObjectTagging", "s3:AbortMultipartUpload",
		"s3:ListMultipartUploadParts", "s3:GetObjectRetention", "s3:PutObjectRetention", "s3:GetObjectLegalHold", putLegalHold, bypass,
	},
	onListings: {listBucket, listVersions, "s3:ListBucketMultipartUploads"},
	onBucket: {
		getLocation, getPolicy, "s3:GetBucketPolicyStatus", "s3:GetBucketNotification", "s3:GetLifecycleConfiguration", "s3:GetBucketTagging",
		"s3:GetBucketVersioning", "s3:GetBucketObjectLockConfiguration", "s3:GetEncryptionConfiguration", "s3:GetBucketCors",
		"s3:CreateBucket", "s3:DeleteBucket", putPolicy, deletePolicy, "s3:PutBucketNotification", "s3:PutLifecycleConfiguration",
		"s3:PutBucketTagging", "s3:PutBucketVersioning", "s3:PutBucketObjectLockConfiguration", "s3:PutEncryptionConfiguration", "s3:PutBucketCors",
	},
	onACLs:    {getPolicy, putPolicy},
	onService: {listBuckets},
}

// borrowed has the actions for which MinIO asks about the bucket's policy instead.
var borrowed = [levels]map[string][]string{
	onBucket: {
		getPolicy: {"s3:GetBucketAcl"},
		putPolicy: {putBucketACL},
	},
	onACLs: {
		getPolicy: {"s3:GetObjectAcl", "s3:GetObjectVersionAcl"},
		putPolicy: {putObjectACL, putVersionACL},
	},
}

// ringbinOnly has the actions on buckets that MinIO lacks, and that s3:* allows. They decide about access, as a policy does, so
// each is denied together with these actions of MinIO.
var ringbinOnly = map[string][]string{
	"s3:GetBucketPublicAccessBlock": {getPolicy}, "s3:PutBucketPublicAccessBlock": {putPolicy, deletePolicy},
	"s3:GetBucketOwnershipControls": {getPolicy}, "s3:PutBucketOwnershipControls": {putPolicy, deletePolicy},
	"s3:GetBucketExtension": {getPolicy}, "s3:PutBucketExtension": {putPolicy, deletePolicy},
}

// The actions with which an upload or a new bucket can be public.
const (
	putBucketACL  = "s3:PutBucketAcl"
	putObjectACL  = "s3:PutObjectAcl"
	putVersionACL = "s3:PutObjectVersionAcl"
)

// getUnsupported stands for all requests about configurations that ringbin lacks. It is one action in ringbin, whereas MinIO
// asks about getReplicas for some of them, and about getPolicy for the others.
const getUnsupported = "s3:GetBucketLogging"

// versioned has the actions that also cover old versions at MinIO, each with the action that ringbin needs for those.
var versioned = map[string]string{
	getObject: getVersion, deleteObject: deleteVersion, listBucket: listVersions,
	getTagging: "s3:GetObjectVersionTagging", putTagging: "s3:PutObjectVersionTagging", "s3:DeleteObjectTagging": "s3:DeleteObjectVersionTagging",
}

// lacking has the actions for features that ringbin does not have. The first two stand for their families.
var lacking = append([]string{"admin:*", "kms:*", getReplicas}, policy.LackingActions()...)

// implying has, for an action, the others that imply it at MinIO. Not every release agrees about the first.
var implying = map[string][]string{getObject: {getVersion}, listBucket: {"s3:HeadBucket"}}

// matches reports whether one of the patterns matches an action. Unlike at Amazon, case matters.
func matches(patterns texts, action string) bool {
	family, isFamily := strings.CutSuffix(action, "*")
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matched, _ := path.Match(pattern, action) // MinIO accepts no pattern that this refuses
		return matched || isFamily && strings.HasPrefix(pattern, family)
	})
}

// names reports whether the statement applies to an action by its patterns.
func (s *statement) names(action string) bool {
	if matches(s.NotAction, action) {
		return false
	}
	namesAllOthers := len(s.Action) == 0 && len(s.NotAction) > 0
	return namesAllOthers || matches(s.Action, action)
}

// namesAll reports whether the statement applies to every action of S3.
func (s *statement) namesAll() bool {
	return len(s.NotAction) == 0 && (slices.Contains(s.Action, allActions) || slices.Contains(s.Action, "*"))
}

// spellsOut reports whether the statement names an action without a wildcard, or one of the family that it stands for.
func (s *statement) spellsOut(action string) bool {
	family, isFamily := strings.CutSuffix(action, "*")
	return slices.ContainsFunc(s.Action, func(name string) bool { return name == action || isFamily && strings.HasPrefix(name, family) })
}

// mayApplyTo reports whether the statement applies to any use of an action, in any release of MinIO.
func (s *statement) mayApplyTo(action string) bool {
	return s.names(action) || slices.ContainsFunc(implying[action], s.names)
}

// appliesTo decides a doubt in favor of a Deny, and against an Allow.
func (s *statement) appliesTo(action string) bool {
	switch {
	case action != getObject:
		return s.names(action)
	case s.Effect == allow:
		return s.names(action) && !slices.Contains(s.NotAction, getVersion)
	}
	return s.mayApplyTo(action)
}

// withDependents adds the actions that a key can lose together with these.
func withDependents(actions []string) []string {
	dependents := map[string][]string{getObject: {getAttributes}, listBucket: {listVersions, listBuckets}, getLocation: {listBuckets}}
	all := slices.Clone(actions)
	for _, action := range actions {
		all = append(all, dependents[action]...)
	}
	return sortedSet(all)
}
