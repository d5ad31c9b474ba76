package bench

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/api/client"
	"ringbin/api/s3"
	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/node/service/operations"
)

// NodesMax is the largest cluster that Run starts.
const NodesMax = 9

// Parameters of the cluster that StartCluster starts.
const (
	selfTimeout = time.Minute // of a request of the operator
	selfCopies  = 3           // copies of each blob; a smaller cluster has one per node
	selfBalance = 1 << 50     // cents: never used up
	selfRate    = 1e9         // requests a minute: the limiter runs and never refuses
	portsOfNode = 4           // addresses on which a node listens
)

// StartCluster starts o.Nodes nodes of o.Program, and waits until their ring is stable. It stores their URLs and the
// keys of a new account in o.
func StartCluster(ctx context.Context, s *Servers, o *Options) error {
	secret := cluster.NewSecret()
	trust, err := cluster.ParseTrust([]byte(secret))
	if err != nil {
		return err
	}
	secretFile := filepath.Join(s.Dir, "secret")
	if err := os.WriteFile(secretFile, []byte(secret+"\n"), 0o600); err != nil {
		return err
	}

	if err := startNodes(ctx, s, o, secretFile); err != nil {
		return err
	}
	for i, u := range o.URLs {
		if err := s.WaitFor(ctx, "node "+strconv.Itoa(i+1), Responds(u+"/readyz")); err != nil {
			return err
		}
	}

	op, err := client.New(o.URLs, trust.AdminToken(), selfTimeout)
	if err != nil {
		return err
	}
	err = s.WaitFor(ctx, "a stable ring", func(ctx context.Context) error {
		var status operations.ClusterStatus
		err := op.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &status)
		if err == nil && !hasFinalLayout(&status, o.Nodes) {
			err = errors.New("the layout is still changing")
		}
		return err
	})
	if err != nil {
		return err
	}

	return createAccount(ctx, op, o)
}

// relayHost is the loopback address of the relays between nodes. A node can advertise another host, but no other port.
const relayHost = "127.0.0.2"

func onRelayHost(addr string) string { return strings.Replace(addr, "127.0.0.1", relayHost, 1) }

func startNodes(ctx context.Context, s *Servers, o *Options, secretFile string) error {
	addrs, err := FreeAddresses(ctx, portsOfNode*o.Nodes)
	if err != nil {
		return err
	}
	nodes := slices.Collect(slices.Chunk(addrs, portsOfNode))

	var rpcs []string // at which the others reach each node
	for _, a := range nodes {
		rpc := a[1]
		if o.Link != nil {
			if rpc, err = o.Link.Relay(ctx, onRelayHost(rpc), rpc); err != nil {
				return err
			}
		}
		rpcs = append(rpcs, rpc)
	}
	founders := rpcs[:layout.VoterTarget(len(nodes))] // the voters, which the others join

	o.URLs = nil
	o.AdminURLs = nil
	for i, a := range nodes {
		number := strconv.Itoa(i + 1)
		args := []string{
			o.Program, "serve", "--data-dir", filepath.Join(s.Dir, "n"+number), "--name", "n" + number,
			"--http", a[0], "--rpc", a[1], "--gossip", a[2], "--admin", a[3],
			"--cluster-secret-file", secretFile, "--free-floor-bytes=-1", "--ballast-bytes=0", "--log-level=error",
		}
		if len(nodes) > 1 { // a single node has no other to join
			args = append(args, "--join", strings.Join(founders, ","))
		}
		if i < len(founders) {
			args = append(args, "--bootstrap-expect", strconv.Itoa(len(founders)))
		}
		if o.Drives != nil {
			args = append(args, "--drive", o.Drives[i])
		}
		if o.Link != nil { // gossip also uses UDP, and no request waits for it, so it bypasses the relay
			args = append(args, "--advertise-host", relayHost, "--gossip", onRelayHost(a[2]))
		}
		if o.Profile != "" {
			args = append(args, "--profile-waits")
		}

		o.URLs = append(o.URLs, "http://"+a[0])
		o.AdminURLs = append(o.AdminURLs, "http://"+a[3])
		if err := s.Start(ctx, "node "+number, nil, append(args, o.NodeArgs...)...); err != nil {
			return err
		}
	}
	return nil
}

// hasFinalLayout reports whether the cluster has its final layout with the given number of nodes. Every node
// must own partitions, the number of Raft voters must be right, and no partition may be about to move.
func hasFinalLayout(s *operations.ClusterStatus, nodes int) bool {
	voters := 0
	for _, n := range s.Nodes {
		if !n.Alive || n.Partitions == 0 {
			return false
		}
		if n.Voter {
			voters++
		}
	}

	hasAllMembers := len(s.Nodes) == nodes && voters == layout.VoterTarget(nodes)
	isRingStable := s.RingVersion > 0 && s.NextRing == 0
	return hasAllMembers && isRingStable && s.R == min(selfCopies, nodes)
}

// createAccount raises the rate limits, creates an account, and stores its keys in o.
func createAccount(ctx context.Context, op *client.Client, o *Options) error {
	settings := map[string]int64{
		"rate_limit_ip_per_minute":  selfRate,
		"rate_limit_key_per_minute": selfRate,
		"free_quota_bytes":          0,
	}
	if err := op.Call(ctx, http.MethodPatch, "/api/admin/settings", settings, nil); err != nil {
		return err
	}

	var a struct {
		ID string `json:"id"`
	}
	in := map[string]any{"email": "bench@example.com", "name": "Bench", "balance_cents": int64(selfBalance)}
	if err := op.Call(ctx, http.MethodPost, "/api/admin/accounts", in, &a); err != nil {
		return err
	}

	var hashBinKey, s3Key struct {
		ID  string `json:"id"`
		Key string `json:"key"`
	}
	keys := "/api/admin/accounts/" + a.ID + "/apikeys"
	if err := op.Call(ctx, http.MethodPost, keys, map[string]string{"name": "bench"}, &hashBinKey); err != nil {
		return err
	}
	if err := op.Call(ctx, http.MethodPost, keys, map[string]string{"name": "bench", "api": "s3"}, &s3Key); err != nil {
		return err
	}

	o.Key = hashBinKey.Key
	o.S3 = S3{URLs: o.URLs, Region: s3.Region, AccessKey: s3Key.ID, Secret: s3Key.Key}
	return nil
}

// Responds returns a check for [Servers.WaitFor] that succeeds if a GET of the URL returns status 200.
func Responds(url string) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, scrapeWithin)
		defer cancel()

		page, err := httpGet(ctx, url)
		if err != nil {
			return err
		}
		return page.Close()
	}
}
