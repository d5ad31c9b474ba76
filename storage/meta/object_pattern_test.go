package meta

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// TestPatternsMatchLikeRegexps compares the matcher with package regexp on random patterns and keys.
func TestPatternsMatchLikeRegexps(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(symbols ...string) string {
		var b strings.Builder
		for range random.IntN(7) {
			b.WriteString(symbols[random.IntN(len(symbols))])
		}
		return b.String()
	}
	for range 2000 {
		pattern := draw("a", "é", "/", "*", "*", "?")
		want := regexp.MustCompile("^" + strings.NewReplacer("*", ".*", "?", ".").Replace(pattern) + "$")
		for range 20 {
			if key := draw("a", "é", "è", "/"); matchPattern(pattern, key) != want.MatchString(key) {
				t.Fatalf("pattern %q and key %q: want %t", pattern, key, want.MatchString(key))
			}
		}
	}
}

// TestWildcardLimit checks that only patterns that are tried at each position of a key count toward the limit.
func TestWildcardLimit(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", GrantsWildcardMax)
	for pattern, ok := range map[string]bool{"*" + long + "*a": true, long + "?*": true, "*?" + long[1:]: true, "*?" + long: false} {
		if err := CheckGrantLimits([]Grant{{Acts: ActionGet, Prefix: pattern, Pattern: true}}); (err == nil) != ok {
			t.Errorf("%s: %v", pattern, err)
		}
	}
}

// TestPublicFeaturesNeedLevel4 checks that nodes of the previous release get no command that they would misread.
func TestPublicFeaturesNeedLevel4(t *testing.T) {
	t.Parallel()
	policy := func(g Grant) Command { return SetBucketText{Grants: []Grant{{Acts: ActionList, Exact: true}, g}} }
	public := ObjectProperties{Access: AccessPublic, AnyHost: true}
	for _, c := range []Command{
		CreateBucket{AnyHost: true},
		UpdateBucket{AnyHost: true},
		UpdateObject{AnyHost: true},
		PutObject{Traits: public},
		CopyObject{Traits: public},
		BeginUpload{Traits: public},
		policy(Grant{AnyHost: true}), policy(Grant{Pattern: true}),
	} {
		if got := RequiredLevel(c); got != Level4 {
			t.Errorf("%+v needs level %d", c, got)
		}
	}
	if got := RequiredLevel(policy(Grant{Acts: ActionGet, Exact: true})); got != Level3 {
		t.Errorf("a policy of the previous release needs level %d", got)
	}
}
