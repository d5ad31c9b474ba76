package node

import (
	"context"
	"slices"

	"ringbin/node/datadir"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/floor"
	"ringbin/node/optionfile"
	"ringbin/storage/meta"
)

// refuseOlderNodes returns an error if a peer runs a version that does not support the floor. It only reads the data
// directory, so that the older version can take the node back. It leaves other errors to the steps that follow.
func (n *Node) refuseOlderNodes(ctx context.Context) error {
	id := datadir.PeekIdentityIn(n.fs, n.cfg.DataDir)
	if id.Level >= meta.LevelFloor { // an older member that returns late must not keep the others from starting
		return nil
	}

	addrs := slices.Concat(n.cfg.Join, id.OtherMembers())
	if len(addrs) == 0 {
		return nil
	}

	secret := n.cfg.Secret
	if len(secret) == 0 && n.cfg.SecretFile == "" {
		secret = datadir.PeekSecret(n.fs, n.cfg.DataDir)
	}
	trust, err := optionfile.LoadClusterSecret(secret, n.cfg.SecretFile)
	if err != nil {
		return nil // openTrust reports it
	}
	visitor, err := trust.IssueIdentity(datadir.NewNodeID())
	if err != nil {
		return err
	}

	peers := addresses.NewVisitorClient(n.cfg.Network, visitor)
	defer peers.CloseIdle()
	return floor.RefuseOlderNodes(ctx, peers, addrs)
}

// AwaitFloor delays a request until this node has applied [meta.LevelFloor] and the cluster's first settings. Every
// request must call it first, except those for health, metrics and the cluster's status. The error is KindUnavailable.
func (s *Service) AwaitFloor(ctx context.Context) error { return s.n.floor.Await(ctx) }
