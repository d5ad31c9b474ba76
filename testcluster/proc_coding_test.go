//go:build linux

package testcluster_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	nodehealth "ringbin/node/health"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Sizes and limits of the tests of coded processes.
const (
	codedItemBytes  = 5 << 20
	codedRangeBytes = 4 << 10
	lossReportedMax = 30 * time.Second
	movedPercentMax = 27
	// manyContents makes the share of moved files reliable: its standard deviation is then half a percentage point.
	manyContents = 256
	// slowRepair keeps shards missing for long enough that reads and health checks meet their absence.
	slowRepair = "--rebalance-rate=16MiB"
)

var spacePerByteMax = map[storage.Scheme]float64{storage.Scheme42: 1.52, storage.Scheme33: 2.02}

// triesAllLosses reports whether the test tries every loss with both schemes, instead of one of each kind with 4+2.
// Only then does it destroy the leader: on a busy machine, an election can take longer than a read waits for it.
func triesAllLosses() bool { return os.Getenv("RINGBIN_ALL_LOSSES") != "" }

// TestCodedProcesses measures what coded content needs, and destroys drives and nodes while clients read it:
//
//	RINGBIN_ALL_LOSSES=1 RINGBIN_TEST_LONG=1 go test -v -timeout 60m -run TestCodedProcesses ./testcluster
func TestCodedProcesses(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	bin := processes.Build(t)
	t.Run("drives", func(t *testing.T) {
		t.Parallel()
		c := startWithCodedItems(t, bin, 3)
		c.forEachScheme(func() {
			c.checkSpace()
			c.checkSmallRange()
			for _, pair := range pairsToLose(9, [2]int{0, 1}, [2]int{2, 3}) { // on one node, and on two
				c.loseDrives(pair)
			}
		})
		if c.scheme != storage.Scheme33 {
			c.code(storage.Scheme33)
			c.checkSpace()
		}
	})
	t.Run("one of three nodes", func(t *testing.T) {
		t.Parallel()
		c := startWithCodedItems(t, bin, 3)
		c.forEachScheme(func() {
			if !triesAllLosses() {
				c.loseNodes((c.p.WaitLeader() + 1) % 3)
				return
			}
			for i := range 3 {
				c.loseNodes(i)
			}
		})
	})
	t.Run("two of six nodes", func(t *testing.T) {
		t.Parallel()
		c := startWithCodedItems(t, bin, 6)
		c.forEachScheme(func() {
			leader := c.p.WaitLeader()
			for _, pair := range pairsToLose(6, [2]int{(leader + 1) % 6, (leader + 2) % 6}) {
				c.loseNodes(pair[:]...)
			}
		})
	})
	t.Run("growth", func(t *testing.T) {
		t.Parallel()
		c, n := startCodedProcesses(t, bin, 3), 8
		if triesAllLosses() {
			n = manyContents
		}
		for i := range n {
			c.putObject(i%3, storage.CodedMin)
		}
		c.code(storage.Scheme42)
		c.checkGrowth()
	})
}

func startWithCodedItems(t *testing.T, bin string, nodes int) *codedProcesses {
	t.Helper()
	c := startCodedProcesses(t, bin, nodes, slowRepair, "--log-level=warn")
	c.items = []codedItem{c.putObject(0, codedItemBytes), c.putUpload(codedItemBytes), c.putMultipart(codedItemBytes)}
	return c
}

func (c *codedProcesses) forEachScheme(check func()) {
	schemes := []storage.Scheme{storage.Scheme42}
	if triesAllLosses() {
		schemes = append(schemes, storage.Scheme33)
	}
	for _, scheme := range schemes {
		c.code(scheme)
		c.waitForFullMargin()
		check()
	}
}

// pairsToLose returns the samples, or all pairs of n things.
func pairsToLose(n int, samples ...[2]int) (pairs [][2]int) {
	if !triesAllLosses() {
		return samples
	}
	for b := range n {
		for a := range b {
			pairs = append(pairs, [2]int{a, b})
		}
	}
	return pairs
}

// checkSpace compares the size of all files on the drives with that of the content.
func (c *codedProcesses) checkSpace() {
	var stored, size int64
	for _, f := range c.files() {
		stored += f.Size()
	}
	for _, it := range c.items {
		size += int64(len(it.data))
	}
	ratio := float64(stored) / float64(size)
	c.tb.Logf("%v: %d bytes of content take %d bytes on the drives, %.4f times their size", c.scheme, size, stored, ratio)
	if ratio > spacePerByteMax[c.scheme] {
		c.tb.Errorf("%v may take %.2f times the size", c.scheme, spacePerByteMax[c.scheme])
	}
}

