package serve

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage"
)

// TestDefaultPeerPorts checks that a new node listens to other machines only when
// an option shows that they are to reach it, and that a member goes on.
func TestDefaultPeerPorts(t *testing.T) {
	t.Parallel()
	joined := t.TempDir()
	d, err := datadir.Open(vfs.Default, joined)
	if err != nil {
		t.Fatal(err)
	}
	peers := map[storage.NodeID]string{d.Identity().Node: "10.0.0.1:8081", "other": "10.0.0.2:8081"}
	if err := errors.Join(d.UpdateIdentity(func(id *datadir.Identity) { id.Peers = peers }), d.Close()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, args, rpc, gossip string
		env                     map[string]string
		file                    string
	}{
		{name: "alone", rpc: "127.0.0.1:8081", gossip: "127.0.0.1:8082"},
		{name: "another gossip port", args: "--gossip 0.0.0.0:1", rpc: "127.0.0.1:8081", gossip: "0.0.0.0:1"},
		{name: "an RPC address", args: "--rpc 10.0.0.1:1", rpc: "10.0.0.1:1", gossip: "0.0.0.0:8082"},
		{name: "others", args: "--join a:8081", rpc: "0.0.0.0:8081", gossip: "0.0.0.0:8082"},
		{name: "a shared secret", args: "--cluster-secret-file f", rpc: "0.0.0.0:8081", gossip: "0.0.0.0:8082"},
		{name: "a variable", env: map[string]string{"RINGBIN_JOIN": "a:8081"}, rpc: "0.0.0.0:8081", gossip: "0.0.0.0:8082"},
		{name: "a setting", file: "cluster-secret-file = 'f'", rpc: "0.0.0.0:8081", gossip: "0.0.0.0:8082"},
		{name: "a member", args: "--data-dir " + joined, rpc: "0.0.0.0:8081", gossip: "0.0.0.0:8082"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cmd := parseNodeCommand(t, append([]string{"serve", "--data-dir", t.TempDir()}, strings.Fields(c.args)...)...)
			applySources(t, cmd, c.file, c.env)
			get := func(name string) string { return cmd.Flags().Lookup(name).Value.String() }
			cfg := node.Config{DataDir: get("data-dir"), RPC: get("rpc"), Gossip: get("gossip"), SecretFile: get("cluster-secret-file")}
			cfg.Join, _ = cmd.Flags().GetStringSlice("join")
			if setDefaultPeerPorts(&cfg); cfg.RPC != c.rpc || cfg.Gossip != c.gossip {
				t.Errorf("RPC on %s, gossip on %s; want %s and %s", cfg.RPC, cfg.Gossip, c.rpc, c.gossip)
			}
		})
	}
}

// TestTrialHasSmallBallast checks that only a node without any option but its data directory
// gets the small ballast, also after a restart, and that a larger ballast stays.
func TestTrialHasSmallBallast(t *testing.T) {
	t.Parallel()
	withBallast := func(size int) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, datadir.Ballast), make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	for _, c := range []struct {
		name, args, file string
		env              map[string]string
		want             bool
	}{
		{name: "the data directory alone", args: "--data-dir d", want: true},
		{name: "in a variable", env: map[string]string{"RINGBIN_DATA_DIR": "d"}, want: true},
		{name: "in a file", file: "data-dir = 'd'", want: true},
		{name: "an address", args: "--data-dir d --http 127.0.0.1:1"},
		{name: "an address in a variable", args: "--data-dir d", env: map[string]string{"RINGBIN_HTTP": "127.0.0.1:1"}},
		{name: "a secret in a file", args: "--data-dir d", file: "cluster-secret-file = 's'"},
		{name: "the ballast itself", args: "--data-dir d --ballast-bytes -1"},
		{name: "a restart", args: "--data-dir " + withBallast(trialBallastBytes), want: true},
		{name: "a larger ballast", args: "--data-dir " + withBallast(trialBallastBytes+1)},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cmd := parseNodeCommand(t, append([]string{"serve"}, strings.Fields(c.args)...)...)
			applySources(t, cmd, c.file, c.env)
			if got := isTrialRun(cmd, cmd.Flags().Lookup("data-dir").Value.String()); got != c.want {
				t.Errorf("a trial: %t", got)
			}
		})
	}
}
