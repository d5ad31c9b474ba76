//go:build linux

package testcluster_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ringbin/storage"
	"ringbin/testcluster/processes"
)

// The objects of one round of BenchmarkCodingCost.
const (
	costObjects   = 6
	costObjectMiB = 16
)

// BenchmarkCodingCost measures the CPU time of three nodes with drives, without their idle use. Each round uploads new
// objects through S3, downloads them, lets the nodes code them and erase the replicas, and downloads them again:
//
//	go test -run '^$' -bench CodingCost -benchtime 7x -timeout 0 ./testcluster
//
// It reports the medians of the rounds: each phase in CPU milliseconds per MiB, and two ratios within a round.
func BenchmarkCodingCost(b *testing.B) {
	bin := processes.Build(b)
	for _, scheme := range []storage.Scheme{storage.Scheme42, storage.Scheme33} {
		b.Run(scheme.String(), func(b *testing.B) {
			c := startCodedProcesses(b, bin, 3)
			c.putObject(0, costObjectMiB<<20)
			c.code(scheme) // the ring gets its places for shards only once
			rounds := map[string][]float64{}
			for b.Loop() {
				for unit, v := range c.measureRound() {
					rounds[unit] = append(rounds[unit], v)
				}
			}
			reportMedians(b, rounds)
		})
	}
}

func (c *codedProcesses) measureRound() bigFigures {
	const window, mib = 2 * time.Second, costObjects * costObjectMiB
	before, began := c.cpuTime(), time.Now()
	time.Sleep(window)
	idle := float64(c.cpuTime()-before) / float64(time.Since(began))
	measure := func(phase func()) float64 {
		before, began := c.cpuTime(), time.Now()
		phase()
		return (inMillis(c.cpuTime()-before) - idle*inMillis(time.Since(began))) / mib
	}
	c.p.Clients().Configure(0, fmt.Sprintf(`{"deletion_grace_seconds":%.0f}`, time.Hour.Seconds())) // nothing is coded yet
	var items []codedItem
	upload := measure(func() {
		for i := range costObjects {
			items = append(items, c.putObject(i%3, costObjectMiB<<20))
		}
		c.p.WaitFor("the third replicas", func() bool {
			return len(slices.DeleteFunc(c.files(), func(f driveFile) bool { return !f.isBlob || f.blob.IsShard() })) == 3*costObjects
		})
	})
	download := func() { // through the two nodes that did not receive the upload
		for i, it := range items {
			c.must(c.read((i+1)%3, it, 0, len(it.data)))
			c.must(c.read((i+2)%3, it, 0, len(it.data)))
		}
	}
	replicas := measure(download) / 2
	coding := measure(func() { c.code(c.scheme) })
	shards := measure(download) / 2
	return bigFigures{
		"upload-ms/MiB": upload, "coding-ms/MiB": coding, "replicas-ms/MiB": replicas, "shards-ms/MiB": shards,
		"coding/upload": coding / upload, "shards/replicas": shards / replicas,
	}
}

// cpuTime returns the user and system time of all nodes.
func (c *codedProcesses) cpuTime() (sum time.Duration) {
	for i := range c.p.Len() {
		sum += processCPU(c.tb, c.p.Pid(i))
	}
	return sum
}

func processCPU(tb testing.TB, pid int) time.Duration {
	tb.Helper()
	var t unix.Timespec
	clock := int32(^pid<<3 | 2) // the id that clock_getcpuclockid(3) returns
	if err := unix.ClockGettime(clock, &t); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(t.Nano())
}
