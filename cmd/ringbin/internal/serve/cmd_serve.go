package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/loglines"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node"
	"ringbin/node/audit"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/node/service/accounts"
)

const serveHelp = `Run a node until it receives SIGTERM or Ctrl-C. By default, it forms a single-node cluster
that listens on localhost. Once it is running, "ringbin init" creates the first account.

To form a larger cluster, start each node with the same cluster secret, --join and
--bootstrap-expect. Nodes that you add later need only the secret and --join.

With --other-site, the command runs a standby whenever that site is the primary.`

// Command returns the command "serve".
func Command() *cobra.Command { return commandWithNodeFlags(serveOrFollow) }

// commandWithNodeFlags returns a command that reads a node's options and passes them to the function `use`.
func commandWithNodeFlags(use func(ctx context.Context, w io.Writer, cfg node.Config, other *otherSite) error) *cobra.Command {
	var cfg node.Config
	var format, level, raftLog, secret, auditPath string
	var memory memoryOptions
	var proxies []string
	var waits bool
	var other otherSite
	cmd := &cobra.Command{
		Use: "serve", Short: "Run a node", Args: cobra.NoArgs,
		Long: serveHelp,
	}

	f := cmd.Flags()
	f.SortFlags = false
	addFlagGroup(f, "This node", func(f *pflag.FlagSet) { addNodeFlags(f, &cfg) })
	addFlagGroup(f, "Cluster", func(f *pflag.FlagSet) { addClusterFlags(f, &cfg, &secret) })
	addFlagGroup(f, "First start", func(f *pflag.FlagSet) { addInitFlags(f, &cfg.Init) })
	addFlagGroup(f, "Addresses", func(f *pflag.FlagSet) { addAddressFlags(f, &cfg) })
	addFlagGroup(f, "HTTPS and proxies", func(f *pflag.FlagSet) { addHTTPSFlags(f, &cfg, &proxies) })
	addFlagGroup(f, "S3", func(f *pflag.FlagSet) { addS3PortFlags(f, &cfg) })
	addFlagGroup(f, "Links, GeoIP and email", func(f *pflag.FlagSet) { addLinkAndMailFlags(f, &cfg) })
	addFlagGroup(f, "Single sign-on (OpenID Connect)", func(f *pflag.FlagSet) { addOIDCFlags(f, &cfg.OIDC) })
	addFlagGroup(f, "Disk", func(f *pflag.FlagSet) { addStoreFlags(f, &cfg, &raftLog) })
	addFlagGroup(f, "Backups", func(f *pflag.FlagSet) { addBackupScheduleFlags(f, &cfg.Backup) })
	addFlagGroup(f, "Standby", other.addFlags)
	addFlagGroup(f, "Memory and timing", func(f *pflag.FlagSet) {
		memory.addFlags(f)
		f.IntVar(&cfg.RaftMultiplier, "raft-multiplier", 1, "multiply Raft's timeouts, for slow machines or networks")
	})
	addFlagGroup(f, "Logs", func(f *pflag.FlagSet) {
		f.StringVar(&format, "log-format", "text", "text or json")
		f.StringVar(&level, "log-level", "info", "debug, info, warn or error")
		f.StringVar(&auditPath, "audit-log", "", "file that receives every request as JSON lines, with the client address and the objects; -: standard output; default: off")
		f.BoolVar(&waits, "profile-waits", false, "record mutex and block profiles for pprof on the admin port, at a small cost")
	})

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cfg.DataDir == "" {
			return exitcode.Usagef("data-dir: required. It is the directory for the node's data, for example: ringbin serve --data-dir data")
		}
		if cfg.Capacity == 0 && !cfg.NoContent { // the node would take it for the default, and store content
			return exitcode.Usagef("capacity: must be at least 1. Remove it for the default, or use no-content for a node that only votes and serves")
		}
		if err := checkAutoInit(cmd, cfg.Init); err != nil {
			return err
		}

		cfg.Secret = []byte(secret)
		deriveOptions(cmd, &cfg)
		var err error
		if cfg.TrustedProxies, err = parsePrefixes(proxies); err != nil {
			return err
		}
		if err := chooseServiceSecret(cmd, &cfg); err != nil {
			return asConfigError(err)
		}
		if err := loadCredentialFiles(&cfg); err != nil {
			return asConfigError(err)
		}

		lines := loglines.New(cmd.ErrOrStderr())
		defer lines.Flush()
		if cfg.Logger, err = newBufferedLogger(lines, format, logLevel(cmd, level)); err != nil {
			return err
		}

		cfg.AuditLog = audit.New(auditPath, cmd.OutOrStdout(), cfg.Logger)
		defer cfg.AuditLog.Close()

		warnOfQuotedSecrets(&cfg)
		if cfg.RaftLog, err = cluster.ParseLogKind(raftLog); err != nil {
			return exitcode.Usagef("raft-log: %q is neither bolt nor pebble", raftLog)
		}
		if err := memory.apply(&cfg); err != nil {
			return err
		}
		if err := scaleDownForSoak(&cfg); err != nil {
			return err
		}
		if err := other.connect(cmd, cfg); err != nil {
			return err
		}

		if waits {
			enableContentionProfiles()
		}
		stopPacer := memory.startGCPacer(cmd.Context())
		defer stopPacer()

		return use(cmd.Context(), noticeWriter(lines.FlushingWriter(), format), cfg, &other)
	}
	return cmd
}

