package minioiam

import (
	"path"
	"slices"
	"strings"
)

// level says to what an action applies. MinIO matches all against BUCKET/KEY, with empty parts where there are none.
type level uint8

const (
	onObjects level = iota
	onListings
	readsBucket
	changesBucket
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
)

// common has the actions that both servers know by the same name.
var common = [levels][]string{
	onObjects: {
		getObject, putObject, deleteObject, getTagging, putTagging, "s3:DeleteObjectTagging", "s3:AbortMultipartUpload",
		"s3:ListMultipartUploadParts", "s3:GetObjectRetention", "s3:PutObjectRetention", "s3:GetObjectLegalHold", putLegalHold, bypass,
	},
	onListings: {listBucket, listVersions, "s3:ListBucketMultipartUploads"},
	readsBucket: {
		getLocation, getPolicy, "s3:GetBucketPolicyStatus", "s3:GetBucketNotification", "s3:GetLifecycleConfiguration", "s3:GetBucketTagging",
		"s3:GetBucketVersioning", "s3:GetBucketObjectLockConfiguration", "s3:GetEncryptionConfiguration", "s3:GetBucketCors",
	},
	changesBucket: {
		"s3:CreateBucket", "s3:DeleteBucket", putPolicy, "s3:DeleteBucketPolicy", "s3:PutBucketNotification", "s3:PutLifecycleConfiguration",
		"s3:PutBucketTagging", "s3:PutBucketVersioning", "s3:PutBucketObjectLockConfiguration", "s3:PutEncryptionConfiguration",
	},
	onService: {listBuckets},
}

// versioned has the actions that also cover old versions at MinIO, each with the action that ringbin needs for those.
var versioned = map[string]string{
	getObject: getVersion, deleteObject: deleteVersion, listBucket: listVersions,
	getTagging: "s3:GetObjectVersionTagging", putTagging: "s3:PutObjectVersionTagging", "s3:DeleteObjectTagging": "s3:DeleteObjectVersionTagging",
}

// lacking has MinIO's actions for features that ringbin does not have. The first two stand for their families.
var lacking = []string{
	"admin:*", "kms:*", "s3:ForceDeleteBucket", "s3:ListenBucketNotification", "s3:ListenNotification", "s3:GetReplicationConfiguration",
	"s3:PutReplicationConfiguration", "s3:ReplicateObject", "s3:RestoreObject", "s3:PutObjectFanOut",
}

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
	slices.Sort(all)
	return slices.Compact(all)
}
