package access

import "strings"

// named lists the actions by their names in policies. The first entry with an action names it in messages.
var named = []struct {
	name              string
	actions, versions Actions
}{
	{"s3:GetObject", GetObject | GetAttributes, 0},
	{"s3:GetObjectVersion", 0, GetObject | GetAttributes},
	{"s3:GetObjectAttributes", GetAttributes, 0},
	{"s3:GetObjectVersionAttributes", 0, GetAttributes},
	{"s3:GetObjectTagging", GetTagging | SeeTags, 0},
	{"s3:GetObjectVersionTagging", 0, GetTagging | SeeTags},
	{"s3:GetObjectAcl", GetACL, 0},
	{"s3:GetObjectVersionAcl", 0, GetACL},
	{"s3:DeleteObject", DeleteObject, 0},
	{"s3:DeleteObjectVersion", 0, DeleteObject},
	{"s3:PutObjectTagging", PutTagging, 0},
	{"s3:PutObjectVersionTagging", 0, PutTagging},
	{"s3:DeleteObjectTagging", DeleteTagging, 0},
	{"s3:DeleteObjectVersionTagging", 0, DeleteTagging},
	{"s3:PutObjectAcl", PutACL, 0},
	{"s3:PutObjectVersionAcl", 0, PutACL},
	{"s3:GetObjectRetention", GetRetention, GetRetention},
	{"s3:PutObjectRetention", PutRetention, PutRetention},
	{"s3:GetObjectLegalHold", GetLegalHold, GetLegalHold},
	{"s3:PutObjectLegalHold", PutLegalHold, PutLegalHold},
	{"s3:BypassGovernanceRetention", Bypass, Bypass},
	{"s3:PutObject", PutObject, 0},
	{"s3:AbortMultipartUpload", AbortUpload, 0},
	{"s3:ListMultipartUploadParts", ListParts, 0},
	{"s3:ListAllMyBuckets", ListBuckets, 0},
	{"s3:CreateBucket", CreateBucket, 0},
	{"s3:DeleteBucket", DeleteBucket, 0},
	{"s3:ListBucket", ListObjects | HeadBucket, 0},
	{"s3:ListBucketVersions", ListVersions, 0},
	{"s3:ListBucketMultipartUploads", ListUploads, 0},
	{"s3:GetBucketLocation", GetLocation, 0},
	{"s3:GetBucketAcl", GetBucketACL, 0},
	{"s3:PutBucketAcl", PutBucketACL, 0},
	{"s3:GetLifecycleConfiguration", GetLifecycle, 0},
	{"s3:PutLifecycleConfiguration", PutLifecycle, 0},
	{"s3:GetBucketCORS", GetCORS, 0},
	{"s3:PutBucketCORS", PutCORS, 0},
	{"s3:GetBucketVersioning", GetVersioning, 0},
	{"s3:PutBucketVersioning", PutVersioning, 0},
	{"s3:GetBucketObjectLockConfiguration", GetLock, 0},
	{"s3:PutBucketObjectLockConfiguration", PutLock, 0},
	{"s3:GetBucketTagging", GetBucketTags, 0},
	{"s3:PutBucketTagging", PutBucketTags, 0},
	{"s3:GetEncryptionConfiguration", GetEncryption, 0},
	{"s3:PutEncryptionConfiguration", PutEncryption, 0},
	{"s3:GetBucketNotification", GetEvents, 0},
	{"s3:PutBucketNotification", PutEvents, 0},
	{"s3:GetBucketPublicAccessBlock", GetPublicBlock, 0},
	{"s3:PutBucketPublicAccessBlock", PutPublicBlock, 0},
	{"s3:GetBucketOwnershipControls", GetOwnership, 0},
	{"s3:PutBucketOwnershipControls", PutOwnership, 0},
	{"s3:GetBucketPolicy", GetPolicy, 0},
	{"s3:PutBucketPolicy", PutPolicy, 0},
	{"s3:GetBucketExtension", GetExtension, 0},
	{"s3:PutBucketExtension", PutExtension, 0},
	{"s3:DeleteBucketPolicy", DeletePolicy, 0},
	{"s3:GetBucketPolicyStatus", GetPolicyStatus, 0},
	{"s3:GetBucketWebsite", GetUnsupported, 0},
	{"s3:GetBucketLogging", GetUnsupported, 0},
	{"s3:GetBucketRequestPayment", GetUnsupported, 0},
	{"s3:GetAccelerateConfiguration", GetUnsupported, 0},
	{"s3:GetReplicationConfiguration", GetUnsupported, 0},
}

// Named returns the actions whose names match a pattern, for requests without and with a version id.
func Named(pattern string) (actions, versions Actions) {
	for _, n := range named {
		if MatchesName(pattern, n.name) {
			actions, versions = actions|n.actions, versions|n.versions
		}
	}
	return actions, versions
}

// MatchesName reports whether a pattern matches the name of an action. Case does not matter.
func MatchesName(pattern, name string) bool {
	return matchPattern(strings.ToLower(pattern), strings.ToLower(name))
}

// Name returns the name of one of the actions, or "" if policies can name none of them.
func (a Actions) Name(version bool) string {
	for _, n := range named {
		if version && n.versions&a != 0 || !version && n.actions&a != 0 {
			return n.name
		}
	}
	return ""
}
