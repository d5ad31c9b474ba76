// Package counters collects numbers that change often and may be lost in a crash: views of
// pastes, clicks on short links, and when keys were last used. About once a second it
// commits the new numbers in the Raft log together.
package counters

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/node/fairshare"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Timing of flushes, and how long the cluster keeps visitor salts and request ids.
const (
	usesEvery     = 30 * time.Second // between writes if only keys were used
	flushShortest = 10 * time.Millisecond
	saltDays      = 1                // days after which a day's salt is erased for good
	outcomeKept   = 10 * time.Minute // how long the metadata surely keeps a request id, by the replicated clock
)

// Counts collects views, clicks and last uses of keys in memory. About once a second it
// commits the new ones in the Raft log together. A crash loses counts that were not
// committed yet.
//
// No view or click is counted twice. If the outcome of a command is unknown, it is
// proposed again with the same request id, so that a repetition has no effect.
type Counts struct {
	state     *state.State
	logger    *slog.Logger
	countries *Countries

	mu        sync.Mutex // protects the fields below
	now       *tally
	unflushed int64 // views and clicks since the last flush began
	used      usesToday

	notes    *noteViews  // views of notes
	notesDue atomic.Bool // the next flush writes the views of notes, too

	wake chan struct{} // signals that there are new counts
	full chan struct{} // signals that there are so many new counts that Run should write them at once
	turn chan struct{} // a lock for flushing; unlike mu it is held while a command is committed

	// The fields below hold the counts that a flush has started to write but has not committed yet.
	// The lock `turn` protects them.
	flushing      *tally           // counts that still need the salts for hashing visitors; nil: none
	flushingNotes []meta.ViewCount // written together with taken
	queue         []meta.AddCounts // commands to propose, in this order
	first         sending          // state of the first command in the queue

	gathered, flushed, dropped atomic.Int64 // views and clicks
	PastesMade, LinksMade      atomic.Int64
	NotesMade, NotesBurned     atomic.Int64
}

// sending is the retry state of one Raft command. The command gets its request id at the first attempt.
type sending struct {
	header  meta.Header
	since   int64 // time of the first attempt, by the cluster's replicated clock
	unknown bool  // an earlier attempt may have been applied
}

// New returns Counts that commit their numbers through s. Call Run to commit them
// regularly.
func New(s *state.State, geoIP *Countries, logger *slog.Logger) *Counts {
	c := &Counts{
		state: s, countries: geoIP, logger: logger, now: newTally(), used: usesToday{last: map[string]int64{}},
		wake: make(chan struct{}, 1), full: make(chan struct{}, 1), turn: make(chan struct{}, 1),
	}
	c.notes = newNoteViews(c.committedNoteViews)
	return c
}

// Click is one redirect of a short link.
type Click struct {
	Addr              netip.Addr
	Referrer, Browser string
	Country           string // two letters; empty: look it up by Addr
}

// Click counts a click on a short link. It only updates memory, so it does not delay the
// redirect.
func (c *Counts) Click(id string, k Click) {
	if k.Country == "" {
		k.Country = c.countries.countryOf(k.Addr)
	}
	visitor := ""
	if k.Addr.IsValid() {
		visitor = fairshare.ClientTenant(k.Addr).ID
	}
	now := c.state.Now()
	at := clickDay{link: id, day: int32(now / state.DayMillis)}
	c.addToTally(func(t *tally) bool { return t.addClick(at, now, visitor, k) })
}

// View counts a view of a paste. It only updates memory, so it does not delay the
// response.
func (c *Counts) View(paste string) {
	c.addToTally(func(t *tally) bool { return t.addView(paste) })
}

// addToTally adds one view or click to the tally.
func (c *Counts) addToTally(add func(t *tally) bool) {
	c.gathered.Add(1)
	c.mu.Lock()
	kept := add(c.now)
	c.unflushed++
	full := c.unflushed >= c.state.Applied.Settings().Paste69.FlushCount
	c.mu.Unlock()
	if !kept {
		c.dropped.Add(1)
	}
	signal(c.wake)
	if full {
		signal(c.full)
	}
}