// deriveOptions sets the fields that follow from other options.
func deriveOptions(cmd *cobra.Command, cfg *node.Config) {
	cfg.Version = cmd.Root().Version
	setDefaultPeerPorts(cfg)
	if isTrialRun(cmd, cfg.DataDir) {
		cfg.BallastBytes = trialBallastBytes
	}
}

// loadCredentialFiles reads the SMTP password and the first account's keys from the files that the options name.
func loadCredentialFiles(cfg *node.Config) (err error) {
	cfg.SMTP.Password = strings.TrimRight(cfg.SMTP.Password, "\r\n")
	if cfg.SMTP.Password == "" && cfg.SMTP.PasswordFile != "" {
		if cfg.SMTP.Password, err = optionfile.ReadLine(cfg.SMTP.PasswordFile); err != nil {
			return fmt.Errorf("smtp-password-file: %w", err)
		}
	}

	return loadInitOptions(&cfg.Init)
}

// addNodeFlags adds the options that describe the node itself.
func addNodeFlags(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.DataDir, "data-dir", "", "directory for the node's data (required)")
	f.StringVar(&c.Name, "name", "", "stable name of the node; default: host name and RPC port")
	f.StringVar(&c.Zone, "zone", "", "failure domain; replicas are placed in different zones if there are enough")
	f.Uint64Var(&c.Capacity, "capacity", 100, "share of the cluster's content, relative to other nodes")
	f.BoolVar(&c.NoContent, "no-content", false, "vote and serve requests, but store no replicas of content")
}

// warnOfQuotedSecrets warns of secrets between quotes, which Docker's env files keep. They may be meant, so they stay.
func warnOfQuotedSecrets(c *node.Config) {
	secrets := map[string]string{"init-secret": c.Init.Secret, "smtp-password": c.SMTP.Password}
	if info, err := os.Stat(c.OIDC.ClientSecretFile); err == nil && info.Mode().IsRegular() { // a pipe can be read only once
		secrets["oidc-client-secret-file"], _ = optionfile.ReadLine(c.OIDC.ClientSecretFile) // the node reports the error
	}

	for name, secret := range secrets {
		isQuoted := len(secret) > 1 && strings.ContainsAny(secret[:1], `"'`) && strings.HasSuffix(secret, secret[:1])
		if isQuoted {
			c.Logger.Warn("a secret begins and ends with a quote, and both count as a part of it: remove them unless they are meant", "option", name)
		}
	}
}

