package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Timing of the elections that replace a failed leader.
const (
	// silenceMax is how long a leader may be silent before a follower starts an election. Raft
	// alone is slower: it checks at random moments, and notices the silence up to two heartbeat
	// timeouts later. Other followers then refuse their votes until they have noticed it, too.
	silenceMax       = heartbeatTimeout + 100*time.Millisecond
	probesMax        = 5                      // connection attempts to see whether the leader's port is closed
	probePause       = 20 * time.Millisecond  // between probes
	electionStagger  = 60 * time.Millisecond  // between followers, to avoid split votes
	probeTimeout     = 250 * time.Millisecond // ends a probe of a machine that is down
	earlyElectionMax = 3 * time.Second        // after this time Raft's normal timeouts apply again
	// preVoteRetriesMax is how often a candidate repeats a refused pre-vote request. One retry is too few if
	// Raft's own timer started the election, because it may fire before any follower's turn.
	preVoteRetriesMax = 2
	// greetingMax is how long a node waits for a leader after it has opened its Raft log. If no
	// leader contacts it in that time, it starts an election. That matters when all nodes start
	// together, for example after a power cut.
	greetingMax = 150 * time.Millisecond
)

// When a leader's process ends, its connections close and its port refuses new ones. A follower
// that notices the closed connections and the closed port starts an election as soon as the
// leader's lease is over. If the leader is only silent, the follower waits for silenceMax.
//
// An election that a follower starts early is an ordinary Raft election. Raft's pre-vote phase stops such an election
// while a majority is still in contact with the leader. So a follower that is wrong about the leader does no harm.

// onPeerDisconnect is called when a connection from a node has ended. If that node was the leader and its
// process has ended, onPeerDisconnect starts an election.
func (r *Raft) onPeerDisconnect(id storage.NodeID) {
	select {
	case <-r.opened:
	default:
		return // there is no leader yet
	}
	if r.ctx.Err() != nil || !r.isLedBy(id) || !r.electing.CompareAndSwap(false, true) {
		return
	}
	r.wg.Go(func() {
		defer r.electing.Store(false)
		if r.peerHasExited(id) {
			r.electAfterSilence(id, r.scaleTimeout(leaseTimeout))
		}
	})
}

// watchLeader starts an election whenever the leader is silent for too long. It
// returns when r closes.
func (r *Raft) watchLeader() {
	changes, stop := r.WatchLeadership()
	defer stop()
	for {
		wait := r.scaleTimeout(silenceMax)
		if leader, _, _ := r.Leader(); r.isLedBy(leader) {
			wait -= r.leaderSilence()
			if wait <= 0 && r.electing.CompareAndSwap(false, true) {
				r.electAfterSilence(leader, r.scaleTimeout(silenceMax))
				r.electing.Store(false)
			}
		}
		select {
		case <-r.ctx.Done():
			return
		case <-changes:
		case <-time.After(max(wait, r.scaleTimeout(electionStagger))):
		}
	}
}

// electAfterSilence starts an election once the leader with this id has been silent for the given time. Followers
// stagger their elections. A follower refuses to vote for another one until it, too, considers the leader lost.
func (r *Raft) electAfterSilence(id storage.NodeID, silence time.Duration) {
	wait := silence + r.scaleTimeout(electionStagger)*time.Duration(r.electionRank(id)) - r.leaderSilence()
	if !r.sleep(wait) || !r.isLedBy(id) || r.leaderSilence() < silence {
		return // another node was faster, or the leader is back
	}
	r.opts.Logger.Info("the leader is gone: starting an election immediately", "leader", string(id), "silent", r.leaderSilence())
	r.shortenElectionTimeouts()
}

// leaderSilence returns how long the leader has been silent. It returns 0 if Raft has recorded no contact yet.
// That happens while a new node is still processing its first message, which may be a large snapshot.
func (r *Raft) leaderSilence() time.Duration {
	heard := r.raft.LastContact()
	if heard.IsZero() {
		return 0
	}
	return time.Since(heard)
}

