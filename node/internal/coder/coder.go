package coder

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits and times of the coder's passes over the content.
const (
	passEvery   = 10 * time.Minute // or a quarter of the deletion grace period, if that is shorter
	minPassGap  = time.Second
	pausePoll   = 2 * time.Second
	pageSize    = 1000
	idleFactor  = 50 // a pass waits so many times as long as the last one took to list the content
	idleTimeMax = 24 * time.Hour
)

// Options configure a Coder.
type Options struct {
	Self      storage.NodeID
	FSM       *meta.FSM
	Converter *Converter
	// Stat looks up this node's copy of a blob. It must not touch a drive.
	Stat func(storage.CID) (storage.BlobInfo, bool, error)
	// Statuses returns the last statuses of the members that have answered, including this one.
	Statuses func() map[storage.NodeID]peer.Status
	Logger   *slog.Logger
}

// Tally is the number and size of some contents.
type Tally struct{ Contents, Bytes int64 }

func (t *Tally) add(cid storage.CID, n int64) {
	t.Contents += n
	t.Bytes += n * cid.Size()
}

// Status is the state of one node's coder. Each content is the job of one node, so the tallies of all nodes add up.
type Status struct {
	Due       Tally // content that should be converted now
	Recent    Tally // content that will be coded once it has been untouched for a grace period
	Converted Tally // since the node started
	BytesRead int64 // since the node started

	// Obstacle explains why due content is not being converted: the cause of a pause, a lack of room, or an error.
	Obstacle string
	// StalledSince is when an obstacle first appeared after the last conversion. It is zero without an obstacle,
	// and between two rounds.
	StalledSince time.Time
}

// Coder gives content the form that the setting erasure_coding and the ring call for. The first owner of a content's
// replicas does the work. Finding that there is none reads only the metadata and the store's index, never a drive.
type Coder struct {
	o     Options
	round round // used only by Run

	mu     sync.Mutex // protects status
	status Status
}

// New returns a Coder. Its work begins with Run.
func New(o Options) *Coder { return &Coder{o: o} }

// Status returns the result of the last count, with the changes since then.
func (c *Coder) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := c.status
	st.BytesRead = c.o.Converter.BytesRead()
	return st
}

func (c *Coder) update(change func(*Status)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.status)
}

// setObstacle records what holds up the work; "" for nothing.
func (s *Status) setObstacle(text string) {
	s.Obstacle = text
	switch {
	case text == "":
		s.StalledSince = time.Time{}
	case s.StalledSince.IsZero():
		s.StalledSince = time.Now()
	}
}

// Run converts content until ctx ends. It makes a pass periodically, after each change of the settings or the ring, and
// at the end of a pause.
func (c *Coder) Run(ctx context.Context) {
	changes, stop := c.o.FSM.Watch()
	defer stop()

	failures := 0
	for ctx.Err() == nil {
		p := &pass{Coder: c, changes: changes}
		if err := p.run(ctx); err == nil {
			failures = 0
		} else {
			failures++
			c.reportFailure(ctx, err)
		}

		usual := min(max(c.grace()/4, minPassGap), passEvery)
		every := min(usual<<min(failures, 10), passEvery)
		rest := min(idleFactor*p.listing, idleTimeMax)
		p.awaitNext(ctx, max(every, rest))
	}
}

// reportFailure logs the error of a pass and makes it the obstacle, unless the coder is stopping.
func (c *Coder) reportFailure(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}

	c.o.Logger.Warn("not all content was converted, and the rest will be retried", "err", err)
	obstacle := describeFailure(err, c.nameOf(c.o.Self))
	c.update(func(s *Status) { s.setObstacle(obstacle) })
}

func (c *Coder) grace() time.Duration {
	return time.Duration(c.o.FSM.Settings().DeletionGraceSeconds) * time.Second
}

// waitMax limits the wait for new content, so that a long grace period for undo does not cost a week of replicas.
const waitMax = 24 * time.Hour

func isRecent(age, grace time.Duration) bool { return age < min(grace, waitMax) }

// pass is one walk over the content that is this node's job.
type pass struct {
	*Coder

	changes <-chan struct{}
	listing time.Duration // how long it took to count the content
	paused  bool
	changed bool // the settings or the ring have changed during the pass
}

