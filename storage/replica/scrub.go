package replica

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// Limits and times of the scrub, the background job that reads and verifies all copies.
const (
	scrubEvery        = 14 * 24 * time.Hour
	scrubPage         = 256
	scrubBlobCost     = 4 << 10  // bytes added to each blob's size when pacing the scrub
	scrubBytesMax     = 64 << 20 // per second, even for a scrub that lags behind its plan
	scrubSaveEvery    = 30 * time.Second
	scrubRestMax      = time.Hour // pause when there is nothing to read
	scrubRetry        = time.Minute
	scrubPoll         = 10 * time.Second
	scrubNote         = "scrub"
	scrubBursts       = 14 // a drive is read in so many bursts a round, so that it can spin down in between
	scrubAheadPercent = 90 // a round is planned to take this percentage of ScrubEvery
)

// ScrubStatus is the progress of the scrub, which reads and verifies all copies.
type ScrubStatus struct {
	Bytes    int64     // size of the good copies that were read, in all rounds
	Found    int64     // copies that were found corrupt, in all rounds
	Since    time.Time // when the first round began
	Finished time.Time // when the last complete round ended; zero before the first
}

// Age returns the time since the last complete round ended. Before the first one has ended, it
// returns the time since that round began.
func (s ScrubStatus) Age(now time.Time) time.Duration {
	switch {
	case !s.Finished.IsZero():
		return now.Sub(s.Finished)
	case !s.Since.IsZero():
		return now.Sub(s.Since)
	}
	return 0
}

// ScrubStatus returns the progress of the scrubs of the data directory and of all drives in service. A round
// counts as complete when it is complete on all of them.
func (r *Replicator) ScrubStatus() ScrubStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, now := r.scrubs[""], time.Now()
	for path, s := range r.scrubs {
		if path == "" {
			continue
		}
		all.Bytes, all.Found = all.Bytes+s.Bytes, all.Found+s.Found
		if s.Age(now) > all.Age(now) {
			all.Since, all.Finished = s.Since, s.Finished
		}
	}
	return all
}

// ScrubStatusOfDrive returns the progress of the scrub of the drive at a path. It is zero if the drive is out of
// service.
func (r *Replicator) ScrubStatusOfDrive(path string) ScrubStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.scrubs[path]
}

// ScrubInterval returns the time within which each copy is read once; 0 means never.
func (r *Replicator) ScrubInterval() time.Duration {
	switch {
	case r.o.ScrubEvery < 0:
		return 0
	case r.o.ScrubEvery == 0:
		return scrubEvery
	}
	return r.o.ScrubEvery
}

// scrubber reads and hashes every copy in the data directory or on one drive, round after round. It spreads
// each round evenly over the configured time. Its position survives restarts.
type scrubber struct {
	r     *Replicator
	path  string   // of the drive; "" for the data directory
	drive drive.ID // 0 for the data directory
	every time.Duration
	saved time.Time
	at    scrubCursor
}

// scrubCursor is the state of the scrub as it is stored on disk.
type scrubCursor struct {
	Since    time.Time `json:"since"`
	Started  time.Time `json:"started"` // of the current round
	Finished time.Time `json:"finished"`
	After    string    `json:"after"` // the last CID that was read in this round; "" at its start
	Done     int64     `json:"done"`  // bytes read in this round, plus scrubBlobCost per copy
	Bytes    int64     `json:"bytes"`
	Found    int64     `json:"found"`
}

