package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/optionfile"
	"ringbin/node/service/accounts"
	"ringbin/storage/quantity"
)

// Limits for commands that read an HTTP response, or dial a node, without the help of client.Client.
const (
	ResponseMax   = 4 << 20
	ConnectWithin = 5 * time.Second
)

// ClientOptions are the options of every command that sends requests to a cluster.
type ClientOptions struct {
	Cmd  *cobra.Command
	once sync.Once // prints the notice about retrying only once
	bars *Progress // created by the first call of the method Progress

	OnCommandLine map[string]bool // the flags that were typed; see WithTypedFlags

	// ReachesOtherSite is set by a command whose URLs are meant to lead to another cluster than that of its data directory.
	ReachesOtherSite bool
	clusterCheck     sync.Once // sets clusterErr
	clusterErr       error

	URLs    []string
	CAFile  string
	Timeout time.Duration

	key, keyFile               string
	PasteKey, PasteKeyFile     string
	AdminToken, AdminTokenFile string
	Secret, SecretFile         string // the cluster secret
}

// CAFileUsage describes --ca-file.
const CAFileUsage = "additional certificate (PEM) to trust: a node's, or that of the CA that signed it"

// addConnectionFlags adds the options that every command needs to reach a cluster: --url, --ca-file and --timeout.
func addConnectionFlags(cmd *cobra.Command) *ClientOptions {
	o := &ClientOptions{Cmd: cmd}
	f := cmd.Flags()
	f.StringSliceVar(&o.URLs, "url", []string{"http://" + DefaultHTTP}, "node URLs; if one is unreachable, the next is tried")
	f.StringVar(&o.CAFile, "ca-file", "", CAFileUsage)
	option.DurationVar(f, &o.Timeout, "timeout", time.Minute, "how long to keep retrying")
	SetFlagGroup(f, GroupConnection, "url", "ca-file", "timeout")

	cmd.Annotations = map[string]string{AnnotationLogin: "yes"}
	return o
}

// WithTypedFlags returns a check of the operands that also fills o.OnCommandLine. Cobra runs it before the environment
// and the files are merged into the flags, after which the sources cannot be told apart.
func (o *ClientOptions) WithTypedFlags(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		o.OnCommandLine = map[string]bool{}
		cmd.Flags().Visit(func(f *pflag.Flag) { o.OnCommandLine[f.Name] = !isSetToEmpty(f) })
		return check(cmd, args)
	}
}

// AddKeyFlags adds the options for an API key.
func (o *ClientOptions) AddKeyFlags() {
	f := o.Cmd.Flags()
	f.StringVar(&o.key, "key", "", "full-access API key; other users of this machine can see command lines, so prefer a file, RINGBIN_KEY or \"ringbin login\"")
	f.StringVar(&o.keyFile, "key-file", "", "file with the full-access API key")
	SetFlagGroup(f, GroupConnection, "key", "key-file")
}

// AddPasteKeyFlags adds the options for a key of Paste69's API.
func (o *ClientOptions) AddPasteKeyFlags() {
	f := o.Cmd.Flags()
	AddSecretOption(f, &o.PasteKey, "paste-key", "paste-key-file", "API key for pastes")
	f.StringVar(&o.PasteKeyFile, "paste-key-file", "", "file with a Paste69 key to use instead of the full-access key; RINGBIN_PASTE_KEY can hold the key itself")
	SetFlagGroup(f, GroupConnection, "paste-key-file")
}

// AddClientFlags adds the options of commands that use an API key.
func AddClientFlags(cmd *cobra.Command) *ClientOptions {
	o := addConnectionFlags(cmd)
	o.AddKeyFlags()
	return o
}

// AddOperatorFlags adds the options of operator commands.
func AddOperatorFlags(cmd *cobra.Command) *ClientOptions {
	o := addConnectionFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.AdminToken, "admin-token", "", "the admin token")
	f.StringVar(&o.AdminTokenFile, "admin-token-file", "", "file with the admin token")
	SetFlagGroup(f, GroupConnection, "admin-token", "admin-token-file")
	o.AddSecretFlags("from which the admin token is derived")
	return o
}

