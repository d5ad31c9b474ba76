package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"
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
	responseMax   = 4 << 20
	connectWithin = 5 * time.Second
)

// clientOptions are the options of every command that sends requests to a cluster.
type clientOptions struct {
	cmd  *cobra.Command
	once sync.Once // prints the notice about retrying only once
	bars *progress // created by the first call of the method progress

	onCommandLine map[string]bool // the flags that were typed; see withTypedFlags

	urls    []string
	caFile  string
	timeout time.Duration

	key, keyFile               string
	pasteKey, pasteKeyFile     string
	adminToken, adminTokenFile string
	secret, secretFile         string // the cluster secret
}

const caFileUsage = "additional certificate (PEM) to trust: a node's, or that of the CA that signed it"

// addConnectionFlags adds the options that every command needs to reach a cluster: --url, --ca-file and --timeout.
func addConnectionFlags(cmd *cobra.Command) *clientOptions {
	o := &clientOptions{cmd: cmd}
	f := cmd.Flags()
	f.StringSliceVar(&o.urls, "url", []string{"http://" + defaultHTTP}, "node URLs; if one is unreachable, the next is tried")
	f.StringVar(&o.caFile, "ca-file", "", caFileUsage)
	option.DurationVar(f, &o.timeout, "timeout", time.Minute, "how long to keep retrying")
	setFlagGroup(f, groupConnection, "url", "ca-file", "timeout")
	cmd.Annotations = map[string]string{annotationLogin: "yes"}
	return o
}

// withTypedFlags returns a check of the operands that also fills o.onCommandLine. Cobra runs it before the environment
// and the files are merged into the flags, after which the sources cannot be told apart.
func (o *clientOptions) withTypedFlags(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		o.onCommandLine = map[string]bool{}
		cmd.Flags().Visit(func(f *pflag.Flag) { o.onCommandLine[f.Name] = !isSetToEmpty(f) })
		return check(cmd, args)
	}
}

// addKeyFlags adds the options for an API key.
func (o *clientOptions) addKeyFlags() {
	f := o.cmd.Flags()
	f.StringVar(&o.key, "key", "", "full-access API key; other users of this machine can see command lines, so prefer a file, RINGBIN_KEY or \"ringbin login\"")
	f.StringVar(&o.keyFile, "key-file", "", "file with the full-access API key")
	setFlagGroup(f, groupConnection, "key", "key-file")
}

// addPasteKeyFlags adds the options for a key of Paste69's API.
func (o *clientOptions) addPasteKeyFlags() {
	f := o.cmd.Flags()
	addSecretOption(f, &o.pasteKey, "paste-key", "paste-key-file", "API key for pastes")
	f.StringVar(&o.pasteKeyFile, "paste-key-file", "", "file with a Paste69 key to use instead of the full-access key; RINGBIN_PASTE_KEY can hold the key itself")
	setFlagGroup(f, groupConnection, "paste-key-file")
}

// addClientFlags adds the options of commands that use an API key.
func addClientFlags(cmd *cobra.Command) *clientOptions {
	o := addConnectionFlags(cmd)
	o.addKeyFlags()
	return o
}

// addOperatorFlags adds the options of operator commands.
func addOperatorFlags(cmd *cobra.Command) *clientOptions {
	o := addConnectionFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.adminToken, "admin-token", "", "the admin token")
	f.StringVar(&o.adminTokenFile, "admin-token-file", "", "file with the admin token")
	setFlagGroup(f, groupConnection, "admin-token", "admin-token-file")
	o.addSecretFlags("from which the admin token is derived")
	return o
}

func (o *clientOptions) addSecretFlags(purpose string) {
	f := o.cmd.Flags()
	addSecretOption(f, &o.secret, "cluster-secret", "cluster-secret-file", "the cluster secret")
	f.StringVar(&o.secretFile, "cluster-secret-file", "", "file with the cluster secret, "+purpose+"; RINGBIN_CLUSTER_SECRET can hold the secret itself")
	setFlagGroup(f, groupConnection, "cluster-secret-file")
}

// setRunWithClient sets the command's RunE to a function that calls connect to get a client, and then calls action
// with that client. Callers pass the method o.accountClient or o.operatorClient as connect.
func (o *clientOptions) setRunWithClient(connect func() (*client.Client, error), action func(cmd *cobra.Command, c *client.Client, args []string) error) {
	o.cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := connect()
		if err != nil {
			return err
		}
		return action(cmd, c, args)
	}
}

// client returns a client with the API key, if there is one.
func (o *clientOptions) client() (*client.Client, error) { return o.clientForURLs(o.urls) }