// awaitNext returns after the time `every`, or sooner if something has changed. A ring change alters the metadata every
// second, so it does not shorten the pause that the last listing has earned.
func (p *pass) awaitNext(ctx context.Context, every time.Duration) {
	now := time.Now()
	earliest := now.Add(p.listing)
	rested := now.Add(min(idleFactor*p.listing, every))
	latest := now.Add(every)

	for {
		wait := time.Until(latest)
		_, next := p.o.FSM.Ring()
		switch {
		case p.changed && next != nil:
			wait = time.Until(rested)
		case p.changed:
			wait = time.Until(earliest)
		case p.paused && p.pauseReason() == "":
			return
		}
		if wait <= 0 {
			return
		}

		if p.paused {
			wait = min(wait, pausePoll)
		}
		select {
		case <-ctx.Done():
			return
		case <-p.changes:
			p.changed = true
		case <-time.After(wait):
		}
	}
}

// run counts the work, and then does it. Content that fails or does not fit keeps no other from being converted. The
// result is the first error.
func (p *pass) run(ctx context.Context) error {
	due, err := p.count(ctx)
	if err != nil || !due {
		return err
	}

	var failure error
	var obstacle shortage
	err = p.forEachJob(ctx, func(j job) bool {
		if j.recent {
			return true
		}
		if reason := p.pauseReason(); reason != "" {
			obstacle = shortage{text: reason}
			p.paused = true
			return false
		}

		room, lack := p.findRoom(j)
		if lack == nil {
			err := p.convert(ctx, j, room) // also after a failure
			failure = cmp.Or(failure, err)
		} else if !obstacle.expected {
			obstacle = *lack
		}

		select {
		case <-p.changes:
			p.changed = true
		default:
		}
		return !p.changed
	})
	if err != nil {
		return err
	}
	if failure != nil {
		return failure
	}

	p.update(func(s *Status) {
		s.setObstacle(obstacle.text)
		if obstacle.expected {
			s.StalledSince = time.Time{}
		}
	})
	return nil
}

// count updates the tallies, and reports whether any content is due.
func (p *pass) count(ctx context.Context) (bool, error) {
	var due, recent Tally
	used, err := p.o.FSM.UsesCoding()
	if used {
		began := time.Now()
		err = p.forEachJob(ctx, func(j job) bool {
			if j.recent {
				recent.add(j.cid, 1)
			} else {
				due.add(j.cid, 1)
			}
			return true
		})
		p.listing = time.Since(began)
	}
	if err != nil {
		return false, err
	}

	p.update(func(s *Status) {
		s.Due = due
		s.Recent = recent
		if due.Contents == 0 {
			s.setObstacle("")
		}
	})
	return due.Contents > 0, nil
}

func (p *pass) convert(ctx context.Context, j job, room grant) error {
	err := p.o.Converter.Convert(ctx, j.cid, j.to)
	if err != nil && storage.CodeOf(err) != errcode.NotFound { // otherwise the content was deleted in the meantime
		return err
	}

	p.round.spend(room)
	p.update(func(s *Status) {
		s.Due.add(j.cid, -1)
		if s.Due.Contents <= 0 || s.Due.Bytes < 0 { // more may have become due since the count
			s.Due = Tally{}
		}
		if err == nil {
			s.Converted.add(j.cid, 1)
		}
		s.setObstacle("")
	})
	return nil
}

// job is content whose form is not the wanted one.
type job struct {
	cid    storage.CID
	to     storage.Scheme
	recent bool // it must wait
}

// forEachJob calls `each` for the jobs of this node, until that returns false.
func (c *Coder) forEachJob(ctx context.Context, each func(job) bool) error {
	var after *storage.CID
	for {
		page, err := c.o.FSM.CodableContent(after, pageSize, c.o.FSM.Times().Settled)
		if err != nil {
			return err
		}

		for _, form := range page {
			j, found, err := c.findJob(form)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				return err
			}
			if !found {
				continue
			}
			if proceed := each(j); !proceed {
				return nil
			}
		}

		if len(page) < pageSize {
			return nil
		}
		after = &page[len(page)-1].Content
	}
}

// findJob reports whether this node must convert some content. Replicas are coded only once nothing has stored or confirmed
// this node's for a grace period, so that short-lived content and content that is uploaded again and again costs no work.
func (c *Coder) findJob(form storage.Form) (j job, found bool, err error) {
	j = job{cid: form.Content, to: c.o.FSM.WantedScheme(form.Content)}
	ring, _ := c.o.FSM.Ring()
	if j.to == form.Scheme || ring == nil {
		return j, false, nil
	}
	if firstOwner := ring.OwnersOf(j.cid)[0]; firstOwner.ID != c.o.Self {
		return j, false, nil
	}

	if form.Scheme == storage.Replicated {
		info, held, err := c.o.Stat(j.cid)
		if err != nil {
			return j, false, err
		}
		age := time.Duration(c.o.FSM.Times().Running-info.Time) * time.Millisecond
		j.recent = !held || info.Corrupt || isRecent(age, c.grace())
	}
	return j, true, nil
}
