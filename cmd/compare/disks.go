package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"ringbin/cmd/internal/bench"
	"ringbin/cmd/internal/slowdisk"
)

// The jobs of these groups run in trials of their own, in which each node has a simulated disk.
const (
	groupSlowDisk   = "slow-disk"   // every flush takes slowFlush
	groupSlowMember = "slow-member" // the last node's disk transfers slowMemberRate

	slowFlush      = 8 * time.Millisecond
	slowMemberRate = 2 * mib
)

func isSimulated(group string) bool { return group == groupSlowDisk || group == groupSlowMember }

// hardware returns the job's group if that has simulated disks, and otherwise "".
func (j job) hardware() string {
	if isSimulated(j.group) {
		return j.group
	}
	return ""
}

// Names of the jobs with simulated disks that other code refers to.
const (
	jobSlowSmall  = "slow-upload-small"
	jobSlowPhotos = "slow-upload-photos"
	jobSlowVideo  = "slow-upload-video"
)

func slowDiskJobs() []job {
	video := formatSize(videoBytes)
	deleteFew := func(ctx context.Context, t *trial, _ *measurement) error {
		_, err := t.rclone(ctx, "delete", t.remote(fewDir))
		return err
	}

	return inGroup(groupSlowDisk,
		uploadJob(jobSlowSmall, fmt.Sprintf("Upload %d small files", fewFiles), fewDir),
		job{name: "slow-delete", title: "Delete them one by one", needs: jobSlowSmall, run: deleteFew},
		uploadJob(jobSlowPhotos, fmt.Sprintf("Upload %d files of 200 KB", photoFiles), photosDir),
		uploadJob(jobSlowVideo, "Upload "+video, videoDir),
	)
}

// slowMemberJobs repeat their work with the slow node off, which is the least that a cluster should achieve.
func slowMemberJobs() []job {
	video := formatSize(videoBytes)
	withoutIt := uploadJob("off-upload", "Upload "+video+" with that node off", otherVideoDir)
	withoutIt.prepare = (*trial).killLastNode

	return inGroup(groupSlowMember,
		uploadJob("member-upload", "Upload "+video, videoDir),
		downloadJob("member-download", "Download it", videoDir, "member-upload"),
		withoutIt,
		downloadJob("off-download", "Download that", otherVideoDir, withoutIt.name),
	)
}

func inGroup(group string, jobs ...job) []job {
	for i := range jobs {
		jobs[i].group = group
	}
	return jobs
}

// withoutImpossibleJobs leaves out the jobs with simulated disks if there are none, unless the options name jobs.
func withoutImpossibleJobs(o *options, jobs []job, notes io.Writer) ([]job, error) {
	needsDisks := func(j job) bool { return j.hardware() != "" }
	if !slices.ContainsFunc(jobs, needsDisks) {
		return jobs, nil
	}

	err := slowdisk.Check(slowdisk.Ext4)
	if err == nil || o.jobs != nil {
		return jobs, err
	}

	_, _ = fmt.Fprintf(notes, "Skipping %s and %s: %v.\n", groupSlowDisk, groupSlowMember, err)
	return slices.DeleteFunc(jobs, needsDisks), nil
}

// nodeDir returns the directory in which the node with an index keeps all its data.
func nodeDir(s *bench.Servers, i int) string { return filepath.Join(s.Dir, "n"+strconv.Itoa(i+1)) }

// disks are the simulated disks of a trial, one for each node.
type disks []*slowdisk.Disk

func (t *trial) mountDisks(ctx context.Context) error {
	if t.hardware == "" {
		return nil
	}

	for i := range t.system.replicas {
		d, err := slowdisk.Mount(ctx, nodeDir(t.servers, i), nodeDir(t.servers, i)+"-disk", slowdisk.Options{FileSystem: slowdisk.Ext4})
		if err != nil {
			return err
		}
		t.disks = append(t.disks, d)
	}
	return nil
}

// slowDown is called once the servers have started.
func (all disks) slowDown(group string) {
	for i, d := range all {
		if group == groupSlowDisk {
			d.SetSpeed(slowdisk.Speed{Flush: slowFlush})
		} else if i == len(all)-1 {
			d.SetSpeed(slowdisk.Speed{BytesPerSecond: slowMemberRate})
		}
	}
}

// speedUp lets a process that is being killed finish its writes.
func (all disks) speedUp() {
	for _, d := range all {
		d.SetSpeed(slowdisk.Speed{})
	}
}

func (t *trial) killLastNode() error {
	t.disks.speedUp()
	return t.servers.Stop(len(t.disks)-1, os.Kill)
}

// countDeviceWork returns the totals of the simulated disks, after syncing them. A slow member is never in step, and
// is not waited for.
func (t *trial) countDeviceWork() (total slowdisk.Counts, _ error) {
	if t.hardware != groupSlowDisk {
		return total, nil
	}

	for i := range t.disks {
		if err := bench.SyncDisk(nodeDir(t.servers, i)); err != nil {
			return total, err
		}
		c := t.disks[i].Counts()
		total.Flushes += c.Flushes
		total.Written += c.Written
	}
	return total, nil
}

func (all disks) close() (err error) {
	for _, d := range all {
		err = errors.Join(err, d.Close())
	}
	return err
}

var slowHeadings = map[string]string{groupSlowDisk: "Seconds with slow flushes", groupSlowMember: "Seconds with a slow member"}

// simulatedTables returns the tables of a group, with columns only for the systems that have run it.
func (r *results) simulatedTables(group string) []table {
	of := r.only(func(j job) bool { return j.group == group })
	tables := []table{of.jobTable(slowHeadings[group], group, withSpread(timeOf))}
	if group != groupSlowDisk {
		return tables
	}

	t := of.newTable("At the devices")
	add := func(title, job string, value func(measurement) float64) {
		t.add(title, of.cells(func(s systemResults) string { return formatMedian(s.values(job, value)) }))
	}

	written := func(m measurement) float64 { return m.WrittenBytes / m.UploadedBytes }
	add("Bytes written per byte stored, small files", jobSlowSmall, written)
	add("Bytes written per byte stored, 200 KB", jobSlowPhotos, written)
	add("Bytes written per byte stored, large file", jobSlowVideo, written)
	add("Flushes per small file", jobSlowSmall, func(m measurement) float64 { return m.Flushes / fewFiles })
	return append(tables, t)
}

// only returns the results of the systems that have run any of some jobs.
func (r *results) only(matches func(job) bool) *results {
	some := *r
	some.Systems = slices.DeleteFunc(slices.Clone(r.Systems), func(s systemResults) bool {
		hasRun := func(j job) bool { return matches(j) && s.values(j.name, timeOf) != nil }
		return !slices.ContainsFunc(allJobs(r.Sizes), hasRun)
	})
	return &some
}

// onRealDisks returns the results of the systems that have run jobs without simulated disks.
func (r *results) onRealDisks() *results {
	return r.only(func(j job) bool { return j.hardware() == "" })
}
