package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/net/publicsuffix"

	"ringbin/cluster"
	"ringbin/node/audit"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/httpserver"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/backupschedule"
	"ringbin/node/internal/keyring"
	"ringbin/node/openid"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
)

// SMTPConfig configures the mail server that sends users the links to their new keys.
type SMTPConfig = accounts.SMTPConfig

// Config has the settings of one node: addresses, paths, TLS, files. Settings of
// the whole cluster are replicated; see [meta.Settings].
type Config struct {
	DataDir string
	Name    string // kept through restarts; "": the host's name and the RPC port
	Zone    string // failure domain; copies go to different ones if there are enough
	// Capacity is a weight that sets how much content this node stores relative to other nodes; 0: 100.
	Capacity uint64
	// NoContent makes a node that votes and serves requests, but owns no partitions. It keeps all metadata.
	NoContent bool

	HTTP          string // public API
	S3            string // a port that serves only S3, with the TLS and proxy settings of HTTP; "": off
	RPC           string // Raft and peer RPC over mTLS
	Gossip        string // memberlist, which detects members that are down
	Admin         string // metrics, pprof and details of health; "": off
	AdvertiseHost string // the host that others dial when a port listens on all interfaces; "": the node determines it

	Secret     []byte // the cluster secret; if empty, SecretFile is read; without both, the node makes its own
	SecretFile string
	// IgnoredSecret names a configured secret that would replace PackagedSecretFile, on which the data depends. The
	// node then refuses to start.
	IgnoredSecret string
	Join          []string // RPC addresses of other nodes; without a port: 8081
	// Replace is the name or the id of a dead member that a new node replaces when it
	// joins. A node that is already a member ignores Replace.
	Replace         string
	BootstrapExpect int

	TLSCert, TLSKey string // files for the public port, read again on Node.ReloadTLS
	BehindTLS       bool   // a proxy in front of the public port terminates TLS
	PlainHTTP       bool   // clients on a trusted network connect and log in without TLS
	// HSTSMaxAge is how long browsers use only HTTPS for this host after a visit. It
	// applies if the node terminates TLS itself. 0 means a day. If it is negative, the
	// node does not ask browsers to do so.
	HSTSMaxAge time.Duration

	ContentBaseURL string         // separate host for content; "": the host of the request
	PasteBaseURL   string         // prefix of Paste69's absolute URLs; "": the host of the request
	S3Domain       string         // domain of the S3 API, apart from the pages: BUCKET.S3Domain/KEY; "": only path-style URLs
	GeoIPFile      string         // database of the countries of IP addresses; "": none
	SMTP           SMTPConfig     // mail server for key requests; without a host no mail is sent
	TrustedProxies []netip.Prefix // proxies whose X-Forwarded-For, -Proto and -Host are trusted; none: loopback if BehindTLS is set
	proxiesAssumed bool           // TrustedProxies has that default

	OIDC openid.Config // the provider that people log in with; without an issuer there is none

	MemoryBytes    int64           // memory that the node may use, which sizes its caches and buffers; 0: no limit
	MemorySource   string          // where MemoryBytes comes from, for the log
	CacheBytes     int64           // memory of the blob store for new and often read content; 0: 64 MiB, or less if MemoryBytes is small
	FreeFloorBytes int64           // with less free space uploads are refused; 0: max(5 %, 2 GiB); <0: off
	RebalanceRate  int64           // limit in bytes per second of fetches for ring changes and repair; 0: no limit
	RebalanceDelay time.Duration   // wait for further nodes after one has joined or begun to leave; 0: 10 s
	BallastBytes   int64           // disk space that the node reserves, and frees when the disk is full; 0: none; <0: min(1 GiB, 1 %)
	ScrubEvery     time.Duration   // time within which every copy is read and checked; 0: two weeks; <0: never
	RaftMultiplier int             // factor for Raft's timeouts on slow machines; 0: 1
	RaftLog        cluster.LogKind // kind of Raft log for a new directory; an existing directory keeps its kind; "": bolt
	MaxStale       time.Duration   // maximum age of the metadata against which keys are checked while there is no leader; 0: 2 s
	CollectEvery   time.Duration   // between two passes that erase unneeded copies; 0: 10 minutes

	Drives     []string // directories of the drives for large blobs; none: all blobs stay in DataDir
	ScrubHours string   // daily period in local time to which the scrub is confined, such as "01:00-06:00"; "": always

	Backup BackupSchedule
	Init   InitConfig

	past *backup.Past // see OpenPast

	Logger  *slog.Logger
	Version string

	AuditLog *audit.Log // receives every request with its client address and objects; the caller opens and closes it; nil: off

	// OnFatal is called with each error after which the node must stop, before anything that could hang, such as
	// logging or closing. Unlike [Node.Failed], it also works during [Open]. It must not block. It may be nil.
	OnFatal func(error)

	// The fields below are for tests. With their zero values a node runs as in production.
	FS      vfs.FS
	Network Network
	Raft    cluster.Tuning
	Clock   func() time.Time // wall clock for entries, expiry and other nodes; timers do not use it
	// Monotonic is the clock that measures the cluster's running time; nil: time.Now. When it skips
	// ahead together with Clock on all nodes, that time has passed for the cluster. Timers do not use it.
	Monotonic func() time.Time
	// MaintenanceEvery is the time between two audits of the metadata, and between two deletions of old
	// entries from the request log; 0: a day and an hour.
	MaintenanceEvery time.Duration
	// NoLibraryMetrics leaves out the metrics of the Raft and memberlist libraries. Those metrics are
	// global to the process, so the nodes of a simulated cluster would share them, and samples from
	// simulated and real clocks would mix.
	NoLibraryMetrics bool
	Level            *meta.Level   // the highest feature level that the node supports; nil: the highest of this version
	RebuildKeep      time.Duration // how long a replaced database is kept; 0: 16 minutes, longer than an owner's confirmation of a copy is valid
	LongLogEntries   uint64        // length from which health reports a Raft log as too long; 0: health.LogEntriesMax
	DriveTimeout     time.Duration // an operation that takes longer takes its drive out of service; 0: 30 s
	DriveCheckEvery  time.Duration // between two looks at the drives that are out of service; 0: 10 s
}

