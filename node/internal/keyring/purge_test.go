package keyring

import (
	"testing"
	"testing/synctest"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage/meta"
)

func TestWhenAnOldSecretMayBeDeleted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		single, stale, unpurged, sealedSince bool
		want                                 bool
	}{
		"re-encrypted and purged":       {want: true},
		"no rotation":                   {single: true},
		"not re-encrypted":              {stale: true},
		"not purged":                    {unpurged: true},
		"a master key was sealed since": {sealedSince: true},
	} {
		v, st := viewtest.New(t)
		lines := []string{"2" + cluster.NewSecret()[1:], cluster.NewSecret()}
		if c.single {
			lines = lines[:1]
		}
		kr := New(v, Config{SecretGiven: true}, viewtest.Trust(t, lines...), st)
		viewtest.Must(t, kr.CreateFirstMasterKey(t.Context()))

		kr.resealed.Store(!c.stale)
		masters := v.FSM.MasterKeys()
		if c.sealedSince {
			masters = []meta.MasterKey{{Number: 1, Sealed: []byte("earlier")}}
		}
		if !c.unpurged {
			kr.purgedWith.Store(&masters)
		}

		if got := len(kr.HealthReasons()) > 0; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		// Without Raft, each attempt to purge fails.
		if tried := kr.purgeIfDue(t.Context(), masters); tried != (c.unpurged || c.sealedSince) {
			t.Errorf("%s: tried to purge: %t", name, tried)
		}
	}
}

func TestPurgeWaitsForFollowers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		through uint64
		want    time.Duration
	}{
		"the follower is past the index": {0, 0},
		"it is at the index":             {1, purgeDelayMax},
		"it is before the index":         {2, purgeDelayMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, st := viewtest.New(t)
			statetest.MustRun(t, st, meta.ReportFollower{Name: "b", Log: "1", Index: 1})

			began := time.Now()
			(&Keyring{view: v}).awaitFollowers(t.Context(), c.through)
			if got := time.Since(began); got != c.want {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		})
	}
}
