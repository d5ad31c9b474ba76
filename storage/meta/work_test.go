package meta

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/testcluster/testenv"
)

// stepsPerRowMax is how many iterator steps a row may cost in work that counts as linear.
const stepsPerRowMax = 50

// newVersioned returns a cluster with the versioned bucket "one". Its memtables have production's size, so no
// compaction removes tombstones during a test.
func newVersioned(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, f: openTest(t, Options{FS: vfs.NewMem()}), now: testStart}
	w.found()
	w.must(w.raise(LevelNewest))
	w.versionedBucket("one")
	return w
}

func (w *world) versionedBucket(name string) {
	w.t.Helper()
	w.must(CreateBucket{Name: name, Account: "ann"})
	w.must(UpdateBucket{Name: name, Versioning: new(VersionsEnabled)})
}

// putVersions writes n versions of one name, and returns their deletions, oldest first.
func (w *world) putVersions(name string, n int) (all []ObjectDeletion) {
	w.t.Helper()
	for range n {
		written := valueOf[ObjectWritten](w.t, w.must(PutObject{Bucket: "one", Key: name, CID: sized(1, 1), ETag: "e"}))
		all = append(all, ObjectDeletion{Key: name, Version: written.Version})
	}
	return all
}

// putMarkers writes n delete markers for one name.
func (w *world) putMarkers(bucket, name string, n int) {
	w.t.Helper()
	for some := range slices.Chunk(slices.Repeat([]ObjectDeletion{{Key: name}}, n), deletionsMax) {
		w.must(DeleteObjects{Bucket: bucket, Objects: some})
	}
}

// costsAtMost fails the test if `work` takes more iterator steps than the limit.
func (w *world) costsAtMost(limit int, work func()) {
	w.t.Helper()
	before := w.f.db.IteratorSteps()
	work()
	if steps := w.f.db.IteratorSteps() - before; steps > uint64(limit) {
		w.t.Errorf("%d iterator steps, want at most %d", steps, limit)
	}
}

func TestDeletingNewestFirstIsLinear(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const versions = 2000
	for _, perCommand := range []int{1, deletionsMax} {
		w := newVersioned(t)
		all := w.putVersions("a", versions)
		slices.Reverse(all)
		w.costsAtMost(versions*stepsPerRowMax, func() {
			for some := range slices.Chunk(all, perCommand) {
				w.must(DeleteObjects{Bucket: "one", Objects: some})
			}
		})
		w.must(DeleteBucket{Name: "one"})
		w.sound(t)
	}
}

// TestUndoingWritesIsLinear writes two versions and deletes them again, which leaves tombstones between the newest
// and the oldest version of a name.
func TestUndoingWritesIsLinear(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const rounds = 1000
	w := newVersioned(t)
	w.putVersions("a", 2)
	w.costsAtMost(2*rounds*stepsPerRowMax, func() {
		for range rounds {
			two := w.putVersions("a", 2)
			w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{two[1], two[0]}})
		}
	})
}

// TestListingAndDeletingIsLinear empties a bucket like a client that always lists from the beginning.
func TestListingAndDeletingIsLinear(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const objects = 2000
	w := newVersioned(t)
	for n := range objects {
		w.putVersions(fmt.Sprint(n), 1)
	}
	w.costsAtMost(objects*stepsPerRowMax, func() {
		for range objects {
			page, err := w.f.ObjectVersions(VersionList{Bucket: "one", Limit: 1})
			if err != nil {
				t.Fatal(err)
			}
			w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: page.LastKey, Version: page.Last}}})
		}
	})
}

func TestSweepingIsLinear(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const records = 2000
	w := newVersioned(t)
	for n := range records {
		w.must(PutObject{Bucket: "one", Key: "a", CID: sized(1, 1), ETag: "e", Call: Call{1, byte(n), byte(n >> 8)}})
	}
	w.wait(2 * callKept)
	sweeps := 0
	w.costsAtMost(3*records*stepsPerRowMax, func() { // each sweep seeks the queue's head three times
		for ; w.f.IsSweepDue(w.now); sweeps++ {
			w.must(Sweep{Limit: 1})
		}
	})
	equal(t, "sweeps", sweeps, records)
}

// TestRulesDoNotMultiplyWork checks the search and Apply in a bucket with the most expensive rules.
func TestRulesDoNotMultiplyWork(t *testing.T) {
	t.Parallel()
	const markers = searchRowsMax + deletionsMax
	w := newVersioned(t)
	w.putMarkers("one", "a", markers)
	w.must(UpdateBucket{Name: "one", Rules: new(slices.Repeat([]ExpiryRule{{Markers: true, OldDays: 9, OldKept: OldKeptMax}}, RulesMax))})
	w.costsAtMost(2*markers, w.expire)

	c := ExpireObjects{Bucket: "one"}
	for n := range int64(deletionsMax) {
		c.Versions = append(c.Versions, OldVersion{Key: "a", Sequence: n + 1})
	}
	w.costsAtMost(deletionsMax*(OldKeptMax+2), func() { w.must(c) })

	w.atMidnight(9)
	w.expire()
	b, _, err := w.f.Bucket("one")
	equal(t, "the newest marker and the kept versions", []any{b.Versions, err}, []any{int64(1 + OldKeptMax), error(nil)})
}

// TestBucketsTakeTurns checks that a large bucket does not delay a small one, even if its rules keep changing.
func TestBucketsTakeTurns(t *testing.T) {
	t.Parallel()
	for _, changing := range []bool{false, true} {
		w := newVersioned(t)
		w.versionedBucket("small")
		w.putMarkers("one", "a", 3*searchRowsMax)
		w.putMarkers("small", "a", 1)
		rules := &[]ExpiryRule{{Markers: true}}
		w.must(UpdateBucket{Name: "one", Rules: rules})
		w.must(UpdateBucket{Name: "small", Rules: rules})
		var s ExpirySearch
		for range 4 { // a page of objects and a page of versions for each bucket
			c, _, err := w.f.ExpiredObjects(&s, w.now)
			if err != nil {
				t.Fatal(err)
			}
			w.must(c)
			if changing {
				w.wait(1)
				w.must(UpdateBucket{Name: "one", Rules: rules})
			}
		}
		w.must(DeleteBucket{Name: "small"})
	}
}

// TestDeadKeysCostNothing checks that creating a key does not read the account's revoked and expired keys.
func TestDeadKeysCostNothing(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newVersioned(t)
	create := func(n int) string {
		id := fmt.Sprint("key", n)
		w.must(CreateKey{ID: id, Account: "ann", API: "hashbin", Name: id, Hash: [32]byte{1, byte(n), byte(n >> 8)}, Days: 1})
		return id
	}
	const dead = 1000
	for n := range dead {
		if id := create(n); n%2 == 0 {
			w.must(RevokeKey{Account: "ann", ID: id})
		}
		w.wait(dayMillis / 10)
	}
	w.costsAtMost(stepsPerRowMax, func() { create(dead) })
	w.sound(t)
}