// PackagedSecretFile is the file of which the packaged systemd service gets a private copy at each start.
const PackagedSecretFile = keyring.PackagedSecretFile

// BackupSchedule makes a node back up the cluster while it is the leader. It is a node option and not a
// replicated setting. So the credentials and the key stay out of the Raft log and out of the backup itself.
type BackupSchedule struct {
	To     string        // a directory, or s3:URL/BUCKET/PREFIX; "": no backups
	Every  time.Duration // a backup is due at each multiple of it, in UTC; 0: a day
	Keep   time.Duration // older backups are removed; 0: all are kept
	Access backup.Access
	Follow bool // also store the log continuously, so that any moment can be restored
}

// Network opens the node's ports and its connections to others.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	// ListenGossip opens the transport for memberlist and returns the address that
	// it is bound to.
	ListenGossip(ctx context.Context, addr string) (cluster.GossipTransport, string, error)
}

// Handlers are the HTTP handlers of a node; package api makes them.
type Handlers struct {
	Public http.Handler // serves the public port and the S3 port
	Admin  http.Handler
}

const (
	defaultMaxStale   = 2 * time.Second
	defaultHSTSMaxAge = 24 * time.Hour // short, so that browsers forget a failed HTTPS setup within a day
)

func (c Config) withDefaults() Config {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.Capacity = cmp.Or(c.Capacity, storage.DefaultCapacity)
	c.RaftMultiplier = cmp.Or(c.RaftMultiplier, 1)
	c.MaxStale = cmp.Or(c.MaxStale, defaultMaxStale)
	c.FS = cmp.Or(c.FS, vfs.Default)
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Monotonic == nil {
		c.Monotonic = time.Now
	}
	if c.Network == nil {
		c.Network = httpserver.System{}
	}
	if c.BehindTLS && len(c.TrustedProxies) == 0 {
		c.TrustedProxies, c.proxiesAssumed = health.LoopbackNetworks, true
	}
	c.Join = normalizeJoinAddresses(c.Join)
	c.HSTSMaxAge = cmp.Or(c.HSTSMaxAge, defaultHSTSMaxAge)
	c.Backup.Every = cmp.Or(c.Backup.Every, backupschedule.DefaultEvery)
	return c
}

