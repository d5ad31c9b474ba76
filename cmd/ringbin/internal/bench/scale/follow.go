package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"ringbin/cmd/ringbin/internal/bench"
)

// measureFollowing writes to two clusters at the same time, of which only this one has a continuous backup to a directory.
func (t *trial) measureFollowing(ctx context.Context) error {
	target := filepath.Join(t.servers.Dir, "backup")
	t.nodeArgs = []string{"--backup-to", target, "--backup-follow"}
	return bench.WithServers(t.o.dir, func(s *bench.Servers) (err error) {
		defer func() { err = errors.Join(err, s.Kill()) }()
		reference := &trial{o: t.o, objects: t.objects, servers: s, results: newTable(io.Discard)}
		if err := errors.Join(t.startFilled(ctx), reference.startFilled(ctx)); err != nil {
			return err
		}
		err = t.await(ctx, pollEvery, func() bool {
			manifests, _ := filepath.Glob(filepath.Join(target, "manifest.json")) // the pattern is valid
			return manifests != nil
		})
		if err != nil {
			return err
		}
		return t.compareWhileWriting(ctx, reference)
	})
}

func (t *trial) compareWhileWriting(ctx context.Context, reference *trial) error {
	count, began := int(t.o.follow.Seconds()*t.o.writeRate), time.Now()
	g, ctx := errgroup.WithContext(ctx)
	var cpu [2]float64
	for i, side := range []*trial{t, reference} {
		g.Go(func() error {
			before, pace := costOf(side.servers.PIDs()), rate.NewLimiter(rate.Limit(t.o.writeRate), concurrentRequests)
			defer func() { cpu[i] = costOf(side.servers.PIDs()).since(before).cpu }()
			return side.client.repeat(ctx, count, func(ctx context.Context, node int) error {
				return errors.Join(pace.Wait(ctx), side.client.upload(ctx, node))
			})
		})
	}
	var lags []float64
	g.Go(func() error {
		return t.await(ctx, pollEvery, func() bool {
			reference.metrics(ctx, 0) // so that both pay for it
			if lag, known := t.metrics(ctx, 0)["ringbin_follower_lag_seconds"]; known {
				lags = append(lags, min(lag, time.Since(began).Seconds())) // no write is older
			}
			return time.Since(began) >= t.o.follow && lags != nil
		})
	})
	if err := g.Wait(); err != nil {
		return err
	}
	slices.Sort(lags)
	t.results.add("Following: uploads per second", fmt.Sprintf("%.0f", float64(count)/time.Since(began).Seconds()))
	t.results.add("Following: lag, median; 99th percentile", formatSeconds(lags[len(lags)/2])+"; "+formatSeconds(lags[len(lags)*99/100]))
	t.results.add("Following: CPU relative to no backup", fmt.Sprintf("%.2f", cpu[0]/cpu[1]))
	return nil
}
