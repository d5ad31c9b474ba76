package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ringbin/cmd/internal/bench"
	"ringbin/cmd/internal/slowdisk"
)

// Servers are quiet when they use less than quietCPUs during quietWindow. Some never are, so the wait is limited.
const (
	quietCPUs   = 0.15
	quietWindow = 200 * time.Millisecond
	quietWithin = 10 * time.Second
)

// measureAll measures the selected systems. It saves the results after each trial, so that a failure loses only one.
func measureAll(ctx context.Context, o *options, progress io.Writer) (_ *results, err error) {
	systems, err := selectSystems(o, progress)
	if err != nil {
		return nil, err
	}
	if err := checkOutputs(o); err != nil {
		return nil, err
	}
	jobs, err := withoutImpossibleJobs(o, selectJobs(o), progress)
	if err != nil {
		return nil, err
	}
	r, err := describeSetup(ctx, o, systems, jobs)
	if err != nil {
		return nil, err
	}

	local := &files{}
	if local.dir, err = os.MkdirTemp(o.dir, "ringbin-compare-"); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(local.dir)) }()
	if err := local.create(o.sizes, jobs); err != nil {
		return nil, err
	}
	if err := copyPrograms(systems, local.dir); err != nil {
		return nil, err
	}

	for run := range o.runs {
		for _, i := range order(len(systems), run) {
			t := trial{o: o, system: systems[i], run: run + 1, files: local, progress: progress}
			measured, err := t.measureOnAllHardware(ctx, jobs)
			if err != nil {
				return nil, fmt.Errorf("%s, run %d: %w", t.system.name, t.run, err)
			}

			r.Systems[i].Runs = append(r.Systems[i].Runs, measured)
			if err := r.save(o.out); err != nil {
				return nil, err
			}
		}
	}
	return r, nil
}

// checkOutputs fails unless the results and the profiles can be saved. It creates the directory of the profiles.
func checkOutputs(o *options) error {
	if o.profiles != "" {
		err := os.MkdirAll(o.profiles, 0o700)
		if err == nil {
			err = checkWritable(filepath.Join(o.profiles, "probe"))
		}
		if err != nil {
			return fmt.Errorf("-profiles: %w", err)
		}
	}

	if err := checkWritable(o.out); err != nil {
		return fmt.Errorf("-out: %w", err)
	}
	return nil
}

// checkWritable fails unless a file can be written. It leaves an existing file unchanged, and no new one behind.
func checkWritable(file string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		return errors.Join(f.Close(), os.Remove(file))
	}

	if errors.Is(err, fs.ErrExist) {
		f, err = os.OpenFile(file, os.O_WRONLY, 0)
	}
	if err != nil {
		return err
	}
	return f.Close()
}

// order returns the indexes of n systems in the order of a run. Every second run is reversed, so that a machine that
// gets slower or faster favors no system.
func order(n, run int) []int {
	indexes := make([]int, n)
	for i := range indexes {
		indexes[i] = i
	}
	if run%2 == 1 {
		slices.Reverse(indexes)
	}
	return indexes
}

// describeSetup returns results that have the machine and the versions, but no runs yet.
func describeSetup(ctx context.Context, o *options, systems []system, jobs []job) (r *results, err error) {
	r = &results{Sizes: o.sizes}
	r.Machine.Processor, r.Machine.MemoryBytes = bench.DescribeHardware()
	if r.Machine.Machine, err = bench.MeasureMachine(o.dir); err != nil {
		return nil, err
	}

	if slices.ContainsFunc(jobs, func(j job) bool { return j.uploads != "" }) {
		if r.Rclone, err = version(ctx, "rclone", "version"); err != nil {
			return nil, fmt.Errorf("install rclone, or use make bench, which does not need it: %w", err)
		}
	}

	for _, s := range systems {
		v, err := version(ctx, s.program, s.versionArg)
		if err != nil {
			return nil, err
		}
		r.Systems = append(r.Systems, systemResults{Name: s.name, Version: v})
	}
	return r, nil
}

// trial is one run of one system, with new servers and an empty bucket.
type trial struct {
	o        *options
	system   system
	run      int
	files    *files
	progress io.Writer
	hardware hardware

	disks     disks
	device    slowdisk.Counts // after the previous job
	servers   *bench.Servers
	target    bench.Options
	endpoint  int // index of the URL that rclone uses
	generator *bench.Generator
	last      bench.Usage // after the previous job
}

// measureOnAllHardware runs a copy of the trial for each kind of hardware that the jobs need.
func (t *trial) measureOnAllHardware(ctx context.Context, jobs []job) (runResults, error) {
	all := runResults{}
	for _, h := range allHardware() {
		own := slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !h.has(j) || !j.runsOn(t.system) })
		if len(own) == 0 {
			continue
		}

		one := *t
		one.hardware = h
		measured, err := one.measure(ctx, own)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, measured)
	}
	return all, nil
}