// validate returns an error that names the first option that can't work.
func (c Config) validate() error {
	return cmp.Or(c.listFaults()...)
}

// listFaults returns an error for each group of options that is invalid.
func (c Config) listFaults() (faults []error) {
	const op = "node.Config"
	bad := func(field, want string) {
		e := storage.Invalid(op, "", field, want)
		e.Text = field + ": " + want
		faults = append(faults, e)
	}
	if c.IgnoredSecret != "" {
		bad("cluster-secret-file", "the node's data depends on "+PackagedSecretFile+", but "+c.IgnoredSecret+
			" differs from it or cannot be read: configure that file, or a copy that the user ringbin can read")
	}
	if field, want := c.invalidAddressOption(); field != "" {
		bad(field, want)
	}
	if field, want := c.invalidTLSOption(); field != "" {
		bad(field, want)
	}
	if field, want := c.invalidNumberOption(); field != "" {
		bad(field, want)
	}
	if field, want := c.invalidStoreOption(); field != "" {
		bad(field, want)
	}
	if c.Replace != "" && len(c.Join) == 0 {
		bad("replace", "needs join with the RPC address of a member")
	}
	if c.BootstrapExpect < 0 || c.BootstrapExpect > 1 && len(c.Join) == 0 {
		bad("bootstrap-expect", "needs join with the RPC addresses of the founders")
	}
	if field, want := c.SMTP.Fault(); field != "" {
		bad(field, want)
	}
	if field, want := c.OIDC.Fault(); field != "" {
		bad(field, want)
	}
	if field, want := backupschedule.Config(c.Backup).InvalidOption(c.DataDir); field != "" {
		bad(field, want)
	}
	if field, want := c.Init.invalidOption(); field != "" {
		bad(field, want)
	}
	if c.PasteBaseURL == "" && c.SMTP.Host != "" {
		bad("paste-base-url", "required with smtp-host: links in mails begin with it")
	}
	if c.PasteBaseURL != "" && !addresses.IsBaseURL(c.PasteBaseURL) {
		bad("paste-base-url", "an absolute http or https URL without query")
	}
	if want := c.invalidDomainReason(); want != "" {
		bad("s3-domain", want)
	}
	if len(c.Join) > 0 && c.SecretFile == "" && len(c.Secret) == 0 {
		bad("cluster-secret-file", "required to join others")
	}
	return faults
}

// invalidTLSOption returns the first option that leaves open how clients connect and the reason, or two empty strings.
func (c Config) invalidTLSOption() (field, want string) {
	if other := c.plainHTTPConflict(); other != "" {
		return "plain-http", "means that clients connect directly and without TLS, which contradicts " + other +
			": remove that option, or set plain-http to false"
	}

	if (c.TLSCert == "") != (c.TLSKey == "") {
		return "tls-cert", "tls-cert and tls-key go together"
	}

	if field := c.plaintextPortOption(); field != "" {
		return field, "plain HTTP is served on loopback addresses only: for HTTPS, give tls-cert and tls-key, " +
			"or behind-tls if a proxy terminates TLS; on a trusted network, set plain-http"
	}

	return "", ""
}

// plainHTTPConflict names an option that contradicts PlainHTTP, or returns "".
func (c Config) plainHTTPConflict() string {
	switch {
	case !c.PlainHTTP:
	case c.TLSCert != "":
		return "tls-cert"
	case c.BehindTLS:
		return "behind-tls"
	case len(c.TrustedProxies) > 0:
		return "trusted-proxies"
	case strings.HasPrefix(strings.ToLower(c.PasteBaseURL), "https:"):
		return "an https URL in paste-base-url"
	}

	return ""
}

