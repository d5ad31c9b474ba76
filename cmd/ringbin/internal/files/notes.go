package files

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/api/web/encrypted"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/node/resume"
	"ringbin/storage"
)

// note is a paste of PasteWizard, the API that offers passwords and burn-after-read. Commands read it through its
// link, as a browser does, so that the recipient needs no account.
type note struct {
	noteInfo

	cmd      *cobra.Command
	client   *client.Client
	id       string
	password string
}

// noteInfo is a node's description of a note.
type noteInfo struct {
	Title     string  `json:"title"`
	Burn      bool    `json:"burn_after_read"`
	Protected bool    `json:"password_protected"`
	Encrypted bool    `json:"encrypted"`
	Private   bool    `json:"private"`
	Own       bool    `json:"own"`
	Created   string  `json:"created_at"`
	Expires   *string `json:"expire_at"` // nil: never
	Views     int64   `json:"view_count"`
}

// noteLink matches the path of a note's link or short link, with the path prefix of a proxy.
var noteLink = regexp.MustCompile(`^(.*)/([ps])/([A-Za-z0-9]{4,32})$`)

// noteAt returns the note that a link would name, without a key, or nil if the link has another form.
func noteAt(cmd *cobra.Command, t operand) (*note, error) {
	if t.link == nil || t.named {
		return nil, nil // most operands are not notes
	}

	m := noteLink.FindStringSubmatch(t.link.Path)
	if m != nil && m[2] == "s" {
		resp, err := t.client.Probe(cmd.Context(), http.MethodHead, t.link.Path)
		if err != nil {
			return nil, err
		}
		_ = resp.Body.Close() // it is empty

		prefix := m[1]
		m = noteLink.FindStringSubmatch(resp.Request.URL.Path)
		if m != nil {
			m[1] = prefix
		}
	}
	if m == nil || m[2] != "p" {
		return nil, nil // as above
	}

	c := t.client.Clone()
	if m[1] != "" {
		c = c.Below(m[1])
	}
	c.Key = ""
	return &note{cmd: cmd, client: c, id: m[3]}, nil
}

// openNote returns the note that a link names, or nil if it names something else. It checks the password, and asks for
// it if necessary, but does not read the note. It sends the account's key only for a private note, so an author who
// tries a link sees what its recipient will see.
func openNote(o *cli.ClientOptions, t operand, password *pastePassword) (*note, error) {
	n, err := noteAt(o.Cmd, t)
	if n == nil {
		return nil, err
	}
	if n.password, err = password.given(); err != nil {
		return nil, err
	}

	err = n.describe()
	if cli.HasStatus(err, http.StatusNotFound) && t.known {
		if key, _ := o.APIKey(); cli.IsFullAccessKey(key) { // resolveOperand has reported an unreadable key file
			n.client.Key = key
			n.client.Scheme = web.AccountScheme
			err = n.describe()
		}
	}

	e, responded := errors.AsType[*client.Error](err)
	needsPassword := responded && e.NeedsPassword()
	if needsPassword && n.password == "" {
		if n.password, err = password.ask("Password of the paste: "); err != nil {
			return nil, exitcode.Attach(exitcode.Denied, err)
		}
		err = n.describe()
	}

	if isNoNote(err) {
		return nil, nil // Paste69 has paths of the same form
	}
	return n, err
}

// isNoNote reports whether the error of [note.describe] leaves open that the link names something else.
func isNoNote(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && (e.FromS3() || e.Status == http.StatusNotFound || e.Status == http.StatusMethodNotAllowed)
}

// post submits the note's form, and returns the body of a response that has the expected content type. After a read
// error it also returns the part that arrived. A form has no ranges, so it repeats the whole request unless `once` is set.
func (n *note) post(ctx context.Context, reply, contentType string, once bool) (body []byte, err error) {
	policy := resume.Policy{
		IsTemporary: func(err error) bool { return !once && errors.Is(err, resume.ErrInterrupted) },
		Tries:       noteTries,
		OnRetry:     func(error) { n.client.Skip() },
	}
	err = policy.Do(ctx, func() (err error) {
		body, err = n.submit(ctx, reply, contentType, once)
		return err
	})
	return body, err
}