func (t *trial) measure(ctx context.Context, jobs []job) (runResults, error) {
	link := &bench.Link{RoundTrip: t.hardware.roundTrip}
	defer link.Wait()
	ctx, closeLink := context.WithCancel(ctx)
	defer closeLink()

	measured := runResults{}
	err := bench.WithServers(t.o.dir, func(s *bench.Servers) (err error) {
		defer func() {
			t.disks.speedUp()
			err = errors.Join(err, s.Kill(), t.disks.close())
		}()

		t.servers = s
		t.target = bench.DefaultOptions()
		t.target.Program = t.system.program
		t.target.Nodes = t.system.replicas
		t.target.NodeArgs = t.system.nodeArgs
		if link.RoundTrip > 0 {
			t.target.Link = link
		}
		t.generator = bench.NewGenerator(&t.target)
		defer t.generator.Close()

		if err := t.start(ctx); err != nil {
			return err
		}

		for _, j := range jobs {
			if !j.runsOn(t.system) {
				continue
			}
			m, err := t.measureJob(ctx, j)
			if err != nil {
				return fmt.Errorf("%s: %w", j.name, err)
			}
			measured[j.name] = m
			_, _ = fmt.Fprintf(t.progress, "run %d of %d  %-10s  %-23s  %6.2f s  %6.2f s of server CPU\n", t.run, t.o.runs, t.system.name, j.name, m.Seconds, m.CPUSeconds)
		}
		return nil
	})
	return measured, err
}

// start starts the servers and creates the bucket. A few uploads of a size that no job reads absorb the work that servers
// do only once, such as creating SeaweedFS's volumes.
func (t *trial) start(ctx context.Context) (err error) {
	if err := t.mountDisks(ctx); err != nil {
		return err
	}
	if err := t.system.start(ctx, t.servers, &t.target); err != nil {
		return err
	}
	if err := t.servers.WaitFor(ctx, "a bucket", t.target.S3.CreateBucket); err != nil {
		return err
	}

	t.target.Duration = quietWindow
	err = t.servers.WaitFor(ctx, "uploads", func(ctx context.Context) error {
		row, err := t.generator.Measure(ctx, bench.S3Upload, 4<<10, len(t.target.S3.URLs))
		if err != nil {
			return err
		}
		if row.Failed > 0 {
			return errors.New(row.FirstError)
		}
		return nil
	})
	if err != nil {
		return err
	}

	t.target.Duration = t.o.sizes.Duration
	err = t.settle(ctx)
	t.disks.slowDown(t.hardware)
	return err
}

func (t *trial) measureJob(ctx context.Context, j job) (m measurement, err error) {
	if j.prepare != nil {
		if err := j.prepare(ctx, t); err != nil {
			return m, err
		}
	}

	stopProfiles := func() error { return nil }
	if t.o.profiles != "" && !t.hardware.losesPower {
		stem := filepath.Join(t.o.profiles, fmt.Sprintf("%s-%s-run%d", t.system.name, j.name, t.run))
		if stopProfiles, err = startProfiles(ctx, t.target.AdminURLs, stem); err != nil {
			return m, err
		}
	}

	pids := t.servers.PIDs()
	before := t.last
	deviceBefore := t.device

	began := time.Now()
	cpuBefore := bench.CPUSeconds(pids)
	err = j.run(ctx, t, &m)
	m.Seconds = time.Since(began).Seconds()
	if t.hardware.losesPower { // the processes that were measured are gone
		return m, err
	}
	cpuAfter := bench.CPUSeconds(pids)

	err = errors.Join(err, stopProfiles())
	if err == nil && j.verify != nil {
		err = j.verify(ctx, t)
	}
	if err == nil {
		err = t.settle(ctx)
	}

	m.CPUSeconds = cpuAfter - cpuBefore
	m.CPUAfterSeconds = bench.CPUSeconds(pids) - cpuAfter
	m.MemoryBytes = t.last.Proportional
	m.PeakMemoryBytes = t.last.ProportionalPeak()
	m.DiskBytes = t.last.Disk - before.Disk
	m.WrittenBytes = float64(t.device.Written - deviceBefore.Written)
	m.Flushes = float64(t.device.Flushes - deviceBefore.Flushes)
	return m, err
}

// settle waits for the servers' background work and for the disk, so that the next job does not pay for them.
func (t *trial) settle(ctx context.Context) error {
	pids := t.servers.PIDs()
	for deadline := time.Now().Add(quietWithin); time.Now().Before(deadline); {
		before := bench.CPUSeconds(pids)
		if err := pause(ctx, quietWindow); err != nil {
			return err
		}
		if bench.CPUSeconds(pids)-before < quietCPUs*quietWindow.Seconds() {
			break
		}
	}

	if t.hardware.hasDisks {
		var err error
		t.device, err = t.countDeviceWork()
		return err
	}

	err := bench.SyncDisk(t.servers.Dir)
	t.last = bench.ReadUsage(pids, t.servers.Dir)
	return err
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
