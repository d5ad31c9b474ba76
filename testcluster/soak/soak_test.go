package soak

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
	"ringbin/testcluster/workload"
)

// Nodes 0 and 1 run from the start to the end, so that leaks add up in them. Node 2 is restarted and replaced.
const (
	nodes      = 3
	longLived  = 2
	shortLived = 2
)

const (
	backupEvery = 10 * time.Second
	backupsKept = 3
	scrubEvery  = 15 * time.Second
	// warmUpDays is the longest time for which the load keeps a record: an upload that was extended, and its grace periods.
	warmUpDays = 70
	// overtimeMax is how much longer than planned a run may take on a slow machine to get its events and measurements.
	overtimeMax = 20 * time.Minute
	stepWait    = 2 * time.Minute // longest wait for one condition
)

// noRateLimits turns off the rate limits, because all load comes from one address.
const noRateLimits = `{"rate_limit_ip_per_minute":0,"paste69":{"rates":{"wrong_secrets_per_minute":0,` +
	`"write_addr":{"per_second":0},"write_key":{"per_second":0},"read_addr":{"per_second":0},"read_key":{"per_second":0}}}}`

// TestSoak runs for RINGBIN_SOAK_TIME, in which a year passes for the cluster.
func TestSoak(t *testing.T) {
	if os.Getenv("RINGBIN_SOAK_TIME") == "" {
		t.Skip("RINGBIN_SOAK_TIME is not set; see make soak")
	}
	length, err := time.ParseDuration(os.Getenv("RINGBIN_SOAK_TIME"))
	if err != nil || length < time.Minute {
		t.Fatalf("RINGBIN_SOAK_TIME must be a duration of at least 1m: %v", err)
	}
	s := start(t, length, testenv.Seed(t))
	defer s.printSummary()
	s.runYear()
	s.judgeYear()
	s.restartAndAudit()
	s.drain()
	s.checkDirectories()
}

// soak is the state of one run.
type soak struct {
	summary

	t        *testing.T
	r        *rand.Rand
	bin      string
	backups  string          // directory
	drives   [nodes][]string // paths
	calendar *calendar
	p        *processes.Cluster
	down     [nodes]atomic.Bool
	load     *workload.Steady
	watcher  *watcher
	largeKey processes.S3Key
	large    [largeObjects]largeObject
}

// Len implements workload.Nodes.
func (*soak) Len() int { return nodes }

// Up implements workload.Nodes.
func (s *soak) Up(i int) bool { return !s.down[i].Load() }

func start(t *testing.T, length time.Duration, seed uint64) *soak {
	t.Helper()
	s := &soak{
		summary: summary{seed: seed, length: length, coding: codingTotals{converted: map[storage.Scheme]converted{}}},
		t:       t, r: rand.New(rand.NewPCG(seed, 0)),
		bin: processes.BuildWith(t, processes.TagsFlag(t, "soak")), backups: filepath.Join(t.TempDir(), "backups"), calendar: newCalendar(t),
		drives: addDrives(t),
	}
	s.p = processes.Start(t, s.bin, nodes, processes.Options{Command: s.calendar.command, Args: func(i int) []string {
		return append(s.driveFlags(i),
			"--backup-to", s.backups, "--backup-every", backupEvery.String(), "--backup-keep", (backupsKept * backupEvery).String(),
			"--cache-bytes", "16MiB", // full after the warm-up, so that its growth hides no leak
			"--scrub-every", scrubEvery.String(), "--log-format", "json", "--log-level", "debug", // the level of the Raft library's events
		)
	}})
	s.p.Clients().Journal.CreateFile(t)
	s.p.Clients().Configure(0, noRateLimits)
	s.watcher = newWatcher(s.p)
	s.largeKey = s.p.CreateBucket("large")
	for k := range s.large {
		s.overwriteLarge(k)
	}
	return s
}

// eventsMin returns how often each event must happen.
func (s *soak) eventsMin() int { return int(s.length / time.Minute) }