// noteTries limits the requests for a note whose response breaks off, because each counts as a view.
const noteTries = 5

// submit is one attempt of [note.post].
func (n *note) submit(ctx context.Context, reply, contentType string, once bool) ([]byte, error) {
	form := url.Values{"reply": {reply}, "password": {n.password}}.Encode()
	request := client.Request{
		Method: http.MethodPost,
		Path:   "/p/" + n.id,
		Once:   once,
		Header: map[string]string{"Content-Type": "application/x-www-form-urlencoded"},
		Body: func() (io.ReadCloser, int64, error) {
			return io.NopCloser(strings.NewReader(form)), int64(len(form)), nil
		},
	}
	resp, err := n.client.Download(ctx, client.Download{Request: request})
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()

	if !strings.HasPrefix(resp.Header.Get("Content-Type"), contentType) {
		return nil, fmt.Errorf("the response is not the paste, so open the link in a browser. %s", oldnodes.Advice(n.client.URL()))
	}

	body, err := io.ReadAll(io.LimitReader(resp.Body, encryptMax+1))
	if err == nil && len(body) > encryptMax {
		err = errors.New("the response is larger than any paste")
	}
	return body, exitcode.Attach(exitcode.Unavailable, err)
}

// describe fetches n.noteInfo. It neither burns the note nor counts as a view.
func (n *note) describe() error {
	body, err := n.post(n.cmd.Context(), "info", "application/json", false)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, &n.noteInfo)
}

// download writes the note's content to w, decrypted with `key` if there is one. The request for a burn-after-read
// note is repeated only if it certainly had no effect, and content that cannot be delivered is saved.
func (n *note) download(ctx context.Context, key string, w io.Writer) error {
	if n.Encrypted && key == "" {
		return errLinkLacksKey
	}

	if n.Burn {
		broken := make(chan os.Signal, 1)
		signal.Notify(broken, syscall.SIGPIPE) // a closed pipe would otherwise kill the process, and the only copy with it
		defer signal.Stop(broken)
		if _, err := w.Write(nil); err != nil {
			return fmt.Errorf("%w. The paste was not read", err)
		}
	}

	text, err := n.post(ctx, "text", "text/plain", n.Burn)
	switch {
	case err == nil && (key != "" || encrypted.IsEncrypted(text)):
		err = download{cid: storage.SumCID(text), key: key}.decrypt(bytes.NewReader(text), w)
	case err == nil:
		_, err = w.Write(text)
	}

	switch {
	case !n.Burn:
	case err == nil:
		cli.PrintNotice(n.cmd, "this was a burn-after-read paste, and the server has deleted it")
	case len(text) > 0:
		return saveBurnedNote(text, err)
	case client.Unclear(err):
		return fmt.Errorf("%w. The paste may have been burned; \"ringbin stat LINK\" shows whether it still exists", err)
	}
	return err
}

// saveBurnedNote saves the only copy of a note in a private temporary file, and adds the file's name to `cause`.
func saveBurnedNote(text []byte, cause error) error {
	var failed error
	for _, dir := range []string{os.TempDir(), "."} {
		f, err := os.CreateTemp(dir, "ringbin-paste-*.txt")
		if err == nil {
			_, err = f.Write(text)
			err = errors.Join(err, f.Close())
		}
		if err == nil {
			return fmt.Errorf("%w. The server has deleted the paste, so the data received is saved in %s", cause, f.Name())
		}
		failed = cmp.Or(failed, err)
	}
	return fmt.Errorf("%w. The server has deleted the paste, and saving it failed: %w", cause, failed)
}

func (n *note) printInfo(w io.Writer) {
	_, _ = fmt.Fprintf(w, "created   %s\nexpires   %s\nprivate   %t\npassword  %t\nburns     %t\nviews     %d\nname      %s\n",
		cli.SanitizeForTerminal(n.Created), cli.SanitizeForTerminal(cli.StringOr(n.Expires, "never")),
		n.Private, n.Protected, n.Burn, n.Views, cli.SanitizeForTerminal(n.Title))
}
