package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Limits for suppressing repeated warnings in the log.
const (
	repeatEvery = time.Minute // pause between equal warnings about one peer
	repeatsMax  = 1000        // distinct warnings that are tracked; one more clears the table
)

// logThrottle limits how often the same warning is logged, because Raft warns several times a second
// about a member that is down.
type logThrottle struct {
	mu   sync.Mutex // protects last
	last map[repeatKey]*repeat
}

type repeatKey struct{ message, peer string }

// repeat records when a warning was last logged.
type repeat struct {
	at      time.Time
	leftOut int // equal warnings that were dropped since then
}

func newLogThrottle() *logThrottle { return &logThrottle{last: map[repeatKey]*repeat{}} }

// unreachable lists the messages that mean that a peer does not respond. They count as the same
// warning.
var unreachable = []string{
	"failed to heartbeat to", "failed to appendEntries to", "failed to contact", "failed to make requestVote RPC",
	"failed to start pipeline replication to", "failed to pipeline appendEntries", "failed to send snapshot to",
	"failed to install snapshot",
}

// shouldLog reports whether to log a message now. leftOut is the number of equal messages that were
// dropped since the last one. Messages below Warn are always logged.
func (r *logThrottle) shouldLog(level hclog.Level, message string, args []any) (ok bool, leftOut int) {
	if level < hclog.Warn {
		return true, 0
	}
	key := repeatKey{message: message, peer: peerFromLogArgs(args)}
	if key.peer != "" && slices.Contains(unreachable, message) {
		key.message = ""
	}
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.last[key]
	if last != nil && now.Sub(last.at) < repeatEvery {
		last.leftOut++
		return false, 0
	}
	if last != nil {
		leftOut = last.leftOut
	} else if len(r.last) >= repeatsMax {
		clear(r.last)
	}
	r.last[key] = &repeat{at: now}
	return true, leftOut
}

// peerFromLogArgs returns the peer that is named in the arguments of a Raft message. The address of a peer
// is its id.
func peerFromLogArgs(args []any) string {
	for i := 0; i+1 < len(args); i += 2 {
		switch args[i] {
		case "peer", "server-id", "target", "candidate", "from":
		default:
			continue
		}
		switch v := args[i+1].(type) {
		case raft.Server:
			return string(v.ID)
		case raft.ServerID:
			return string(v)
		case raft.ServerAddress:
			return string(v)
		case string:
			return v
		}
	}
	return ""
}