// runYear runs the load, and repeats conversions, absences, replacements and faults of drives under it.
func (s *soak) runYear() {
	s.load = workload.StartSteady(s.t, s, s.p.Clients(), s.calendar.now, s.seed)
	ctx, cancel := context.WithCancel(s.t.Context())
	var background sync.WaitGroup
	background.Go(func() { s.runCalendar(ctx) })
	background.Go(func() {
		repeat(ctx, watchEvery, func() {
			if err := s.watcher.poll(s.Up(0)); err != nil {
				s.t.Error(err)
			}
		})
	})
	defer func() {
		s.took, s.days, s.events = s.load.Elapsed(), s.calendar.days.Load(), s.watcher.events(s.load)
		cancel()
		if err := s.load.Stop(); err != nil {
			s.t.Error(err)
		}
		background.Wait()
		s.warnings = s.watcher.warnings
		s.writes, s.reads = s.load.Acknowledged()
	}()
	for round := 0; !s.t.Failed() && s.needsRound(); round++ {
		s.changeCoding(round)
		began := time.Now()
		before, _ := s.load.Acknowledged()
		if round%2 == 0 {
			s.restartAfterAbsence()
		} else {
			s.freezeAndThaw(s.r.IntN(longLived))
		}
		s.replace()
		s.load.More(1)
		if s.calendar.days.Load() >= warmUpDays {
			writes, _ := s.load.Acknowledged()
			s.usages = append(s.usages, s.measure(float64(writes-before)/time.Since(began).Seconds()))
		}
		if s.restored == 0 && s.calendar.days.Load() >= daysPerYear/2 {
			s.restoreBackup()
		}
		s.injectDriveFault(round) // after the measurement, which its pauses and large uploads would distort
	}
	s.judgeCoding()
	s.convertTo(finalScheme)
}

func (s *soak) needsRound() bool {
	elapsed := s.load.Elapsed()
	incomplete := s.calendar.days.Load() < daysPerYear || len(s.usages) < 2 || len(tooRare(s.watcher.events(s.load), s.eventsMin())) > 0
	return elapsed < s.length || incomplete && elapsed < s.length+overtimeMax
}

func (s *soak) logf(format string, args ...any) {
	s.t.Helper()
	s.t.Logf("%4.0f s, day %3d: %s", s.load.Elapsed().Seconds(), s.calendar.days.Load(), fmt.Sprintf(format, args...))
}

// waitFor polls the function `missing` until it returns "". It polls slowly, because most conditions ask the nodes.
func (s *soak) waitFor(what string, missing func() string) {
	s.t.Helper()
	const pause = 200 * time.Millisecond
	wait.Until(s.t, stepWait, what, func() string {
		why := missing()
		if s.t.Failed() && s.took == 0 { // under load, a failed client would be reported again and again
			s.t.FailNow()
		}
		if why != "" {
			time.Sleep(pause)
		}
		return why
	})
}

// freezeAndThaw suspends a node for so long that it needs a snapshot.
func (s *soak) freezeAndThaw(i int) {
	s.logf("node %d is frozen", i)
	s.down[i].Store(true)
	resume := s.load.Pause() // the node would carry out pending requests weeks later
	s.p.Freeze(i)
	resume()
	s.catchUpBySnapshot(i, s.p.Thaw)
}

// restartAfterAbsence kills a node for so long that it needs a snapshot. It then restarts the node
// once more, on the log that the snapshot has left.
func (s *soak) restartAfterAbsence() {
	s.logf("node %d is killed", shortLived)
	s.kill(shortLived)
	s.catchUpBySnapshot(shortLived, s.p.Start)
	s.kill(shortLived)
	s.p.Start(shortLived)
	s.waitReady(shortLived)
}

func (s *soak) kill(i int) {
	s.p.Kill(i)
	s.down[i].Store(true)
}

