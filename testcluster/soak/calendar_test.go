package soak

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

const (
	daysPerYear = 365
	daysMax     = 4 * daysPerYear // under load, so that keys and permanent uploads outlive a run with overtime
	skipEvery   = 3 * time.Second // about a day in a run of 20 minutes
)

// calendar lets all nodes skip days. They read the number of skipped days from the length of its file.
type calendar struct {
	t    *testing.T
	path string
	days atomic.Int64
	hold sync.Mutex // while it is held, runCalendar skips no day
}

func newCalendar(t *testing.T) *calendar {
	t.Helper()
	c := &calendar{t: t, path: filepath.Join(t.TempDir(), "calendar")}
	if err := os.WriteFile(c.path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

// command returns the wrapper command that makes a node follow this calendar.
func (c *calendar) command(int) []string { return []string{"env", "RINGBIN_SOAK_CALENDAR=" + c.path} }

// now returns the cluster's date.
func (c *calendar) now() time.Time {
	return time.Now().Add(time.Duration(c.days.Load()) * 24 * time.Hour)
}

// skip moves the date forward. No request may be in progress, because its Idempotency-Key could expire between two tries.
func (c *calendar) skip(days int64) {
	if err := os.Truncate(c.path, c.days.Add(days)); err != nil {
		c.t.Error(err)
	}
}

// runCalendar skips days until ctx ends, so that a year passes in the planned time.
func (s *soak) runCalendar(ctx context.Context) {
	c := s.calendar
	stepMax := 2 * (1 + int64(daysPerYear*skipEvery/s.length)) // after a delay, one large step would expire all content
	repeat(ctx, skipEvery, func() {
		c.hold.Lock()
		defer c.hold.Unlock()
		defer s.load.Pause()()
		due := int64(daysPerYear * s.load.Elapsed() / s.length)
		s.skipDays(min(stepMax, min(due, daysMax)-c.days.Load()))
	})
}

// repeat calls work immediately and then at each interval, until ctx is done.
func repeat(ctx context.Context, interval time.Duration, work func()) {
	for ticks := time.Tick(interval); ctx.Err() == nil; {
		work()
		select {
		case <-ctx.Done():
		case <-ticks:
		}
	}
}

// skipDays skips days, and returns when every node that is up knows the new date.
func (s *soak) skipDays(days int64) {
	s.calendar.skip(days)
	for i := range nodes {
		for until := time.Now().Add(testenv.Scale(stepWait)); s.Up(i) && !s.knowsDate(i); time.Sleep(wait.PollEvery) {
			if time.Now().After(until) {
				s.t.Errorf("node %d commits nothing after %d skipped days", i, days)
				return
			}
		}
	}
}

// knowsDate sends a write without effect through a node, and reports whether it succeeded. A node takes the date
// from the newest log entry, so it may miss a skip until it has applied the next one.
func (s *soak) knowsDate(i int) bool {
	c := s.p.Clients().Operator(i)
	c.Patience = 3 * time.Second // the node may have been frozen since it was chosen
	a, err := c.Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(`{"rate_limit_ip_per_minute":0}`))
	return err == nil && a.Status == http.StatusOK
}