// progress returns the command's progress display. The client prints its notices above the progress bars.
func (o *clientOptions) progress() *progress {
	if o.bars == nil {
		o.bars = newProgress(o.cmd)
	}
	return o.bars
}

// clientForURLs returns a client for the given URLs instead of those of --url, with the API key if there is one.
func (o *clientOptions) clientForURLs(urls []string) (*client.Client, error) {
	key, err := o.apiKey()
	if err != nil {
		return nil, err
	}
	return o.clientWithKey(urls, key)
}

// clientWithKey returns a client for the given URLs and key, which may be empty.
func (o *clientOptions) clientWithKey(urls []string, key string) (*client.Client, error) {
	c, err := client.New(urls, key, o.timeout)
	if err != nil {
		return nil, exitcode.Attach(exitcode.Usage, err)
	}
	if o.caFile != "" {
		roots, err := optionfile.ReadRoots(o.caFile)
		if err == nil {
			err = c.TrustCA(roots)
		}
		if err != nil {
			return nil, exitcode.Usagef("ca-file %w", err)
		}
	}
	c = c.Through(func(own http.RoundTripper) http.RoundTripper { return transportFor(o.cmd.Context(), own) })
	p := o.progress()
	if !isFlagTrue(o.cmd, "quiet") {
		c.Waiting = func(last error, left time.Duration) {
			o.once.Do(func() { p.printAbove(func() { printRetryReason(o.cmd.ErrOrStderr(), urls, last, left) }) })
		}
	}
	if isFlagTrue(o.cmd, "verbose") {
		c.Tried = func(method, at, outcome string, took time.Duration) {
			p.printAbove(func() { warn(o.cmd, "%s %s: %s after %s", method, at, outcome, took.Round(time.Millisecond)) })
		}
	}
	return c, nil
}

// forOtherService returns the options for a server that must get neither the keys nor the certificates of the cluster.
func (o *clientOptions) forOtherService(caFile string) *clientOptions {
	return &clientOptions{cmd: o.cmd, caFile: caFile, timeout: o.timeout, bars: o.progress()}
}

// transportKey is the context key of an http.RoundTripper with which a test lets commands reach a simulated network.
type transportKey struct{}

// withTransport returns a context in which commands send their requests through a test's transport.
func withTransport(ctx context.Context, transport http.RoundTripper) context.Context {
	return context.WithValue(ctx, transportKey{}, transport)
}

// transportFor returns the transport of a command's context, or `own` if it has none.
func transportFor(ctx context.Context, own http.RoundTripper) http.RoundTripper {
	if t, ok := ctx.Value(transportKey{}).(http.RoundTripper); ok {
		return t
	}
	return own
}

// printRetryReason prints why a command keeps retrying, and what the user can do.
func printRetryReason(w io.Writer, urls []string, last error, left time.Duration) {
	if e, ok := errors.AsType[*client.Error](last); ok {
		printErrorLine(w, fmt.Errorf("%s responded: %w. Trying for another %s", e.Node, e, quantity.FormatDuration(left)))
		return
	}
	_, _ = fmt.Fprintf(w, "ringbin: no node is reachable at %s (%s). Trying for another %s. Start a node with \"ringbin serve --data-dir DIR\", or give the address of a running one with --url\n",
		strings.Join(urls, ", "), rootCauseMessage(last), quantity.FormatDuration(left))
}

// waitingNotice returns a function for [client.Client].Waiting that says once that another service does not respond.
func (o *clientOptions) waitingNotice(base string) func(error, time.Duration) {
	return func(last error, left time.Duration) {
		o.once.Do(func() {
			_, _ = fmt.Fprintf(o.cmd.ErrOrStderr(), "waiting for %s: %s. Trying for another %s\n", base, sanitizeForTerminal(last.Error()), quantity.FormatDuration(left))
		})
	}
}

var errNoKey = exitcode.Attach(exitcode.Denied,
	errors.New(`key: required. Store one with "ringbin login", or pass --key-file. The operator creates one with "ringbin key create --account EMAIL --name NAME"`))

// accountClient returns a client with an API key. It returns errNoKey if there is none.
func (o *clientOptions) accountClient() (*client.Client, error) {
	c, err := o.client()
	if err == nil && c.Key == "" {
		err = errNoKey
	}
	return c, err
}

// apiKey returns the API key, or "". It reads the file only once, because that may be a pipe.
func (o *clientOptions) apiKey() (key string, err error) {
	if key, err = secretOrFile(o.key, "key-file", o.keyFile); key != o.key {
		o.key = key
	}
	return key, err
}

