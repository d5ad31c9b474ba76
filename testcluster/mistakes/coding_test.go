package mistakes_test

import (
	"fmt"
	"slices"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the steps of erasure coding.

// conversionTime is about as long as nodes take to convert all content that is due.
const conversionTime = 2 * time.Second

var codedSchemes = []storage.Scheme{storage.Scheme42, storage.Scheme33}

func (s *sequence) planCoding(*plan) {
	s.blobSizes = []int{storage.CodedMin, storage.CodedMin, storage.CodedMin, blobBytes}
}

// setUpCoding usually turns coding on, and waits until the first uploads have no replica left.
func (s *sequence) setUpCoding() {
	if scheme := pick(s, []storage.Scheme{storage.Replicated, storage.Scheme33, storage.Scheme42, storage.Scheme42}); scheme.IsCoded() {
		s.setScheme(scheme, grace)
		s.WaitCoded(scheme)
		s.requireAllAttached("the content is coded")
	}
}

// setScheme may be refused.
func (s *sequence) setScheme(scheme storage.Scheme, grace time.Duration) {
	err := s.configure(s.anyClient(), fmt.Sprintf(`{"erasure_coding":%q,"deletion_grace_seconds":%.0f}`, scheme, grace.Seconds()))
	s.note("set erasure_coding="+scheme.String(), "with a grace period of %v; error: %v", grace, err)
}

func (s *sequence) otherScheme(among ...storage.Scheme) storage.Scheme {
	return pick(s, without(among, s.Node(0).Service().Settings().ErasureCoding.Scheme()))
}

// changeScheme usually lets the conversion finish. Otherwise it goes on amid the next steps.
func (s *sequence) changeScheme() {
	s.setScheme(s.otherScheme(storage.Replicated, storage.Scheme33, storage.Scheme42), grace)
	if !s.oneIn(4) {
		time.Sleep(conversionTime)
		s.awaitCollection(s.anyClient())
	}
}

// loseDrivesAfterConversion unmounts drives within the grace period, while the content has its old and its new shards.
func (s *sequence) loseDrivesAfterConversion() {
	for range 1 + s.rng.IntN(2) {
		s.setScheme(s.otherScheme(codedSchemes...), time.Hour)
		time.Sleep(conversionTime)
	}
	s.unmountToTheLimit()
}

// endLongGrace stands for the advice to wait for one grace period.
func (s *sequence) endLongGrace() {
	_ = s.configure(s.anyClient(), settings) // a full recovery tries again
}

// unmountToTheLimit unmounts drives until some content cannot spare another one, and then reads.
func (s *sequence) unmountToTheLimit() {
	readable := slices.DeleteFunc(slices.Clone(s.real.live), func(cid storage.CID) bool { return !s.hasReadableCopy(cid) })
	if len(readable) == 0 {
		return
	}
	var all, spared []*simdisk.Drive
	for i := range s.Len() {
		for _, d := range s.mountPoints(i) {
			all = append(all, s.Drives(i)[d])
		}
	}
	cid := pick(s, readable)
	var names []string
	for _, k := range s.rng.Perm(len(all)) {
		if s.hasReadableCopy(cid, append(spared, all[k])...) {
			spared, names = append(spared, all[k]), append(names, s.describeFiles(all[k]))
		}
	}
	setPulled := func(kind string, pulled bool) {
		s.byHand(func() {
			s.note(kind, "%v", names)
			for _, d := range spared {
				d.ChangeFaults(func(f *simdisk.DriveFaults) { f.Pulled = pulled })
			}
		})
	}
	setPulled("mistake: unmount all drives that some content can spare", true)
	s.undos = append(s.undos, func() { setPulled("undo", false) })
	s.readAttached()
}