// electAtStart starts an election if no leader contacts this node soon after its start.
func (r *Raft) electAtStart() {
	if !r.sleep(r.scaleTimeout(greetingMax)) || len(r.Voters()) == 0 || !r.sleep(r.scaleTimeout(electionStagger)*time.Duration(r.electionRank(""))) {
		return // closing, or not a member of a cluster yet
	}
	if _, _, ok := r.Leader(); !ok && r.electing.CompareAndSwap(false, true) {
		r.shortenElectionTimeouts()
		r.electing.Store(false)
	}
}

// shortenElectionTimeouts shortens Raft's timeouts until there is a leader. This makes Raft request votes at once,
// and retry soon if no node wins.
func (r *Raft) shortenElectionTimeouts() {
	normal := r.raft.ReloadableConfig()
	short := normal
	short.HeartbeatTimeout, short.ElectionTimeout = r.scaleTimeout(leaseTimeout), r.scaleTimeout(leaseTimeout)
	if err := r.raft.ReloadConfig(short); err != nil {
		r.opts.Logger.Error("election not started early", "err", err)
		return
	}
	r.awaitLeader()
	if err := r.raft.ReloadConfig(normal); err != nil {
		r.opts.Logger.Error("failed to reset timeouts", "err", err)
	}
}

func (r *Raft) isLedBy(id storage.NodeID) bool {
	leader, _, ok := r.Leader()
	return ok && leader == id && id != r.opts.ID
}

// peerHasExited reports whether the process of a node has ended, which is the case if its address
// refuses connections. A process that is ending closes its ports one after the other, so peerHasExited
// tries several times. The kernel resets a probe that is still in the listen queue when the port closes.
func (r *Raft) peerHasExited(id storage.NodeID) bool {
	for range probesMax {
		addr, ok := r.opts.Resolve(id)
		if !ok {
			return false
		}
		ctx, cancel := context.WithTimeout(r.ctx, probeTimeout)
		conn, err := r.opts.Dial.DialContext(ctx, "tcp", addr)
		cancel()
		switch {
		case err == nil:
			_ = conn.Close() // the connection was only a probe
		case errors.Is(err, syscall.ECONNREFUSED):
			return true
		case !errors.Is(err, syscall.ECONNRESET):
			return false
		}
		if !r.sleep(probePause) {
			return false
		}
	}
	return false
}

// electionRank returns this node's zero-based position among the sorted voters, not counting the
// lost leader, which id names. The nodes start their elections in this order, to avoid split votes.
func (r *Raft) electionRank(id storage.NodeID) int {
	voters := slices.DeleteFunc(r.Voters(), func(v storage.NodeID) bool { return v == id })
	slices.Sort(voters)
	return max(0, slices.Index(voters, r.opts.ID))
}

// awaitNextTurn waits until all other followers have had their turn to start an election. It reports whether this
// node is still seeking pre-votes for the given term, which means that none of them has won its pre-vote.
func (r *Raft) awaitNextTurn(term uint64) bool {
	<-r.opened
	round := r.scaleTimeout(electionStagger) * time.Duration(len(r.Voters())-1)
	return r.sleep(round) && r.raft.State() == raft.Candidate && r.Term() < term
}

// awaitLeader returns once this node leads or is in contact with a leader, or
// after earlyElectionMax.
func (r *Raft) awaitLeader() {
	for late := time.Now().Add(r.scaleTimeout(earlyElectionMax)); time.Now().Before(late); {
		heard := time.Since(r.raft.LastContact()) < r.scaleTimeout(leaseTimeout)
		if _, _, ok := r.Leader(); ok && (heard || r.IsLeader()) || !r.sleep(r.scaleTimeout(electionStagger)) {
			return
		}
	}
}

// sleep waits for d. It returns false as soon as r closes.
func (r *Raft) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-r.ctx.Done():
		return false
	}
}

// watchedConn is a connection that another node opened. It calls ended when the connection has
// ended.
type watchedConn struct {
	net.Conn
	once    sync.Once
	onClose func()
}

// Read implements net.Conn.
func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.once.Do(c.onClose)
	}
	return n, err
}