// signal sends to a channel with a buffer of one, unless the buffer is full.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Use records that a key or login was used at the time `now`. The argument `written` is the last
// use that is already stored in the metadata. Both times are in Unix milliseconds.
func (c *Counts) Use(id string, written, now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := c.used.recordUse(id, now)
	if first && written/state.DayMillis < now/state.DayMillis {
		c.now.addKeyUse(id, now)
	}
}

// LastUse returns the last use of a key or login through this node today, in Unix
// milliseconds; 0: none.
func (c *Counts) LastUse(id string) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used.last[id]
}

// ViewNote counts a view of a note and returns the number of views including this
// one.
func (c *Counts) ViewNote(hash string) (int64, error) {
	views, kept, err := c.notes.addView(hash)
	if err != nil {
		return 0, err
	}
	c.gathered.Add(1)
	if !kept {
		c.dropped.Add(1)
	}
	return views, nil
}

// committedNoteViews returns the committed view count of a note (a PasteWizard paste), and whether the note can
// still be read.
func (c *Counts) committedNoteViews(hash string) (views int64, open bool, err error) {
	note, found, err := c.state.Applied.Note(hash)
	return note.Views, found && note.Burned == 0 && !note.Expired(c.state.Applied.Now()), err
}

// Run commits counts in the Raft log regularly until ctx ends.
func (c *Counts) Run(ctx context.Context) {
	uses := time.NewTicker(usesEvery)
	defer uses.Stop()
	notes := time.NewTimer(noteViewsEvery)
	defer notes.Stop()
	for {
		due := false
		select {
		case <-ctx.Done():
			return
		case <-uses.C:
		case <-notes.C:
			due = true
			c.notesDue.Store(true)
		case <-c.wake:
			if !c.waitForFlushTime(ctx, c.full) {
				return
			}
		}
		// After a failure the next attempt comes after the full interval, even if
		// there is much to write by then.
		for !c.flush(ctx) {
			if !c.waitForFlushTime(ctx, nil) {
				return
			}
		}
		if due {
			notes.Reset(noteViewsEvery) // counted from the end of the write, to keep the full interval between writes
		}
	}
}

// waitForFlushTime waits for the configured interval, or until the channel `full` is signalled. It
// returns false when ctx ends.
func (c *Counts) waitForFlushTime(ctx context.Context, full <-chan struct{}) bool {
	every := func() time.Duration {
		return max(time.Duration(c.state.Applied.Settings().Paste69.FlushMillis)*time.Millisecond, flushShortest)
	}
	return periodic.SleepWatching(ctx, every, c.state.Applied.Watch, full) == nil
}

// FlushLast writes everything that was counted. Call it when the node stops.
func (c *Counts) FlushLast(ctx context.Context) {
	c.notesDue.Store(true)
	c.flush(ctx)
}

// flush commits everything that was counted before the call. It includes the views of notes only if
// c.notesDue is set. It reports whether it committed all of it; if not, the next flush commits the rest.
func (c *Counts) flush(ctx context.Context) bool {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return false
	}
	// First commit what the previous flush left unfinished. New counts keep accumulating in c.now.
	if !c.proposeQueued(ctx) || !c.commitSwappedCounts(ctx) {
		return false
	}
	c.flushing = c.swapTally()
	if c.notesDue.Swap(false) {
		c.flushingNotes = c.notes.takeUncommittedViews()
	}
	return c.commitSwappedCounts(ctx)
}

// commitSwappedCounts commits the counts in c.taken and c.flushingNotes. It reports whether all of them are
// committed.
func (c *Counts) commitSwappedCounts(ctx context.Context) bool {
	if c.flushing == nil {
		return true
	}
	salts, err := c.visitorSalts(ctx, c.flushing)
	if err != nil {
		c.logger.Debug("failed to write counts", "err", err)
		return false
	}
	cmd := c.flushing.toCommand(salts)
	cmd.Notes = c.flushingNotes
	c.queue, c.flushing, c.flushingNotes = cmd.Split(), nil, nil
	return c.proposeQueued(ctx)
}

// swapTally returns the tally of new counts and begins an empty one.
func (c *Counts) swapTally() *tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.now
	c.now, c.unflushed = newTally(), 0
	select {
	case <-c.full:
	default:
	}
	return all
}

