//go:build unix

package meta

import (
	"testing"

	"ringbin/storage/clock"
	"ringbin/storage/table"
)

// benchBatch is the number of commands in one entry under load.
const benchBatch = 32

func BenchmarkEncode(b *testing.B) {
	g := newGrowth(b)
	h, c := g.next()
	for b.Loop() {
		if _, err := EncodeCommand(h, c); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	g := newGrowth(b)
	command := g.commands(1)[0]
	for b.Loop() {
		if _, err := ValidateCommand(command); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkEncodeEntry(b *testing.B) {
	g := newGrowth(b)
	commands := g.commands(benchBatch)
	for b.Loop() {
		table.EncodeEntry(clock.Stamp{Running: testStart}, commands)
	}
}

func BenchmarkDecodeEntry(b *testing.B) {
	g := newGrowth(b)
	data := table.EncodeEntry(clock.Stamp{Running: testStart}, g.commands(benchBatch))
	for b.Loop() {
		if err := table.VerifyChecksum(data); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkApplyUpload measures one upload in an entry of benchBatch uploads.
func BenchmarkApplyUpload(b *testing.B) {
	g := newGrowth(b)
	for b.Loop() {
		b.StopTimer()
		commands := g.commands(benchBatch)
		b.StartTimer()
		g.apply(commands)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*benchBatch), "ns/upload")
}