// AddSecretFlags adds the options for the cluster secret. The text `purpose` says in the help what it is for.
func (o *ClientOptions) AddSecretFlags(purpose string) {
	f := o.Cmd.Flags()
	AddSecretOption(f, &o.Secret, "cluster-secret", "cluster-secret-file", "the cluster secret")
	f.StringVar(&o.SecretFile, "cluster-secret-file", "", "file with the cluster secret, "+purpose+"; RINGBIN_CLUSTER_SECRET can hold the secret itself")
	SetFlagGroup(f, GroupConnection, "cluster-secret-file")
}

// SetRunWithClient sets the command's RunE to a function that calls connect to get a client, and then calls action
// with that client. Callers pass the method o.AccountClient or o.OperatorClient as connect.
func (o *ClientOptions) SetRunWithClient(connect func() (*client.Client, error), action func(cmd *cobra.Command, c *client.Client, args []string) error) {
	o.Cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := connect()
		if err != nil {
			return err
		}
		return action(cmd, c, args)
	}
}

// Client returns a client with the API key, if there is one.
func (o *ClientOptions) Client() (*client.Client, error) {
	c, err := o.ClientForURLs(o.URLs)
	if err != nil {
		return nil, err
	}

	if !o.ReachesOtherSite {
		o.clusterCheck.Do(func() { o.clusterErr = checkSameClusterAsConfig(o.Cmd, c) })
	}
	if o.clusterErr != nil {
		return nil, o.clusterErr
	}
	return c, nil
}

// Progress returns the command's progress display. The client prints its notices above the progress bars.
func (o *ClientOptions) Progress() *Progress {
	if o.bars == nil {
		o.bars = NewProgress(o.Cmd)
	}
	return o.bars
}

// ClientForURLs returns a client for the given URLs instead of those of --url, with the API key if there is one.
func (o *ClientOptions) ClientForURLs(urls []string) (*client.Client, error) {
	key, err := o.APIKey()
	if err != nil {
		return nil, err
	}
	return o.ClientWithKey(urls, key)
}

// ClientWithKey returns a client for the given URLs and key, which may be empty.
func (o *ClientOptions) ClientWithKey(urls []string, key string) (*client.Client, error) {
	c, err := client.New(urls, key, o.Timeout)
	if err != nil {
		return nil, exitcode.Attach(exitcode.Usage, err)
	}

	if o.CAFile != "" {
		roots, err := optionfile.ReadRoots(o.CAFile)
		if err == nil {
			err = c.TrustCA(roots)
		}
		if err != nil {
			return nil, exitcode.Usagef("ca-file %w", err)
		}
	}

	link := &notingTransport{}
	c = c.Through(func(own http.RoundTripper) http.RoundTripper {
		link.next = transportFor(o.Cmd.Context(), own)
		return link
	})

	p := o.Progress()
	if !IsFlagTrue(o.Cmd, "quiet") {
		c.Waiting = func(last error, left time.Duration) {
			o.once.Do(func() {
				p.PrintAbove(func() { printRetryReason(o.Cmd.ErrOrStderr(), urls, link.hasConnected.Load(), last, left) })
			})
		}
	}
	verbose := IsFlagTrue(o.Cmd, "verbose")
	c.Tried = func(method, at, outcome string, took time.Duration) {
		noteAttempt(o.Cmd.Context(), method)
		if verbose {
			p.PrintAbove(func() { Warn(o.Cmd, "%s %s: %s after %s", method, at, outcome, took.Round(time.Millisecond)) })
		}
	}
	return c, nil
}

// ForOtherService returns the options for a server that must get neither the keys nor the certificates of the cluster.
func (o *ClientOptions) ForOtherService(caFile string) *ClientOptions {
	return &ClientOptions{Cmd: o.Cmd, CAFile: caFile, Timeout: o.Timeout, bars: o.Progress()}
}

// transportKey is the context key of an http.RoundTripper with which a test lets commands reach a simulated network.
type transportKey struct{}

