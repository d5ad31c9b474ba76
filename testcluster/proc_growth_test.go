//go:build !quick

package testcluster_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/service/operations"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

const growthFloorBytes = 16 << 20

// fullVolumes describes three nodes whose volumes are filled until uploads fail.
type fullVolumes struct {
	name          string
	size          int   // of each upload
	volumeBytes   int64 // 0: tinyDiskBytes
	floorBytes    int64 // 0: growthFloorBytes
	drives, coded bool
	noByteFree    bool // another file then takes the minimum free space too
}

func (v fullVolumes) floor() int64 { return cmp.Or(v.floorBytes, growthFloorBytes) }

// TestAddedNodesRelieveFullVolumes adds nodes to real processes on full volumes, with the default grace period. All
// uploads must then succeed without a further command. RINGBIN_GROWTHS, with any value, selects all setups.
func TestAddedNodesRelieveFullVolumes(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	setups := []fullVolumes{
		{name: "no byte free", size: 2 << 20, noByteFree: true},
		{name: "large blobs", size: 2 << 20},
		{name: "small blobs", size: 200_000, volumeBytes: 640 << 20, floorBytes: 256 << 20},
		{name: "drives", size: 2 << 20, drives: true, noByteFree: true},
		{name: "coding", size: 3 << 20, coded: true},
		{name: "drives and coding", size: 3 << 20, drives: true, coded: true, noByteFree: true},
	}
	sizes := []int{4, 6}
	if os.Getenv("RINGBIN_GROWTHS") == "" {
		setups, sizes = setups[:1], sizes[:1]
	}

	for _, setup := range setups {
		for _, nodes := range sizes {
			t.Run(fmt.Sprintf("3 to %d with %s", nodes, setup.name), func(t *testing.T) {
				(&fullCluster{fullVolumes: setup, t: t, bin: bin}).growTo(nodes)
			})
		}
	}
}

type fullCluster struct {
	fullVolumes

	t       *testing.T
	bin     string
	p       *processes.Cluster
	key     string
	volumes []string // those with the content, by node
	uploads uint64
}

// newVolumes mounts the volumes of one more node, and returns its flags.
func (c *fullCluster) newVolumes() (dataDir string, flags []string) {
	volume := testenv.SmallDisk(c.t, cmp.Or(c.volumeBytes, tinyDiskBytes))
	c.volumes = append(c.volumes, volume)
	flags = []string{fmt.Sprint("--free-floor-bytes=", c.floor()), "--ballast-bytes=4MiB"}
	if !c.drives {
		return filepath.Join(volume, "data"), flags
	}

	if out, err := exec.CommandContext(c.t.Context(), c.bin, "drive", "add", volume).CombinedOutput(); err != nil {
		c.t.Fatalf("drive add: %v: %s", err, out)
	}
	return filepath.Join(c.t.TempDir(), "data"), append(flags, "--drive="+volume)
}

func (c *fullCluster) growTo(nodes int) {
	var dataDirs [3]string
	var flags [3][]string
	for i := range 3 {
		dataDirs[i], flags[i] = c.newVolumes()
	}
	c.p = processes.Start(c.t, c.bin, 3, processes.Options{
		DataDir: func(i int) string { return dataDirs[i] },
		Args:    func(i int) []string { return flags[i] },
	})
	c.key = c.p.Account(100_000_000)
	c.fill()
	stored := c.uploads

	began := time.Now()
	for c.p.Len() < nodes {
		dataDir, flags := c.newVolumes()
		c.p.Join(c.bin, append(flags, "--data-dir="+dataDir)...)
	}
	c.p.WaitReady()
	c.p.WaitFor("the end of the rebalance", func() bool {
		st, err := c.p.Status(0)
		isUnplaced := func(m operations.MemberStatus) bool { return m.Partitions == 0 }
		return err == nil && len(st.Nodes) == nodes && st.NextRing == 0 && !slices.ContainsFunc(st.Nodes, isUnplaced)
	})
	c.size = min(c.size, 600_000) // so that they do not fill these small volumes again
	c.p.WaitFor("ten uploads in a row", func() bool { return c.upload(10) })
	c.t.Logf("%d uploads had filled the volumes; uploads succeed again %v after the first node was added", stored, time.Since(began).Round(time.Second))

	c.p.Forget(c.key)
	c.p.Check()
	stopProcesses(c.p)
}

// upload reports whether n uploads through all nodes in turn succeed.
func (c *fullCluster) upload(n int) bool {
	for range n {
		c.uploads++
		_, a, err := c.p.Client(int(c.uploads)%c.p.Len(), c.key).Put(content(c.uploads, c.size), 30)
		if a.Status == http.StatusInsufficientStorage {
			return false
		}
		if err != nil {
			c.t.Fatalf("upload: %v", err)
		}
	}
	return true
}

func (c *fullCluster) fill() {
	if c.coded {
		c.storeCodedContent()
	}
	for c.upload(1) {
		if c.uploads%uint64(8<<20/c.size) == 0 {
			c.awaitMeasuredSpace()
		}
	}
	if !c.noByteFree {
		return
	}

	for _, volume := range c.volumes {
		if os.WriteFile(filepath.Join(volume, "another-file"), make([]byte, 32<<20), 0o600) == nil {
			c.t.Fatalf("%s is not full", volume)
		}
	}
}

// awaitMeasuredSpace waits until nodes that are close to their floors know how little space is left. They measure it
// only once a second, in which fast uploads could take the whole of so small a floor.
func (c *fullCluster) awaitMeasuredSpace() {
	const nearFloor, tolerance = 32 << 20, 2 << 20 // for each node
	nodes := int64(len(c.volumes))

	c.p.WaitFor("a measurement of the free space", func() bool {
		var free, reported int64
		for _, volume := range c.volumes {
			usage, err := vfs.Default.GetDiskUsage(volume)
			if err != nil {
				c.t.Fatal(err)
			}
			free += int64(usage.AvailBytes)
		}
		if free > nodes*(c.floor()+nearFloor) {
			return true
		}

		st, err := c.p.Status(0)
		for i := range st.Nodes {
			reported += st.Nodes[i].FreeBytes
		}
		return err == nil && reported <= free+nodes*tolerance
	})
}

// storeCodedContent fills about half of the volumes with shards.
func (c *fullCluster) storeCodedContent() {
	c.p.Clients().Configure(0, `{"erasure_coding":"4+2","deletion_grace_seconds":2}`)
	for range 4 {
		if !c.upload(20) {
			c.t.Fatal("the volumes are full before the conversion")
		}
		wait.For(c.t, 2*time.Minute, "the conversion", func() bool {
			st, err := c.p.Status(0)
			return err == nil && st.Coding != nil && st.Coding.ReplicaBytes == 0
		})
	}
	c.p.Clients().Configure(0, `{"deletion_grace_seconds":86400}`)
}
