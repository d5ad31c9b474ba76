package serve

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

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/node/standby"
	"ringbin/storage"
)

const (
	// askAtStartWithin is how long a node waits for the other site before it opens its ports.
	askAtStartWithin = 2 * time.Second
	// askBeforeFoundingWithin is longer, because no later response would stop a new cluster.
	askBeforeFoundingWithin = 15 * time.Second
	// askOtherSiteEvery is the pause between the questions of a running node.
	askOtherSiteEvery = 5 * time.Second
	// lingerAfterHandover lets backups and other standbys read the last entries of a cluster that has a successor.
	lingerAfterHandover = 5 * time.Second
	// logOtherSiteEvery paces the log lines about the other site.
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

	found standby.Survey // with the successor of the node's cluster, once there is one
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

	c := &cli.ClientOptions{Cmd: cmd, URLs: s.urls, CAFile: s.caFile, Timeout: time.Minute, AdminToken: trust.BackupToken()}
	if s.endpoints, err = connectToEach(c, c.AdminToken); err != nil {
		return exitcode.Usagef("other-site: %s", cli.ErrorLine(err))
	}

	s.follow = standby.FollowOptions{
		Options:        standby.Options{DataDir: cfg.DataDir, Logger: cfg.Logger},
		Link:           datadir.Link{Name: cfg.Name, Drives: cfg.Drives},
		FreeFloorBytes: cfg.FreeFloorBytes,
		ScrubEvery:     cfg.ScrubEvery,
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
		if err := datadir.SetReplacedBy(cfg.DataDir, ""); err != nil { // removing the option overrules the successor
			return err
		}
		return serve(ctx, w, cfg, other)
	}

	hup := make(chan os.Signal, 1) // a standby has nothing to reload, but must survive the signal
	signal.Notify(hup, syscall.SIGHUP)
	defer signal.Stop(hup)

	if id := datadir.PeekIdentity(cfg.DataDir); startsAsStandby(id, cfg) {
		if id.Format == 0 {
			cfg.Logger.Warn("the data directory is empty, so this machine starts as a standby. If it was the primary, mount its disk, " +
				`or run "ringbin standby promote --force" at the other site`)
		}
		return other.runStandby(ctx, cfg)
	}

	if err := other.serveUntilReplaced(ctx, w, cfg); !errors.Is(err, errReplaced) {
		return err
	}

	cfg.Logger.Warn("the other site has replaced this node's cluster, so this machine serves no clients")
	err := other.runStandby(ctx, cfg)
	isStillNode := datadir.PeekIdentity(cfg.DataDir).Format != datadir.FormatStandby
	if isStillNode && storage.KindOf(err) == storage.KindConflict { // a restart would not help
		return exitcode.Attach(exitcode.Config, fmt.Errorf("%w, so the node does not serve. %s. "+
			`To make it the standby, run "ringbin standby follow --reuse" with this node's --config, and start the service. `+
			"If this site has the better copy, stop the other one instead, and start this node once without other-site", errReplaced, cli.ErrorLine(err)))
	}
	return err
}

func (s *otherSite) runStandby(ctx context.Context, cfg node.Config) error {
	return followWithStatusPort(ctx, s.follow, cfg)
}

// serveUntilReplaced runs the node unless its cluster has a successor. An unreachable site does not prevent the start,
// so the node remembers a successor that it has found.
func (s *otherSite) serveUntilReplaced(ctx context.Context, w io.Writer, cfg node.Config) error {
	id := s.identity()
	if id.ReplacedBy != "" {
		return errReplaced
	}

	mayFoundCluster := id.Cluster == "" && cfg.BootstrapExpect > 0
	patience := askAtStartWithin
	if mayFoundCluster {
		patience = askBeforeFoundingWithin
	}

	asking, cancel := context.WithTimeout(ctx, patience)
	found := standby.SurveySite(asking, s.endpoints, id.Cluster)
	cancel()

	otherSiteRuns := found.Cluster != "" || found.Rejected
	if mayFoundCluster && otherSiteRuns {
		return exitcode.Usagef("bootstrap-expect: this node would form an empty cluster while the other site is running (%s). "+
			"To make it that site's standby, remove bootstrap-expect and join", found.Details)
	}

	s.found = found
	stateDecides := isFromHandover(found, id) // it refuses clients unless the handover was cancelled
	if found.Successor == "" || stateDecides {
		if err := serve(ctx, w, cfg, s); !errors.Is(err, errReplaced) {
			return err
		}
	}

	if !isFromHandover(s.found, s.identity()) {
		if err := datadir.SetReplacedBy(cfg.DataDir, s.found.Successor); err != nil {
			return err
		}
	}
	return errReplaced
}

// isFromHandover reports whether a successor began with the handover that the node remembers. A standby whose promotion
// was interrupted keeps its future id, so it may have followed the cancellation, and been promoted by force much later.
func isFromHandover(found standby.Survey, id datadir.Identity) bool {
	return found.Successor == id.HandedOverTo && found.Began <= id.HandedOverUntil+1
}

func (s *otherSite) identity() datadir.Identity { return datadir.PeekIdentity(s.follow.DataDir) }

// awaitSuccessor returns true once the other site runs a successor of the node's cluster, and false when ctx ends. A
// completed handover is not enough: until the successor runs, the node must be able to confirm it again, or to cancel it.
func (s *otherSite) awaitSuccessor(ctx context.Context, n *node.Node) bool {
	var logged time.Time
	for {
		found := standby.SurveySite(ctx, s.endpoints, s.identity().Cluster)
		isHandedOver := n.Service().Operations.CheckNotHandedOver(ctx) != nil
		if err := n.Service().Operations.RememberHandover(); err != nil {
			s.follow.Logger.Warn("failed to record the handover", "err", err)
		}

		wasCancelled := !isHandedOver && isFromHandover(found, s.identity())
		if found.Successor != "" && !wasCancelled {
			s.found = found
			return !isHandedOver || sleepUnlessDone(ctx, lingerAfterHandover)
		}

		if time.Since(logged) >= logOtherSiteEvery {
			didLog := s.logSurvey(found, isHandedOver)
			if didLog {
				logged = time.Now()
			}
		}

		if !sleepUnlessDone(ctx, askOtherSiteEvery) {
			return false
		}
	}
}

// logSurvey logs what the operator should know of a site that has not replaced the node, if anything.
func (s *otherSite) logSurvey(found standby.Survey, isHandedOver bool) (logged bool) {
	switch log := s.follow.Logger; {
	case found.Successor != "":
		log.Error("both sites serve clients, because the handover to the other was cancelled: stop it, and keep its data", "cluster", found.Successor)
	case found.Rejected:
		log.Warn("the other site cannot be asked whether it has taken over: check the secret and other-site-ca-file", "err", found.Details)
	case isHandedOver:
		log.Info("waiting for the other site to take over", "err", found.Details)
	default:
		return false
	}
	return true
}

func sleepUnlessDone(ctx context.Context, d time.Duration) (slept bool) {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