// checkSmallRange reads a small range of each item through each node, and lets the kernel report the files that are opened.
func (c *codedProcesses) checkSmallRange() {
	const from = codedItemBytes/2 + codedRangeBytes // inside a shard with either scheme
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	c.must(err)
	defer func() { _ = unix.Close(fd) }() // it was only read
	for _, f := range c.files() {
		if f.isBlob {
			_, err := unix.InotifyAddWatch(fd, f.path, unix.IN_OPEN|unix.IN_ACCESS)
			c.must(err)
		}
	}
	events := make([]byte, 1<<20)
	for _, it := range c.items {
		for i := range c.p.Len() {
			// For some seconds after an owner was slow, reads compute its shard from the others.
			wait.Until(c.tb, codedWait, fmt.Sprintf("range of %s through node %d that reads one shard", it.path, i), func() string {
				c.must(c.read(i, it, from, from+codedRangeBytes))
				n, err := unix.Read(fd, events)
				c.must(err)
				files := map[uint32]bool{}
				for event := range slices.Chunk(events[:n], unix.SizeofInotifyEvent) { // an event of a file has no name
					files[binary.NativeEndian.Uint32(event)] = true
				}
				if len(files) != 1 {
					return fmt.Sprintf("with %v, it reads %d", c.scheme, len(files))
				}
				return ""
			})
		}
	}
	c.tb.Logf("%v: each of %d ranges of %d bytes read one shard", c.scheme, len(c.items)*c.p.Len(), codedRangeBytes)
}

// loseDrives destroys two drives, which are numbered across the nodes, and replaces them as the manual says.
func (c *codedProcesses) loseDrives(pair [2]int) {
	all := slices.Concat(c.drives...)
	what := fmt.Sprintf("drive %d of node %d and drive %d of node %d", pair[0]%3, pair[0]/3, pair[1]%3, pair[1]/3)
	c.survive(codedLoss{what: what, destroy: func() {
		for _, d := range pair {
			c.removeDirectory(all[d])
		}
	}, replace: func() {
		for _, d := range pair {
			c.must(os.MkdirAll(all[d], 0o700))
			_, err := c.p.Run(d/3, "drive", "add", all[d], "--min-free", "1", "--same-volume")
			c.must(err)
		}
		c.testDrives()
	}})
}

// testDrives makes all nodes test their drives. Its caller's wait shows whether that has worked.
func (c *codedProcesses) testDrives() {
	_, _ = c.p.Run(0, "drive", "list", "--url", "http://"+c.p.Addr(0), "--admin-token", c.p.OperatorToken()) // it fails if a drive is gone
}

// removeDirectory removes a drive in an instant, as a failure does.
func (c *codedProcesses) removeDirectory(path string) {
	c.must(os.Rename(path, path+".gone"))
	c.must(os.RemoveAll(path + ".gone"))
}

// loseNodes kills nodes, destroys their drives and data directories, and starts blank nodes with --replace.
func (c *codedProcesses) loseNodes(nodes ...int) {
	c.survive(codedLoss{what: fmt.Sprintf("nodes %v of %d", nodes, c.p.Len()), nodes: nodes, destroy: func() {
		c.p.KillAll(nodes...)
		for _, i := range nodes {
			for _, path := range c.drives[i] {
				c.removeDirectory(path)
			}
		}
	}, replace: func() {
		for _, i := range nodes {
			c.p.Wipe(i)
			for _, path := range c.drives[i] {
				c.markDrive(path)
			}
		}
		for _, i := range nodes {
			c.p.Start(i)
		}
		c.p.WaitReady()
	}})
}

// codedLoss is a failure, and what the operator does about it.
type codedLoss struct {
	what             string
	nodes            []int // that are destroyed
	destroy, replace func()
}

// survive causes a loss and its replacement, while a client reads through each of the other nodes.
func (c *codedProcesses) survive(loss codedLoss) {
	var living []int
	for i := range c.p.Len() {
		if !slices.Contains(loss.nodes, i) {
			living = append(living, i)
		}
	}
	readers := c.startReaders(living)
	defer readers.stop()
	loss.destroy()
	destroyed := time.Now()
	report := c.waitForReport(living[0], loss)
	reported := time.Since(destroyed)
	readers.waitForRound()
	replaced := time.Now()
	loss.replace()
	c.waitForFullMargin()
	restored := time.Since(replaced)
	readers.stop()
	c.tb.Logf("%v, %s destroyed: %d of %d reads failed; %s after %.1f s; full margin %.1f s after the replacement",
		c.scheme, loss.what, readers.failed.Load(), readers.reads.Load(), report, reported.Seconds(), restored.Seconds())
}

// waitForReport waits until a node's status shows the loss and its health has a reason, and returns both. It judges each
// status by itself, because a slow member can miss one, which lowers the margin for that moment.
func (c *codedProcesses) waitForReport(through int, loss codedLoss) (report string) {
	wait.Until(c.tb, lossReportedMax, "report of the loss of "+loss.what, func() string {
		s, err := c.p.Status(through)
		reasons, healthErr := c.p.Reasons(through)
		margin := marginOf(s)
		report = fmt.Sprintf("margin %d and %v reported", margin, slices.Sorted(maps.Keys(reasons)))
		_, noMargin := reasons[nodehealth.CodeNoMargin]
		shown := margin == c.scheme.Parity()-2 && noMargin == (margin == 0)
		if len(loss.nodes) == 0 {
			shown = c.showsLostDrives(s)
			if !shown {
				c.testDrives() // no read touches a drive that has only parity or no shard, so it is idle (I18)
			}
		}
		if err != nil || !shown || len(reasons) == 0 {
			return fmt.Sprintf("%s: %v", report, errors.Join(err, healthErr))
		}
		return ""
	})
	return report
}

