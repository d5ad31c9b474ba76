package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/node/standby"
	"ringbin/storage"
)

const (
	// askAtStartWithin is how long a node waits for the other site before it opens its ports.
	askAtStartWithin = 2 * time.Second
	// askOtherSiteEvery is the pause between the questions of a running node.
	askOtherSiteEvery = 5 * time.Second
	// lingerAfterHandover lets backups and other standbys read the last entries of a cluster that has a successor.
	lingerAfterHandover = 5 * time.Second
	// logOtherSiteEvery paces the log lines of a node that waits for its successor.
	logOtherSiteEvery = time.Minute
)

// errReplaced ends a node whose cluster has a successor at the other site.
var errReplaced = errors.New("the other site has replaced this node's cluster")

// otherSite is the site with which this machine takes turns as primary and standby. The zero value means that there is none.
type otherSite struct {
	urls   []string
	caFile string

	// These are set by connect.
	endpoints []standby.Endpoint
	follow    standby.FollowOptions
}

func (s *otherSite) addFlags(f *pflag.FlagSet) {
	f.StringSliceVar(&s.urls, "other-site", nil, "URLs of the other site's nodes; a new data directory, a standby's, and that of a node which was handed over then follow that site as its standby")
	f.StringVar(&s.caFile, "other-site-ca-file", "", "additional certificate (PEM) to trust for other-site")
}

func (s *otherSite) isSet() bool { return len(s.urls) > 0 }

// connect checks the options and prepares the clients. It sends no request.
func (s *otherSite) connect(cmd *cobra.Command, cfg node.Config) error {
	if !s.isSet() {
		return nil
	}
	if len(cfg.Secret) == 0 && cfg.SecretFile == "" {
		return exitcode.Usagef("cluster-secret-file: required with other-site, because both sites use the same secret")
	}
	trust, err := optionfile.LoadClusterSecret(cfg.Secret, cfg.SecretFile)
	if err != nil {
		return asConfigError(err)
	}

	c := &clientOptions{cmd: cmd, urls: s.urls, caFile: s.caFile, timeout: time.Minute, adminToken: trust.BackupToken()}
	if s.endpoints, err = connectToEach(c, c.adminToken); err != nil {
		return exitcode.Usagef("other-site: %s", errorLine(err))
	}

	s.follow = standby.FollowOptions{
		Options:        standby.Options{DataDir: cfg.DataDir, Logger: cfg.Logger},
		Link:           datadir.Link{Name: cfg.Name, Drives: cfg.Drives},
		FreeFloorBytes: cfg.FreeFloorBytes, ScrubEvery: cfg.ScrubEvery,
	}
	return completeFollowOptions(&s.follow, c, cfg.Admin)
}

// startsAsStandby decides the role of a machine that has another site. It founds no cluster unless its options say so,
// because the other site has the data when this one starts with a new disk.
func startsAsStandby(id datadir.Identity, cfg node.Config) bool {
	isNew := id.Format == 0
	wantsMembership := len(cfg.Join) > 0 || cfg.BootstrapExpect > 0
	return id.Format == datadir.FormatStandby || isNew && !wantsMembership
}

// serveOrFollow runs a node or a standby, as the data directory and the other site require.
func serveOrFollow(ctx context.Context, w io.Writer, cfg node.Config, other *otherSite) error {
	if !other.isSet() {
		return serve(ctx, w, cfg, other)
	}
	hup := make(chan os.Signal, 1) // a standby has nothing to reload, but must survive the signal
	signal.Notify(hup, syscall.SIGHUP)
	defer signal.Stop(hup)

	if startsAsStandby(datadir.PeekIdentity(cfg.DataDir), cfg) {
		return other.runStandby(ctx, cfg)
	}

	asking, cancel := context.WithTimeout(ctx, askAtStartWithin)
	_, err := other.findSuccessor(asking)
	cancel()
	if err != nil { // a primary must start while its standby is unreachable
		if err := serve(ctx, w, cfg, other); !errors.Is(err, errReplaced) {
			return err
		}
	}

	cfg.Logger.Warn("the other site has replaced this node's cluster, so this machine serves no clients")
	err = other.runStandby(ctx, cfg)
	isStillNode := datadir.PeekIdentity(cfg.DataDir).Format != datadir.FormatStandby
	if isStillNode && storage.KindOf(err) == storage.KindConflict { // a restart would not help
		return exitcode.Attach(exitcode.Config, fmt.Errorf("%w, so the node does not serve. %s. "+
			`To make it the standby, run "ringbin standby follow --reuse" with this node's --config, and start the service. `+
			"If this site has the better copy, stop the other one instead, and start this node again", errReplaced, errorLine(err)))
	}
	return err
}

func (s *otherSite) runStandby(ctx context.Context, cfg node.Config) error {
	return followWithStatusPort(ctx, s.follow, cfg.Admin, func() { reportStarted(ctx, cfg) })
}

func (s *otherSite) findSuccessor(ctx context.Context) (url string, err error) {
	return standby.FindSuccessor(ctx, s.endpoints, datadir.PeekIdentity(s.follow.DataDir).Cluster)
}

// awaitSuccessor returns true once the other site runs a successor of the node's cluster, and false when ctx ends. A
// completed handover is not enough: until the successor runs, the node must be able to confirm it again, or to cancel it.
func (s *otherSite) awaitSuccessor(ctx context.Context, n *node.Node) bool {
	var logged time.Time
	for {
		url, err := s.findSuccessor(ctx)
		isHandedOver := node.CheckNotHandedOver(ctx, n.Service()) != nil
		if err == nil {
			s.follow.Logger.Info("found the successor of this cluster", "url", url)
			return !isHandedOver || sleepUnlessDone(ctx, lingerAfterHandover)
		}

		if isHandedOver && time.Since(logged) >= logOtherSiteEvery {
			logged = time.Now()
			s.follow.Logger.Info("waiting for the other site to take over", "err", err)
		}
		if !sleepUnlessDone(ctx, askOtherSiteEvery) {
			return false
		}
	}
}

func sleepUnlessDone(ctx context.Context, d time.Duration) (slept bool) {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
