package files

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/api/web/encrypted"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/accounts"
	"ringbin/storage/quantity"
)

// pasted has the links of a new paste.
type pasted struct {
	URL    string `json:"url"`
	Delete string `json:"delete_url"`
}

// print prints the link, and on a terminal also how to delete it.
func (p pasted) print(cmd *cobra.Command) error {
	return cli.PrintResult(cmd, p, func(w io.Writer) {
		_, _ = fmt.Fprintln(w, p.URL)
		if cli.IsTerminal(w) && p.Delete != "" {
			_, _ = fmt.Fprintln(w, "to delete it:", p.Delete)
		}
	})
}

// explainPasteError adds the next step to the error of a request for pastes or short links that was sent with c.
func explainPasteError(err error, c *client.Client) error {
	switch {
	case cli.HasStatus(err, http.StatusUnauthorized) && c.Key == "":
		return cli.ErrNoKey
	case cli.HasStatus(err, http.StatusRequestEntityTooLarge):
		return fmt.Errorf("%w. \"ringbin put\" accepts larger files, by default up to 5 GiB", err)
	}
	return err
}

// pasteQuery returns the options of a new paste as a query string.
func pasteQuery(name, expires string, private bool) string {
	wishes := url.Values{}
	for option, v := range map[string]string{"filename": name, "expires_in": expires} {
		if v != "" {
			wishes.Set(option, v)
		}
	}
	if private {
		wishes.Set("private", "true")
	}
	return wishes.Encode()
}

// newPaste holds the options of "ringbin paste".
type newPaste struct {
	*cli.ClientOptions

	name, expires, password                        string
	anonymous, private, encrypt, burn, askPassword bool

	noteExpiry string // --expires in the form of PasteWizard
}

// PasteCommand returns the command "paste".
func PasteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "paste [FILE|-]",
		Short: "Create a paste from a file or standard input, and print its link",
		Long: `Create a paste from a file or standard input, and print its link. On a terminal, the
command also prints the link that deletes it, except with a password or --burn.

If you have a key, the paste belongs to your account, and "ringbin rm LINK" deletes it.
Without a key, or with --anonymous, only its delete link can remove the paste. Outside a
terminal, that link goes to standard error, even with --quiet.

--burn deletes the paste when it is first read. To set a password, pass --ask-password
or --password-file, or set RINGBIN_PASTE_PASSWORD. Both kinds of paste must be text
(or use --encrypt), and they never expire unless you pass --expires.

With --encrypt, the paste can be read only with the key after the # in its link, which
is never sent to a node. "ringbin get" and browsers can read all of these pastes.`,
	}

	p := &newPaste{ClientOptions: cli.AddClientFlags(cmd)}
	cmd.Args = p.WithTypedFlags(withS3Advice(cobra.MaximumNArgs(1)))
	p.AddPasteKeyFlags()
	password := addPastePasswordFlags(cmd)

	f := cmd.Flags()
	f.StringVar(&p.name, "name", "", "name of the paste, whose extension selects the syntax highlighting; default: the file's name")
	addExpiresFlag(f, &p.expires, "retention period, such as 1h, 7d or never; default: depends on the size")
	f.BoolVar(&p.encrypt, "encrypt", false, "encrypt the name and content with a key that is only in the link")
	f.BoolVar(&p.anonymous, "anonymous", false, "send no key, so that the paste belongs to no account")
	f.BoolVar(&p.private, "private", false, "allow only your account to read it; requires a key")
	f.BoolVar(&p.burn, "burn", false, "delete the paste when it is first read; requires a key")
	f.BoolVar(&p.askPassword, "ask-password", false, "prompt for a password that readers must enter; requires a key")
	cli.IgnoreEnvironment(f, "name")

	cmd.RunE = func(_ *cobra.Command, args []string) (err error) {
		if p.askPassword && password.file != "" {
			return exitcode.Usagef("ask-password: cannot be combined with --password-file")
		}
		if p.password, err = password.given(); err != nil {
			return err
		}
		return p.create(append(args, cli.StdinName)[0], password)
	}
	return cmd
}

func (p *newPaste) isNote() bool { return p.burn || p.askPassword || p.password != "" }

// create creates the paste from a file, and prints its link.
func (p *newPaste) create(file string, password *pastePassword) error {
	c, err := p.connect()
	if err != nil {
		return err
	}

	bars := p.Progress()
	defer bars.Hide()
	in, err := openAndHashInput(p.Cmd, file, bars)
	if err != nil {
		return err
	}
	defer in.removeTempFile()

	p.name = cmp.Or(p.name, in.baseName())
	fragment := ""
	if p.encrypt {
		if in, fragment, err = in.encrypt(p.Cmd.Context(), p.name); err != nil {
			return err
		}
		defer in.removeTempFile()
		p.name = encrypted.Name
		fragment = "#" + fragment
	}

	var link pasted
	if p.isNote() {
		link, err = p.sendNote(c, in, password)
	} else {
		link, err = p.send(c, in)
	}
	bars.Hide()
	if err != nil {
		return err
	}
	link.URL += fragment

	err = link.print(p.Cmd)
	if c.Key == "" {
		p.reportAnonymous(link)
	}
	return err
}