// showsLostDrives reports whether a status has two drives that are out of service. The margin must be smaller for as long as
// they have blobs. Repair moves those to the other drives, and may finish between two statuses.
func (c *codedProcesses) showsLostDrives(s operations.ClusterStatus) bool {
	var out, blobs int64
	for _, m := range s.Nodes {
		for _, d := range m.Drives {
			if d.Out() && !d.Displaced {
				out, blobs = out+1, blobs+d.Blobs
			}
		}
	}
	if blobs > 0 && marginOf(s) >= c.scheme.Parity() {
		c.tb.Fatalf("the margin is %d, although %d shards are on drives that are out of service", marginOf(s), blobs)
	}
	return out == 2
}

// codedReaders read all items in turn, whole and in ranges. They never retry.
type codedReaders struct {
	c             *codedProcesses
	rounds        []atomic.Int64 // by reader
	reads, failed atomic.Int64
	stopped       atomic.Bool
	running       sync.WaitGroup
}

func (c *codedProcesses) startReaders(nodes []int) *codedReaders {
	r := &codedReaders{c: c, rounds: make([]atomic.Int64, len(nodes))}
	for k, i := range nodes {
		random := rand.New(rand.NewPCG(testenv.Seed(c.tb), uint64(k)))
		r.running.Go(func() {
			for ; !r.stopped.Load(); r.rounds[k].Add(1) {
				for _, it := range c.items {
					from := random.IntN(len(it.data))
					r.read(i, it, 0, len(it.data))
					r.read(i, it, from, from+1+random.IntN(min(len(it.data)-from, 2<<20)))
				}
			}
		})
	}
	return r
}

func (r *codedReaders) read(through int, it codedItem, from, to int) {
	const pause = 50 * time.Millisecond // leaves a small machine time for its other tests
	r.reads.Add(1)
	if err := r.c.read(through, it, from, to); err != nil {
		r.failed.Add(1)
		r.c.tb.Error(err)
	}
	time.Sleep(pause)
}

// waitForRound waits until each reader has begun and finished a round over all items.
func (r *codedReaders) waitForRound() {
	var want []int64
	for k := range r.rounds {
		want = append(want, r.rounds[k].Load()+2)
	}
	for k := range r.rounds {
		r.c.p.WaitFor("a round of reads", func() bool { return r.rounds[k].Load() >= want[k] })
	}
}

func (r *codedReaders) stop() {
	r.stopped.Store(true)
	r.running.Wait()
}

// checkGrowth adds a fourth node. Each shard must either keep its file, or be fetched once by the new node.
func (c *codedProcesses) checkGrowth() {
	c.waitForFullMargin()
	before := map[storage.CID]driveFile{}
	for _, f := range c.files() {
		before[f.blob] = f
	}
	added := c.p.Join(c.bin, c.addDrives()...)
	c.waitForFullMargin()
	moved := 0
	for _, f := range c.files() {
		switch was := before[f.blob]; {
		case !f.isBlob:
		case f.node == added:
			moved++
		case f.path != was.path || !f.ModTime().Equal(was.ModTime()):
			c.tb.Errorf("%s was written again", f.path)
		}
	}
	var member operations.MemberStatus
	wait.Until(c.tb, codedWait, "the count of fetched shards", func() string { // a status can be older than the files
		s := c.waitForFullMargin()
		member = s.Nodes[slices.IndexFunc(s.Nodes, func(m operations.MemberStatus) bool { return m.HTTP == c.p.Addr(added) })]
		if member.PulledBlobs < int64(moved) {
			return fmt.Sprintf("%d of %d", member.PulledBlobs, moved)
		}
		return ""
	})
	if member.PulledBlobs != int64(moved) {
		c.tb.Errorf("%d shards moved, and %d were fetched", moved, member.PulledBlobs)
	}
	ofRing := 100 * float64(member.Shards) / (storage.Partitions * storage.ShardCount)
	ofFiles := 100 * float64(moved) / float64(c.contents*storage.ShardCount)
	c.tb.Logf("%v, three nodes to four: %.1f %% of the ring's places and %d of %d files (%.1f %%) moved, all to the new node; no other file was written",
		c.scheme, ofRing, moved, c.contents*storage.ShardCount, ofFiles)
	if ofRing > movedPercentMax || c.contents >= manyContents && ofFiles > movedPercentMax {
		c.tb.Errorf("at most %d %% may move", movedPercentMax)
	}
}
