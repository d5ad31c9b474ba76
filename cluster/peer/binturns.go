package peer

import (
	"context"

	"ringbin/storage"
)

const (
	pathBinTurn = "/bin-turn"
	binTurnsMax = 1024 // concurrent calls; separate, because clients can make them wait
)

// BinTurnRequest waits for the caller's turn to patch a bin, or ends that turn.
type BinTurnRequest struct {
	Bin string `cbor:"1,keyasint"`
	End uint64 `cbor:"2,keyasint,omitempty"` // the ticket of the turn to end
}

// BinTurn sends q to the leader. It returns the ticket of a turn that has begun, or 0.
func (c *Client) BinTurn(ctx context.Context, to storage.NodeID, q BinTurnRequest) (uint64, error) {
	return callControlRPC[uint64](ctx, c.byID, string(to), pathBinTurn, controlTimeout, q)
}