// catchUpBySnapshot waits until the other nodes have dropped entries that the absent node lacks, and then brings it back.
func (s *soak) catchUpBySnapshot(absent int, bringBack func(int)) {
	const inTransit = 32 // entries that may wait in the socket of a frozen process
	others := []int{(absent + 1) % nodes, (absent + 2) % nodes}
	m, err := metricsOf(s.p, others[0])
	if err != nil {
		s.t.Fatal(err)
	}
	lacks := uint64(m["ringbin_raft_commit_index"]) + inTransit
	s.waitFor("log truncation", func() string {
		s.load.More(1)
		for _, i := range others {
			if truncated, _ := s.watcher.raftLog(i); truncated < lacks {
				return fmt.Sprintf("node %d has dropped entries up to %d, want %d", i, truncated, lacks)
			}
		}
		return ""
	})
	s.checkLarge(s.p, others[0])
	_, before := s.watcher.raftLog(absent)
	bringBack(absent)
	s.waitFor("snapshot install", func() string {
		if _, installs := s.watcher.raftLog(absent); installs == before {
			return fmt.Sprintf("the log of node %d shows none", absent)
		}
		return ""
	})
	s.watcher.count(eventInstall)
	s.waitReady(absent)
}

// waitReady waits until a node is ready, and lets the clients use it again.
func (s *soak) waitReady(i int) {
	s.waitFor(fmt.Sprintf("ready node %d", i), func() string {
		if s.p.Ready(i) {
			return ""
		}
		return fmt.Sprint(s.p.Reasons(i))
	})
	s.calendar.hold.Lock()
	defer s.calendar.hold.Unlock()
	s.waitFor(fmt.Sprintf("write through node %d", i), func() string {
		if s.knowsDate(i) {
			return ""
		}
		return fmt.Sprint(s.p.Reasons(i))
	})
	s.down[i].Store(false)
}

// replace kills a node, and starts a blank one with --replace.
func (s *soak) replace() {
	s.logf("node %d is replaced", shortLived)
	s.kill(shortLived)
	s.p.Wipe(shortLived)
	s.p.Start(shortLived)
	s.waitReady(shortLived)
	s.waitFor("the end of the replacement", func() string {
		status, err := s.p.Status(shortLived)
		if err != nil || len(status.Nodes) != nodes || slices.ContainsFunc(status.Nodes, func(m operations.MemberStatus) bool { return !m.Voter || !m.Alive }) {
			return fmt.Sprintf("%+v: %v", status.Nodes, err)
		}
		m, err := metricsOf(s.p, shortLived)
		if err != nil || m["ringbin_ring_change"] != 0 || m["ringbin_ring_partitions_owned"] == 0 {
			return fmt.Sprintf("the ring is still changing: %v", err)
		}
		return ""
	})
}

