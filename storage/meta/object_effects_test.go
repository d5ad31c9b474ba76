package meta

import (
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// TestEffectsOfCommands checks that Apply asks for the permission for each effect from Level4 on, and not before.
func TestEffectsOfCommands(t *testing.T) {
	t.Parallel()
	for level, want := range map[Level]string{Level3: "", Level4: errcode.AccessDenied} {
		w := newStore(t)
		w.must(w.raise(level))
		puts := w.s3Key("p", []string{S3Put}, nil)
		w.must(w.object("hidden", 100))
		w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
		w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "hidden"}}})
		w.must(UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)})
		w.must(w.object("a", 100))
		public := w.object("b", 100)
		public.Properties.Access = AccessPublic
		for _, c := range []Command{
			public,
			UpdateObject{Bucket: "one", Key: "a", Access: new(AccessPublic)},
			BeginUpload{ID: "u", Bucket: "one", Key: "a", Properties: public.Properties},
			w.object("hidden", 100),
		} {
			if got := w.refusal(puts, c); got != want {
				t.Errorf("level %d, %T: %q, want %q", level, c, got, want)
			}
		}
		w.mustAs(puts, w.object("a", 100))
		w.sound(t)
	}
}

func TestOverwritingAHiddenNullVersion(t *testing.T) {
	t.Parallel()
	w := newKeyStore(t)
	w.must(w.object("hidden", 100))
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "hidden"}}})
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)})
	equal(t, "append", w.refusal(w.s3Key("a", []string{S3Append}, nil), w.object("hidden", 100)), errcode.AccessDenied)
	equal(t, "put", w.refusal(w.s3Key("p", []string{S3Put}, nil), w.object("hidden", 100)), "")
	w.sound(t)
}

func TestConfigurationCountsTowardQuota(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	text := func(kib int) SetBucketText {
		return SetBucketText{Bucket: "one", Kind: TextCORS, Text: make([]byte, kib<<10)}
	}
	w.must(w.raise(Level3))
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(4 << 10))})
	w.must(text(20))
	equal(t, "items at Level3", w.account("ann").Free.References, int64(0))
	w.must(w.raise(Level4))
	w.must(text(10)) // shrinking works above the quota
	equal(t, "items", w.account("ann").Free.References, int64(9))
	w.must(text(5))
	w.refused(Header{}, text(6), storage.KindFull, "insufficient_storage")
	rules := UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "r", Prefix: strings.Repeat("p", 900), Days: 1}}}
	w.refused(Header{}, rules, storage.KindFull, "insufficient_storage")
	w.refused(Header{}, CreateBucket{Name: "two", Account: "ann", Tags: make([]byte, 2<<10)}, storage.KindFull, "insufficient_storage")
	w.must(text(4))
	w.must(rules)
	w.sound(t)
	w.must(DeleteBucket{Name: "one"})
	equal(t, "items without the bucket", w.account("ann").Free.References, int64(0))
	w.sound(t)
}

func TestCallResultsCountTowardQuota(t *testing.T) {
	t.Parallel()
	w := newKeyStore(t)
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(2 << 10))})
	put := func(call byte) PutObject {
		c := w.object("a", 1)
		c.Call = Call{call}
		return c
	}
	w.must(put(1))
	w.must(put(2))
	w.refused(Header{}, put(3), storage.KindFull, "insufficient_storage")
	w.must(put(2)) // a retry stores nothing
	w.sound(t)
	w.wait(callKept + minute)
	w.sweepAll()
	equal(t, "results", w.account("ann").Free.Results, int64(0))
	w.must(put(3))
	w.sound(t)
}
