package meta

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

// transferScript changes the buckets "one", which is transferred, and "two" and "three", which stay with ann and bob.
type transferScript struct {
	*world

	rng     *rand.Rand
	pending []CompleteUpload
}

func (s *transferScript) name() string {
	return string(rune('a'+s.rng.IntN(6))) + strings.Repeat("x", 1020*s.rng.IntN(2)) // a long name is charged extra
}

func (s *transferScript) versions(bucket string) []ListedVersion {
	page, err := s.f.ObjectVersions(VersionList{Bucket: bucket, Limit: 1000})
	equal(s.t, "error", err, nil)
	return page.Versions
}

// contents describes every version, and the blobs that it consists of.
func (s *transferScript) contents() (all []string) {
	for _, bucket := range []string{"one", "two", "three"} {
		for _, v := range s.versions(bucket) {
			found, err := s.f.ObjectParts(bucket, v.Key, v.ID, s.now)
			v.Upload = ""
			all = append(all, fmt.Sprint(v, found.Parts, err))
		}
	}
	return all
}

// change runs a random command, which may be refused.
func (s *transferScript) change() {
	from, to := "one", []string{"one", "one", "two", "three"}[s.rng.IntN(4)]
	if s.rng.IntN(4) == 0 {
		from, to = to, from
	}
	var v ListedVersion
	if all := s.versions(from); len(all) > 0 {
		v = all[s.rng.IntN(len(all))]
	}
	switch s.rng.IntN(10) {
	case 0:
		put := s.object(s.name(), int64(s.rng.IntN(300)))
		put.Header.ContentType = "text/plain"
		s.must(put)
	case 1, 2:
		id := fmt.Sprint("upload", s.ids)
		s.must(BeginUpload{ID: id, Bucket: "one", Key: s.name()})
		s.must(s.part(id, 1, 100))
		s.must(s.part(id, 2, 200))
		s.pending = append(s.pending, CompleteUpload{Upload: id, Revision: 2, Parts: 2, Size: 300, ETag: id})
	case 3, 4:
		if n := len(s.pending); n > 1 {
			s.must(s.pending[n-2])
			s.pending = slices.Delete(s.pending, n-2, n-1)
		}
	case 5, 6, 7:
		s.do(withKeyOf("eve"), CopyObject{FromBucket: from, FromKey: v.Key, FromVersion: v.ID, FromETag: v.ETag, FromModified: v.Modified, Bucket: to, Key: s.name()})
	case 8:
		s.do(Header{}, DeleteObjects{Bucket: from, Objects: []ObjectDeletion{{Key: v.Key, Version: []string{"", v.ID}[s.rng.IntN(2)]}}})
	default:
		s.do(Header{}, UpdateObject{Bucket: from, Key: v.Key, Version: v.ID, Tags: &[]Tag{{Key: s.name()}}})
	}
}

// TestTransferKeepsChargesExact moves a bucket back and forth in tiny steps between other commands. A crash can leave
// only a state between two commands, and the audit checks each of those.
func TestTransferKeepsChargesExact(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed := range uint64(6) {
		w, _ := newTeam(t)
		s := transferScript{world: w, rng: rand.New(rand.NewPCG(seed, 1))}
		w.must(CreateBucket{Name: "two", Account: "ann"})
		w.must(CreateBucket{Name: "three", Account: "bob"})
		for _, bucket := range []string{"one", "two", "three"} {
			w.must(SetMembers{bucket, []Member{{Account: "eve", Role: Writer}}})
		}
		w.must(SetBucketText{Bucket: "one", Kind: TextCORS, Text: make([]byte, 5000)})
		for round, to := range []string{"bob", "ann", "bob"} {
			if versioning := Versioning((round + int(seed)) % 3); versioning != VersionsNever {
				w.must(UpdateBucket{Name: "one", Versioning: &versioning})
			}
			for range 20 {
				s.change()
			}
			w.must(TransferBucket{"one", to})
			for w.bucketOne().Transfer != nil && !t.Failed() {
				s.change()
				w.sound(t)
				before := s.contents()
				w.must(Sweep{Limit: 1 + s.rng.IntN(5)})
				equal(t, "versions after a step", s.contents(), before)
				w.sound(t)
			}
		}
		before := s.versions("one")
		w.purge("ann")
		equal(t, "versions after the former owner's deletion", s.versions("one"), before)
		equal(t, "its usage", w.account("ann").UsedBytes+w.account("ann").Free.References, int64(0))
		w.sound(t)
	}
}

func TestTransferKeepsLocksOfSharedParts(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled), Lock: &BucketLock{On: true}})
	w.must(CreateBucket{Name: "two", Account: "ann"})
	w.uploaded("big", 100, 200)
	copied := w.copyOf("big", "copy")
	w.must(copied)
	copied.Bucket = "two"
	w.must(copied)
	w.must(UpdateObject{Bucket: "one", Key: "big", Hold: new(true)})
	original := readVersion(w, "big", "").Upload
	w.must(DeleteAccount{"ann"}) // the operator notices the bucket only afterwards
	w.must(TransferBucket{"one", "bob"})
	w.sweepAll()
	for id, want := range map[string]string{original: "ann 1 0", readVersion(w, "big", "").Upload: "bob 2 1"} {
		s, _ := w.f.Upload(id, 0, 0)
		equal(t, "account, objects and holds", fmt.Sprint(s.Upload.Account, " ", s.Upload.Objects, s.Upload.Holds), want)
	}
	w.purge("ann")
	equal(t, "usage", w.account("bob").UsedBytes, int64(2600))
	w.sound(t)
}

func TestTransferLeavesNoRights(t *testing.T) {
	t.Parallel()
	w, share := newTeam(t)
	ann, give := withKeyOf("ann"), TransferBucket{"one", "bob"}
	w.must(SetMembers{"one", []Member{{Account: "bob", Role: Reader}, {Account: "eve", Role: Writer}}})
	w.mustAs(ann, BeginUpload{ID: "u", Bucket: "one", Key: "big"})
	share(Grant{Account: "ann", Actions: ActionGet})
	w.refused(Header{}, give, storage.KindConflict, errcode.PolicyNamesOwner)
	share()
	w.must(UpdateAccount{ID: "bob", QuotaBytes: new(int64(1999))})
	w.refused(Header{}, give, storage.KindFull, "insufficient_storage")
	w.must(UpdateAccount{ID: "bob", QuotaBytes: new(int64(0))})
	w.must(give)
	w.must(give)
	w.refused(Header{}, TransferBucket{"one", "eve"}, storage.KindConflict, errcode.TransferRunning)
	equal(t, "roles", w.reaches("ann")+w.reaches("eve"), "write")
	equal(t, "its upload", w.code(ann, w.part("u", 1, 100)), errcode.AccessDenied)
	equal(t, "members", w.bucketOne().Members, []Member{{Account: "eve", Role: Writer}})
}

func TestMemberKeepsItsCopyOfParts(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	w.must(SetMembers{"one", []Member{{Account: "bob", Role: Reader}}})
	w.must(CreateBucket{Name: "bobs", Account: "bob"})
	w.uploaded("big", 100, 200)
	copied := w.copyOf("big", "copy")
	copied.Bucket = "bobs"
	w.mustAs(withKeyOf("bob"), copied)
	w.mustAs(withKeyOf("bob"), copied)
	w.purge("ann")
	found, err := w.f.ObjectParts("bobs", "copy", "", w.now)
	equal(t, "parts, error and usage", fmt.Sprint(len(found.Parts), err, w.account("bob").UsedBytes), "2 <nil> 300")
	w.sound(t)
}
