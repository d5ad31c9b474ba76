package mistakes_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/secondsite"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/testenv"
)

// The size of a run.
const (
	quickSequences = 1
	longSequences  = 24
	failuresMax    = 5 // failed sequences after which the run ends
	stepsMin       = 4
	stepsMax       = 10
	clusterShare   = 4 // one sequence in so many has several nodes
	founders       = 3 // of such a sequence
)

// The nodes' periods are scaled down, because virtual time costs CPU time.
const (
	driveCheckEvery = time.Second
	collectEvery    = time.Second
	grace           = time.Second
)

const (
	blobBytes  = 512 << 10 // the smallest blob that is stored on a drive
	driveBytes = 1 << 30
)

// TestOperatorMistakes applies random sequences of mistakes, with ordinary work and maintenance in between, to one node
// and to several. Each sequence combines some of the [features]. In the end the operator undoes the mistakes and follows
// the advice. There are three invariants:
//
//  1. No node erases the last intact copy of live content, unless the operator has confirmed that.
//  2. Content is served whenever the attached drives have an intact copy, and the operator has followed the advice.
//  3. While no mistake is in effect, content survives the loss of any one of several nodes. Once all mistakes are
//     undone, health is normal.
//
// A copy is a whole replica, or enough shards of any one scheme.
//
// RINGBIN_MISTAKES sets the number of sequences, and RINGBIN_CHAOS_SEED the seed of the first. A seed fixes the
// operator's choices, but not the drive on which a node places a blob. RINGBIN_MISTAKES_FEATURES, a list with commas,
// gives all sequences exactly those features.
func TestOperatorMistakes(t *testing.T) {
	sequences := uint64(quickSequences)
	if testenv.IsLong() {
		sequences = longSequences
	}
	sequences = numberFromEnv(t, "RINGBIN_MISTAKES", sequences)
	seed := testenv.Seed(t)
	seeds, started := rand.New(rand.NewPCG(seed, 0)), time.Now()
	total := summary{byNodes: map[int]int{}, steps: map[string]int{}}
	for n := uint64(0); n < sequences && total.failed < failuresMax; n++ {
		passed := t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				runSequence(t, seed, &total)
			})
		})
		if !passed {
			total.failed++
		}
		seed = seeds.Uint64() >> 32
	}
	// Printed, so that it shows without -v, which would bury a failure among hundreds of sequences that have passed.
	fmt.Printf("operator mistakes, in %v: %v\n", time.Since(started).Round(time.Second), total)
}

