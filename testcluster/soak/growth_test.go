package soak

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"testing"

	"ringbin/node/datadir"
)

const mib = 1 << 20

// resource is something that must not keep growing under a steady load.
type resource struct {
	name   string
	metric string // it is read from this metric, or else
	dir    string // it is the size of this directory of the node
	unit   float64
	// slack is how much it may grow, in units. It covers buffers and caches that fill up to a fixed limit.
	slack float64
	// withData means that it is proportional to the live data. That follows the rate of writes, and may double by chance.
	withData bool
	// perKeptByte is how many bytes it needs for each byte of the records that are kept for ever.
	perKeptByte float64
}

var resources = []resource{
	// The leader has more goroutines and connections than a follower.
	{name: "goroutines", metric: "go_goroutines", unit: 1, slack: 25},
	{name: "open files", metric: "process_open_fds", unit: 1, slack: 25},
	{name: "Go heap in use, MiB", metric: "go_memstats_heap_alloc_bytes", unit: mib, slack: 16},
	// Pebble's block caches and memtables are outside the Go heap and fill slowly. A leader also opens a copy of the
	// metadata for each backup.
	{name: "resident memory, MiB", metric: "process_resident_memory_bytes", unit: mib, slack: 96},
	{name: "stored blobs", metric: "ringbin_store_blobs", unit: 1, slack: 200, withData: true},
	// Raft keeps two snapshots, and writes a third one before it deletes the oldest.
	{name: "disk: Raft log, MiB", dir: datadir.Raft, unit: mib, slack: 16, withData: true, perKeptByte: 3},
	{name: "disk: metadata, MiB", dir: datadir.Meta, unit: mib, slack: 64, perKeptByte: 2},
	// The store compacts small blobs when it has 64 MiB of garbage, and it recycles its write-ahead logs.
	{name: "disk: blobs, MiB", dir: datadir.Blobs, unit: mib, slack: 128},
	{name: "disk: request log, MiB", dir: datadir.Logs, unit: mib, slack: 16},
	{name: "disk: spool, MiB", dir: datadir.Spool, unit: mib, slack: 16},
}

// The resources that belong to the whole cluster.
var (
	stateRows  = resource{name: "rows that expire or are deleted", unit: 1, slack: 1000, withData: true}
	backupDisk = resource{name: "disk: backups, MiB", unit: mib, slack: 16, withData: true, perKeptByte: 2 * backupsKept}
)

// usage has the readings of all resources at one moment.
type usage struct {
	day      int64
	rate     float64 // acknowledged writes per second in the last round
	readings []reading
	kept     tableSize // of the records that are kept for ever
}

type reading struct {
	resource

	of    string // a node, or the cluster
	value float64
}

// grown describes the resources that have grown too much. A single reading may catch a resource just before or after
// a clean-up, so the medians of the early and the late readings are compared.
func grown(early, late []usage) (found []string) {
	keptBytes := float64(late[len(late)-1].kept.bytes - early[0].kept.bytes)
	rate := func(u usage) float64 { return u.rate }
	faster := max(1, median(late, rate)/median(early, rate)) // other programs may have left the machine meanwhile
	for k, r := range early[0].readings {
		value := func(u usage) float64 { return u.readings[k].value }
		from, to := median(early, value), median(late, value)
		maximum := from + r.slack + r.perKeptByte*keptBytes/r.unit
		if r.withData {
			maximum += (2*faster - 1) * from
		}
		if to > maximum {
			found = append(found, fmt.Sprintf("%s of %s grew from %.1f to %.1f, want at most %.1f", r.name, r.of, from, to, maximum))
		}
	}
	return found
}

func median(all []usage, value func(usage) float64) float64 {
	var v []float64
	for _, u := range all {
		v = append(v, value(u))
	}
	slices.Sort(v)
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// dirSize returns the total size of the files below dir. It skips files that disappear meanwhile.
func dirSize(dir string) (size float64, err error) {
	err = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		if err == nil && !e.IsDir() {
			size += float64(info.Size())
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return size, err
}

func TestGrowthIsNoticed(t *testing.T) {
	series := func(r resource, keptMiB int, values ...float64) (all []usage) {
		for _, v := range values {
			all = append(all, usage{rate: 1, readings: []reading{{resource: r, value: v}}, kept: tableSize{bytes: keptMiB * mib}})
		}
		return all
	}
	plain, disk := resource{unit: 1, slack: 10}, resource{unit: mib, slack: 10, perKeptByte: 2}
	data, busy := resource{unit: 1, withData: true}, series(resource{unit: 1}, 0, 300)
	busy[0].rate = 3
	for name, c := range map[string]struct {
		early, late []usage
		grows       bool
	}{
		"a leak":                     {series(plain, 0, 100, 102), series(plain, 0, 118, 120), true},
		"a spike":                    {series(plain, 0, 100, 104, 102), series(plain, 0, 105, 180, 103), false},
		"data at the same rate":      {series(data, 0, 100), series(data, 0, 300), true},
		"data at a higher rate":      {series(data, 0, 100), busy, false},
		"the ledger":                 {series(disk, 1, 100), series(disk, 21, 145), false},
		"more than the ledger needs": {series(disk, 1, 100), series(disk, 21, 155), true},
	} {
		if found := grown(c.early, c.late); len(found) > 0 != c.grows {
			t.Errorf("%s: %q", name, found)
		}
	}
}