// addClusterFlags adds the options that make a node a member of a cluster.
func addClusterFlags(f *pflag.FlagSet, c *node.Config, secret *string) {
	f.StringVar(&c.SecretFile, "cluster-secret-file", "", "file with the cluster secret; RINGBIN_CLUSTER_SECRET can hold the secret itself; a single node generates one if neither is set")
	cli.AddSecretOption(f, secret, "cluster-secret", "cluster-secret-file", "the cluster secret")
	f.StringSliceVar(&c.Join, "join", nil, "RPC addresses of other nodes, as HOST or HOST:PORT; the default port is 8081")
	f.IntVar(&c.BootstrapExpect, "bootstrap-expect", 0, "form a new cluster of exactly this many nodes")
	f.StringVar(&c.Replace, "replace", "", "name or id of a dead member that this new node replaces when it joins")
}

func addHTTPSFlags(f *pflag.FlagSet, cfg *node.Config, proxies *[]string) {
	addCertificateFlags(f, cfg)
	f.BoolVar(&cfg.BehindTLS, "behind-tls", false, "run behind a TLS-terminating proxy: serve plain HTTP on any address, and trust a proxy on loopback")
	f.BoolVar(&cfg.PlainHTTP, "plain-http", false, "serve unencrypted HTTP on any address, including logins; only for a trusted network")
	f.StringSliceVar(proxies, "trusted-proxies", nil, "networks (CIDR) of proxies whose X-Forwarded-For is trusted; default: none, or loopback with behind-tls")
}

func addS3PortFlags(f *pflag.FlagSet, cfg *node.Config) {
	f.StringVar(&cfg.S3, "s3", "", "address of an additional port that serves only S3, with the TLS and proxy settings of --http; empty: off")
	f.StringVar(&cfg.S3Domain, "s3-domain", "", "domain for BUCKET.DOMAIN/KEY URLs and static websites; it must differ from the host of the pages")
}

func addCertificateFlags(f *pflag.FlagSet, cfg *node.Config) {
	f.StringVar(&cfg.TLSCert, "tls-cert", "", "TLS certificate for the public port; reloaded on SIGHUP")
	f.StringVar(&cfg.TLSKey, "tls-key", "", "private key for tls-cert")
	option.DurationVar(f, &cfg.HSTSMaxAge, "hsts-max-age", 0, "with tls-cert, how long browsers use only HTTPS for this host (HSTS); 0: one day (1d), -1s: off")
}

// Sampling rates of the mutex and block profiles.
const (
	mutexNoted = 10      // one in this many contentions is recorded
	waitNoted  = 100_000 // in nanoseconds: on average one wait is recorded per this much waiting time
)

func enableContentionProfiles() {
	runtime.SetMutexProfileFraction(mutexNoted)
	runtime.SetBlockProfileRate(waitNoted)
}

func parsePrefixes(list []string) ([]netip.Prefix, error) {
	var nets []netip.Prefix
	for _, s := range list {
		p, err := netip.ParsePrefix(s)
		if err != nil {
			return nil, exitcode.Usagef("trusted-proxies: %q is not a network such as 10.0.0.0/8", s)
		}
		nets = append(nets, p)
	}
	return nets, nil
}

// addAddressFlags adds the addresses on which a node listens and under which others
// reach it.
func addAddressFlags(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.HTTP, "http", cli.DefaultHTTP, "address of the public API")
	f.StringVar(&c.RPC, "rpc", "", "address for RPC between nodes (mutual TLS); default: 0.0.0.0:8081, or 127.0.0.1:8081 for a single node that generates its own secret")
	f.StringVar(&c.Gossip, "gossip", "", "address for encrypted gossip, TCP and UDP; default: 0.0.0.0:8082, or 127.0.0.1:8082 for a single node that generates its own secret and has no --rpc")
	f.StringVar(&c.Admin, "admin", cli.DefaultAdmin, "address of the admin API, metrics, pprof and health details; empty: off")
	f.StringVar(&c.AdvertiseHost, "advertise-host", "", "host that other nodes connect to; default: the listen address or, for 0.0.0.0, this node's entry in --join or an address of this machine")
}

// Default ports for other nodes.
const (
	rpcPort    = "8081"
	gossipPort = "8082"
)

