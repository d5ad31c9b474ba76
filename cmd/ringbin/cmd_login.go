package main

import (
	"bufio"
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

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/node"
)

// loginFile is the name of the file of "ringbin login" in the user's configuration directory.
const loginFile = "ringbin/client.toml"

// login is what the user gives to "ringbin login".
type login struct {
	URL                                           []string
	CAFile, Key, PasteKey, AdminToken, SecretFile string
	PublicURL                                     string // of the node's public port, if URL is that of its admin port
}

// annotationLogin marks commands that use the file of "ringbin login".
const annotationLogin = "ringbin_login"

func loginFilePath() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("there is no directory for the login: %w", err)
	}
	return filepath.Join(dir, filepath.FromSlash(loginFile)), nil
}

// applyStoredLogin sets options from the file of "ringbin login", if the command uses it. The keys of a
// login are sent only to its URLs: with any other --url the login is ignored.
func applyStoredLogin(cmd *cobra.Command) error {
	if cmd.Annotations[annotationLogin] == "" {
		return nil
	}
	path, err := loginFilePath()
	if err != nil {
		return nil //nolint:nilerr // without a configuration directory nobody has logged in
	}
	stored, err := readLogins(path)
	if err != nil {
		return fmt.Errorf("%w; correct the file, or delete it with \"ringbin logout\"", err)
	}
	var urls []string // if empty, the latest login is used
	if cmd.Flags().Changed("url") {
		if urls, err = cmd.Flags().GetStringSlice("url"); err != nil {
			return err
		}
	}
	if cmd.Flags().Lookup("admin-token") == nil {
		stored = append(stored.publicPortFirst(), stored...) // --url may name either port of a login
	}
	for _, l := range stored {
		if !slices.ContainsFunc(urls, func(u string) bool { return !l.hasURL(u) }) {
			return applyOptionSource(cmd, l, func(option string) string { return path + ": " + option })
		}
	}
	return nil
}

func loginCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "login [URL...]", Short: "Save the URL and keys for other commands",
		Long: `Store URLs of nodes and the keys for them, so that other commands need neither. The
file is ` + loginFile + ` in your configuration directory ($XDG_CONFIG_HOME or
~/.config on Linux), and only you can read it.

A new login for the same URL keeps the kinds of keys that it does not give. Logins for
other URLs stay, too: --url selects them, and a login without a key returns to them.

Without a key on the command line, in a file or in a variable, the command asks for
one, or reads it from standard input. The key is checked before it is stored.
Operators give --cluster-secret-file or --admin-token-file, with or without a key.
After a login at an admin port, commands such as put and paste use the latest login at
a public port, or else the public port of the same node.`,
	}
	o := addOperatorFlags(cmd)
	o.addKeyFlags()
	o.addPasteKeyFlags()
	cmd.Annotations = nil // do not take options from the stored login
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			o.urls = strings.Split(strings.Join(args, ","), ",")
		}
		if _, err := o.client(); err != nil { // a login without a new key sends no request, which would check the URLs
			return err
		}
		return o.verifyAndSaveLogin()
	}
	return cmd
}

// verifyAndSaveLogin verifies a new login and stores it as the first entry of the login file.
func (o *clientOptions) verifyAndSaveLogin() error {
	path, err := loginFilePath()
	if err != nil {
		return err
	}
	stored, err := readLogins(path)
	if err != nil {
		warn(o.cmd, "%v; the new login replaces this file", errorLine(err))
	}
	same, others := stored.findByURL(o.urls)
	if ca, ok := same["ca-file"].(string); ok && o.caFile == "" {
		o.caFile = ca
	}
	l, err := o.collectLoginCredentials(same != nil)
	if err != nil {
		return err
	}
	who, err := o.checkLogin(&l)
	if err != nil {
		return err
	}
	merged, kept, replaced := same.mergedWith(l)
	if err := append(logins{merged}, others...).write(path); err != nil {
		return err
	}
	v := struct {
		File     string   `json:"file"`
		URL      []string `json:"url"`
		Who      []string `json:"who"`
		Kept     []string `json:"kept,omitempty"`
		Replaced []string `json:"replaced,omitempty"`
	}{path, l.URL, who, kept, replaced}
	return printResult(o.cmd, v, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "%s: %s; stored in %s\n", strings.Join(l.URL, ", "), cmp.Or(strings.Join(who, ", "), "as before"), path)
		for _, what := range kept {
			_, _ = fmt.Fprintln(w, "kept:", what)
		}
		for _, what := range replaced {
			_, _ = fmt.Fprintln(w, "replaced:", what)
		}
		for _, other := range others {
			_, _ = fmt.Fprintf(w, "kept: the login for commands with --url %s\n", strings.Join(other.urls(), ","))
		}
	})
}