// plaintextPortOption returns the option of a port that would serve plain HTTP to other machines although the operator
// has not asked for that, or "".
func (c Config) plaintextPortOption() string {
	switch {
	case c.TLSCert != "" || c.BehindTLS || c.PlainHTTP:
	case !isLoopback(c.HTTP):
		return "http"
	case c.S3 != "" && !isLoopback(c.S3):
		return "s3"
	}
	return ""
}

// invalidNumberOption returns the first numeric option that is out of range and its requirement, or two empty strings.
func (c Config) invalidNumberOption() (field, want string) {
	switch {
	case c.RebalanceRate != 0 && c.RebalanceRate < replica.RateMin:
		return "rebalance-rate", fmt.Sprintf("at least %d bytes each second, or 0 for no limit", replica.RateMin)
	case c.NoContent && c.Capacity != storage.DefaultCapacity:
		return "capacity", "has no effect with no-content: remove one of the two"
	case c.MemoryBytes < 0:
		return "memory-limit-bytes", "a positive size, or 0 for no limit"
	case c.CacheBytes < 0:
		return "cache-bytes", "a positive size, or 0 for the default"
	case c.RaftMultiplier < 0:
		return "raft-multiplier", "1 or more"
	}
	return "", ""
}

// invalidStoreOption returns the first option of the drives and the scrub that can't work and the reason, or two empty
// strings.
func (c Config) invalidStoreOption() (field, want string) {
	if fault := datadir.InvalidDrivePathsReason(c.DataDir, c.Drives); fault != "" {
		return "drive", fault
	}
	if _, err := replica.ParseHours(c.ScrubHours); err != nil {
		return "scrub-hours", err.Error()
	}
	return "", ""
}

// invalidDomainReason returns the requirement that S3Domain violates, or "" if it is valid. ringbin's own site, with
// its logins and forms, must not be on S3Domain or a subdomain of it, because uploaded pages run scripts there.
func (c Config) invalidDomainReason() string {
	switch {
	case c.S3Domain == "":
		return ""
	case !isDomain(c.S3Domain):
		return "a domain in small letters, without scheme and port, such as s3.example.com"
	}
	for _, site := range []string{"localhost", addresses.HostOf(c.HTTP), hostOfURL(c.PasteBaseURL), hostOfURL(c.ContentBaseURL)} {
		if site == c.S3Domain || strings.HasSuffix(site, "."+c.S3Domain) {
			return "a domain apart from the site, because uploaded pages run there: " + site + " would belong to it"
		}
	}
	return ""
}

// siteHostSharingS3Domain returns the host of ringbin's own site if it shares a registered domain (eTLD+1) with
// S3Domain, and otherwise "". If they share one, pages in public buckets can set cookies for the site.
func (c Config) siteHostSharingS3Domain() string {
	buckets, err := publicsuffix.EffectiveTLDPlusOne(c.S3Domain)
	if err != nil {
		return ""
	}
	for _, site := range []string{addresses.HostOf(c.HTTP), hostOfURL(c.PasteBaseURL)} {
		if domain, err := publicsuffix.EffectiveTLDPlusOne(site); err == nil && domain == buckets {
			return site
		}
	}
	return ""
}

// hostOfURL returns the host of a URL in lower case and without the port, or "".
func hostOfURL(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Hostname())
}

// domainMax is the maximum length of a domain name in bytes.
const domainMax = 253

// isDomain reports whether text is a lower-case domain name, and not an IP address.
func isDomain(text string) bool {
	for label := range strings.SplitSeq(text, ".") {
		if label == "" || len(label) > 63 || label != strings.Trim(label, "-") || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	_, err := netip.ParseAddr(text)
	return err != nil && len(text) <= domainMax
}

// isLoopback reports whether only programs on this machine reach a host:port.
func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}

// secretFiles returns the files with secrets that the options name. Unset options give "".
func (c Config) secretFiles() []string {
	files := []string{c.TLSKey, c.SMTP.PasswordFile, c.OIDC.ClientSecretFile, c.Backup.Access.KeyFile, c.Backup.Access.CredentialsFile, c.Init.SecretFile}
	if len(c.Secret) == 0 {
		files = append(files, c.SecretFile)
	}
	return files
}