// pasteAPIKey returns the key of Paste69's API, or "".
func (o *clientOptions) pasteAPIKey() (key string, err error) {
	if key, err = secretOrFile(o.pasteKey, "paste-key-file", o.pasteKeyFile); key != o.pasteKey {
		o.pasteKey = key
	}
	return key, err
}

func isFullAccessKey(key string) bool { return accounts.KindOfSecret(key) == accounts.KindHashBinKey }

// setPasteCredentials gives c the key for pastes and short links: the Paste69 key if there is one, or else the API key.
// An API key on the command line takes precedence, because it may belong to another account than a stored key.
func (o *clientOptions) setPasteCredentials(c *client.Client) (err error) {
	typed := o.onCommandLine["key"] || o.onCommandLine["key-file"]
	if typed && o.onCommandLine["paste-key-file"] {
		return exitcode.Usagef("paste-key-file: cannot be combined with --key or --key-file, because the request uses only one key")
	}
	if c.Key, err = o.pasteAPIKey(); err == nil && (c.Key == "" || typed) {
		c.Key, err = o.apiKey()
	}
	if isFullAccessKey(c.Key) {
		c.Scheme = web.AccountScheme
	}
	return err
}

// pasteClient returns a client for the account's pastes and short links. It returns errNoKey if there is no key.
func (o *clientOptions) pasteClient() (*client.Client, error) {
	c, err := o.client()
	if err == nil {
		err = o.setPasteCredentials(c)
	}
	if err == nil && c.Key == "" {
		err = errNoKey
	}
	return c, err
}

// secretOrFile returns the argument `secret` if it is not empty, otherwise the content of the file, both
// trimmed. The argument `flag` is the flag that named the file, for error messages.
func secretOrFile(secret, flag, file string) (string, error) {
	if secret = strings.TrimSpace(secret); secret != "" || file == "" {
		return secret, nil
	}
	text, err := optionfile.ReadLine(file)
	if err != nil {
		return "", exitcode.Usagef("%s: %w", flag, err)
	}
	if secret = strings.TrimSpace(text); secret == "" {
		return "", exitcode.Usagef("%s: %s is empty", flag, file)
	}
	return secret, nil
}

// operatorClient returns a client with the operator's token.
func (o *clientOptions) operatorClient() (*client.Client, error) {
	token, err := o.operatorToken()
	if errors.Is(err, errNoSecret) {
		token, err = o.packagedOperatorToken(packagedConfigFor(o.cmd))
	}
	if errors.Is(err, errNoSecret) && inImage() {
		if err := o.useContainerSecret(); err != nil {
			return nil, err
		}
		token, err = o.operatorToken()
	}
	if err != nil {
		return nil, err
	}
	c, err := o.client()
	if err != nil {
		return nil, err
	}
	c.Key = token
	return c, nil
}

// packagedOperatorToken returns the token of the packaged node on this machine. It returns errNoSecret if the options
// describe another node, which must not get that token.
func (o *clientOptions) packagedOperatorToken(packaged string) (string, error) {
	if config := o.cmd.Flag("config"); config != nil && config.Changed || slices.ContainsFunc(o.urls, func(u string) bool { return !isLoopbackURL(u) }) {
		return "", errNoSecret
	}
	if err := o.usePackagedNode(packaged); err != nil {
		return "", fmt.Errorf("%w. The packaged node's is unavailable: %s", errNoSecret, errorLine(err))
	}
	if _, err := optionfile.Read(o.secretFile); errors.Is(err, fs.ErrPermission) {
		return "", fmt.Errorf("%w. For the packaged node on this machine, run the command with sudo", errNoSecret)
	}
	return o.operatorToken()
}

var errNoSecret = exitcode.Attach(exitcode.Denied,
	errors.New("admin-token or cluster-secret-file: one is required. Give --cluster-secret-file FILE with the file that the nodes use; a node that was started without one has DATA-DIR/cluster.secret"))

func (o *clientOptions) operatorToken() (string, error) {
	token, err := secretOrFile(o.adminToken, "admin-token-file", o.adminTokenFile)
	switch {
	case err != nil || token != "":
		return token, err
	case o.secret+o.secretFile == "":
		return "", errNoSecret
	}
	t, err := o.loadTrust()
	if err != nil {
		return "", err
	}
	return t.AdminToken(), nil
}

// loadTrust loads the cluster secret from the options or from its file, and parses it.
func (o *clientOptions) loadTrust() (*cluster.Trust, error) {
	t, err := optionfile.LoadClusterSecret([]byte(o.secret), o.secretFile)
	if err != nil {
		return nil, exitcode.Attach(exitcode.Usage, err)
	}
	return t, nil
}
