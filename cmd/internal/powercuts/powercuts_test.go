package powercuts

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"ringbin/cmd/internal/slowdisk"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

const (
	cutsOfSetupMin = 3 // one of each kind
	fsckEvery      = 5 // cuts; it shares no factor with the numbers of kinds, so fsck follows each of them

	writesMin, writesMax = 20, 100 // acknowledged before a cut
	writesWithoutLeader  = 10      // acknowledged after the leader's cut
	pauseMax             = 100 * time.Millisecond
	progressWithin       = time.Minute
)

// Each cut draws one of these. A leader sends early copies of its entries only if its flushes are slow.
var (
	flushTimes  = []time.Duration{0, 4 * time.Millisecond, 8 * time.Millisecond, 8 * time.Millisecond}
	lossChances = []float64{0.02, 0.1, 0.5, 0.9, 1, 1}
)

// setup is a kind of cluster.
type setup struct {
	fileSystem slowdisk.FileSystem
	nodes      int
	drives     bool // each node has a second disk as its drive
	mixed      bool // some nodes run the last release
}

func (s setup) String() string {
	name := fmt.Sprintf("%s-%d", s.fileSystem, s.nodes)
	if s.drives {
		name += "-drives"
	}
	if s.mixed {
		name += "-mixed"
	}
	return name
}

// possibleSetups returns the setups that this machine can run, and logs why it cannot run the others.
func possibleSetups(t *testing.T, hasRelease bool) (all []setup) {
	t.Helper()
	if !hasRelease {
		t.Log("left out: mixed versions, which make power-cuts runs")
	}

	for _, kind := range []slowdisk.FileSystem{slowdisk.Ext4, slowdisk.XFS} {
		if err := slowdisk.Check(kind); err != nil {
			t.Logf("left out: %s: %v", kind, err)
			continue
		}
		for _, drives := range []bool{false, true} {
			all = append(all, setup{kind, 1, drives, false}, setup{kind, 3, drives, false})
			if hasRelease {
				all = append(all, setup{kind, 3, drives, true})
			}
		}
	}
	return all
}

// TestPowerCuts spreads RINGBIN_CUTS cuts over the setups. If they are too few for all, the seed selects some.
func TestPowerCuts(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if err := slowdisk.Check(slowdisk.Ext4); err != nil {
		t.Skip(err)
	}
	cuts, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_CUTS"), strconv.Itoa(cutsOfSetupMin)))
	if err != nil || cuts < 1 {
		t.Fatalf("RINGBIN_CUTS is %q: expected a number from 1", os.Getenv("RINGBIN_CUTS"))
	}

	current := processes.Build(t)
	release := os.Getenv("RINGBIN_RELEASE_BIN")
	seed := testenv.Seed(t)

	setups := possibleSetups(t, release != "")
	testenv.Rand(t).Shuffle(len(setups), func(i, j int) { setups[i], setups[j] = setups[j], setups[i] })
	setups = setups[:min(len(setups), max(1, cuts/cutsOfSetupMin))]

	var total counts
	for i, s := range setups { //nolint:paralleltest // concurrent clusters would starve each other
		t.Run(s.String(), func(t *testing.T) {
			r := &rig{t: t, setup: s, current: current, release: release, total: &total}
			r.random = rand.New(rand.NewPCG(seed, uint64(i)))
			r.run((cuts + i) / len(setups))
		})
	}
	t.Logf("%d power cuts have passed, with %d acknowledged writes and %d lost sectors", total.cuts, total.writes, total.lostSectors)
}

// counts are what the cuts that have passed their checks have covered.
type counts struct{ cuts, writes, lostSectors int }

// rig is a cluster whose nodes can lose power.
type rig struct {
	setup

	t                *testing.T
	random           *rand.Rand
	current, release string // the programs
	total            *counts

	cluster      *processes.Cluster
	machines     []*machine
	writers      *writers
	lastNodeRuns string // its program
	lostSectors  int    // in the current cut
}

// machine is the hardware of a node.
type machine struct {
	disks []*slowdisk.Disk // that of the data directory comes first
	isOff bool
}

// cutKind is an order in which machines lose power.
type cutKind struct {
	name string
	cut  func()
}

func (r *rig) run(cuts int) {
	r.start()

	kinds := []cutKind{{"the leader during a sync", r.cutLeaderDuringSync}, {"all nodes", r.cutAll}}
	if r.nodes > 1 {
		kinds = append(kinds, cutKind{"the leader first", r.cutLeaderFirst})
	}

	for n := range cuts {
		kind := kinds[n%len(kinds)]
		before := r.writers.acked.Load()
		r.lostSectors = 0
		r.cutUnderLoad(kind)
		writes := int(r.writers.acked.Load() - before)
		r.t.Logf("cut %d, of %s: %d acknowledged writes, %d lost sectors", n+1, kind.name, writes, r.lostSectors)

		r.restartAndCheck(n%fsckEvery == 0)
		r.total.cuts++
		r.total.writes += writes
		r.total.lostSectors += r.lostSectors

		if r.mixed {
			r.changeVersion()
		}
	}

	r.cluster.Check()
}