// reportAnonymous makes sure that the user gets the delete link of an anonymous paste, which nothing else can remove.
func (p *newPaste) reportAnonymous(link pasted) {
	isPrinted := cli.WantsJSON(p.Cmd) || cli.IsTerminal(p.Cmd.OutOrStdout())
	if isPrinted || link.Delete == "" {
		cli.PrintHint(p.Cmd, "the paste is anonymous, so only its delete link can remove it")
		return
	}
	cli.Warn(p.Cmd, "the paste is anonymous, so only this link can delete it: %s", link.Delete)
}

// connect checks the options, and returns a client with the paste's key, if it has one.
func (p *newPaste) connect() (*client.Client, error) {
	if p.anonymous && (p.private || p.isNote()) {
		return nil, exitcode.Usagef("anonymous: cannot be combined with --private, --burn or a password, which require an account")
	}
	if p.isNote() {
		return p.connectForNote()
	}

	c, err := p.ClientWithKey(p.URLs, "")
	if err != nil || p.anonymous {
		return c, err
	}
	return c, p.SetPasteCredentials(c)
}

func (p *newPaste) connectForNote() (*client.Client, error) {
	var err error
	if p.noteExpiry, err = parseNoteExpiry(p.expires); err != nil {
		return nil, exitcode.Usagef("expires: %w", err)
	}

	c, err := p.AccountClient()
	if err == nil && accounts.KindOfSecret(c.Key) != accounts.KindToken {
		c.Scheme = web.AccountScheme
	}
	return c, err
}

// send creates a Paste69 paste.
func (p *newPaste) send(c *client.Client, in *input) (pasted, error) {
	r := client.Request{
		Method: http.MethodPost,
		Path:   "/p?" + pasteQuery(p.name, p.expires, p.private),
		Header: map[string]string{"Accept": "text/plain", "Content-Type": "application/octet-stream"},
	}
	if in.cid.Size() >= client.ExpectFrom {
		r.Header["Expect"] = "100-continue"
	}

	sending := p.Progress().NewTask(inputLabel(in.name), in.cid.Size())
	send := func(r client.Request) (*http.Response, error) { return sendWithBody(p.Cmd, c, in, r, sending) }
	made, err := creation{client: c, kind: "paste", request: r, send: send}.run(p.Cmd.Context())
	if p.anonymous && cli.HasStatus(err, http.StatusUnauthorized) {
		return pasted{}, fmt.Errorf("%w. Omit --anonymous to paste with your key", err)
	}
	if err != nil {
		return pasted{}, explainPasteError(err, c)
	}
	return pasted{URL: strings.TrimSpace(string(made.body)), Delete: made.header.Get("X-Url-Delete")}, nil
}

// parseNoteExpiry translates the value of --expires for PasteWizard.
func parseNoteExpiry(text string) (string, error) {
	if text == "" || cli.IsNever(text) {
		return "never", nil
	}

	period, err := quantity.ParseDuration(text)
	if err != nil {
		return "", err
	}
	if period < time.Second {
		return "", fmt.Errorf("%q is less than a second: give a period such as 1h or 7d, or never", text)
	}
	return fmt.Sprintf("%ds", period/time.Second), nil
}

// noteMax limits the size of a note that the command holds in memory. Nodes accept 10 MiB by default.
const noteMax = 256 << 20

// sendNote creates a PasteWizard paste, which can have a password or burn after reading.
func (p *newPaste) sendNote(c *client.Client, in *input, password *pastePassword) (pasted, error) {
	if in.cid.Size() > noteMax {
		return pasted{}, exitcode.Usagef("%s is too large for a paste with a password or --burn", inputLabel(in.name))
	}
	text, err := os.ReadFile(in.path)
	if err != nil {
		return pasted{}, err
	}
	if !utf8.Valid(text) {
		return pasted{}, exitcode.Usagef("%s is not UTF-8 text, which a password or --burn requires: add --encrypt to send any file", inputLabel(in.name))
	}

	if p.askPassword {
		p.Progress().Hide()
		if p.password, err = password.askTwice(); err != nil {
			return pasted{}, err
		}
	}
	if !utf8.ValidString(p.password) { // JSON would silently replace the invalid bytes
		return pasted{}, exitcode.Usagef("the password is not valid UTF-8")
	}

	body := struct {
		Title    string `json:"title"`
		Content  string `json:"content"`
		Privacy  string `json:"privacy"`
		Expiry   string `json:"expiry"`
		Password string `json:"password,omitempty"`
		Burn     bool   `json:"burn_after_read"`
	}{
		Title:    p.name,
		Content:  string(text),
		Privacy:  "unlisted",
		Expiry:   p.noteExpiry,
		Password: p.password,
		Burn:     p.burn,
	}
	if p.private {
		body.Privacy = "private"
	}

	link, err := createFromJSON(p.Cmd.Context(), c, "paste", "/api/v1/paste_create.php", body)
	return link, explainPasteError(err, c)
}
