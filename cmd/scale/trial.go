package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	"ringbin/cmd/internal/bench"
)

// The nodes are quiet once they have used less than quietCPUs for quietPolls in a row. That outlasts the delay
// before a node's first garbage collection.
const (
	nodes      = 3
	pollEvery  = time.Second
	quietCPUs  = 0.15
	quietPolls = 6
)

// trial measures one size.
type trial struct {
	o        *options
	objects  int
	servers  *bench.Servers
	results  *table
	nodeArgs []string // that the nodes get after the fill

	target bench.Options
	client *client
}

func (t *trial) measure(ctx context.Context) error {
	if t.o.standby > 0 {
		return t.measureStandby(ctx)
	}
	if t.o.follow > 0 {
		return t.measureFollowing(ctx)
	}

	steps := []func(context.Context) error{t.startFilled, t.measureRequests, t.measureIdle}
	if t.o.events {
		steps = append(steps, t.measureRestart, t.measureReplacement, t.measureBackup)
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func nodeName(node int) string { return fmt.Sprint("n", node+1) }

func (t *trial) dataDir(node int) string { return filepath.Join(t.servers.Dir, nodeName(node)) }

func (t *trial) startFilled(ctx context.Context) (err error) {
	t.target = bench.Options{Program: t.o.ringbin, Nodes: nodes}
	if err := bench.StartCluster(ctx, t.servers, &t.target); err != nil {
		return err
	}
	if err := t.servers.WaitFor(ctx, "a bucket", t.target.S3.CreateBucket); err != nil {
		return err
	}

	if t.client, err = newClient(t.target.S3, t.objects); err != nil {
		return err
	}
	putErr := t.client.put(ctx, 0, modelKey)
	awaitErr := t.awaitBlobs(ctx, 0, 1)
	if err := errors.Join(putErr, awaitErr); err != nil {
		return err
	}

	var dirs []string
	for node := range nodes {
		dirs = append(dirs, t.dataDir(node))
		if err := t.servers.Stop(node, syscall.SIGTERM); err != nil {
			return err
		}
	}

	snapshotBytes, err := fill(ctx, dirs, t.target.S3.Bucket, t.objects)
	debug.FreeOSMemory()
	if err != nil {
		return err
	}

	for node := range nodes {
		if err := t.servers.Restart(ctx, node, t.nodeArgs...); err != nil {
			return err
		}
	}
	t.results.add("Snapshot", formatBytes(float64(snapshotBytes)))
	return t.awaitQuiet(ctx)
}

// await polls a condition for as long as all nodes run.
func (t *trial) await(ctx context.Context, every time.Duration, holds func() bool) error {
	for !holds() {
		if err := t.servers.CheckRunning(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(every):
		}
	}
	return nil
}

func (t *trial) awaitQuiet(ctx context.Context) error {
	quiet := 0
	before := 0.0
	return t.await(ctx, pollEvery, func() bool {
		now := bench.CPUSeconds(t.servers.PIDs())
		quiet++
		if now-before >= quietCPUs*pollEvery.Seconds() {
			quiet = 0
		}
		before = now
		return quiet >= quietPolls
	})
}

func (t *trial) awaitReady(ctx context.Context, node int) error {
	return t.await(ctx, pollEvery/10, func() bool { return bench.Responds(t.target.URLs[node]+"/readyz")(ctx) == nil })
}

// awaitBlobs waits until a node stores so many blobs, and the ring does not change.
func (t *trial) awaitBlobs(ctx context.Context, node, count int) error {
	return t.await(ctx, pollEvery, func() bool {
		m := t.metrics(ctx, node)
		return m["ringbin_store_blobs"] >= float64(count) && m["ringbin_ring_change"] == 0
	})
}

// metrics returns nil while a node does not respond.
func (t *trial) metrics(ctx context.Context, node int) map[string]float64 {
	m, _ := bench.ScrapeMetrics(ctx, t.target.AdminURLs[node]+"/metrics")
	return m
}

func (t *trial) leader(ctx context.Context) (node int, err error) {
	err = t.await(ctx, pollEvery/10, func() bool {
		node = (node + 1) % nodes
		return t.metrics(ctx, node)["ringbin_raft_is_leader"] == 1
	})
	return node, err
}

// cost is the total of some processes.
type cost struct{ cpu, written float64 }

func costOf(pids []int) cost { return cost{bench.CPUSeconds(pids), bench.ReadUsage(pids, "").Written} }

func (c cost) since(before cost) cost { return cost{c.cpu - before.cpu, c.written - before.written} }

func (c cost) plus(more cost) cost { return cost{c.cpu + more.cpu, c.written + more.written} }

func (c cost) times(factor float64) cost { return cost{c.cpu * factor, c.written * factor} }

// report adds a row with a cost, and the highest peak memory among the processes. It then resets their peaks.
func (t *trial) report(row string, c cost, pids []int) {
	peak := 0.0
	for pid := range slices.Chunk(pids, 1) {
		peak = max(peak, bench.ReadUsage(pid, "").Peak)
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid[0]), []byte("5"), 0) // otherwise the next peak can only be too high
	}
	t.results.add(row, formatSeconds(c.cpu)+" / "+formatBytes(c.written)+" / "+formatBytes(peak))
}

