//go:build unix

package meta

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"ringbin/storage/pebbledb"
	"ringbin/testcluster/wait"
)

// Sizes of [BenchmarkVersions].
const (
	versionNames   = 1000 // names with objects
	versionsMax    = 10_000
	versionPages   = 2000 // pages over which the cost of a page is averaged
	versionBatches = 100  // entries of growthBatch uploads for each measurement of an upload
	versionQuiet   = 10   // looks at Pebble without a compaction after which none is due
)

// versionGrowth is metadata with a bucket whose versions and deleted names get more and more.
type versionGrowth struct {
	*growth

	rng             *rand.Rand
	versions, names uint64 // how many versions and deleted names there are
}

func newVersionGrowth(b *testing.B) *versionGrowth {
	b.Helper()
	g := &versionGrowth{growth: newGrowth(b), rng: rand.New(rand.NewPCG(1, 1))}
	g.must(g.raise(LevelNewest))
	for _, name := range []string{"lists", "versions", "plain"} {
		g.must(CreateBucket{Name: name, Account: "bob"})
		if name != "plain" {
			g.must(UpdateBucket{Name: name, Versioning: new(VersionsEnabled)})
		}
	}
	g.index = uint64(len(g.log))
	return g
}

// objectName returns one of the names with objects. The names of [deletedName] are between them.
func objectName(i uint64) string { return fmt.Sprintf("object-%04d", i%versionNames) }

func deletedName(i uint64) string { return fmt.Sprintf("%s/%07d", objectName(i), i/versionNames) }

// put returns the command for an object with content of its own.
func (g *versionGrowth) put(bucket, name string) []byte {
	cid := g.cid(g.taken)
	g.taken++
	h := g.header()
	return g.encoded(&h, PutObject{Bucket: bucket, Key: name, CID: cid, ETag: `"0123456789abcdef0123456789abcdef"`, Receipts: g.proof(cid)})
}

// grow writes versions and deletes names until there are n of each.
func (g *versionGrowth) grow(n uint64) {
	g.reopen(Options{MemTableBytes: 256 << 20, CacheBytes: 1 << 30})
	for g.versions < n {
		var commands [][]byte
		for ; len(commands) < growthFast && g.versions < n; g.versions++ {
			commands = append(commands, g.put("lists", objectName(g.versions)))
		}
		g.now += growthFast * 1000 / growthPerSecond
		g.apply(commands)
	}
	for g.names < n {
		c := DeleteObjects{Bucket: "lists"}
		for ; len(c.Objects) < deletionsMax && g.names < n; g.names++ {
			c.Objects = append(c.Objects, ObjectDeletion{Key: deletedName(g.names)})
		}
		h := g.header()
		g.apply([][]byte{g.encoded(&h, c)})
	}
	g.reopen(Options{})
	quiet := 0
	wait.For(g.b, 10*time.Minute, "end of the compactions", func() bool { // they would count as costs of the pages
		quiet++
		if m := pebbledb.Unwrap(g.f.db.Pebble()).Metrics(); m.Compact.NumInProgress+m.Flush.NumInProgress > 0 {
			quiet = 0
		}
		return quiet == versionQuiet
	})
	g.holds("lists", versionNames, 2*n-versionNames)
}

// holds checks that no upload was refused. Markers of deleted names count as old versions.
func (g *versionGrowth) holds(bucket string, objects, old uint64) {
	got, _, err := g.f.Bucket(bucket)
	if err != nil || uint64(got.Objects) != objects || uint64(got.Versions) != old {
		g.b.Fatalf("bucket %s has %d objects and %d old versions, want %d and %d: %v", bucket, got.Objects, got.Versions, objects, old, err)
	}
}

// page returns the CPU time of a page, in microseconds. read reads two pages that begin at a name.
func (g *versionGrowth) page(read func(name uint64)) float64 {
	return g.cost(versionPages, func() {
		for range versionPages / 2 {
			read(g.rng.Uint64N(versionNames / 2)) // so that all pages are full
		}
	})
}

func (g *versionGrowth) objects(name uint64) {
	l := ObjectList{Bucket: "lists", After: objectName(name), Limit: growthPage}
	for range 2 {
		page, err := g.f.Objects(l)
		if err != nil || len(page.Objects) != growthPage {
			g.b.Fatal(len(page.Objects), err)
		}
		l.After = page.Objects[growthPage-1].Key
	}
}

// objectVersions begins with the versions of a name or with the deleted names behind it. The second page
// begins among them.
func (g *versionGrowth) objectVersions(name uint64) {
	l := VersionList{Bucket: "lists", AfterKey: objectName(name), Limit: growthPage}
	if g.rng.IntN(2) == 0 {
		l.AfterKey += "/~"
	}
	for range 2 {
		page, err := g.f.ObjectVersions(l)
		if err != nil || len(page.Versions) != growthPage {
			g.b.Fatal(len(page.Versions), err)
		}
		l.AfterKey, l.AfterVersion = page.LastKey, page.Last
	}
}

// puts returns the CPU time of an upload into each of two buckets, in microseconds.
func (g *versionGrowth) puts(name func(i uint64) string) (plain, versions float64) {
	const n = versionBatches * growthBatch
	for i := uint64(0); i < n; i += growthBatch {
		for _, to := range []struct {
			bucket string
			cost   *float64
		}{{"plain", &plain}, {"versions", &versions}} {
			commands := make([][]byte, growthBatch)
			for k := range commands {
				commands[k] = g.put(to.bucket, name(i+uint64(k)))
			}
			g.now += growthBatch * 1000 / growthPerSecond
			*to.cost += g.cost(n, func() { g.apply(commands) })
		}
	}
	return plain, versions
}

// BenchmarkVersions measures pages of both lists with few and with many versions and deleted names, and
// uploads into a bucket with versions and into one without. RINGBIN_VERSIONS is the larger number of
// versions of 1000 names, and of deleted names.
func BenchmarkVersions(b *testing.B) {
	report := func(name string, values map[string]float64) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
			}
			for unit, v := range values {
				b.ReportMetric(v, unit)
			}
			b.ReportMetric(0, "ns/op") // hides a meaningless number
		})
	}
	g := newVersionGrowth(b)
	var few [2]float64
	for _, n := range []uint64{versionNames, sizeFrom(b, "RINGBIN_VERSIONS", versionsMax)} {
		g.grow(n)
		objects, versions := g.page(g.objects), g.page(g.objectVersions)
		if few[0] == 0 {
			few = [2]float64{objects, versions}
		}
		report(fmt.Sprint(n), map[string]float64{
			"cpu-us/objects-page": objects, "cpu-us/versions-page": versions, "x-objects-page": objects / few[0], "x-versions-page": versions / few[1],
		})
	}
	const written = versionBatches * growthBatch
	for i, what := range []string{"new names", "the same names"} {
		plain, versions := g.puts(func(i uint64) string { return fmt.Sprintf("new-%07d", i) })
		g.holds("plain", written, 0)
		g.holds("versions", written, uint64(i)*written)
		report(what, map[string]float64{"cpu-us/put": plain, "cpu-us/put-version": versions, "x-put": versions / plain})
	}
}
