//go:build !quick

package testcluster_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/secondsite"
	"ringbin/testcluster/testenv"
)

// The size and the pace of TestSimUndoRaces.
const (
	racesPerRun  = 20
	raceGrace    = 4 * time.Second
	raceDelayMax = 6000 // milliseconds between a mistake and its undo, so that some content is erased first
	raceAttempts = 200
)

// raceTotals adds up the simulations of a run.
type raceTotals struct {
	races, restored, gone int
	byFault               map[string]int
}

// TestSimUndoRaces undoes mistakes while their content is erased, coded or moved, and while the power fails. A name may
// stay gone, but one that is back must be readable for good, also in the backup and at the standby. RINGBIN_UNDO_RACES
// sets the least number of undos.
func TestSimUndoRaces(t *testing.T) {
	testenv.Long(t)
	wanted, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_UNDO_RACES"), "1"))
	if err != nil {
		t.Fatalf("RINGBIN_UNDO_RACES: %v", err)
	}

	total := raceTotals{byFault: map[string]int{}}
	for seed := simSeed(t); total.races < wanted && !t.Failed(); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				startRaceRig(t, seed, &total).run()
			})
		})
	}

	t.Logf("%d races, by fault: %v; %d objects restored, and %d gone", total.races, total.byFault, total.restored, total.gone)
	if total.restored == 0 || total.gone == 0 {
		t.Error("the undos did not race with the erasure")
	}
}

// raceRig is a cluster with a continuous backup, a standby and a spare node.
type raceRig struct {
	*followedRig

	total *raceTotals
	site  *secondsite.Site
	back  map[string][]byte // by path
}

func startRaceRig(t *testing.T, seed uint64, total *raceTotals) *raceRig {
	t.Helper()
	target := node.BackupSchedule{To: filepath.Join(t.TempDir(), "backup"), Follow: true}
	c := &raceRig{followedRig: &followedRig{t: t, target: target}, total: total, back: map[string][]byte{}}
	c.Cluster = testcluster.Start(t, 3, testcluster.Options{
		Later:  1,
		Drives: func(int) []int64 { return []int64{driveBytes, driveBytes} },
		Configure: func(_ int, cfg *node.Config) {
			cfg.Backup = target
			cfg.CacheBytes = 64 << 10 // no cache hides a loss
		},
	})

	c.key = newBucketKey(t, c.Cluster)
	c.key.put(t, c.Cluster, 0, "/photos", "", nil)
	c.SetGrace(raceGrace)
	if seed%2 == 0 {
		c.Configure(`{"s3":{"encryption":"always"}}`)
	}

	c.site = secondsite.New(t, c.Cluster, seed, 1)
	if err := c.site.Start(); err != nil {
		t.Fatal(err)
	}
	c.site.Await("the first copy", secondsite.CaughtUp())
	return c
}

// A raceFault strikes shortly before or during an undo, and ends when the cluster has recovered.
type raceFault struct {
	name   string
	strike func(c *raceRig)
}

func raceFaultOf(race int) raceFault {
	switch {
	case race == racesPerRun/3:
		return raceFault{"growing", (*raceRig).grow}
	case race == 2*racesPerRun/3:
		return raceFault{"shrinking", (*raceRig).shrink}
	case race%5 == 0:
		return raceFault{"coding", (*raceRig).recode}
	case race%5 == 2:
		return raceFault{"power of one", func(c *raceRig) { c.cutPower(c.Sim().Rand(3)) }}
	case race%5 == 4:
		return raceFault{"power of three", func(c *raceRig) { c.cutPower(0, 1, 2) }}
	}
	return raceFault{"only erasure", func(*raceRig) {}}
}

func (c *raceRig) grow() {
	c.Join(cutSpare)
	c.WaitReady()
	c.WaitConverged()
}

func (c *raceRig) shrink() {
	c.AskToLeave(cutSpare, 0, false)
	c.WaitFor("the departure", func() bool {
		ring, _ := c.Node(0).Rings()
		return len(ring.Nodes) == 3 && c.Node(0).Placed()
	})
	c.Gone(cutSpare)
}

func (c *raceRig) recode() {
	schemes := []storage.Scheme{storage.Scheme42, storage.Scheme33, storage.Replicated}
	c.Configure(fmt.Sprintf(`{"erasure_coding":%q}`, schemes[c.Sim().Rand(len(schemes))]))
}

func (c *raceRig) cutPower(nodes ...int) {
	c.PowerLossOf(nodes...)
	for _, i := range nodes {
		c.Restart(i)
	}
	c.WaitReady()
}

func (c *raceRig) run() {
	for n := range racesPerRun {
		c.race(n)
	}

	time.Sleep(3 * raceGrace) // a deletion that the undo has not canceled takes effect
	for path, want := range c.back {
		if err := c.key.expect(c.Cluster, c.Sim().Rand(3), http.MethodGet, path, http.StatusOK, want); err != nil {
			c.t.Errorf("a restored object is unreadable: %v", err)
		}
	}

	c.site.Await("the restored objects", secondsite.CaughtUp())
	c.site.Stop()
	if lost := c.site.Check(); lost > 0 {
		c.t.Errorf("the standby lacks %d blobs", lost)
	}

	// An idle backup reports only once a minute, and in whole seconds.
	restored := time.Now()
	time.Sleep(time.Second)
	c.key.put(c.t, c.Cluster, 0, "/photos/last", "", nil)
	c.awaitReached(restored)
	ranges := c.timeline().Ranges
	c.verify("", ranges[len(ranges)-1].Last)
}

const raceGarbage = "garbage"