func numberFromEnv(t *testing.T, name string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// summary counts what the sequences of a run have done.
type summary struct {
	byNodes map[int]int
	steps   map[string]int // by kind
	failed  int
	erased  int // files of blobs that nodes have deleted from drives
	virtual time.Duration
}

func (s summary) String() string {
	var text strings.Builder
	for _, nodes := range slices.Sorted(maps.Keys(s.byNodes)) {
		fmt.Fprintf(&text, "%d sequences with %d nodes, ", s.byNodes[nodes], nodes)
	}
	fmt.Fprintf(&text, "%d failed; %v of virtual time, %d files erased", s.failed, s.virtual.Round(time.Second), s.erased)
	for _, kind := range slices.Sorted(maps.Keys(s.steps)) {
		fmt.Fprintf(&text, "\n%6d  %s", s.steps[kind], kind)
	}
	return text.String()
}

// sequence is one cluster with its operator. Between two steps, all members are running.
type sequence struct {
	*testcluster.Cluster

	t           *testing.T
	rng         *rand.Rand // of the current step
	total       *summary
	started     time.Time
	story       []string // what has happened so far
	lastMistake string

	features  []feature
	steps     repertoire // of all features
	faultless bool       // there has been no mistake since the last full recovery

	real      *history // what the operator regards as the cluster
	blobs     map[storage.CID]*blob
	blobSizes []int // from which uploads choose
	pieces    map[storage.CID]piece
	machines  []machine // of the members
	drives    map[*simdisk.Drive]*driveRecord
	undos     []func() // of the mistakes that are in effect
	secrets   secretFile
	standby   *secondsite.Site

	histories     []*history
	tables        map[table]string // as the last look has found them
	deletedTables map[table]bool
	tableHolds    map[pieceInTable]bool

	copyWaits  bool // a data directory was copied, and the copy will be started
	cloneWaits bool // a drive was cloned, and the clone will be mounted
}

// machine is what the operator knows about the machine of one member.
type machine struct {
	spares  []*simdisk.Drive // drives that were replaced, and that may have the only copies of some blobs
	retired []int            // mount points that are no longer in use
	shared  bool             // another data directory has been started with the drives, so they may need a take-over
}

// step is a kind of step, with its relative frequency.
type step struct {
	weight int
	do     func(*sequence)
}

func runSequence(t *testing.T, seed uint64, total *summary) {
	t.Helper()
	s := &sequence{
		t: t, rng: rand.New(rand.NewPCG(seed, 1)), total: total, started: time.Now(), faultless: true,
		blobs: map[storage.CID]*blob{}, blobSizes: []int{blobBytes}, pieces: map[storage.CID]piece{},
		drives: map[*simdisk.Drive]*driveRecord{}, deletedTables: map[table]bool{}, tableHolds: map[pieceInTable]bool{},
	}
	p := s.chooseFeatures()
	total.byNodes[p.members]++
	t.Cleanup(func() { // before Start, so that it runs after the cluster's own checks
		if total.virtual += time.Since(s.started); t.Failed() {
			t.Logf("repeat with RINGBIN_CHAOS_SEED=%d RINGBIN_MISTAKES=1 %s=%s; %+v\n%s", seed, featuresVariable, os.Getenv(featuresVariable), p, strings.Join(s.story, "\n"))
		}
	})
	s.startCluster(p)
	for range 3 {
		s.mustUpload()
	}
	for _, f := range s.features {
		if s.note("with "+f.name, ""); f.setUp != nil {
			f.setUp(s)
		}
	}
	s.takeSteps(stepsMin+s.rng.IntN(stepsMax-stepsMin+1), slices.Concat(s.steps.work, s.steps.maintenance, s.steps.incidents))
	s.recoverFully()
	s.mustUpload()
	for i := range s.Len() {
		s.Stop(i)
		s.start(i)
	}
	s.awaitNormal()
	for _, f := range s.features {
		if f.finish != nil {
			f.finish(s)
		}
	}
	// The cluster's own checks follow, and require each drive to have only files that its node needs. A node finds
	// the garbage that the operator has copied back only by a scan, which it makes after a crash or in the scrub.
	for i := range s.Len() {
		s.Kill(i)
	}
}

func (s *sequence) startCluster(p plan) {
	founding := min(p.members, founders)
	s.machines = make([]machine, p.members)
	s.Cluster = testcluster.Start(s.t, founding, testcluster.Options{
		Joining: p.members - founding,
		Later:   len(p.nodes) - p.members,
		Drives:  func(i int) []int64 { return p.nodes[i].drives },
		Configure: func(i int, cfg *node.Config) {
			cfg.CollectEvery, cfg.DriveCheckEvery, cfg.Capacity = collectEvery, driveCheckEvery, p.nodes[i].capacity
			cfg.CacheBytes = blobBytes // too small to hide a missing file
		},
	})
	s.secrets.lines = []string{string(s.Config(0).Secret)}
	s.real = s.foundHistory("the cluster", s.Operator(0))
	for i := range s.Len() {
		s.real.dirs[i] = []string{s.DataDir(i)}
	}
}

// Len returns the number of members. The nodes that have yet to join follow them.
func (s *sequence) Len() int { return len(s.machines) }

// takeSteps takes n random steps. Each has its own random numbers, so that a step whose choices depend on the
// placement of blobs does not change the later ones.
func (s *sequence) takeSteps(n int, kinds []step) {
	outer, sum := s.rng, 0
	defer func() { s.rng = outer }()
	for _, kind := range kinds {
		sum += kind.weight
	}
	for range n {
		s.rng = rand.New(rand.NewPCG(outer.Uint64(), 2))
		k := 0
		for draw := s.rng.IntN(sum); draw >= kinds[k].weight; k++ {
			draw -= kinds[k].weight
		}
		kinds[k].do(s)
		s.observe()
	}
}

// note adds a step to the story, and counts its kind.
func (s *sequence) note(kind, details string, args ...any) {
	s.total.steps[kind]++
	if mistake, found := strings.CutPrefix(kind, "mistake: "); found {
		s.lastMistake, s.faultless = mistake, false
	}
	s.story = append(s.story, fmt.Sprintf("%7.2fs  %s: %s", time.Since(s.started).Seconds(), kind, fmt.Sprintf(details, args...)))
}

func (s *sequence) oneIn(n int) bool { return s.rng.IntN(n) == 0 }

func (s *sequence) anyNode() int { return s.rng.IntN(s.Len()) }

func (s *sequence) members() (all []int) {
	for i := range s.Len() {
		all = append(all, i)
	}
	return all
}

func pick[T any](s *sequence, from []T) T { return from[s.rng.IntN(len(from))] }

func without[T comparable](all []T, one T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(other T) bool { return other == one })
}