// collectLoginCredentials collects the URLs and credentials that "ringbin login" stores. It prompts for a key if the
// options have no credential. The user may skip the prompt if `again` is true, which means that a login is already
// stored.
func (o *clientOptions) collectLoginCredentials(again bool) (login, error) {
	l := login{AdminToken: o.adminToken}
	for _, u := range o.urls {
		l.URL = append(l.URL, strings.TrimRight(u, "/"))
	}
	var err error
	for _, f := range []struct{ to, from *string }{{&l.CAFile, &o.caFile}, {&l.SecretFile, &o.secretFile}} {
		if *f.from == "" {
			continue
		}
		if *f.to, err = filepath.Abs(*f.from); err != nil {
			return l, err
		}
	}
	if l.Key, err = o.apiKey(); err != nil {
		return l, err
	}
	if l.PasteKey, err = o.pasteAPIKey(); err != nil {
		return l, err
	}
	if o.adminTokenFile != "" || o.secret != "" {
		if l.AdminToken, err = o.operatorToken(); err != nil {
			return l, err
		}
	}
	if l.Key+l.PasteKey+l.AdminToken+l.SecretFile == "" {
		if l.Key, err = promptForKey(o.cmd, again); err != nil {
			return l, err
		}
		if l.Key == "" && !again {
			return l, errNoKey
		}
	}
	return l, nil
}

// promptForKey reads a key from the terminal, without echo, or from standard input.
func promptForKey(cmd *cobra.Command, optional bool) (string, error) {
	var text string
	read := func() error {
		line, err := bufio.NewReader(io.LimitReader(cmd.InOrStdin(), secretMax)).ReadString('\n')
		if text = line; errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}
	if f, ok := cmd.InOrStdin().(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		prompt := "API key: "
		if optional {
			prompt = "API key, or Enter for the stored login: "
		}
		_, _ = fmt.Fprint(cmd.ErrOrStderr(), prompt)
		defer func() { _, _ = fmt.Fprintln(cmd.ErrOrStderr()) }()
		shown, err := term.GetState(int(f.Fd()))
		if err != nil {
			return "", err
		}
		defer func() { _ = term.Restore(int(f.Fd()), shown) }() // an interrupt would leave echo off
		read = func() error {
			b, err := term.ReadPassword(int(f.Fd()))
			text = string(b)
			return err
		}
	}
	if err := readInterruptibly(cmd.Context(), read); err != nil {
		return "", err
	}
	return strings.TrimSpace(text), nil
}

// checkLogin asks a node whether the keys are valid, and returns whose they are.
func (o *clientOptions) checkLogin(l *login) (who []string, err error) {
	try := func(key, path string, answer any) error {
		c, err := o.client()
		if err != nil {
			return err
		}
		c.Key = key
		return c.Call(o.cmd.Context(), http.MethodGet, path, nil, answer)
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
	if l.AdminToken != "" || l.SecretFile != "" {
		c, err := o.operatorClient()
		if err != nil {
			return nil, err
		}
		var status node.ClusterStatus
		err = c.Call(o.cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &status)
		if refused, ok := errors.AsType[*client.Error](err); ok && refused.Code() == "backups_only" {
			return append(who, "a token that only reads backups"), nil
		}
		if err != nil {
			return nil, err
		}
		who, l.PublicURL = append(who, "the operator"), findPublicURL(o.cmd.Context(), c, status)
	}
	return who, nil
}

// findPublicURL returns the URL of the public port of the node that c talks to. It returns "" unless c talks to the
// node's admin port and the public port is reachable.
func findPublicURL(ctx context.Context, c *client.Client, status node.ClusterStatus) string {
	anonymous := c.Clone()
	anonymous.Key = ""
	refused, ok := errors.AsType[*client.Error](anonymous.Call(ctx, http.MethodGet, "/openapi/hashbin.yaml", nil, nil))
	at := slices.IndexFunc(status.Nodes, func(m node.MemberStatus) bool { return m.ID == status.Node || m.Name == status.Node })
	if !ok || !refused.NoRoute() || at < 0 {
		return ""
	}
	address := status.Nodes[at].HTTP
	public, err := client.New([]string{"http://" + address}, "", connectWithin)
	if err == nil {
		err = public.Call(ctx, http.MethodGet, "/livez", nil, nil)
	}
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Code() == client.CodeHTTPSOnly {
		return "https://" + address
	}
	if err != nil {
		return ""
	}
	return public.URL()
}

func logoutCommand() *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Delete the saved URL and keys", Args: cobra.NoArgs,
		Long: "Delete the file that \"ringbin login\" wrote, with the credentials for all URLs. The keys stay valid; use \"ringbin key revoke ID\" to revoke one.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			path, err := loginFilePath()
			if err != nil {
				return err
			}
			// If the file is a symbolic link, the keys are in its target.
			if path, err = resolveSymlinkTarget(path); err == nil {
				err = os.Remove(path)
			}
			if errors.Is(err, fs.ErrNotExist) {
				return exitcode.Attach(exitcode.NotFound, errors.New("nobody is logged in"))
			}
			if err != nil {
				return err
			}
			return printResult(cmd, map[string]string{"removed": path}, func(w io.Writer) { _, _ = fmt.Fprintln(w, "removed", path) })
		},
	}
}
