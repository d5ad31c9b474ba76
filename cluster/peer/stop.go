package peer

import (
	"context"
	"net/http"

	"ringbin/storage"
)

const pathFlushBackup = "/flush-backup"

// StopPhase is how far a node has come in a clean stop.
type StopPhase uint8

// The values of StopPhase.
const (
	NotStopping  StopPhase = iota
	StopPending            // it finishes its requests and its backups, and needs the other members for that
	StopFinished           // it is about to exit
)

// FlushBackup makes the leader store every acknowledged write in the continuous backup. Only ctx limits the call, and
// receives the backup's progress.
func (c *Client) FlushBackup(ctx context.Context, to storage.NodeID) error {
	const op = "peer.FlushBackup"
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, rpcURL(string(to), pathFlushBackup), http.NoBody)
	if err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	_, err = sendAndDecode[bool](c.byID, op, requestProgress(req))
	return err
}

func (s *Server) flushBackup(w http.ResponseWriter, r *http.Request) error {
	if err := s.b.FlushBackup(forwardProgress(w, r)); err != nil {
		return err
	}
	return writeCBOR(w, true)
}
