package accounts

import (
	"ringbin/storage/meta"
)

// BucketToReview is a bucket with settings that outlive a revoked credential, and that the credential could have changed.
type BucketToReview struct {
	Name     string
	Settings []string // of members, policy, public, lifecycle and events, those that it has
}

// mayManageBuckets reports whether a key, or a login with it, could change the settings of buckets. Revoking an S3 key drops
// its policy, so one without scopes counts as able to.
func mayManageBuckets(k meta.Key) bool {
	if k.API == meta.APIS3 {
		return len(k.Scopes) == 0 || k.ObjectRights().Allow(meta.ActionManage)
	}
	allowed := grants[keyKindOf(k)]
	return allowed.request.buckets || allowed.login.buckets
}

// bucketsToReview returns the buckets in which the holder of a key could have left access for others, or rules that delete
// or send data.
func (s *Service) bucketsToReview(id string) (all []BucketToReview, err error) {
	k, found, err := s.state.Applied.Key(id)
	if err != nil || !found || !mayManageBuckets(k) {
		return nil, err
	}
	own, err := s.state.Applied.BucketSummaries(k.Account, func(int) bool { return true }) // at most [meta.BucketsMax] short records
	if err != nil {
		return nil, err
	}

	for _, summary := range own {
		if !k.ObjectRights().Reach(summary.Name, "") {
			continue
		}
		b, _, err := s.state.Applied.Bucket(summary.Name)
		if err != nil {
			return nil, err
		}
		if settings := lastingSettings(b); len(settings) > 0 {
			all = append(all, BucketToReview{b.Name, settings})
		}
	}
	return all, nil
}

func lastingSettings(b meta.Bucket) (names []string) {
	add := func(name string, has bool) {
		if has {
			names = append(names, name)
		}
	}
	add("members", len(b.Members) > 0)
	add("policy", b.HasPolicy())
	add("public", b.HasPublicAccess())
	add("lifecycle", b.HasExpiry())
	add("events", len(b.Events) > 0)
	return names
}
