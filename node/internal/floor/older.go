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
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// probeWithin is how long [RefuseOlderNodes] waits. [Gate.Raise] finds an older node that takes longer.
const probeWithin = time.Second

var upgradeWays = "stop all nodes before you start this version on any, " +
	"or first upgrade the cluster to " + meta.LevelFloor.Release() + ", one node at a time (docs/operate/upgrading.md)"

// RefuseOlderNodes returns an error if a node that does not support the floor responds at one of the addresses. Its kind
// is KindUnavailable, so that a service manager keeps trying until the last older node has stopped.
func RefuseOlderNodes(ctx context.Context, peers *peer.Client, addrs []string) error {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()

	var mu sync.Mutex // protects names
	var names []string
	var asking sync.WaitGroup
	for _, addr := range addrs {
		asking.Go(func() {
			st, err := peers.StatusAt(ctx, addr)
			isBlank := st.Term == 0 // it has no cluster to protect, and an upgraded one never admits it
			if err != nil || isBlank || !isOlder(st) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			names = append(names, nameWithVersion(st)+" at "+addr)
		})
	}
	asking.Wait()

	if len(names) == 0 {
		return nil
	}
	return &storage.Error{
		Op: "floor.RefuseOlderNodes", Kind: storage.KindUnavailable, Code: errcode.OlderNode,
		Text: describe(names) + ": " + upgradeWays,
	}
}

func isOlder(st peer.Status) bool { return meta.Level(st.Level) < meta.LevelFloor }

func selectOlder(all []peer.Status) []peer.Status {
	return slices.DeleteFunc(all, func(st peer.Status) bool { return !isOlder(st) })
}

func nameWithVersion(st peer.Status) string {
	return fmt.Sprintf("%s (version %s)", cmp.Or(st.Name, string(st.ID)), cmp.Or(st.Version, "unnamed"))
}

// describe returns "" if no older node is named.
func describe(names []string) string {
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	names = slices.Compact(names) // an address can be both saved and given
	return "this version cannot work beside nodes older than " + meta.LevelFloor.Release() + ", and found " + strings.Join(names, ", ")
}
