package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web/encrypted"
	"ringbin/cmd/ringbin/internal/exitcode"
)

// pastedMax is the maximum size, in bytes, of the response to a request that creates a paste.
const pastedMax = 16 << 10

// pasted has the links of a new paste.
type pasted struct {
	URL    string `json:"url"`
	Delete string `json:"delete_url"`
}

// parsePasteResponse reads the links of a new paste from a response. `node` is the URL of the node that
// sent it. Nodes of the first release answer with JSON, in which links may lack the host.
func parsePasteResponse(resp *http.Response, node string) (pasted, error) {
	text, err := io.ReadAll(io.LimitReader(resp.Body, pastedMax))
	if err != nil {
		return pasted{}, err
	}
	var old struct {
		Data pasted `json:"data"`
	}
	if !json.Valid(text) {
		return pasted{strings.TrimSpace(string(text)), resp.Header.Get("X-Url-Delete")}, nil
	}
	if err := json.Unmarshal(text, &old); err != nil {
		return pasted{}, fmt.Errorf("the response of %s can't be read: %w", node, err)
	}
	for _, link := range []*string{&old.Data.URL, &old.Data.Delete} {
		if strings.HasPrefix(*link, "/") {
			*link = node + *link
		}
	}
	return old.Data, nil
}

var errNoPasteKey = exitcode.Attach(exitcode.Denied, errors.New("a key for pastes is required: give --paste-key-file, or store one with \"ringbin login\". "+
	"The operator creates one with \"ringbin key create --account ACCOUNT --api paste69 --name NAME\""))

// explainPasteError adds advice for the user to the error of a paste that lacks a key or is too large.
func explainPasteError(err error, key string) error {
	e, _ := errors.AsType[*client.Error](err)
	switch {
	case e != nil && e.Status == http.StatusUnauthorized && key == "":
		return errNoPasteKey
	case e != nil && e.Status == http.StatusRequestEntityTooLarge:
		return fmt.Errorf("%w. \"ringbin put\" takes larger files, usually up to 5 GiB; it needs an API key", err)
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

func pasteCommand() *cobra.Command {
	var name, expires string
	var private, encrypt bool
	cmd := &cobra.Command{
		Use: "paste [FILE|-]", Short: "Create a paste from a file or standard input, and print its link", Args: withS3Advice(cobra.MaximumNArgs(1)),
		Long: `Make a paste of a file or of standard input, and print its link. A paste needs no
key, unless the cluster wants one. With a key for pastes (--paste-key-file,
RINGBIN_PASTE_KEY or "ringbin login") it belongs to your account, may be private, and
may be kept for ever. On a terminal the command also prints the link that deletes it.

With --encrypt, nobody can read the paste without the part of the link after the #.
No node ever sees that part. "ringbin get" and browsers decrypt the paste.`,
	}
	o := addConnectionFlags(cmd)
	o.addPasteKeyFlags()
	f := cmd.Flags()
	f.StringVar(&name, "name", "", "name of the paste, whose extension selects the syntax highlighting; default: the file's name")
	ignoreEnvironment(f, "name")
	f.StringVar(&expires, "expires", "", "retention period, such as 1h, 7d or never; default: depends on the size")
	f.BoolVar(&encrypt, "encrypt", false, "encrypt the name and content with a key that is only in the link")
	f.BoolVar(&private, "private", false, "allow only your account to read it; requires a key")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		apiKey, err := o.pasteAPIKey()
		if err != nil {
			return err
		}
		c, err := o.client()
		if err != nil {
			return err
		}
		c.Key = apiKey
		bars := o.progress()
		defer bars.hide()
		in, err := openAndHashInput(cmd, append(args, stdinName)[0], bars)
		if err != nil {
			return err
		}
		defer in.removeTempFile()
		name, key := cmp.Or(name, in.baseName()), ""
		if encrypt {
			if in, key, err = in.encrypt(cmd.Context(), name); err != nil {
				return err
			}
			defer in.removeTempFile()
			name = encrypted.Name
		}
		resp, err := sendWithBody(cmd, c, in, client.Request{
			Method: http.MethodPost, Path: "/p?" + pasteQuery(name, expires, private), Once: true,
			Header: map[string]string{"Accept": "text/plain", "Content-Type": "application/octet-stream"},
		}, bars.newTask(inputLabel(in.name), in.cid.Size()))
		bars.hide()
		if err != nil {
			return explainPasteError(err, apiKey)
		}
		defer func() { _ = resp.Body.Close() }()
		p, err := parsePasteResponse(resp, c.URL())
		if err != nil {
			return err
		}
		if encrypt {
			p.URL += "#" + key
		}
		return printResult(cmd, p, func(w io.Writer) {
			_, _ = fmt.Fprintln(w, p.URL)
			if isTerminal(w) {
				_, _ = fmt.Fprintln(w, "to delete it:", p.Delete)
			}
		})
	}
	return cmd
}
