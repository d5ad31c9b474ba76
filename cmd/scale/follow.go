package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"ringbin/cmd/internal/bench"
)

// measureFollowing measures a continuous backup to a directory.
func (t *trial) measureFollowing(ctx context.Context) error {
	target := filepath.Join(t.servers.Dir, "backup")
	t.nodeArgs = []string{"--backup-to", target, "--backup-follow"}
	if err := t.startFilled(ctx); err != nil {
		return err
	}

	err := t.await(ctx, pollEvery, func() bool {
		manifests, _ := filepath.Glob(filepath.Join(target, "manifest.json")) // the pattern is valid
		return manifests != nil
	})
	if err != nil {
		return err
	}

	return t.compareWithoutFollower(ctx, t.o.follow, func(reference *trial) (float64, bool) {
		reference.metrics(ctx, 0) // so that both pay for it
		lag, known := t.metrics(ctx, 0)["ringbin_follower_lag_seconds"]
		return lag, known
	})
}

// compareWithoutFollower writes to this cluster and to an equal one without a follower, at the same time.
func (t *trial) compareWithoutFollower(ctx context.Context, d time.Duration, readLag func(reference *trial) (float64, bool)) error {
	return bench.WithServers(t.o.dir, func(s *bench.Servers) (err error) {
		defer func() { err = errors.Join(err, s.Kill()) }()

		reference := &trial{o: t.o, objects: t.objects, servers: s, results: newTable(io.Discard)}
		if err := reference.startFilled(ctx); err != nil {
			return err
		}
		if err := t.awaitQuiet(ctx); err != nil {
			return err
		}
		return t.compareWhileWriting(ctx, reference, d, readLag)
	})
}

func percentile(samples []float64, percent int) float64 {
	slices.Sort(samples)
	return samples[(len(samples)-1)*percent/100]
}

// writeSteadily returns the duration of each upload, and the nodes' CPU time. The uploads begin at random times, because
// with a fixed pace one of two clusters would always go first.
func (t *trial) writeSteadily(ctx context.Context, count int) (seconds []float64, cpu float64, err error) {
	pids := t.servers.PIDs()[:nodes]
	pace := rate.NewLimiter(rate.Limit(t.o.writeRate), concurrentRequests)
	before := costOf(pids)

	seconds = make([]float64, count)
	var done atomic.Int64
	err = t.client.repeat(ctx, count, func(ctx context.Context, node int) error {
		err := pace.Wait(ctx)
		time.Sleep(rand.N(time.Duration(float64(time.Second) / t.o.writeRate)))

		began := time.Now()
		uploadErr := t.client.upload(ctx, node)
		took := time.Since(began)

		slot := done.Add(1) - 1
		seconds[slot] = took.Seconds()
		return errors.Join(err, uploadErr)
	})
	return seconds, costOf(pids).since(before).cpu, err
}

func (t *trial) compareWhileWriting(ctx context.Context, reference *trial, d time.Duration, readLag func(*trial) (float64, bool)) error {
	count := max(int(d.Seconds()*t.o.writeRate), 1)
	began := time.Now()
	g, ctx := errgroup.WithContext(ctx)

	var cpu [2]float64
	var seconds [2][]float64
	for i, side := range []*trial{t, reference} {
		g.Go(func() (err error) {
			seconds[i], cpu[i], err = side.writeSteadily(ctx, count)
			return err
		})
	}

	var lags []float64
	g.Go(func() error {
		return t.await(ctx, pollEvery*3/7, func() bool { // out of step with the follower's rounds
			if lag, known := readLag(reference); known {
				lags = append(lags, min(lag, time.Since(began).Seconds())) // no write is older
			}
			return time.Since(began) >= d && lags != nil
		})
	})
	if err := g.Wait(); err != nil {
		return err
	}

	slower := func(percent int) float64 { return percentile(seconds[0], percent) / percentile(seconds[1], percent) }
	t.results.add("Uploads per second", fmt.Sprintf("%.0f", float64(count)/time.Since(began).Seconds()))
	t.results.add("Lag, median; 99th percentile", formatSeconds(percentile(lags, 50))+"; "+formatSeconds(percentile(lags, 99)))
	t.results.add("Relative latency of uploads, median; 99th percentile", fmt.Sprintf("%.2f; %.2f", slower(50), slower(99)))
	t.results.add("Relative CPU of the nodes", fmt.Sprintf("%.2f", cpu[0]/cpu[1]))
	return nil
}
