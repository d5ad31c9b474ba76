package policy

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"ringbin/storage/access"
)

const arnPrefix = access.ARNPrefix

// What a bucket policy can allow. Only the owner configures the bucket, and publishes or locks objects.
const (
	forPublic = access.GetObject | access.GetAttributes | access.ListObjects | access.HeadBucket | access.GetLocation
	reading   = forPublic | access.Read | access.SeeTags | access.Locate | access.GetVersioning
	forGuests = reading | access.List | access.ListParts | access.PutObject | access.AbortUpload | access.DeleteObject | access.Bypass |
		access.PutTagging | access.DeleteTagging | access.PutACL
)

// LackingActions returns the actions of Amazon and of MinIO that match no request, because ringbin lacks their features.
func LackingActions() (names []string) {
	for _, name := range unimplemented {
		names = append(names, "s3:"+name)
	}
	return names
}

// unimplemented lists the actions of Amazon, and then those of MinIO, for features that ringbin lacks.
var unimplemented = strings.Fields(`
	CreateSession DeleteBucketWebsite GetAccountPublicAccessBlock GetAnalyticsConfiguration GetIntelligentTieringConfiguration
	GetInventoryConfiguration GetMetricsConfiguration GetObjectTorrent GetObjectVersionForReplication GetObjectVersionTorrent
	InitiateReplication ListTagsForResource ObjectOwnerOverrideToBucketOwner PauseReplication PutAccelerateConfiguration
	PutAccountPublicAccessBlock PutAnalyticsConfiguration PutBucketLogging PutBucketRequestPayment PutBucketWebsite
	PutIntelligentTieringConfiguration PutInventoryConfiguration PutMetricsConfiguration PutReplicationConfiguration
	ReplicateDelete ReplicateObject ReplicateTags RestoreObject TagResource UntagResource
	ForceDeleteBucket ListenBucketNotification ListenNotification PutObjectFanOut ResetBucketReplicationState`)

// operations lists names that guides mistake for actions. In an Allow they do no harm, but a Deny of them would protect nothing.
var operations = strings.Fields("CompleteMultipartUpload CopyObject CreateMultipartUpload DeleteBucketCors HeadBucket HeadObject ListObjects ListObjectsV2 UploadPart")

var (
	unimplementedFamily = regexp.MustCompile(`(?i)^s3:[a-z*]*(AccessPoint|AccessGrant|StorageLens|Job|MetadataTable)[a-z*]*$`)
	serviceAction       = regexp.MustCompile(`(?i)^([a-z][a-z0-9-]{2,}|es|mq):[a-z0-9*?]+$`)
	serviceResource     = regexp.MustCompile(`^arn:[a-z-]+:([a-z][a-z0-9-]{2,}|es|mq):`)
)

// compile returns s in the form that decisions use.
func (s statement) compile() (out access.Statement, err error) {
	out = access.Statement{Deny: s.deny, Accounts: s.accounts}
	var covered access.Actions
	if out.Resources, covered, err = s.compileResources(); err != nil {
		return out, err
	}
	for _, name := range deduplicate(slices.Clone(s.actions)) {
		actions, versions, err := s.compileAction(name)
		if err != nil {
			return out, err
		}
		// Policies for keys often allow all their actions on each resource. Elsewhere, an action without effect is a mistake.
		if all := actions | versions; all != 0 && all&covered == 0 && (s.bucket != "" || s.deny) {
			example := arnPrefix + cmp.Or(s.bucket, "BUCKET")
			return out, malformedError("Action", name+" does not apply to any Resource in its Statement: add "+example+" for the bucket, or "+example+"/* for its objects")
		}
		out.Actions, out.Versions = out.Actions|actions, out.Versions|versions
	}
	if out.Actions|out.Versions == 0 { // it is about other services, and so may its conditions be
		return access.Statement{Deny: s.deny}, nil
	}
	if !s.deny {
		out.Actions, out.Versions = out.Actions|access.Enter, out.Versions|access.Enter
		out.Implies = s.bucket != ""
	}
	for _, c := range s.conditions {
		compiled, err := c.compile(s)
		if err != nil {
			return out, err
		}
		ofListings := compiled.Key == access.Prefix || compiled.Key == access.Delimiter
		if ofListings && s.deny && out.Actions&access.List == 0 {
			return out, malformedError(c.key, "applies only to listings: name objects in Resource instead")
		}
		out.Conditions = append(out.Conditions, compiled)
	}
	return out, nil
}

