package replica

import (
	"context"
	"encoding/json"
	"time"

	"ringbin/storage"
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

// Scrub returns the progress of the scrub.
func (r *Replicator) Scrub() ScrubStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.scrubs
}

// ScrubEvery returns the time within which each copy is read once; 0 means never.
func (r *Replicator) ScrubEvery() time.Duration {
	switch {
	case r.o.ScrubEvery < 0:
		return 0
	case r.o.ScrubEvery == 0:
		return scrubEvery
	}
	return r.o.ScrubEvery
}

// scrubber reads and hashes every copy on this node, round after round. It spreads each round
// evenly over the configured time. Its position survives restarts.
type scrubber struct {
	r     *Replicator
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

// scrub reads and verifies all copies on this node, over and over, until ctx ends.
func (r *Replicator) scrub(ctx context.Context) {
	s := &scrubber{r: r, every: r.ScrubEvery()}
	if s.every == 0 {
		return
	}
	s.load()
	for ctx.Err() == nil {
		s.scrubNextPage(ctx)
	}
	s.save()
}

func (s *scrubber) load() {
	now := time.Now()
	b, err := s.r.o.Owner.store.SavedValue(scrubNote)
	if err == nil && b != nil {
		err = json.Unmarshal(b, &s.at)
	}
	if err != nil {
		s.r.o.Logger.Warn("the scrub starts at the first copy: its position can't be read", "err", err)
		s.at = scrubCursor{}
	}
	if s.at.Since.IsZero() || s.at.Since.After(now) {
		s.at.Since = now
	}
	if s.at.Started.IsZero() || s.at.Started.After(now) {
		s.at.Started = now
	}
	s.saved = now
	s.publish()
}

func (s *scrubber) publish() {
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	s.r.scrubs = ScrubStatus{Bytes: s.at.Bytes, Found: s.at.Found, Since: s.at.Since, Finished: s.at.Finished}
}

func (s *scrubber) save() {
	s.saved = time.Now()
	b, err := json.Marshal(s.at)
	if err == nil {
		err = s.r.o.Owner.store.SaveValue(scrubNote, b)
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
		if cid, err := storage.ParseCID(s.at.After); err == nil {
			after = &cid
		}
	}
	infos, err := store.List(after, scrubPage)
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
		for wait := s.due(info.CID); wait > 0 && ctx.Err() == nil; wait = s.due(info.CID) {
			sleep(ctx, min(wait, scrubPoll))
		}
		sleep(ctx, time.Duration(float64(cost(info.CID))/scrubBytesMax*float64(time.Second)))
		if ctx.Err() != nil {
			return
		}
		s.read(ctx, info)
		s.publish()
		if time.Since(s.saved) >= scrubSaveEvery {
			s.save()
		}
	}
}

// read verifies one copy. If the copy is corrupt, the store quarantines it and calls OnCorrupt,
// which requests another copy.
func (s *scrubber) read(ctx context.Context, info storage.BlobInfo) {
	held := false
	if !info.Corrupt { // a copy known to be corrupt is left to Reconcile
		var err error
		held, err = s.r.o.Owner.store.Verify(ctx, info.CID)
		switch {
		case ctx.Err() != nil:
			return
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
	s.at.After, s.at.Done = info.CID.String(), s.at.Done+cost(info.CID)
}

func cost(cid storage.CID) int64 { return cid.Size() + scrubBlobCost }

// due returns how long to wait before a copy is read, so that the round proceeds at an even pace.
// Callers must ask again after a short time: the total amount to read changes, and is not known
// immediately after a start.
func (s *scrubber) due(cid storage.CID) time.Duration {
	stats := s.r.o.Owner.store.Stats()
	done := s.at.Done + cost(cid)
	share := float64(done) / float64(max(done, stats.Bytes+stats.Blobs*scrubBlobCost))
	planned := s.every / 100 * scrubAheadPercent
	return time.Until(s.at.Started.Add(time.Duration(share * float64(planned))))
}

// finishRound ends this round and begins the next one.
func (s *scrubber) finishRound(ctx context.Context) {
	if s.at.Done == 0 {
		sleep(ctx, min(s.every/100*scrubAheadPercent, scrubRestMax))
		if ctx.Err() != nil {
			return
		}
	}
	now := time.Now()
	s.at.Finished, s.at.Started, s.at.After, s.at.Done = now, now, "", 0
	s.publish()
	s.save()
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
