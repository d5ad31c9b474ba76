package content

import (
	"maps"
	"slices"
	"sync"

	"ringbin/storage"
)

// blobsInUse records the blobs that this node's requests depend on. It has one entry for each download or commit in
// progress.
type blobsInUse struct {
	mu       sync.Mutex // protects requests
	requests map[*[]storage.CID]struct{}
}

// add records the blobs as used until release is called. The caller must not change cids.
func (u *blobsInUse) add(cids ...storage.CID) (release func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.requests == nil {
		u.requests = map[*[]storage.CID]struct{}{}
	}
	u.requests[&cids] = struct{}{}
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.requests, &cids)
	}
}

// InUse reports for each CID whether a download or a commit on this node depends on it.
func (s *Service) InUse(cids []storage.CID) []bool {
	s.inUse.mu.Lock()
	requests := slices.Collect(maps.Keys(s.inUse.requests))
	s.inUse.mu.Unlock()
	position := make(map[storage.CID]int, len(cids))
	for i, cid := range cids {
		position[cid] = i
	}
	used := make([]bool, len(cids))
	for _, parts := range requests {
		for _, cid := range *parts {
			if i, ok := position[cid]; ok {
				used[i] = true
			}
		}
	}
	return used
}