// compileAction returns what the name of an action, which may have wildcards, means in s.
func (s statement) compileAction(name string) (actions, versions access.Actions, err error) {
	actions, versions = access.Named(name)
	switch all := actions | versions; {
	case s.bucket != "" && !s.deny && all&forGuests == 0:
		err = unsupportedError("Action " + name + " in a policy")
	case all == 0:
		err = s.checkUnknownAction(name)
	case s.isPublic() && (all&forGuests&^reading != 0 || all&forPublic == 0):
		err = unsupportedError("Action " + name + ` for the public. Anonymous clients can only read and list, as with "mc anonymous set download"`)
	case s.isPublic():
		return actions & forPublic, versions & forPublic, nil
	case s.deny:
		return widenDeny(name, actions), widenDeny(name, all), nil
	case s.bucket != "":
		return actions & forGuests, versions & forGuests, nil
	}
	return actions, versions, err
}

// widenDeny adds the listing of versions to that of objects, and the actions of later releases to a Deny of everything.
func widenDeny(name string, actions access.Actions) access.Actions {
	switch {
	case name == "*" || strings.EqualFold(name, "s3:*"):
		return access.OnObjects | access.OnBuckets
	case actions&access.ListObjects != 0:
		return actions | access.ListVersions
	}
	return actions
}

// checkUnknownAction accepts a name that matches no request only if it cannot be a misspelling.
func (s statement) checkUnknownAction(name string) error {
	matches := func(action string) bool { return access.MatchesName(name, "s3:"+action) }
	switch {
	case s.deny && access.MatchesName(name, "sts:AssumeRole"):
		return unsupportedError("a Deny of " + name + ". Temporary credentials never have more rights than their key")
	case slices.ContainsFunc(unimplemented, matches), unimplementedFamily.MatchString(name):
	case s.deny && slices.ContainsFunc(operations, matches):
		return malformedError("Action", name+" is not an action in ringbin, so a Deny of it would protect nothing: deny the action that this request needs")
	case slices.ContainsFunc(operations, matches), s.bucket == "" && serviceAction.MatchString(name):
	default:
		return malformedError("Action", name+" is not an action of S3: check its spelling")
	}
	return nil
}

// compileResources returns the patterns of the resources in S3, and the actions to which they can apply.
func (s statement) compileResources() (patterns []string, covered access.Actions, err error) {
	for _, name := range s.resources {
		path, inS3 := strings.CutPrefix(name, arnPrefix)
		if s.bucket == "" && serviceResource.MatchString(name) {
			continue
		}
		pattern, err := s.compilePattern("Resource", path, true)
		if err != nil {
			return nil, 0, err
		}
		bucket, key, hasKey := strings.Cut(pattern, "/")
		itself, objects := !hasKey, hasKey || strings.ContainsAny(bucket, "*?")
		if s.bucket != "" {
			itself, objects = access.MayMatchIn(pattern, s.bucket)
		}
		switch {
		case inS3 && hasKey && key == "" && (s.bucket != "" || s.deny):
			return nil, 0, malformedError("Resource", name+" names no object: add * for all objects, or remove the slash for the bucket")
		case !inS3 && name != "*", !itself && !objects, !bucketPattern.MatchString(strings.ReplaceAll(bucket, access.KeyID, "id")):
			return nil, 0, s.resourceError(name)
		}
		patterns = append(patterns, pattern)
		if itself {
			covered |= access.OnBuckets
		}
		if objects {
			covered |= access.OnObjects
		}
	}
	return deduplicate(patterns), covered, nil
}

// bucketPattern matches what can stand before the first slash of a resource. After a *, the key may have begun.
var bucketPattern = regexp.MustCompile(`^([a-z0-9.?-]+$|[a-z0-9.?-]*\*)`)

func (s statement) resourceError(name string) error {
	if s.bucket == "" {
		return malformedError("Resource", name+" must be "+arnPrefix+"BUCKET or "+arnPrefix+"BUCKET/KEY, with the name of your bucket in lower case")
	}
	return malformedError("Resource", "must be the bucket of the policy or objects in it: "+arnPrefix+s.bucket+" or "+arnPrefix+s.bucket+"/*")
}

// compilePattern replaces the escapes and variables in a text. Unless `wildcards` is set, * and ? stand for themselves.
func (s statement) compilePattern(element, text string, wildcards bool) (string, error) {
	if strings.Contains(text, "\x00") {
		return "", malformedError(element, "must not contain NUL")
	}
	var pattern strings.Builder
	for {
		before, rest, found := strings.Cut(text, "${")
		if !wildcards {
			before = access.Quote(before)
		}
		pattern.WriteString(before)
		if !found {
			return pattern.String(), nil
		}
		variable, rest, closed := strings.Cut(rest, "}")
		text = rest
		switch {
		case !closed:
			return "", malformedError(element, "has ${ without }: write ${$} for a dollar sign")
		case variable == "*" || variable == "?" || variable == "$":
			pattern.WriteString(access.Quote(variable))
		case strings.EqualFold(variable, "aws:username") && s.bucket == "":
			pattern.WriteString(access.KeyID)
		default:
			return "", unsupportedError("the variable ${" + variable + "} in " + element + ". Replace it with its value")
		}
	}
}
