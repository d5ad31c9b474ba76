package peer

import (
	"context"

	"ringbin/storage"
)

const pathScheduleRepair = "/schedule-repair"

// ScheduleRepair asks a node to start a repair pass.
func (c *Client) ScheduleRepair(ctx context.Context, to storage.NodeID) (bool, error) {
	return callControlRPC[bool](ctx, c.byID, string(to), pathScheduleRepair, controlTimeout, nil)
}
