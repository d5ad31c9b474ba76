// Package quickopen opens Pebble databases without the long waits that a crash can cause.
package quickopen

import (
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// Open opens a Pebble database. It does not wait for compactions, which begin once the database is
// open. pebble.Open alone starts the compactions that are due after a crash and waits until they
// end, which takes seconds with a large database. It also waits forever for a disk that fails writes, where Open returns the error.
func Open(path string, o *pebble.Options) (*pebble.DB, error) {
	c := &compactions{due: make(chan struct{}, 1), stop: make(chan struct{})}
	o.Experimental.CompactionScheduler = c
	o.FS = withoutOptionsFS{tornFS{o.FS}}
	db, err := openUnlessFlushesFail(path, o)
	if err == nil {
		c.enable()
	}
	return db, err
}

// compactions is a scheduler that runs as many compactions of one database as Pebble allows.
// Pebble's own scheduler polls for work ten times a second, so an idle node would never sleep. This
// one looks for work only when something has changed.
type compactions struct {
	db   pebble.DBForCompaction // set by Register, before all other calls
	due  chan struct{}          // has an element if a compaction that was refused may be possible now
	stop chan struct{}
	wg   sync.WaitGroup

	mu      sync.Mutex // protects the fields below; not held while calling methods of db that take Pebble's locks
	opened  bool
	running int
}

// enable allows compactions to run, and starts the goroutine that schedules the waiting ones.
func (c *compactions) enable() {
	c.mu.Lock()
	c.opened = true
	c.mu.Unlock()
	c.UpdateGetAllowedWithoutPermission()
	c.wg.Go(func() {
		for {
			select {
			case <-c.stop:
				return
			case <-c.due:
				c.startWaiting()
			}
		}
	})
}

// startWaiting starts compactions that were refused before, as many as may run now.
func (c *compactions) startWaiting() {
	for c.hasFreeSlot() {
		if waiting, _ := c.db.GetWaitingCompaction(); !waiting || !c.db.Schedule(grant{c}) {
			return
		}
		c.addRunning(1)
	}
}

// hasFreeSlot reports whether one more compaction may run.
func (c *compactions) hasFreeSlot() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.opened && c.running < c.db.GetAllowedWithoutPermission()
}

func (c *compactions) addRunning(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running += n
}

// Register implements pebble.CompactionScheduler.
func (c *compactions) Register(_ int, db pebble.DBForCompaction) { c.db = db }

// Unregister implements pebble.CompactionScheduler. Pebble calls it when the database closes.
func (c *compactions) Unregister() {
	close(c.stop)
	c.wg.Wait()
}

// TrySchedule implements pebble.CompactionScheduler. Pebble calls it with its own locks held, so no
// other compaction can start between the check and the increment.
func (c *compactions) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if !c.hasFreeSlot() {
		return false, nil
	}
	c.addRunning(1)
	return true, grant{c}
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler. Pebble calls it, with
// its own locks held, when more compactions may run than before.
func (c *compactions) UpdateGetAllowedWithoutPermission() {
	select {
	case c.due <- struct{}{}:
	default:
	}
}

// grant is the permission for one compaction.
type grant struct{ c *compactions }

// Started implements pebble.CompactionGrantHandle.
func (grant) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle.
func (grant) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle.
func (grant) CumulativeStats(pebble.CompactionGrantHandleStats) {}

// Done implements pebble.CompactionGrantHandle.
func (g grant) Done() {
	g.c.addRunning(-1)
	g.c.UpdateGetAllowedWithoutPermission()
}
