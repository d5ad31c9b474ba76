//go:build unix

package blob

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"ringbin/storage"
)

// growth is a store on real files, with the options of production, that stores
// one bundle of small blobs after the other.
type growth struct {
	b    *testing.B
	dir  string
	s    *Store
	held uint64
	body []byte
}

// Settings of the benchmark.
const (
	growthSize     = 1 << 10
	growthBundle   = 64     // blobs of one bundle
	growthFast     = 256    // the same while nothing is measured
	growthMeasured = 64_000 // largest number of blobs over which the cost of a put is averaged
	growthReads    = 20_000 // the same for a get
	growthLook     = 50 * time.Millisecond
	growthStill    = 4       // checks in a row without a compaction
	growthHot      = 1000    // blobs that are read repeatedly
	growthMax      = 100_000 // blobs, unless RINGBIN_GROWTH has another number
)

func (g *growth) open() {
	s, err := Open(g.dir, Options{FreeFloorBytes: -1})
	if err != nil {
		g.b.Fatal(err)
	}
	g.s = s
}

func (g *growth) close() {
	if err := g.s.Close(); err != nil {
		g.b.Error(err)
	}
}

// content returns the blob with a number.
func (g *growth) content(i uint64) []byte {
	binary.BigEndian.PutUint64(g.body, i)
	return g.body
}

// bundle returns the next blobs.
func (g *growth) bundle(n int) []bundledBlob {
	blobs := make([]bundledBlob, n)
	for i := range blobs {
		body := append([]byte(nil), g.content(g.held)...)
		blobs[i] = bundledBlob{cid: storage.SumCID(body), content: body}
		g.held++
	}
	return blobs
}

// put adds blobs until there are so many.
func (g *growth) put(blobs uint64, bundle int) {
	for g.held < blobs {
		for _, r := range g.s.putAll(g.b.Context(), g.bundle(int(min(uint64(bundle), blobs-g.held))), Mark{Generation: 1, Time: 1}) {
			if r.Err != nil {
				g.b.Fatal(r.Err)
			}
		}
	}
}

// cost returns the CPU time of this process, in microseconds, for each of the n
// operations of do. It includes compactions, but not other processes.
func (g *growth) cost(n int, do func()) float64 {
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			g.b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	start := used()
	do()
	return float64((used() - start).Nanoseconds()) / 1000 / float64(n)
}

// get reads complete blobs.
func (g *growth) get(n int, number func() uint64) float64 {
	return g.cost(n, func() {
		for range n {
			r, err := g.s.Open(g.b.Context(), storage.SumCID(g.content(number())), 0, -1)
			if err != nil {
				g.b.Fatal(err)
			}
			if n, err := r.WriteTo(io.Discard); err != nil || n != growthSize {
				g.b.Fatalf("%d bytes, %v", n, err)
			}
			if err := r.Close(); err != nil {
				g.b.Fatal(err)
			}
		}
	})
}

// rest waits until no flush and no compaction is in progress.
func (g *growth) rest() {
	tick := time.NewTicker(growthLook)
	defer tick.Stop()
	for still := 0; still < growthStill; still++ {
		<-tick.C
		if g.s.DiskStats().Running > 0 {
			still = 0
		}
	}
}

// written returns the number of bytes written to the disk.
func (g *growth) written() uint64 {
	d := g.s.DiskStats()
	return d.Logged + d.Flushed + d.Compacted
}

// measured returns all figures for a store of so many blobs. Computing their CIDs
// is not included.
func (g *growth) measured(n uint64) map[string]float64 {
	m := map[string]float64{}
	g.put(max(n, growthMeasured)-growthMeasured, growthFast)
	g.rest()
	last := int(n - g.held)
	before := g.written()
	cost := g.cost(last, func() {
		g.put(n, growthBundle)
		g.rest()
	})
	m["written/byte"] = float64(g.written()-before) / float64(last*growthSize)
	held := g.held
	m["cpu-us/put"] = cost - g.cost(last, func() { g.bundle(last) })
	g.held = held
	g.close()
	began := time.Now()
	g.open()
	m["ms/open"] = float64(time.Since(began).Milliseconds())
	g.rest()
	rng := rand.New(rand.NewPCG(n, 1))
	reads := min(growthReads, last)
	naming := g.cost(growthReads, func() {
		for range growthReads {
			storage.SumCID(g.content(1))
		}
	})
	m["cpu-us/cold"] = g.get(reads, func() uint64 { return rng.Uint64N(n) }) - naming
	hot := func() uint64 { return rng.Uint64N(growthHot) }
	g.get(4*growthHot, hot)
	m["cpu-us/hot"] = g.get(growthReads, hot) - naming
	m["cpu-us/absent"] = g.cost(growthReads, func() {
		for i := range uint64(growthReads) {
			if _, found, err := g.s.Stat(storage.SumCID(g.content(n + i))); found || err != nil {
				g.b.Fatal(found, err)
			}
		}
	}) - naming
	return m
}

// BenchmarkGrowth measures what a growing store of 1 KiB blobs costs, in CPU time
// of the whole process. RINGBIN_GROWTH is the largest number of blobs.
func BenchmarkGrowth(b *testing.B) {
	maximum := uint64(growthMax)
	if text, given := os.LookupEnv("RINGBIN_GROWTH"); given {
		var err error
		if maximum, err = strconv.ParseUint(text, 10, 64); err != nil {
			b.Fatal(err)
		}
	}
	g := &growth{b: b, dir: b.TempDir(), body: content(1, growthSize)}
	g.open()
	defer func() { g.close() }()
	for n := uint64(1000); n <= maximum; n *= 10 {
		m := g.measured(n)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
			}
			for unit, v := range m {
				b.ReportMetric(v, unit)
			}
			b.ReportMetric(0, "ns/op") // it would be meaningless
		})
	}
}