// visitorSalts returns, for each day in a tally, the salt for hashing the visitors of that
// day.
func (c *Counts) visitorSalts(ctx context.Context, t *tally) (map[int32][32]byte, error) {
	salts := map[int32][32]byte{}
	for at := range t.clicks {
		if _, ok := salts[at.day]; ok {
			continue
		}
		salt, ok, err := c.ensureVisitorSalt(ctx, at.day)
		if err != nil {
			return nil, err
		}
		if ok {
			salts[at.day] = salt
		}
	}
	return salts, nil
}

// ensureVisitorSalt returns the salt with which visitors' addresses are hashed on a day, and creates it if necessary.
// ok is false for a day more than saltDays ago whose salt has been erased.
func (c *Counts) ensureVisitorSalt(ctx context.Context, day int32) (salt [32]byte, ok bool, err error) {
	salt, ok, err = c.state.Applied.VisitorSalt(day)
	if err != nil || ok || day < int32(c.state.Now()/state.DayMillis)-saltDays {
		return salt, ok, err
	}
	_, _ = rand.Read(salt[:])
	made, err := state.Submit[meta.Salt](ctx, c.state, state.Nobody{}, meta.SetSalt{Day: day, Salt: salt})
	return made.Salt, err == nil, err
}

// proposeQueued proposes the commands in the queue and reports whether the queue is empty.
func (c *Counts) proposeQueued(ctx context.Context) bool {
	for len(c.queue) > 0 {
		if !c.proposeNext(ctx) {
			return false
		}
		c.notes.markViewsCommitted(c.queue[0].Notes)
		c.queue, c.first = c.queue[1:], sending{}
	}
	c.queue = nil
	return true
}

// proposeNext proposes the first command in the queue. It reports whether the command is
// finished: carried out or dropped.
func (c *Counts) proposeNext(ctx context.Context) bool {
	f := &c.first
	if f.header.ID == (meta.RequestID{}) {
		f.header, f.since = c.state.Log.WithRequestID(meta.Header{}), c.state.Applied.Times().Running
	}
	events := countEvents(c.queue[0])
	res, err := c.state.Log.Propose(ctx, f.header, c.queue[0])
	switch {
	case storage.KindOf(err) == storage.KindUnknown || storage.KindOf(err) == storage.KindUnavailable:
		f.unknown = f.unknown || storage.KindOf(err) == storage.KindUnknown
		if !f.unknown {
			*f = sending{} // certainly not carried out, so the next attempt gets a new id
		}
		c.logger.Debug("failed to write counts", "err", err)
		return false
	case err != nil: // it can never be written
	case res.Err == nil:
		c.flushed.Add(events)
		return true
	case storage.CodeOf(res.Err) == errcode.TooLate && (!f.unknown || c.state.Applied.Times().Running < f.since+outcomeKept.Milliseconds()):
		// The command missed its deadline. No earlier attempt was applied either, or the state machine would
		// have recognized the request id. So a retry under a new id can't count anything twice.
		*f = sending{}
		return false
	}
	// The command was refused, or it is so old that its outcome can't be known any more.
	// Losing counts is better than counting them twice.
	c.dropped.Add(events)
	c.logger.Warn("counts dropped", "events", events, "err", err, "refusal", res.Err)
	return true
}

// countEvents returns the number of views and clicks in a command.
func countEvents(c meta.AddCounts) (n int64) {
	for _, v := range c.Views {
		n += v.N
	}
	for _, v := range c.Notes {
		n += v.N
	}
	for _, k := range c.Clicks {
		n += k.N
	}
	return n
}

// Metrics registers the metrics of counting.
func (c *Counts) Metrics(register func(name, help string, read func() float64)) {
	counter := func(name, help string, read *atomic.Int64) {
		register(name, help, func() float64 { return float64(read.Load()) })
	}
	counter("pastes_made_total", "Paste69 pastes created through this node.", &c.PastesMade)
	counter("links_made_total", "Short links created through this node.", &c.LinksMade)
	counter("notes_made_total", "PasteWizard pastes created through this node.", &c.NotesMade)
	counter("notes_burned_total", "PasteWizard pastes burned by a read through this node.", &c.NotesBurned)
	counter("counts_gathered_total", "Views and clicks that this node has counted.", &c.gathered)
	counter("counts_flushed_total", "Views and clicks that this node has committed to the metadata.", &c.flushed)
	counter("counts_dropped_total", "Views and clicks that were dropped because they could not be committed and the buffer was full.", &c.dropped)
}
