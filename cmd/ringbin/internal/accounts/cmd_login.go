package accounts

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/optionfile"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage/errcode"
)

// LoginCommand returns the command "login".
func LoginCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "login [URL...]",
		Short: "Save the URL and keys for other commands",
		Long: `Check a key and store it with the cluster's URLs, so that you do not have to pass
them to other commands. They are saved in ` + cli.LoginFile + ` in your configuration
directory ($XDG_CONFIG_HOME or ~/.config on Linux), and only you can read that file.

Unless a flag supplies a credential, the command prompts for a key or reads it from
standard input. A full-access key is enough for all user commands. Operators pass
--cluster-secret-file or --admin-token-file, with or without --key-file.

Logging in again keeps the credentials that you do not supply, and moves a replaced key
to "replaced-keys" in the file. Logins for other URLs are kept too: select one with
--url, or log in to it without a key to make it the default. After a login at an admin
port, user commands use the latest login at a public port, or that node's public port.`,
	}

	o := cli.AddOperatorFlags(cmd)
	o.AddKeyFlags()
	o.AddPasteKeyFlags()
	cmd.Args = o.WithTypedFlags(cobra.ArbitraryArgs)
	cmd.Annotations = nil // do not take options from the stored login

	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			operands := strings.Split(strings.Join(args, ","), ",")
			if o.OnCommandLine["url"] && !slices.Equal(operands, o.URLs) {
				return exitcode.Usagef("url: the flag and the operands name different URLs, so remove one of them")
			}
			o.URLs = operands
		}

		if _, err := o.Client(); err != nil { // a login without a new key sends no request, which would check the URLs
			return err
		}
		return verifyAndSaveLogin(o)
	}
	return cmd
}

// verifyAndSaveLogin verifies a new login and stores it as the first entry of the login file.
func verifyAndSaveLogin(o *cli.ClientOptions) error {
	path, err := cli.LoginFilePath()
	if err != nil {
		return err
	}

	stored, damaged := cli.ReadLogins(path)
	same, others := stored.FindByURL(o.URLs)
	if ca, ok := same["ca-file"].(string); ok && o.CAFile == "" {
		o.CAFile = ca
	}

	l, err := collectLoginCredentials(o, same != nil)
	if err != nil {
		return err
	}
	who, err := checkLogin(o, &l)
	if err != nil {
		return err
	}

	if damaged != nil {
		aside, err := cli.SetAsideLogins(path)
		if err != nil {
			return errors.Join(damaged, err)
		}
		cli.Warn(o.Cmd, "%v; the file was renamed to %s", cli.ErrorLine(damaged), aside)
	}

	merged, kept, replaced := same.MergedWith(l)
	all := append(cli.Logins{merged}, others...)
	if err := all.Write(path); err != nil {
		return err
	}
	if len(replaced) > 0 && merged[cli.ReplacedKeys] != nil {
		cli.PrintNotice(o.Cmd, "replaced keys stay valid, and are listed under %q in that file", cli.ReplacedKeys)
	}

	v := struct {
		File     string   `json:"file"`
		URL      []string `json:"url"`
		Who      []string `json:"who"`
		Kept     []string `json:"kept,omitempty"`
		Replaced []string `json:"replaced,omitempty"`
	}{path, l.URL, who, kept, replaced}
	return cli.PrintResult(o.Cmd, v, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "%s: %s; stored in %s\n", strings.Join(l.URL, ", "), cmp.Or(strings.Join(who, ", "), "as before"), path)
		for _, what := range kept {
			_, _ = fmt.Fprintln(w, "kept:", what)
		}
		for _, what := range replaced {
			_, _ = fmt.Fprintln(w, "replaced:", what)
		}
		for _, other := range others {
			_, _ = fmt.Fprintf(w, "kept: the login for commands with --url %s\n", strings.Join(other.URLs(), ","))
		}
	})
}