// RunScrub reads and verifies all copies on this node, over and over, until ctx ends. The data directory
// and each drive have their own scrub, so a slow or hanging drive delays no other.
func (r *Replicator) RunScrub(ctx context.Context) {
	if r.ScrubInterval() == 0 {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, path := range r.o.Owner.store.DrivePaths() {
		wg.Go(func() { r.scrubDriveAt(ctx, path) })
	}
	(&scrubber{r: r, every: r.ScrubInterval()}).run(ctx)
}

// scrubDriveAt scrubs whichever drive is in service at a path, until ctx ends.
func (r *Replicator) scrubDriveAt(ctx context.Context, path string) {
	for ctx.Err() == nil {
		if id, ok := r.o.Owner.store.DriveAt(path); ok {
			(&scrubber{r: r, every: r.ScrubInterval(), path: path, drive: id}).run(ctx)
		}
		if ctx.Err() == nil {
			r.mu.Lock()
			delete(r.scrubs, path)
			r.mu.Unlock()
		}
		sleep(ctx, min(scrubPoll, r.ScrubInterval()))
	}
}

func (s *scrubber) run(ctx context.Context) {
	s.loadPosition()
	for s.shouldContinue(ctx) {
		s.scrubNextPage(ctx)
	}
	s.savePosition()
}

// shouldContinue reports whether the scrub should go on: ctx has not ended, and its drive is in service.
func (s *scrubber) shouldContinue(ctx context.Context) bool {
	id, _ := s.r.o.Owner.store.DriveAt(s.path)
	return ctx.Err() == nil && id == s.drive
}

// sleepWhileRemaining sleeps while `remaining` returns a positive time, and reports whether the scrub is still active.
func (s *scrubber) sleepWhileRemaining(ctx context.Context, remaining func() time.Duration) bool {
	for wait := remaining(); wait > 0 && s.shouldContinue(ctx); wait = remaining() {
		sleep(ctx, min(wait, scrubPoll))
	}
	return s.shouldContinue(ctx)
}

// positionKey returns the name under which the store keeps the scrub's position.
func (s *scrubber) positionKey() string {
	if s.drive == 0 {
		return scrubNote
	}
	return scrubNote + "-" + s.drive.String()
}

func (s *scrubber) loadPosition() {
	now := time.Now()
	b, err := s.r.o.Owner.store.SavedValue(s.positionKey())
	if err == nil && b != nil {
		err = json.Unmarshal(b, &s.at)
	}
	if err != nil {
		s.r.o.Logger.Warn("cannot read the scrub position: starting from the beginning", "err", err)
		s.at = scrubCursor{}
	}
	if s.at.Since.IsZero() || s.at.Since.After(now) {
		s.at.Since = now
	}
	if s.at.Started.IsZero() || s.at.Started.After(now) {
		s.at.Started = now
	}
	s.saved = now
	s.publishStatus()
}

func (s *scrubber) publishStatus() {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	s.r.scrubs[s.path] = ScrubStatus{Bytes: s.at.Bytes, Found: s.at.Found, Since: s.at.Since, Finished: s.at.Finished}
}

func (s *scrubber) savePosition() {
	s.saved = time.Now()
	b, err := json.Marshal(s.at)
	if err == nil {
		err = s.r.o.Owner.store.SaveValue(s.positionKey(), b)
	}
	if err != nil {
		s.r.o.Logger.Warn("scrub position not saved", "err", err)
	}
}

// scrubNextPage verifies the next scrubPage copies. If none are left, it ends the current round over all copies.
func (s *scrubber) scrubNextPage(ctx context.Context) {
	store := s.r.o.Owner.store
	var after *storage.CID
	if s.at.After != "" {
		if cid, err := storage.ParseBlobName(s.at.After); err == nil {
			after = &cid
		}
	}
	infos, err := store.ListOnDrive(s.drive, after, scrubPage)
	if err != nil {
		s.r.o.Logger.Error("scrub cannot list replicas", "err", err)
		sleep(ctx, scrubRetry)
		return
	}
	if len(infos) == 0 {
		s.finishRound(ctx)
		return
	}
	for _, info := range infos {
		s.sleepWhileRemaining(ctx, func() time.Duration { return max(s.pacingDelay(info.CID), s.r.o.ScrubHours.timeUntilStart(time.Now())) })
		sleep(ctx, time.Duration(float64(scrubCost(info.CID))/scrubBytesMax*float64(time.Second)))
		if !s.shouldContinue(ctx) {
			return
		}
		s.verifyCopy(ctx, info)
		s.publishStatus()
		if time.Since(s.saved) >= scrubSaveEvery {
			s.savePosition()
		}
	}
}

// verifyCopy verifies one copy. If the copy is corrupt, the store quarantines it and calls OnCorrupt,
// which requests another copy. A quarantined file is hashed again, and served if it matches.
func (s *scrubber) verifyCopy(ctx context.Context, info storage.BlobInfo) {
	held := false
	if s.r.o.Owner.store.DriveIDOf(info.CID) == s.drive { // otherwise it is left to the scrub of its new drive
		var err error
		held, err = s.r.o.Owner.store.Verify(ctx, info.CID)
		switch {
		case !s.shouldContinue(ctx):
			return
		case info.Corrupt: // it was counted when it was found
		case err != nil && storage.KindOf(err) == storage.KindCorrupt:
			s.at.Found++
			s.r.o.Logger.Error("scrub found a corrupt replica", "blob", info.CID, "err", err)
		case err != nil:
			s.r.o.Logger.Warn("scrub could not read a replica", "blob", info.CID, "err", err)
		}
	}
	if held {
		s.at.Bytes += info.CID.Size()
	}
	s.at.After, s.at.Done = info.CID.String(), s.at.Done+scrubCost(info.CID)
}

func scrubCost(cid storage.CID) int64 { return cid.Size() + scrubBlobCost }

// pacingDelay returns how long to wait before a copy is read, so that the round proceeds at an even pace.
// Callers must ask again after a short time: the total amount to read changes, and is not known
// immediately after a start.
func (s *scrubber) pacingDelay(cid storage.CID) time.Duration {
	stats := s.r.o.Owner.store.StatsOfDrive(s.drive)
	done := s.at.Done + scrubCost(cid)
	share := float64(done) / float64(max(done, stats.Bytes+stats.Blobs*scrubBlobCost))
	planned := s.every / 100 * scrubAheadPercent
	offset := time.Duration(share * float64(planned))
	if burst := s.every / scrubBursts; s.drive != 0 {
		offset = offset.Truncate(burst) + burst
	}
	return time.Until(s.at.Started.Add(offset))
}

// finishRound ends this round and begins the next one.
func (s *scrubber) finishRound(ctx context.Context) {
	if s.at.Done == 0 {
		rested := time.Now().Add(min(s.every/100*scrubAheadPercent, scrubRestMax))
		if !s.sleepWhileRemaining(ctx, func() time.Duration { return time.Until(rested) }) {
			return
		}
	} else if s.drive != 0 {
		s.r.o.Owner.store.RequestScan(s.drive) // while the drive is still awake
	}
	now := time.Now()
	s.at.Finished, s.at.Started, s.at.After, s.at.Done = now, now, "", 0
	s.publishStatus()
	s.savePosition()
}

// sleep waits for d, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