// setDefaultPeerPorts fills in the RPC and gossip listen addresses if they were not given. A new node
// listens on loopback, unless it has an option that implies a cluster: --rpc, --join or a cluster secret.
//
// A node that has already run with peers on other machines listens on all interfaces even without
// these options. Earlier versions always did so, and its peers must still reach it after an upgrade.
func setDefaultPeerPorts(c *node.Config) {
	hasClusterOption := c.RPC != "" || len(c.Join) > 0 || c.SecretFile != "" || len(c.Secret) > 0
	host := "127.0.0.1"
	if hasClusterOption || datadir.WasInMultiHostCluster(c.DataDir) {
		host = "0.0.0.0"
	}

	c.RPC = cmp.Or(c.RPC, net.JoinHostPort(host, rpcPort))
	c.Gossip = cmp.Or(c.Gossip, net.JoinHostPort(host, gossipPort))
}

// addStoreFlags adds the options of the blob store and its disk.
func addStoreFlags(f *pflag.FlagSet, c *node.Config, raftLog *string) {
	option.AbsolutePathsVar(f, &c.Drives, "drive", "directory for large blobs, prepared with \"ringbin drive add\"; repeat for several; default: all blobs stay in data-dir")
	option.SizeVar(f, &c.FreeFloorBytes, "free-floor-bytes", 0, "minimum free space for data-dir, below which uploads are rejected; 0: the larger of 5 % and 2 GiB, -1: no minimum")
	option.SizeVar(f, &c.BallastBytes, "ballast-bytes", -1, "size of the ballast file, which reserves space for a full disk; 0: none, -1: 1 GiB or 1 % of the volume; default: -1, or 16MiB for a node with no option but data-dir")
	f.Lookup("ballast-bytes").DefValue = "" // the text explains the default
	option.SizeVar(f, &c.CacheBytes, "cache-bytes", 0, "cache size of the blob store; 0: a sixteenth of the memory limit, from 8 to 64 MiB, plus 1/32 of the limit above 2 GiB")
	option.SizeVar(f, &c.RebalanceRate, "rebalance-rate", 64<<20, "bytes per second that this node fetches for rebalancing and repair; 0: no limit")
	option.DurationVar(f, &c.ScrubEvery, "scrub-every", 0, "interval within which every replica is read and hashed; 0: 14 days (14d), -1s: never")
	f.StringVar(&c.ScrubHours, "scrub-hours", "", "daily window in local time to which scrubbing is confined, such as 01:00-06:00; default: any time")
	f.StringVar(raftLog, "raft-log", string(cluster.LogBolt), "Raft log store for a new data directory, bolt or pebble; an existing directory keeps its store")
}

// trialBallastBytes is the ballast of a trial node. It is enough for deletes on a full disk, and too small to be in the way.
const trialBallastBytes = 16 << 20

// isTrialRun reports whether the user is only trying ringbin out: no node option is set except the data directory.
// A node that already has a larger ballast than a trial node gets is no trial.
func isTrialRun(cmd *cobra.Command, dataDir string) bool {
	trial := true
	cmd.Flags().Visit(func(f *pflag.Flag) {
		trial = trial && slices.Contains([]string{"data-dir", "config", "quiet", "verbose"}, f.Name)
	})

	ballast, err := os.Stat(filepath.Join(dataDir, datadir.Ballast))
	hasNoBallast := errors.Is(err, fs.ErrNotExist)
	hasSmallBallast := err == nil && ballast.Size() <= trialBallastBytes
	return trial && (hasNoBallast || hasSmallBallast)
}