func (c *raceRig) race(n int) {
	sim, fault := c.Sim(), raceFaultOf(n)
	folder := fmt.Sprint(n, "/")
	originals := c.writeOriginals(folder, fault)

	request := undo.Request{Selection: undo.Selection{Place: undo.Objects, Bucket: "photos", Prefix: folder, Since: time.Now().Add(-time.Minute)}}
	for path := range originals {
		if sim.Rand(2) == 0 {
			c.key.put(c.t, c.Cluster, 0, path, raceGarbage, nil)
		} else if err := c.key.expect(c.Cluster, 0, http.MethodDelete, path, http.StatusNoContent, nil); err != nil {
			c.t.Fatal(err)
		}
	}
	time.Sleep(time.Duration(sim.Rand(raceDelayMax)) * time.Millisecond)

	// The fault strikes up to a second before the undo, or within the few milliseconds that it takes.
	undoAfter, faultAfter := time.Duration(sim.Rand(1000))*time.Millisecond, time.Duration(0)
	if sim.Rand(2) == 0 {
		undoAfter, faultAfter = 0, time.Duration(sim.Rand(8000))*time.Microsecond
	}
	user, result := c.Client(sim.Rand(3), c.key.APIKey), make(chan undoResult, 1)
	go func() {
		time.Sleep(undoAfter)
		result <- undoUntilDone(user, request)
	}()
	time.Sleep(faultAfter)
	fault.strike(c)

	c.compare(originals, <-result)
	c.total.races++
	c.total.byFault[fault.name]++
}

// writeOriginals returns new contents by path.
func (c *raceRig) writeOriginals(folder string, fault raceFault) map[string][]byte {
	sizes := []int{100, 5000, 70_000}
	mayBeCoded := fault.name == "coding" || c.Sim().Rand(8) == 0
	if mayBeCoded {
		sizes = append(sizes, codedBytes)
	}

	all := map[string][]byte{}
	for _, size := range sizes {
		path := fmt.Sprint("/photos/", folder, size)
		all[path] = content(uint64(c.Sim().Rand(1<<30)), size)
		c.key.put(c.t, c.Cluster, c.Sim().Rand(3), path, string(all[path]), nil)
	}
	if mayBeCoded { // the coder begins after a grace period
		time.Sleep(raceGrace + time.Duration(c.Sim().Rand(raceDelayMax))*time.Millisecond)
	}
	return all
}

type undoResult struct {
	undo.Tally

	err error
}

// undoUntilDone repeats a step that has failed, as the command does.
func undoUntilDone(user *testcluster.Client, first undo.Request) (r undoResult) {
	next := &first
	for attempt := 0; next != nil && attempt < raceAttempts; attempt++ {
		var step undo.Step
		if step, r.err = undoStep(user, *next); r.err != nil {
			time.Sleep(200 * time.Millisecond)
			continue
		}
		r.Add(step.Tally)
		next = step.Next
	}
	return r
}

func undoStep(user *testcluster.Client, r undo.Request) (step undo.Step, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		return step, err
	}
	a, err := user.Do(http.MethodPost, "/api/undo", map[string]string{"Content-Type": "application/json"}, bytes.NewReader(body))
	if err != nil {
		return step, err
	}
	if a.Status != http.StatusOK {
		return step, fmt.Errorf("%d %s", a.Status, a.Body)
	}
	return step, a.JSON(&step)
}

// compare checks that each name has its original or what the mistake left, and that the undo has claimed no more than that.
func (c *raceRig) compare(originals map[string][]byte, claimed undoResult) {
	c.t.Helper()
	if claimed.err != nil {
		c.t.Fatalf("the undo never completed: %v", claimed.err)
	}

	var back int64
	for path, original := range originals {
		a, err := c.key.on(c.Cluster, c.Sim().Rand(3)).Do(http.MethodGet, path, nil, nil)
		switch {
		case err == nil && bytes.Equal(a.Body, original):
			back++
			c.back[path] = original
			c.total.restored++
		case err == nil && (a.Status == http.StatusNotFound || string(a.Body) == raceGarbage):
			c.total.gone++
		default:
			c.t.Fatalf("a restored object is unreadable: %s: %d %.200q, %v", path, a.Status, a.Body, err)
		}
	}
	if back < claimed.Restored+claimed.Unchanged {
		c.t.Fatalf("the undo reported %+v, but only %d objects are back", claimed.Tally, back)
	}
}

// TestSimUndoSharesLogEntries counts the entries, each of which costs a flush, that restore a folder of small files.
func TestSimUndoSharesLogEntries(t *testing.T) {
	const (
		files      = 512
		entriesMax = files / 32
	)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 1, testcluster.Options{})
		key := newBucketKey(t, c)
		key.put(t, c, 0, "/notes", "", nil)
		request := undo.Request{Selection: undo.Selection{Place: undo.Objects, Bucket: "notes", Since: time.Now().Add(-time.Minute)}}
		for i := range files {
			path := fmt.Sprint("/notes/", i)
			key.put(t, c, 0, path, fmt.Sprintf("%0100d", i), nil)
			if err := key.expect(c, 0, http.MethodDelete, path, http.StatusNoContent, nil); err != nil {
				t.Fatal(err)
			}
		}

		c.Sim().SlowDisk(0, 16*time.Millisecond)
		before := c.Status(0).Applied
		if result := undoUntilDone(c.Client(0, key.APIKey), request); result.err != nil || result.Restored != files {
			t.Fatalf("%d files were restored: %v", result.Restored, result.err)
		}

		entries := c.Status(0).Applied - before
		t.Logf("%d entries", entries)
		if entries >= entriesMax {
			t.Errorf("the undo took %d log entries, want fewer than %d", entries, entriesMax)
		}
	})
}
