package accounts

import (
	"ringbin/storage/meta"
)

// BucketToReview is a bucket with settings that outlive a revoked credential, and that the credential could have changed.
type BucketToReview struct {
	Name     string
	Settings []string // those that it has; see [lastingSettings]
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

// addReview lists what the holder of a key could have changed, and what stays in effect without it.
func (s *Service) addReview(res *Revocation, id string) error {
	k, found, err := s.state.Applied.Key(id)
	if err != nil || !found || !mayManageBuckets(k) {
		return err
	}
	if res.Review, err = s.bucketsToReview(k); err != nil || k.API == meta.APIS3 {
		return err
	}

	others, err := s.state.Applied.Keys(k.Account, meta.APIS3)
	for _, other := range others {
		if other.Policy != nil { // revoking a key drops it
			res.KeysToReview = append(res.KeysToReview, other.ID)
		}
	}
	return err
}

// bucketsToReview returns the buckets in which the holder of a key could have left access for others, or rules that delete
// or send data.
func (s *Service) bucketsToReview(k meta.Key) (all []BucketToReview, err error) {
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
		cors, err := s.state.Applied.BucketText(b, meta.TextCORS)
		if err != nil {
			return nil, err
		}
		if settings := lastingSettings(b, len(cors) > 0); len(settings) > 0 {
			all = append(all, BucketToReview{b.Name, settings})
		}
	}
	return all, nil
}

func lastingSettings(b meta.Bucket, hasCORS bool) (names []string) {
	add := func(name string, has bool) {
		if has {
			names = append(names, name)
		}
	}
	add("members", len(b.Members) > 0)
	add("policy", b.HasPolicy())
	add("public", b.HasPublicAccess())
	add("cors", hasCORS)
	add("suspended versioning", b.Versioning == meta.VersionsSuspended)
	add("lifecycle", b.HasExpiry())
	add("events", len(b.Events) > 0)
	return names
}
