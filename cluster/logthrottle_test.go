package cluster

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A dead member causes one log line a minute, whichever of Raft's messages
// report it. The line has the number of messages that were left out.
func TestDeadMemberCostsALineAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := newHCLog(slog.New(slog.NewTextHandler(&log, nil)), "raft")
		dead := raft.Server{ID: "dead", Address: "dead"}
		const minutes = 3
		for range minutes * 60 {
			h.Error("failed to heartbeat to", "peer", dead.Address, "error", io.EOF)
			h.Named("replication").Error("failed to appendEntries to", "peer", dead, "error", io.EOF)
			h.With("term", 1).Warn("failed to contact", "server-id", dead.ID, "time", time.Second)
			time.Sleep(time.Second)
		}
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		if len(lines) != minutes {
			t.Fatalf("%d lines in %d minutes:\n%s", len(lines), minutes, log.String())
		}
		if strings.Contains(lines[0], "left_out") || !strings.Contains(lines[1], "left_out=179") {
			t.Errorf("what was left out is not counted:\n%s", log.String())
		}
	})
}

// Messages about another peer or another problem are not left out.
func TestOtherWarningsPass(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	h := newHCLog(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})), "raft")
	h.Error("failed to heartbeat to", "peer", raft.ServerAddress("a"), "error", io.EOF)
	h.Error("failed to heartbeat to", "peer", raft.ServerAddress("b"), "error", io.EOF)
	h.Error("peer has newer term, stopping replication", "peer", raft.Server{ID: "a"})
	h.Error("failed to commit logs", "error", errors.New("disk"))
	h.Info("pipelining replication", "peer", "a")
	h.Info("pipelining replication", "peer", "a")
	if n := strings.Count(log.String(), "\n"); n != 6 {
		t.Errorf("%d lines of 6:\n%s", n, log.String())
	}
}
