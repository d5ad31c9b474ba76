package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	api "ringbin/api/client"
	"ringbin/cmd/internal/bench"
	"ringbin/node/optionfile"
)

const standbyRoundTrip = 50 * time.Millisecond

// standbyTrial has a cluster and its standby. After a promotion, the second site serves as node number `nodes`.
type standbyTrial struct {
	*trial

	link    bench.Link
	journal journal
	addrs   []string // the second site's public, RPC and gossip addresses, and that of a standby's status
	urls    []string // of each node, across the link
	process int      // of the standby
}

func (t *trial) measureStandby(ctx context.Context) error {
	s := &standbyTrial{trial: t, link: bench.Link{RoundTrip: standbyRoundTrip}}
	defer s.link.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	steps := []func(context.Context) error{t.startFilled, s.connect, s.measureLag, s.measureDisasters, s.measureSwitches}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *standbyTrial) connect(ctx context.Context) (err error) {
	if s.addrs, err = bench.FreeAddresses(ctx, 4); err != nil {
		return err
	}

	both := s.target.S3
	s.target.URLs = slices.Concat(s.target.URLs, []string{"http://" + s.addrs[0]})
	both.URLs = s.target.URLs

	for _, url := range both.URLs {
		addr, err := s.link.Relay(ctx, "127.0.0.1:0", strings.TrimPrefix(url, "http://"))
		if err != nil {
			return err
		}
		s.urls = append(s.urls, "http://"+addr)
	}

	s.journal.client, err = newClient(both, s.objects)
	return err
}

func (s *standbyTrial) commandLine(args ...string) []string {
	return slices.Concat([]string{s.o.ringbin}, args, []string{"--cluster-secret-file", filepath.Join(s.servers.Dir, "secret")})
}

func (s *standbyTrial) run(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, s.o.ringbin, s.commandLine(args...)[1:]...)
	cmd.Env = bench.Environment(s.servers.Dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", args, err, out)
	}
	return nil
}

func (s *standbyTrial) readLag(ctx context.Context) (float64, bool) {
	m, _ := bench.ScrapeMetrics(ctx, "http://"+s.addrs[3]+"/metrics")
	lag, known := m["ringbin_follower_lag_seconds"]
	return lag, known
}

// follow starts a standby in a node's directory, and waits until it has caught up.
func (s *standbyTrial) follow(ctx context.Context, node int, urls []string, more ...string) error {
	s.process = len(s.servers.PIDs())
	args := s.commandLine("standby", "follow", "--name=other", "--data-dir", s.dataDir(node), "--url", strings.Join(urls, ","), "--admin", s.addrs[3])
	if err := s.servers.Start(ctx, "standby", nil, append(args, more...)...); err != nil {
		return err
	}

	return s.await(ctx, pollEvery/5, func() bool {
		lag, known := s.readLag(ctx)
		hasCaughtUp := known && lag < 1
		return hasCaughtUp && bench.Responds("http://"+s.addrs[3]+"/healthz")(ctx) == nil
	})
}

// promote promotes a directory, and serves it at the second site's address as the last of the processes.
func (s *standbyTrial) promote(ctx context.Context, dir string, more ...string) error {
	if err := s.run(ctx, append([]string{"standby", "promote", "--data-dir", dir}, more...)...); err != nil {
		return err
	}

	serve := s.commandLine("serve", "--data-dir", dir, "--http", s.addrs[0], "--rpc", s.addrs[1], "--gossip", s.addrs[2], "--admin=")
	if err := s.servers.Start(ctx, "promoted", nil, serve...); err != nil {
		return err
	}
	return s.awaitReady(ctx, nodes)
}

func (s *standbyTrial) measureLag(ctx context.Context) error {
	began := time.Now()
	if err := s.follow(ctx, nodes, s.urls[:nodes]); err != nil {
		return err
	}
	s.results.add("First copy", formatSeconds(time.Since(began).Seconds()))

	return s.compareWithoutFollower(ctx, s.o.standby, func(*trial) (float64, bool) { return s.readLag(ctx) })
}

func (s *standbyTrial) killPrimary() (err error) {
	for node := range nodes {
		err = errors.Join(err, s.servers.Stop(node, os.Kill))
	}
	return err
}

func (s *standbyTrial) measureDisasters(ctx context.Context) error {
	var slowest time.Duration
	var most int64
	for range s.o.disasters {
		took, lost, err := s.surviveDisaster(ctx)
		if err != nil {
			return err
		}
		slowest = max(slowest, took)
		most = max(most, lost)

		for node := range nodes {
			if err := s.servers.Restart(ctx, node); err != nil {
				return err
			}
		}
		if err := s.awaitReady(ctx, 0); err != nil {
			return err
		}
		if err := s.follow(ctx, nodes, s.urls[:nodes]); err != nil {
			return err
		}
	}

	s.results.add("Disasters; slowest promotion until ready; most writes lost", fmt.Sprintf("%d; %s; %d", s.o.disasters, formatSeconds(slowest.Seconds()), most))
	return nil
}