func (r *rig) start() {
	program := r.current
	if r.mixed {
		program = r.release
	}

	// The cluster calls these in the order of the nodes, and kills its processes before their disks are unmounted.
	r.cluster = processes.Start(r.t, program, r.nodes, processes.Options{
		DataDir: func(i int) string {
			r.machines = append(r.machines, &machine{})
			return filepath.Join(r.addDisk(i), "data")
		},
		Args: func(i int) []string {
			flags := []string{"--free-floor-bytes=0"} // the default, which other tests turn off
			if r.drives {
				flags = append(flags, "--drive", r.addDrive(i, program))
			}
			return flags
		},
	})
	r.writers = newWriters(r.cluster, r.random)
	r.lastNodeRuns = program

	if r.mixed {
		r.cluster.Replace(1, r.current)
		r.cluster.WaitReady()
		r.changeVersion()
	}
}

// changeVersion may upgrade the last node, or roll it back. The first node keeps the release, and with it the cluster level.
func (r *rig) changeVersion() {
	program := pick(r.random, []string{r.current, r.current, r.release})
	if program == r.lastNodeRuns {
		return
	}

	r.cluster.Replace(r.nodes-1, program)
	r.cluster.WaitReady()
	r.lastNodeRuns = program
}

func (r *rig) addDisk(node int) (mountPoint string) {
	mountPoint = filepath.Join(r.t.TempDir(), "disk")
	d, err := slowdisk.Mount(r.t.Context(), mountPoint, r.t.TempDir(), slowdisk.Options{FileSystem: r.fileSystem, Volatile: true})
	r.must(err)
	r.t.Cleanup(func() { r.must(d.Close()) })

	r.machines[node].disks = append(r.machines[node].disks, d)
	return mountPoint
}

func (r *rig) addDrive(node int, program string) (path string) {
	path = r.addDisk(node)
	if out, err := exec.CommandContext(r.t.Context(), program, "drive", "add", path, "--owner", "root").CombinedOutput(); err != nil {
		r.t.Fatalf("drive add: %v: %s", err, out)
	}
	return path
}

func (r *rig) cutUnderLoad(kind cutKind) {
	speed := slowdisk.Speed{Flush: pick(r.random, flushTimes)}
	for _, m := range r.machines {
		for _, d := range m.disks {
			d.SetSpeed(speed)
		}
	}

	stop := r.writers.start(r.t.Context())
	defer stop()
	r.awaitWrites(writesMin + r.random.IntN(writesMax-writesMin))
	kind.cut()
}

// cutAll first lets the disks reach their next flush, where they have the most to lose.
func (r *rig) cutAll() {
	for _, m := range r.machines {
		for _, d := range m.disks {
			d.StallFlushes()
		}
	}
	r.pause()

	for i := range r.nodes {
		r.cutDisks(i)
	}
	for i := range r.nodes {
		r.cluster.Kill(i)
	}
}

func (r *rig) cutLeaderFirst() {
	leader := r.cluster.WaitLeader()
	r.cutDisks(leader)
	r.cluster.Kill(leader)

	r.awaitWrites(writesWithoutLeader)
	r.cutAll()
}

// cutLeaderDuringSync lets the followers store entries that the leader never syncs, and go on without it. The leader
// outlives its disks for a moment, in which it may tell clients the outcome of their writes.
func (r *rig) cutLeaderDuringSync() {
	leader := r.cluster.WaitLeader()
	select {
	case <-r.machines[leader].disks[0].StallFlushes():
	case <-time.After(testenv.Scale(progressWithin)):
		r.t.Error("the leader does not flush its disk")
	}

	r.pause()
	r.cutDisks(leader)
	r.pause()
	r.cluster.Kill(leader)

	if r.nodes > 1 {
		r.awaitWrites(writesWithoutLeader)
	}
}

// pause varies the moment of a fault. No check depends on its length.
func (r *rig) pause() { time.Sleep(time.Duration(r.random.Int64N(int64(pauseMax)))) }

func (r *rig) cutDisks(node int) {
	// The number of draws in a cut depends on timing, so they must not come from the generator of the schedule.
	sectors := rand.New(rand.NewPCG(r.random.Uint64(), 0))
	chance := pick(r.random, lossChances)

	m := r.machines[node]
	m.isOff = true
	for _, d := range m.disks {
		lost, err := d.CutPower(chance, sectors)
		r.must(err)
		r.lostSectors += lost
	}
}

func (r *rig) awaitWrites(n int) {
	goal := r.writers.acked.Load() + int64(n)
	wait.For(r.t, progressWithin, "acknowledged writes", func() bool { return r.writers.acked.Load() >= goal })
}

// restartAndCheck checks the writes while one node of three is still off, so that it cannot repair what the others
// have lost. With fsck, it first checks the directories as the cut has left them.
func (r *rig) restartAndCheck(fsck bool) {
	for i, m := range r.machines {
		if m.isOff {
			r.powerOn(m)
			if fsck {
				r.cluster.Fsck(i)
			}
		}
	}

	order := r.random.Perm(r.nodes)
	quorum := order[:r.nodes/2+1]
	r.cluster.KillAll(order[len(quorum):]...)
	for _, i := range quorum {
		r.cluster.Start(i)
	}
	wait.For(r.t, progressWithin, "ready quorum", func() bool {
		return !slices.ContainsFunc(quorum, func(i int) bool { return !r.cluster.Ready(i) })
	})
	r.must(r.writers.check(quorum[0]))

	for i := range r.nodes {
		r.cluster.Start(i)
	}
	r.cluster.WaitReady()
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *rig) powerOn(m *machine) {
	for _, d := range m.disks {
		r.must(d.PowerOn(r.t.Context()))
	}
	m.isOff = false
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }
