package floor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// CodeOlderNode is the error code for a node that cannot work beside a running one that does not support the floor.
const CodeOlderNode = health.CodeOlderNode

// probeWithin is how long [RefuseOlderNodes] waits. [Gate.Raise] finds an older node that takes longer.
const probeWithin = time.Second

var upgradeWays = "stop all nodes before you start this version on any, " +
	"or first upgrade the cluster to " + meta.LevelFloor.Release() + ", one node at a time (docs/operate/upgrading.md)"

// RefuseOlderNodes returns an error if a node that does not support the floor responds at one of the addresses. Its kind
// is KindUnavailable, so that a service manager keeps trying until the last older node has stopped.
func RefuseOlderNodes(ctx context.Context, peers *peer.Client, addrs []string) error {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()

	responses := make(chan peer.Status, len(addrs))
	var asking sync.WaitGroup
	for _, addr := range addrs {
		asking.Go(func() {
			if st, err := peers.StatusAt(ctx, addr); err == nil {
				responses <- st
			}
		})
	}
	asking.Wait()
	close(responses)

	var statuses []peer.Status
	for st := range responses {
		statuses = append(statuses, st)
	}
	older := selectOlder(statuses)
	if len(older) == 0 {
		return nil
	}
	return &storage.Error{
		Op: "floor.RefuseOlderNodes", Kind: storage.KindUnavailable, Code: CodeOlderNode,
		Text: describe(older) + ": " + upgradeWays,
	}
}

func selectOlder(statuses []peer.Status) []peer.Status {
	return slices.DeleteFunc(statuses, func(st peer.Status) bool { return meta.Level(st.Level) >= meta.LevelFloor })
}

// describe returns "" if there are no older nodes.
func describe(older []peer.Status) string {
	if len(older) == 0 {
		return ""
	}

	var names []string
	for _, st := range older {
		names = append(names, fmt.Sprintf("%s (version %s)", cmp.Or(st.Name, string(st.ID)), cmp.Or(st.Version, "unnamed")))
	}
	slices.Sort(names)
	names = slices.Compact(names) // a node can respond at several addresses
	return "this version cannot work beside nodes older than " + meta.LevelFloor.Release() + ", and found " + strings.Join(names, ", ")
}
