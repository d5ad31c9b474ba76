package meta

import (
	"strings"
	"testing"
)

// TestWildcardLimit checks that only patterns that are tried at each position of a key count toward the limit.
func TestWildcardLimit(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", GrantsWildcardMax)
	for pattern, ok := range map[string]bool{"*" + long + "*a": true, long + "?*": true, "*?" + long[1:]: true, "*?" + long: false} {
		if err := CheckGrantLimits([]Grant{{Actions: ActionGet, Prefix: pattern, Pattern: true}}); (err == nil) != ok {
			t.Errorf("%s: %v", pattern, err)
		}
	}
}

// TestPublicFeaturesNeedLevel4 checks that nodes of the previous release get no command that they would misread.
func TestPublicFeaturesNeedLevel4(t *testing.T) {
	t.Parallel()
	policy := func(g Grant) Command { return SetBucketText{Grants: []Grant{{Actions: ActionList, Exact: true}, g}} }
	public := ObjectProperties{Access: AccessPublic, AnyHost: true}
	for _, c := range []Command{
		CreateBucket{AnyHost: true},
		UpdateBucket{AnyHost: true},
		UpdateObject{AnyHost: true},
		PutObject{Properties: public},
		CopyObject{Properties: public},
		BeginUpload{Properties: public},
		policy(Grant{AnyHost: true}), policy(Grant{Pattern: true}),
	} {
		if got := RequiredLevel(c); got != Level4 {
			t.Errorf("%+v needs level %d", c, got)
		}
	}
	if got := RequiredLevel(policy(Grant{Actions: ActionGet, Exact: true})); got != Level3 {
		t.Errorf("a policy of the previous release needs level %d", got)
	}
}
