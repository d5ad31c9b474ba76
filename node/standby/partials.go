package standby

import (
	"sync"
	"time"

	"ringbin/storage"
)

// partialsCheckEvery is how often a standby checks whether it still needs the partial files that it has kept.
const partialsCheckEvery = time.Hour

// partials gives one user at a time the partial file of a download. The follower and the repair may fetch the same blob.
type partials struct {
	mu      sync.Mutex // protects the fields below
	inUse   map[storage.CID]bool
	pruning bool
	none    bool      // no file exists, so that idle drives can sleep
	checked time.Time // of the last pruning; zero if a download has failed since
}

// acquire reports whether the caller may use a blob's partial file. It must then call release.
func (p *partials) acquire(cid storage.CID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pruning || p.inUse[cid] {
		return false
	}

	if p.inUse == nil {
		p.inUse = map[storage.CID]bool{}
	}
	p.inUse[cid] = true
	return true
}

func (p *partials) release(cid storage.CID, failed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.inUse, cid)
	if failed {
		p.none = false
		p.checked = time.Time{}
	}
}

// beginPruning reports whether pruning is due and possible. The caller must then call endPruning.
func (p *partials) beginPruning() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	due := !p.none && time.Since(p.checked) >= partialsCheckEvery
	p.pruning = due && len(p.inUse) == 0
	return p.pruning
}

func (p *partials) endPruning(noneLeft bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pruning = false
	p.none = noneLeft
	p.checked = time.Now()
}

// prunePartials removes the partial files of downloads, except those that a repair of the current state will continue.
func (s *site) prunePartials() {
	begun := s.partials.beginPruning()
	if !begun {
		return
	}

	kept, err := s.store.PrunePartials(func(cid storage.CID) bool {
		return s.current != nil && s.current.mayNeed(cid)
	})
	s.partials.endPruning(kept == 0 && err == nil)
	if err != nil {
		s.Logger.Warn("unfinished downloads are not removed", "err", err)
	}
}