// addMailFlags adds the options of the mail server.
func addMailFlags(f *pflag.FlagSet, c *accounts.SMTPConfig) {
	f.StringVar(&c.Host, "smtp-host", "", "SMTP server for emailing one-time links and warnings, as HOST or HOST:PORT; leave empty to send no email")
	f.IntVar(&c.Port, "smtp-port", 0, "SMTP port; 0: the one in smtp-host, or else 587, 465 or 25, depending on smtp-tls")
	f.StringVar(&c.User, "smtp-user", "", "SMTP username; leave empty to skip authentication")
	f.StringVar(&c.PasswordFile, "smtp-password-file", "", "file with the SMTP password; RINGBIN_SMTP_PASSWORD can hold the password itself")
	cli.AddSecretOption(f, &c.Password, "smtp-password", "smtp-password-file", "the user's password")
	f.StringVar(&c.From, "smtp-from", "", "sender address for email")
	f.StringVar(&c.TLS, "smtp-tls", "", "starttls, tls (from the first byte), or none; default: tls on port 465, and otherwise starttls")
}

// serve runs one node until ctx ends, the node fails, or the other site replaces its cluster.
func serve(ctx context.Context, w io.Writer, cfg node.Config, other *otherSite) error {
	// Register for SIGHUP before the node is visible to anyone: an unregistered
	// SIGHUP ends the process.
	hup := make(chan os.Signal, 1)
	signal.Notify(hup, syscall.SIGHUP)
	defer signal.Stop(hup)

	if err := cfg.AuditLog.Open(); err != nil {
		return asConfigError(err)
	}
	n, err := openWatchedNode(ctx, cfg)
	if err != nil {
		return markInvalidConfig(cfg, err)
	}

	printBanner(w, n, cfg)
	reportStarted(ctx, cfg)
	debug.FreeOSMemory() // returns memory used during the start, which an idle node would otherwise keep for minutes

	nextStep := make(chan string, 1)
	waiting, stopWaiting := context.WithCancel(ctx)
	var waiter sync.WaitGroup
	waiter.Go(func() { nextStep <- awaitNextStep(waiting, n, cfg, other.isSet()) })
	replaced := make(chan struct{})
	waiter.Go(func() {
		if other.isSet() && other.awaitSuccessor(waiting, n) {
			close(replaced)
		}
	})
	endWaiter := func() { // before the node closes
		stopWaiting()
		waiter.Wait()
	}

	for {
		select {
		case text := <-nextStep:
			_, _ = io.WriteString(w, text) // an error of standard error can't be reported anywhere
		case <-hup:
			if err := n.ReloadTLS(); err != nil {
				cfg.Logger.Error("could not reload the certificate; keeping the old one", "err", err)
			} else {
				cfg.Logger.Info("certificate reloaded")
			}
		case <-ctx.Done():
			cfg.Logger.Info("stopping")
			endWaiter()
			return closeNode(n, cli.CloseWithin-cli.CloseRest)
		case <-replaced:
			endWaiter()
			return closeReplacedNode(ctx, n)
		case err := <-n.Failed():
			endWaiter()
			reopen, err := closeStoppedNode(ctx, n, cfg.Logger, err)
			if !reopen {
				return err
			}
			return serve(ctx, w, cfg, other)
		}
	}
}

// noticeWriter returns the writer for the banner and the next steps, which must not break a JSON log.
func noticeWriter(log io.Writer, format string) io.Writer {
	if format != "json" {
		return log
	}
	return jsonNotices{slog.New(slog.NewJSONHandler(log, nil))}
}

// jsonNotices turns each write into a log record. Like the text that it replaces, it ignores the log level.
type jsonNotices struct{ log *slog.Logger }

func (j jsonNotices) Write(p []byte) (int, error) {
	if words := strings.Fields(string(p)); len(words) > 0 {
		j.log.Info("notice", "text", strings.Join(words, " "))
	}
	return len(p), nil
}