// surviveDisaster kills the primary at a random moment, and promotes a copy of the standby.
func (s *standbyTrial) surviveDisaster(ctx context.Context) (took time.Duration, lost int64, err error) {
	_, err = s.journal.whileWriting(ctx, s.o.writeRate, func() error {
		time.Sleep(rand.N(3 * time.Second))
		return s.killPrimary()
	})
	if err != nil {
		return 0, 0, err
	}
	if err := s.servers.Stop(s.process, os.Kill); err != nil {
		return 0, 0, err
	}

	dir := filepath.Join(s.servers.Dir, "copy")
	if err := replaceByClone(s.dataDir(nodes), dir); err != nil {
		return 0, 0, err
	}

	began := time.Now()
	if err := s.promote(ctx, dir, "--force"); err != nil {
		return 0, 0, err
	}
	took = time.Since(began)

	lost, err = s.journal.check(ctx, nodes)
	if err != nil {
		return 0, 0, err
	}
	if err := s.run(ctx, "cluster", "lost", "--url", s.target.URLs[nodes]); err != nil {
		return 0, 0, err
	}
	return took, lost, s.servers.Stop(len(s.servers.PIDs())-1, os.Kill)
}

// switchSites hands a cluster over while the journal is written, calls `promote`, and checks the node that then serves.
func (s *standbyTrial) switchSites(ctx context.Context, from, to int, promote func() error) (time.Duration, error) {
	awaitWrites := func() error {
		enough := s.journal.acknowledged.Load() + int64(10*s.o.writeRate)
		return s.await(ctx, pollEvery/10, func() bool { return s.journal.acknowledged.Load() > enough })
	}

	pause, err := s.journal.whileWriting(ctx, s.o.writeRate, func() error {
		if err := awaitWrites(); err != nil {
			return err
		}
		if err := s.run(ctx, "cluster", "handover", "--to=other", "--url", s.target.URLs[from]); err != nil {
			return err
		}
		if err := s.servers.Stop(s.process, syscall.SIGTERM); err != nil {
			return err
		}
		if err := promote(); err != nil {
			return err
		}
		return awaitWrites()
	})
	if err != nil {
		return 0, err
	}

	lost, err := s.journal.check(ctx, to)
	if lost > 0 {
		err = fmt.Errorf("the switch has lost %d acknowledged writes", lost)
	}
	return pause, err
}

func (s *standbyTrial) measureSwitches(ctx context.Context) error {
	var shared int64
	there, err := s.switchSites(ctx, 0, nodes, func() error {
		shared = s.journal.acknowledged.Load()
		return s.promote(ctx, s.dataDir(nodes))
	})
	if err != nil {
		return err
	}

	snapshot, err := s.measureSnapshot(ctx)
	if err != nil {
		return err
	}
	before := s.link.Received()
	missing := (s.journal.acknowledged.Load() - shared) * journalBytes

	if err := s.killPrimary(); err != nil {
		return err
	}
	if err := s.follow(ctx, 0, s.urls[nodes:], "--reuse"); err != nil {
		return err
	}
	transferred := s.link.Received() - before - snapshot
	s.results.add("Way back: transfer besides one snapshot, relative to the missing content", fmt.Sprintf("%.3f", float64(transferred)/float64(missing)))

	back, err := s.switchSites(ctx, nodes, 0, func() error {
		if err := s.run(ctx, "standby", "promote", "--data-dir", s.dataDir(0)); err != nil {
			return err
		}
		return s.servers.Restart(ctx, 0)
	})
	s.results.add("Pause of a planned switch; of the switch back", formatSeconds(there.Seconds())+"; "+formatSeconds(back.Seconds()))
	return err
}

// measureSnapshot returns the size of the promoted node's snapshot.
func (s *standbyTrial) measureSnapshot(ctx context.Context) (int64, error) {
	trust, err := optionfile.LoadClusterSecret(nil, filepath.Join(s.servers.Dir, "secret"))
	if err != nil {
		return 0, err
	}
	source, err := api.NewSource(func() (*api.Client, error) {
		return api.New(s.target.URLs[nodes:], trust.BackupToken(), time.Minute)
	})
	if err != nil {
		return 0, err
	}

	body, _, err := source.Snapshot(ctx)
	if err != nil {
		return 0, err
	}
	size, err := io.Copy(io.Discard, body)
	return size, errors.Join(err, body.Close())
}
