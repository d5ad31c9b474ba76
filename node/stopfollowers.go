package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/drain"
	"ringbin/node/httpserver"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
)

// A continuous backup on a separate machine fetches the log over HTTP. So a node that stops opens its ports once more,
// only for backups, until that one has reported the last write. No stop waits for a standby: a planned switch has its own
// protocol, and a forced promotion assumes that the last seconds are lost.

const (
	followerStopWait = 15 * time.Second // such a backup asks for new entries every 10 seconds
	// followerSilenceMax is the silence after which a backup is not waited for. An idle one reports every minute.
	followerSilenceMax = 2 * time.Minute
	// followerAbandonedAfter is the silence after which a stop does not report it either. Health has done so meanwhile.
	followerAbandonedAfter = 24 * time.Hour

	backupRoutes = "/api/admin/backup/"
)

// separateFollowers returns the continuous backups that other machines run, with their newest reports.
func (n *Node) separateFollowers() (separate []meta.Follower) {
	if n.fsm.Handover().Successor != "" { // they follow the successor
		return nil
	}
	now := n.clock.NowForExpiry()

	for _, f := range n.view.Followers() {
		isAbandoned := now-f.Reported > followerAbandonedAfter.Milliseconds()
		if f.Last.Standby || isAbandoned || n.isOwnFollower(f) {
			continue
		}

		if p, ok := n.service.Operations.UncommittedReport(f.Last.Name); ok && p.Index > f.Last.Index {
			f.Last.Index, f.Last.Reaches, f.Reported = p.Index, p.Reaches, now
			if p.Problem != "" {
				f.Last.Problem, f.ProblemAt = p.Problem, now
			}
		}
		separate = append(separate, f)
	}
	return separate
}

// awaitSeparateFollowers begins to serve the continuous backups of other machines. The result waits until they have
// reached the end of the log, and describes what each still lacks.
func (n *Node) awaitSeparateFollowers(ctx context.Context, log operations.AppliedLog) (lack func() []string) {
	began := n.clock.NowForExpiry()
	isExpected := func(f meta.Follower) bool {
		return began-f.Reported < followerSilenceMax.Milliseconds() && !log.IsReachedBy(f)
	}

	ctx, cancel := context.WithTimeout(ctx, followerStopWait)
	var servers []*drain.Server
	if slices.ContainsFunc(n.separateFollowers(), isExpected) {
		n.logger.Info("waiting for the continuous backup to fetch the last writes", "at_most", followerStopWait)
		servers = n.reopenForBackups(ctx)
	}

	return func() []string {
		periodic.Repeat(ctx, time.Second, n.fsm.Watch, func(context.Context) {
			if !slices.ContainsFunc(n.separateFollowers(), isExpected) {
				cancel()
			}
		})
		cancel()

		for _, s := range servers {
			closeAfterLastResponse(ctx, s)
		}
		return n.describeSeparateLacks(log)
	}
}

func closeAfterLastResponse(ctx context.Context, s *drain.Server) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	_ = s.Shutdown(ctx) // nothing depends on these connections
}

// describeSeparateLacks says what the continuous backups of other machines may lack.
func (n *Node) describeSeparateLacks(log operations.AppliedLog) (missing []string) {
	for _, f := range n.separateFollowers() {
		switch lack := log.DescribeLack(f.Last.Name, f); {
		case !log.IsReachedBy(f):
			const form = `%s: it has not fetched them (if you have stopped it for good, run "ringbin backup unfollow %s")`
			missing = append(missing, fmt.Sprintf(form, lack, f.Last.Name))
		case !log.IsStoredBy(f):
			const form = `the continuous backup %s reported at %s that %s (check it with "ringbin backup verify")`
			at := time.UnixMilli(f.ProblemAt).UTC().Format(time.RFC3339)
			missing = append(missing, fmt.Sprintf(form, f.Last.Name, at, f.Last.Problem))
		}
	}
	return missing
}

// reopenForBackups listens again on the public port and the admin port, and returns their servers.
func (n *Node) reopenForBackups(ctx context.Context) (servers []*drain.Server) {
	at := n.listeners.Addresses()
	for addr, closed := range map[string]*drain.Server{at.HTTP: n.public, at.Admin: n.admin} {
		if closed == nil {
			continue
		}
		ln, err := n.cfg.Network.Listen(ctx, "tcp", addr)
		if err != nil {
			n.logger.Warn("could not open a port for the continuous backup", "addr", addr, "err", err)
			continue
		}

		s := httpserver.NewServer(n.ctx, onlyBackupRoutes(closed.Handler), n.logger)
		if closed == n.public && n.certs != nil {
			s.TLSConfig = n.publicTLSConfig()
		}
		n.wg.Go(func() { n.serveBackups(s, ln) })
		servers = append(servers, s)
	}
	return servers
}

func (n *Node) serveBackups(s *drain.Server, ln net.Listener) {
	var err error
	if s.TLSConfig != nil {
		err = s.ServeTLS(ln, "", "")
	} else {
		err = s.Serve(ln)
	}
	if !errors.Is(err, http.ErrServerClosed) {
		n.logger.Warn("could not serve the continuous backup", "err", err)
	}
}

// onlyBackupRoutes refuses every request that could be a client's write.
func onlyBackupRoutes(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, isForBackups := strings.CutPrefix(r.URL.Path, backupRoutes)
		if !isForBackups || !isFollowerRequest(r.Method, route) {
			w.Header().Set("Connection", "close")
			http.Error(w, "This node is stopping: try another one", http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func isFollowerRequest(method, route string) bool {
	if method == http.MethodPost {
		return route == "bundle" || route == "progress"
	}
	return method == http.MethodGet
}