// measureIdle scales a short time up to an hour. The routine passes are too rare to fall into it, so it adds their share.
// It takes the quieter of two samples, because a node verifies its snapshot once, ten minutes after its start.
func (t *trial) measureIdle(ctx context.Context) error {
	pids := t.servers.PIDs()
	hour := cost{cpu: math.Inf(1)}
	for range 2 {
		if err := t.awaitQuiet(ctx); err != nil {
			return err
		}

		before := costOf(pids)
		began := time.Now()
		if err := t.await(ctx, pollEvery, func() bool { return time.Since(began) >= t.o.idle }); err != nil {
			return err
		}

		sample := costOf(pids).since(before).times(1 / time.Since(began).Hours())
		if sample.cpu < hour.cpu {
			hour = sample
		}
	}

	for node := range nodes {
		hour.cpu += t.metrics(ctx, node)["ringbin_replica_routine_load_ratio"] * time.Hour.Seconds()
	}
	t.report("Idle hour", hour, pids)
	return nil
}

// measureRestart kills the leader. The cost is that of the restarted node, until it has checked all its blobs.
func (t *trial) measureRestart(ctx context.Context) error {
	node, err := t.leader(ctx)
	if err != nil {
		return err
	}

	var ready time.Duration
	longest, err := t.client.whileWriting(ctx, (node+1)%nodes, t.o.writeRate, func(ctx context.Context) error {
		if err := t.servers.Stop(node, os.Kill); err != nil {
			return err
		}
		if _, err := t.leader(ctx); err != nil {
			return err
		}

		began := time.Now()
		defer func() { ready = time.Since(began) }()
		if err := t.servers.Restart(ctx, node); err != nil {
			return err
		}
		return t.awaitReady(ctx, node)
	})
	if err != nil {
		return err
	}
	if err := t.awaitQuiet(ctx); err != nil {
		return err
	}

	pid := t.servers.PIDs()[node : node+1]
	t.report("Restart of the killed leader", costOf(pid), pid)
	t.results.add("Restart: until ready", formatSeconds(ready.Seconds()))
	t.results.add("Restart: longest upload", formatSeconds(longest.Seconds()))
	return nil
}

// measureReplacement destroys a follower. The cost is that of all nodes, including the uploads.
func (t *trial) measureReplacement(ctx context.Context) error {
	leader, err := t.leader(ctx)
	if err != nil {
		return err
	}

	node := (leader + 1) % nodes
	stopErr := t.servers.Stop(node, os.Kill)
	removeErr := os.RemoveAll(t.dataDir(node))
	syncErr := bench.SyncDisk(t.servers.Dir)
	if err := errors.Join(stopErr, removeErr, syncErr); err != nil {
		return err
	}

	before := costOf(t.servers.PIDs())
	began := time.Now()
	var ready time.Duration
	longest, err := t.client.whileWriting(ctx, (leader+2)%nodes, t.o.writeRate, func(ctx context.Context) error {
		if err := t.servers.Restart(ctx, node, "--replace", nodeName(node), "--bootstrap-expect", "0"); err != nil {
			return err
		}
		if err := t.awaitReady(ctx, node); err != nil {
			return err
		}
		ready = time.Since(began)
		return t.awaitBlobs(ctx, node, t.objects+t.o.requests)
	})
	took := time.Since(began)
	if err != nil {
		return err
	}
	if err := t.awaitQuiet(ctx); err != nil {
		return err
	}

	m := t.metrics(ctx, node)
	t.report("Replacement of a node", costOf(t.servers.PIDs()).since(before), t.servers.PIDs())
	t.results.add("Replacement: until ready; until it has all replicas", formatSeconds(ready.Seconds())+"; "+formatSeconds(took.Seconds()))
	t.results.add("Replacement: longest upload", formatSeconds(longest.Seconds()))
	t.results.add("Replacement: snapshots; scans of all blobs", fmt.Sprint(m["ringbin_raft_snapshots_received_total"], "; ", m["ringbin_replica_scans_total"]))
	return nil
}

// measureBackup stops a backup after it has copied content for a while, because all of it would take hours. The cost is that
// of the nodes and the command.
func (t *trial) measureBackup(ctx context.Context) error {
	target := filepath.Join(t.servers.Dir, "backup")
	countFiles := func() int {
		files, _ := filepath.Glob(filepath.Join(target, "blobs", "*", "*")) // the pattern is valid
		return len(files)
	}

	before := costOf(t.servers.PIDs())
	secretFile := filepath.Join(t.servers.Dir, "secret")
	err := t.servers.Start(ctx, "backup", nil, t.o.ringbin, "backup", "create", target, "--url", t.target.URLs[0], "--cluster-secret-file", secretFile)
	if err != nil {
		return err
	}
	if err := t.await(ctx, pollEvery/20, func() bool { return countFiles() > 0 }); err != nil {
		return err
	}

	pids := t.servers.PIDs()
	copying := costOf(pids)
	first := countFiles()
	began := time.Now()
	t.report("Backup: fetching the metadata", copying.since(before), pids[nodes:])

	every := min(pollEvery, time.Duration(t.objects)*10*time.Microsecond) // so that a small backup does not end unnoticed
	hasCopiedEnough := func() bool { return time.Since(began) >= t.o.backup || countFiles() > t.objects/2 }
	if err := t.await(ctx, every, hasCopiedEnough); err != nil {
		return err
	}

	spent := costOf(pids).since(copying)
	copied := max(countFiles()-first, 1)
	t.report("Backup: each new object", spent.times(1/float64(copied)), pids[nodes:])
	return t.servers.Stop(nodes, os.Kill)
}
