package replica

import (
	"context"
	"io"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/progress"
)

// An upload feeds its owners in step, so it runs at the pace of the slowest. It drops that one if this would at least
// double its speed: the owner has held up the upload for most of the time, while a quorum of the others were idle. Owners
// that are equally slow are never idle, and with a slow client no owner holds up the upload. A single pause says nothing
// about an owner's pace, so only lagMax limits that.

// Limits of the time for which one owner may hold up an upload.
const (
	heldUpMax        = time.Second
	heldUpAgainMax   = 200 * time.Millisecond // for an owner that was dropped recently
	besidePauseFloor = 100 * time.Millisecond // the part of either limit that must lie outside the longest pause
	paceCheckEvery   = 100 * time.Millisecond
	paceMemory       = 8 * time.Second // then the past counts half, so an owner may also become slow late in an upload
)

// pace is what an upload knows about the speed of one owner, since the time [put].paceSince.
type pace struct {
	// Only the upload's goroutine uses these two.
	heldUp  time.Duration // the upload waited for room in its queue
	longest time.Duration // the longest of those waits

	mu     sync.Mutex    // protects the fields below
	idle   time.Duration // the owner waited for the upload
	idleAt time.Time     // when it last reported that
}

func (p *pace) addHeldUp(waited time.Duration) {
	p.heldUp += waited
	p.longest = max(p.longest, waited)
}

func (p *pace) addIdle(waited time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle += waited
	p.idleAt = time.Now()
}

func (p *pace) halve() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.heldUp /= 2
	p.longest /= 2
	p.idle /= 2
}

// busyShare returns the part of the time from `since` to its last report in which the owner was not idle. It is 1 for an
// owner that has not reported recently.
func (p *pace) busyShare(since time.Time) float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.idleAt) > lagMax || !p.idleAt.After(since) {
		return 1
	}
	return 1 - float64(p.idle)/float64(p.idleAt.Sub(since))
}

// agePace makes the older half of the measurements count less.
func (p *put) agePace() {
	elapsed := time.Since(p.paceSince)
	if elapsed < paceMemory {
		return
	}
	p.paceSince = p.paceSince.Add(elapsed / 2)
	for _, s := range p.sends {
		s.pace.halve()
	}
}

// isOutpaced reports whether a quorum of other owners would take the upload at least twice as fast without this one,
// for which it has been waiting for the given time.
func (p *put) isOutpaced(s *send, waiting time.Duration) bool {
	limit := heldUpMax
	if p.late.countDrops(s.to) > 0 {
		limit = heldUpAgainMax
	}
	heldUp := s.pace.heldUp + waiting
	share := float64(heldUp) / float64(time.Since(p.paceSince))
	besidePause := heldUp - max(s.pace.longest, waiting)
	if heldUp < limit || besidePause < besidePauseFloor || share < 0.5 {
		return false
	}

	isFaster := map[storage.NodeID]bool{}
	for _, other := range p.sends {
		isFaster[other.to] = other != s && !other.isDropped() && other.pace.busyShare(p.paceSince) <= share/2
	}
	return p.formsQuorum(func(id storage.NodeID) bool { return isFaster[id] })
}

// heldBackMax is how much of a piece's end a sender's buffer may keep until the next piece follows.
const heldBackMax = 4 << 10

// idleReporter reports the time for which a framed stream waits between two pieces. A wait within a piece is not idle
// time, but that of a slow link.
type idleReporter struct {
	ctx    context.Context // io.Reader has no context parameter
	framed io.Reader
	offset int64
}

// Read implements io.Reader.
func (r *idleReporter) Read(p []byte) (int, error) {
	isBetweenPieces := (r.offset+heldBackMax)%storage.FrameBytes <= heldBackMax
	began := time.Now()
	n, err := r.framed.Read(p)
	r.offset += int64(n)
	if isBetweenPieces && n > 0 {
		progress.ReportIdle(r.ctx, time.Since(began))
	}
	return n, err
}