// collectLoginCredentials collects the URLs and credentials that "ringbin login" stores. A key is optional if `again`
// is true, which means that a login is already stored.
func collectLoginCredentials(o *cli.ClientOptions, again bool) (cli.GivenLogin, error) {
	l := cli.GivenLogin{AdminToken: o.AdminToken}
	for _, option := range []string{"key", "admin-token"} {
		if o.OnCommandLine[option] && o.OnCommandLine[option+"-file"] {
			return l, exitcode.Usagef("%s: cannot be combined with --%[1]s-file, because a login stores only one", option)
		}
	}

	for _, u := range o.URLs {
		l.URL = append(l.URL, strings.TrimRight(u, "/"))
	}

	var err error
	if o.CAFile != "" {
		if l.CAFile, err = filepath.Abs(o.CAFile); err != nil {
			return l, err
		}
	}
	if o.SecretFile != "" {
		if l.SecretFile, err = filepath.Abs(o.SecretFile); err != nil {
			return l, err
		}
	}

	if l.Key, err = o.APIKey(); err != nil {
		return l, err
	}
	if l.PasteKey, err = o.PasteAPIKey(); err != nil {
		return l, err
	}
	if o.AdminTokenFile != "" || o.Secret != "" {
		if l.AdminToken, err = o.OperatorToken(); err != nil {
			return l, err
		}
	}

	if err := addKeysFromInput(o, &l, again); err != nil {
		return l, err
	}
	if !l.HasCredentials() && !again {
		return l, cli.ErrNoKey
	}
	return l, nil
}

// addKeysFromInput adds the keys that the user types or pipes in. They take precedence over the environment and the
// configuration file. A script that supplies a credential must neither meet a prompt nor lose its own standard input.
func addKeysFromInput(o *cli.ClientOptions, l *cli.GivenLogin, again bool) error {
	flags := []string{"key", "key-file", "paste-key-file", "admin-token", "admin-token-file", "cluster-secret-file"}
	isOnCommandLine := slices.ContainsFunc(flags, func(name string) bool { return o.OnCommandLine[name] })
	isInEnvironment := slices.ContainsFunc(append(flags, "paste-key", "cluster-secret"), func(name string) bool {
		return os.Getenv(cli.EnvName(name)) != ""
	})
	terminal := cli.TerminalOf(o.Cmd.InOrStdin())

	var text string
	var err error
	switch {
	case isOnCommandLine:
		if l.Key == "" && isRedirected(o.Cmd.InOrStdin()) {
			cli.PrintNotice(o.Cmd, "standard input is not read if a flag supplies a credential. To store an API key too, add --key-file FILE or --key-file /dev/stdin")
		}
	case terminal == nil && l.HasCredentials() && !mayHoldKey(o.Cmd.InOrStdin()):
		if l.Key == "" && isRedirected(o.Cmd.InOrStdin()) {
			cli.PrintNotice(o.Cmd, "standard input does not begin with a key, so only the credentials from the environment or the configuration file are stored")
		}
	case terminal == nil:
		text, err = readPipedKeys(o.Cmd, l.HasCredentials())
	case l.Key != "":
	case isInEnvironment:
		cli.PrintNotice(o.Cmd, "the environment supplies a credential, so there is no prompt. To store an API key too, pipe it in or add --key-file FILE")
	default:
		prompt := "API key: "
		if again || l.HasCredentials() {
			prompt = "API key (press Enter to skip): "
		}
		text, err = cli.PromptHidden(o.Cmd.Context(), terminal, o.Cmd.ErrOrStderr(), prompt)
	}
	if err != nil {
		return err
	}
	return addKeys(l, text)
}

// mayHoldKey reports whether a stream begins with a key, or cannot be inspected. It consumes nothing.
func mayHoldKey(stream io.Reader) bool {
	f, ok := stream.(*os.File)
	if !ok {
		return true
	}

	next, ok := peekInput(f, pipedKeyWithin)
	text, _ := optionfile.Decode(next) // binary input holds no key
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return !ok || accounts.KindOfSecret(strings.TrimSpace(first)) != ""
}

// isRedirected reports whether a stream is a pipe or a file, and not a terminal or the null device.
func isRedirected(stream io.Reader) bool {
	f, ok := stream.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&fs.ModeCharDevice == 0
}

// pipedKeyWithin is how long "ringbin login" waits for a piped key if it has other credentials. Scripts often inherit a
// pipe that stays open and empty.
const pipedKeyWithin = 5 * time.Second

// secretMax is the maximum size, in bytes, of a secret that is read from standard input.
const secretMax = 64 << 10

// readPipedKeys returns the first line of standard input that is not blank, and whatever arrived with it.
func readPipedKeys(cmd *cobra.Command, optional bool) (string, error) {
	ctx := cmd.Context()
	if optional {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, pipedKeyWithin)
		defer cancel()
	}

	var text []byte
	err := cli.ReadInterruptibly(ctx, func() (err error) {
		r := bufio.NewReaderSize(io.LimitReader(cmd.InOrStdin(), secretMax), secretMax)
		for err == nil && len(bytes.TrimSpace(text)) == 0 {
			text, err = r.ReadBytes('\n')
		}
		rest, _ := r.Peek(r.Buffered()) // cannot fail
		text = append(text, rest...)
		return err
	})
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		cli.Warn(cmd, "no key arrived on standard input within %s, so only the credentials from the environment or the configuration file are stored", pipedKeyWithin)
		return "", nil
	case err != nil && !errors.Is(err, io.EOF):
		return "", err
	}

	keys, err := optionfile.Decode(text)
	if err != nil {
		return "", exitcode.Usagef("standard input: %w", err)
	}
	return keys, nil
}