// printBanner prints the addresses on which the node listens, and what protects each
// of them.
func printBanner(w io.Writer, n *node.Node, cfg node.Config) {
	a := n.Addresses()
	public := "plain HTTP, on loopback only"
	switch {
	case cfg.TLSCert != "":
		public = "TLS; API keys and the admin token"
	case cfg.BehindTLS:
		public = "plain HTTP; the reverse proxy must terminate TLS"
	case cfg.PlainHTTP:
		public = "plain HTTP, unencrypted: keep it on a trusted network"
	}

	admin := "metrics, pprof; no authentication: keep it on loopback or a private network"
	if a.Admin == "" {
		a.Admin = "off"
		admin = ""
	} else if host, _, err := net.SplitHostPort(a.Admin); err == nil && isLoopback(host) {
		admin = "metrics, pprof; on loopback only"
	}

	rpc := "mutual TLS; certificates are derived from the cluster secret"
	if host, _, err := net.SplitHostPort(a.RPC); err == nil && isLoopback(host) {
		rpc = "mutual TLS; on loopback only, so other machines cannot join"
	}

	pages := "dashboard at /login, admin pages at /admin"
	if cli.InImage() && cfg.PasteBaseURL == "" {
		pages = "inside the container; " + pages
	}

	_, _ = fmt.Fprintf(w, "ringbin %s, node %s\n", cfg.Version, n.ID())
	for _, row := range [][3]string{
		{"web", n.Service().SiteURL(), pages},
		{"public API", a.HTTP, public},
		{"S3", a.S3, "only S3; HTTP or HTTPS as on the public port"},
		{"node RPC", a.RPC, rpc},
		{"gossip", a.Gossip, "AES-256-GCM; the key is derived from the cluster secret"},
		{"admin", a.Admin, admin},
		{"data", cfg.DataDir, describeAccess(cfg.DataDir)},
	} {
		if row[1] != "" {
			_, _ = fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("  %-11s %-24s %s", row[0], row[1], row[2]), " "))
		}
	}

	for _, d := range n.Drives() {
		_, _ = fmt.Fprintf(w, "  %-11s %-24s %s\n", "drive", d.Path, d.StateText())
	}
	if full := n.Full(); full != "" {
		_, _ = fmt.Fprintf(w, "  %-11s %s\n", "disk", full)
	}
}

// describeAccess says who can use the data directory. A node cannot close one that another user owns, such as a volume.
func describeAccess(dir string) string {
	const openToOthers = 0o007
	if info, err := os.Stat(dir); err == nil && info.Mode()&openToOthers != 0 {
		return "the directory is open to other users"
	}
	return "files are readable by this user only"
}

func isLoopback(host string) bool {
	a, err := netip.ParseAddr(host)
	return err == nil && a.IsLoopback()
}

func addLinkAndMailFlags(f *pflag.FlagSet, cfg *node.Config) {
	f.StringVar(&cfg.ContentBaseURL, "content-base-url", "", "base URL for serving content from a separate host")
	f.StringVar(&cfg.PasteBaseURL, "paste-base-url", "", "base URL of pastes and short links; default: taken from the request")
	f.StringVar(&cfg.GeoIPFile, "geoip-file", "", "GeoIP database (MMDB) for the countries in click statistics")
	addMailFlags(f, &cfg.SMTP)
}

// addFlagGroup adds the flags that the callback `add` defines to f, and lists them under their own heading in the help.
func addFlagGroup(f *pflag.FlagSet, title string, add func(f *pflag.FlagSet)) {
	group := pflag.NewFlagSet("", pflag.ContinueOnError)
	group.SortFlags = false
	add(group)
	group.VisitAll(func(flag *pflag.Flag) { cli.SetFlagGroup(group, title, flag.Name) })
	f.AddFlagSet(group)
}

// addBackupScheduleFlags adds the options for a node's scheduled backups.
func addBackupScheduleFlags(f *pflag.FlagSet, s *node.BackupSchedule) {
	f.StringVar(&s.To, "backup-to", "", "destination for scheduled backups: a directory or s3:https://HOST/BUCKET/PREFIX")
	option.DurationVar(f, &s.Every, "backup-every", 0, "interval between scheduled backups; 0: daily (1d), at midnight UTC")
	option.RetentionVar(f, &s.Keep, "backup-keep", "remove backups older than this duration; 0: keep all")
	f.BoolVar(&s.Follow, "backup-follow", false, "also store every change between the scheduled backups, so that any moment can be restored")
	cli.AddBackupAccessFlags(f, &s.Access)
}