// WithTransport returns a context in which commands send their requests through a test's transport.
func WithTransport(ctx context.Context, transport http.RoundTripper) context.Context {
	return context.WithValue(ctx, transportKey{}, transport)
}

// transportFor returns the transport of a command's context, or `own` if it has none.
func transportFor(ctx context.Context, own http.RoundTripper) http.RoundTripper {
	if t, ok := ctx.Value(transportKey{}).(http.RoundTripper); ok {
		return t
	}
	return own
}

// notingTransport remembers whether any request has got a connection.
type notingTransport struct {
	next         http.RoundTripper
	hasConnected atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (t *notingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { t.hasConnected.Store(true) }}
	return t.next.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
}

// printRetryReason prints why a command keeps retrying, and what the user can do.
func printRetryReason(w io.Writer, urls []string, hasConnected bool, last error, left time.Duration) {
	if e, ok := errors.AsType[*client.Error](last); ok {
		PrintErrorLine(w, fmt.Errorf("%s responded: %w. Trying for another %s", e.Node, e, quantity.FormatDuration(left)))
		return
	}
	if hasConnected {
		_, _ = fmt.Fprintf(w, "ringbin: the connection to %s was interrupted (%s). Trying for another %s\n",
			strings.Join(urls, ", "), RootCauseMessage(last), quantity.FormatDuration(left))
		return
	}
	_, _ = fmt.Fprintf(w, "ringbin: no node is reachable at %s (%s). Trying for another %s. Start a node with \"ringbin serve --data-dir DIR\", or give the address of a running one with --url\n",
		strings.Join(urls, ", "), RootCauseMessage(last), quantity.FormatDuration(left))
}

// WaitingNotice returns a function for [client.Client].Waiting that says once that another service does not respond.
func (o *ClientOptions) WaitingNotice(base string) func(error, time.Duration) {
	return func(last error, left time.Duration) {
		o.once.Do(func() {
			_, _ = fmt.Fprintf(o.Cmd.ErrOrStderr(), "waiting for %s: %s. Trying for another %s\n", base, SanitizeForTerminal(last.Error()), quantity.FormatDuration(left))
		})
	}
}

// ErrNoKey is the error of a command that needs an API key and has none.
var ErrNoKey = exitcode.Attach(exitcode.Denied,
	errors.New(`key: required. Store one with "ringbin login", or pass --key-file. The operator creates one with "ringbin key create --account EMAIL --name NAME"`))

// AccountClient returns a client with an API key. It returns ErrNoKey if there is none.
func (o *ClientOptions) AccountClient() (*client.Client, error) {
	c, err := o.Client()
	if err == nil && c.Key == "" {
		err = ErrNoKey
	}
	return c, err
}

// APIKey returns the API key, or "". It reads the file only once, because that may be a pipe.
func (o *ClientOptions) APIKey() (key string, err error) {
	key, err = SecretOrFile(o.key, "key-file", o.keyFile)
	if key != o.key {
		o.key = key
	}
	return key, err
}

// PasteAPIKey returns the key of Paste69's API, or "".
func (o *ClientOptions) PasteAPIKey() (key string, err error) {
	key, err = SecretOrFile(o.PasteKey, "paste-key-file", o.PasteKeyFile)
	if key != o.PasteKey {
		o.PasteKey = key
	}
	return key, err
}

// IsFullAccessKey reports whether a secret has the form of a full-access key.
func IsFullAccessKey(key string) bool { return accounts.KindOfSecret(key) == accounts.KindHashBinKey }

// SetPasteCredentials gives c the key for pastes and short links: the Paste69 key if there is one, or else the API key.
// An API key on the command line takes precedence, because it may belong to another account than a stored key.
func (o *ClientOptions) SetPasteCredentials(c *client.Client) (err error) {
	typed := o.OnCommandLine["key"] || o.OnCommandLine["key-file"]
	if typed && o.OnCommandLine["paste-key-file"] {
		return exitcode.Usagef("paste-key-file: cannot be combined with --key or --key-file, because the request uses only one key")
	}

	c.Key, err = o.PasteAPIKey()
	if err == nil && (c.Key == "" || typed) {
		c.Key, err = o.APIKey()
	}
	if IsFullAccessKey(c.Key) {
		c.Scheme = web.AccountScheme
	}
	return err
}