// addKeys stores each line of a text in the field for its kind of key. Later lines that are not keys are ignored,
// because password managers print notes there.
func addKeys(l *cli.GivenLogin, text string) error {
	filled := map[*string]bool{}
	for line := range strings.Lines(strings.TrimSpace(text)) {
		key := strings.TrimSpace(line)
		kind := accounts.KindOfSecret(key)
		field := map[accounts.KeyKind]*string{
			accounts.KindHashBinKey:  &l.Key,
			accounts.KindPaste69Key:  &l.PasteKey,
			accounts.KindAdminToken:  &l.AdminToken,
			accounts.KindBackupToken: &l.AdminToken,
		}[kind]
		switch {
		case kind == "" && len(filled) > 0:
			continue
		case kind == "":
			field = &l.Key // the node decides
		case field == nil:
			return exitcode.Attach(exitcode.Denied, errors.New("nothing was stored: "+accounts.WrongKindAdvice(accounts.KindHashBinKey, key)))
		}

		if filled[field] && *field != key {
			return exitcode.Usagef("nothing was stored: standard input has two keys of the same kind, and a login holds only one")
		}
		*field = key
		filled[field] = true
	}
	return nil
}

// checkLogin asks a node whether the keys are valid, and returns whose they are.
func checkLogin(o *cli.ClientOptions, l *cli.GivenLogin) (who []string, err error) {
	operator, err := checkOperatorLogin(o, l)
	if err != nil {
		return nil, err
	}

	urls := o.URLs
	if l.PublicURL != "" { // an admin port does not accept API keys
		urls = []string{l.PublicURL}
	}
	try := func(key, path string, answer any) error {
		c, err := o.ClientWithKey(urls, key)
		if err != nil {
			return err
		}
		return c.Call(o.Cmd.Context(), http.MethodGet, path, nil, answer)
	}

	if l.Key != "" {
		var s struct {
			User struct {
				Email string `json:"email"`
			} `json:"user"`
		}
		if err := try(l.Key, "/api/auth/session", &s); err != nil {
			return nil, err
		}
		who = append(who, "account "+s.User.Email)
	}
	if l.PasteKey != "" {
		if err := try(l.PasteKey, "/p/list", nil); err != nil {
			return nil, err
		}
		who = append(who, "a key for pastes")
	}
	if operator != "" {
		who = append(who, operator)
	}
	return who, nil
}

// checkOperatorLogin checks the admin credentials of a login, if it has any, and describes them. It sets l.PublicURL.
func checkOperatorLogin(o *cli.ClientOptions, l *cli.GivenLogin) (who string, err error) {
	if l.AdminToken+l.SecretFile == "" {
		return "", nil
	}

	o.AdminToken = l.AdminToken
	c, err := o.OperatorClient()
	if err != nil {
		return "", err
	}

	var status operations.ClusterStatus
	err = c.Call(o.Cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &status)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Code() == errcode.BackupsOnly {
		return "a token that only reads backups", nil
	}
	if err != nil {
		return "", err
	}

	l.PublicURL = findPublicURL(o.Cmd.Context(), c, status)
	return "the operator", nil
}

// findPublicURL returns the URL of the public port of the node that c talks to. It returns "" unless c talks to the
// node's admin port and the public port is reachable.
func findPublicURL(ctx context.Context, c *client.Client, status operations.ClusterStatus) string {
	anonymous := c.Clone()
	anonymous.Key = ""
	err := anonymous.Call(ctx, http.MethodGet, "/openapi/hashbin.yaml", nil, nil)
	refused, ok := errors.AsType[*client.Error](err)
	isAdminPort := ok && refused.NoRoute()

	at := slices.IndexFunc(status.Nodes, func(m operations.MemberStatus) bool {
		return m.ID == status.Node || m.Name == status.Node
	})
	if !isAdminPort || at < 0 {
		return ""
	}

	address := status.Nodes[at].HTTP
	public, err := client.New([]string{"http://" + address}, "", cli.ConnectWithin)
	if err == nil {
		err = public.Call(ctx, http.MethodGet, "/livez", nil, nil)
	}
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Code() == errcode.HTTPSOnly {
		return "https://" + address
	}
	if err != nil {
		return ""
	}
	return public.URL()
}
