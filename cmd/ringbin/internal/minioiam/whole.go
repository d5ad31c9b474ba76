package minioiam

import (
	"slices"
	"strings"
)

// takeWhole translates the resources for which a statement allows everything in whole buckets, and returns the statement
// with its other resources. Those buckets keep s3:*, so their keys also get the features that MinIO lacks, such as CORS rules.
func (t *translation) takeWhole(from string, s statement) statement {
	p := &part{t: t, from: from, source: &s, level: onBucket}
	if s.Effect != allow || !s.namesAll() || len(s.NotResource) > 0 || !p.hasOnlyFacts() {
		return s
	}

	whole := statement{Effect: allow, Action: texts{allActions}}
	var others texts
	for _, name := range s.Resource {
		if bucket, ok := wholeBuckets(p.withUser(name)); ok {
			whole.Resource = append(whole.Resource, arnPrefix+bucket, arnPrefix+allObjectsOf(bucket))
		} else {
			others = append(others, name)
		}
	}
	if len(whole.Resource) == 0 {
		return s
	}

	p.addConditions(&whole)
	t.emit(whole)
	s.Resource = slices.DeleteFunc(others, func(name string) bool { return slices.Contains(whole.Resource, name) })
	if len(s.Resource) == 0 {
		s.Action = nil // a statement without resources would be reported as a loss
	}
	return s
}

// hasOnlyFacts reports whether all conditions are about the client's connection, and mean the same in ringbin.
func (p *part) hasOnlyFacts() bool {
	for operator, keys := range p.source.Condition {
		for key, values := range keys {
			if !slices.Contains([]string{"aws:SourceIp", "aws:SecureTransport", "aws:Referer"}, key) || !p.meansTheSame(operator, key, values) {
				return false
			}
		}
	}
	return true
}

// wholeBuckets returns the pattern for the buckets of a resource, if at MinIO that covers them and all of their objects.
func wholeBuckets(resource string) (bucket string, ok bool) {
	pattern, inS3 := strings.CutPrefix(resource, arnPrefix)
	bucket, key, hasKey := strings.Cut(pattern, "/")
	coversObjects := strings.HasSuffix(bucket, "*")
	if hasKey {
		coversObjects = key != "" && strings.Trim(key, "*") == ""
	}

	isExact := isPlain(bucket) && !inexact.MatchString(pattern)
	return bucket, (inS3 || resource == "*") && coversObjects && isExact && isValidResource(bucket)
}