// PasteClient returns a client for the account's pastes and short links. It returns ErrNoKey if there is no key.
func (o *ClientOptions) PasteClient() (*client.Client, error) {
	c, err := o.Client()
	if err == nil {
		err = o.SetPasteCredentials(c)
	}
	if err == nil && c.Key == "" {
		err = ErrNoKey
	}
	return c, err
}

// SecretOrFile returns the argument `secret` if it is not empty, otherwise the content of the file, both
// trimmed. The argument `flag` is the flag that named the file, for error messages.
func SecretOrFile(secret, flag, file string) (string, error) {
	secret = strings.TrimSpace(secret)
	if secret != "" || file == "" {
		return secret, nil
	}

	text, err := optionfile.ReadLine(file)
	if err != nil {
		return "", exitcode.Usagef("%s: %w", flag, err)
	}

	secret = strings.TrimSpace(text)
	if secret == "" {
		return "", exitcode.Usagef("%s: %s is empty", flag, file)
	}
	return secret, nil
}

// OperatorClient returns a client with the operator's token.
func (o *ClientOptions) OperatorClient() (*client.Client, error) {
	token, err := o.OperatorToken()
	if errors.Is(err, ErrNoSecret) {
		token, err = o.packagedOperatorToken(packagedConfigFor(o.Cmd))
	}
	if errors.Is(err, ErrNoSecret) && InImage() {
		if err := o.UseContainerSecret(); err != nil {
			return nil, err
		}
		token, err = o.OperatorToken()
	}
	if err != nil {
		return nil, err
	}

	c, err := o.Client()
	if err != nil {
		return nil, err
	}
	c.Key = token
	return c, nil
}

// packagedOperatorToken returns the token of the packaged node on this machine. It returns ErrNoSecret if the options
// describe another node, which must not get that token.
func (o *ClientOptions) packagedOperatorToken(packaged string) (string, error) {
	config := o.Cmd.Flag("config")
	hasOwnConfig := config != nil && config.Changed
	leavesMachine := slices.ContainsFunc(o.URLs, func(u string) bool { return !IsLoopbackURL(u) })
	if hasOwnConfig || leavesMachine {
		return "", ErrNoSecret
	}

	if err := o.UsePackagedNode(packaged); err != nil {
		return "", fmt.Errorf("%w. The packaged node's is unavailable: %s", ErrNoSecret, ErrorLine(err))
	}

	if _, err := optionfile.Read(o.SecretFile); errors.Is(err, fs.ErrPermission) {
		return "", fmt.Errorf("%w. For the packaged node on this machine, run the command with sudo", ErrNoSecret)
	}
	return o.OperatorToken()
}

// ErrNoSecret is the error of an operator's command that has neither the admin token nor the cluster secret.
var ErrNoSecret = exitcode.Attach(exitcode.Denied,
	errors.New("admin-token or cluster-secret-file: one is required. Give --cluster-secret-file FILE with the file that the nodes use; a node that was started without one has DATA-DIR/cluster.secret"))

// OperatorToken returns the admin token of the options, or derives it from their cluster secret. It returns
// [ErrNoSecret] if they have neither.
func (o *ClientOptions) OperatorToken() (string, error) {
	token, err := SecretOrFile(o.AdminToken, "admin-token-file", o.AdminTokenFile)
	switch {
	case err != nil || token != "":
		return token, err
	case o.Secret+o.SecretFile == "":
		return "", ErrNoSecret
	}

	t, err := o.LoadTrust()
	if err != nil {
		return "", err
	}
	return t.AdminToken(), nil
}

// LoadTrust loads the cluster secret from the options or from its file, and parses it.
func (o *ClientOptions) LoadTrust() (*cluster.Trust, error) {
	t, err := optionfile.LoadClusterSecret([]byte(o.Secret), o.SecretFile)
	if err != nil {
		return nil, exitcode.Attach(exitcode.Usage, err)
	}
	return t, nil
}