// restoreBackup restores the next scheduled backup beside the running cluster. The copy must have all
// content that was live before the backup began.
func (s *soak) restoreBackup() {
	s.logf("a backup is restored")
	s.calendar.hold.Lock() // nothing expires until the copy is checked
	defer s.calendar.hold.Unlock()
	resume := s.load.Pause()
	inventory := s.load.Inventory()
	resume()
	// A manifest is dated after its snapshot was taken, so only the second new backup surely began after now.
	for range 2 {
		since := time.Now()
		s.waitFor("new backup", func() string {
			if m, err := backup.LatestManifest(s.t.Context(), s.backups, backup.Access{}); err != nil || !m.Created.After(since) {
				return fmt.Sprintf("the newest is of %v: %v", m.Created, err)
			}
			return ""
		})
	}
	dir, secret := filepath.Join(s.t.TempDir(), "restored"), filepath.Join(s.t.TempDir(), "secret")
	if err := os.WriteFile(secret, s.p.Secret(), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.waitFor("restore between two backups", func() string {
		out, err := s.p.Run(0, "backup", "restore", s.backups, "--data-dir", dir, "--cluster-secret-file", secret)
		if err == nil {
			return ""
		}
		if !strings.Contains(err.Error(), "in use by another process") {
			s.t.Fatalf("restore: %v\n%s", err, out)
		}
		return err.Error()
	})
	restored := processes.Start(s.t, s.bin, 1, processes.Options{
		Command: s.calendar.command, DataDir: func(int) string { return dir },
		Args: func(int) []string { return []string{"--cluster-secret-file", secret} }, // it unseals the secrets of S3 keys
	})
	if err := inventory.Check(restored.Clients(), 0); err != nil {
		s.t.Errorf("the restored backup: %v", err)
	}
	s.checkLarge(restored, 0)
	restored.StopAndFsck()
	s.restored = inventory.Len()
}

// measure reads the resources of the long-lived nodes and of the cluster.
func (s *soak) measure(rate float64) usage {
	defer s.load.Pause()() // requests in progress hold goroutines and files
	u := usage{day: s.calendar.days.Load(), rate: rate}
	var errs []error
	for i := range longLived {
		m, err := s.lowestMetrics(i)
		errs = append(errs, err)
		for _, r := range resources {
			value := m[r.metric]
			if r.dir != "" {
				value, err = dirSize(filepath.Join(s.p.Dir(i), r.dir))
				errs = append(errs, err)
			}
			u.readings = append(u.readings, reading{r, fmt.Sprintf("node %d", i), value / r.unit})
		}
	}
	backups, err := dirSize(s.backups)
	kept, others := s.census().sizes()
	if err := errors.Join(append(errs, err)...); err != nil {
		s.t.Fatal(err)
	}
	u.kept = kept
	u.readings = append(u.readings, reading{stateRows, "the cluster", float64(others.rows)}, reading{backupDisk, "the cluster", backups / mib})
	var values []string
	for _, r := range u.readings {
		values = append(values, fmt.Sprintf("%.0f", r.value))
	}
	s.logf("resources, in the order of the summary: %s", strings.Join(values, " "))
	return u
}

// lowestMetrics returns the lowest values of a few readings, which leaves out short background work. Each follows a
// run of Go's garbage collector.
func (s *soak) lowestMetrics(i int) (metrics, error) {
	const readings, pause = 4, 100 * time.Millisecond
	lowest := metrics{}
	for range readings {
		time.Sleep(pause)
		_, gcErr := s.p.AdminGet(i, "/debug/pprof/heap?gc=1")
		m, err := s.metricsBetweenBackups(i)
		if err := errors.Join(gcErr, err); err != nil {
			return nil, err
		}
		for name, v := range m {
			if was, seen := lowest[name]; !seen || v < was {
				lowest[name] = v
			}
		}
	}
	return lowest, nil
}

// metricsBetweenBackups reads a node's metrics while it writes no backup. A backup opens up to three temporary Pebble
// databases, which hold more files than the allowance for growth. Files that it fails to close are still counted.
func (s *soak) metricsBetweenBackups(i int) (m metrics, err error) {
	backupRuns := func() bool {
		work, _ := fs.Glob(os.DirFS(filepath.Join(s.p.Dir(i), datadir.Spool)), "ringbin-backup-*") // the pattern is valid
		return len(work) > 0
	}
	s.waitFor("pause between two backups", func() string {
		if !backupRuns() {
			if m, err = metricsOf(s.p, i); !backupRuns() {
				return ""
			}
		}
		return fmt.Sprintf("node %d is writing a backup", i)
	})
	return m, err
}

func (s *soak) census() (c census) {
	s.waitFor("snapshot of the state", func() string {
		var err error
		if c, err = takeCensus(s.p.Clients().Operator(0)); err != nil {
			return err.Error()
		}
		return ""
	})
	return c
}

// scrubAlarm begins the log message for a damaged blob. It may appear once for each blob that the run has damaged.
const scrubAlarm = "ERROR scrub found"

// falseAlarms are the beginnings of log messages for which a run gives no cause.
var falseAlarms = []string{"ERROR lost:", scrubAlarm, "ERROR node cannot continue", "WARN another member has this node's name"}

// judgeYear fails the test if an event was too rare, a node raised an alarm, or a resource kept growing.
func (s *soak) judgeYear() {
	if s.t.Failed() {
		s.t.FailNow()
	}
	for _, text := range tooRare(s.events, s.eventsMin()) {
		s.t.Error(text)
	}
	for text, w := range s.warnings {
		if strings.HasPrefix(text, scrubAlarm) && w.count <= s.events[eventCorruption] {
			continue
		}
		if slices.ContainsFunc(falseAlarms, func(alarm string) bool { return strings.HasPrefix(text, alarm) }) {
			s.t.Errorf("a node has logged %q", text)
		}
	}
	if len(s.usages) < 2 || s.restored == 0 {
		s.t.Fatalf("the run has %d measurements, and checked %d entries of a backup", len(s.usages), s.restored)
	}
	third := max(1, len(s.usages)/3)
	for _, text := range grown(s.usages[:third], s.usages[len(s.usages)-third:]) {
		s.t.Error(text)
	}
}
