package files

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/inflight"
	"ringbin/node/service/undo"
)

// removal identifies one item that "ringbin rm" removes. The API's response is also decoded into it.
type removal struct {
	CID      string `json:"cid,omitempty"`
	Filename string `json:"filename,omitempty"`
	Paste    string `json:"paste,omitempty"`
	Exists   bool   `json:"exists"`
}

// removalJob is a removal that has not been sent yet.
type removalJob struct {
	removal

	host *client.Client // the host in a paste's link; nil for content
	link pasteLink
}

func (j removalJob) label() string {
	if j.Filename != "" {
		return j.Filename
	}
	return j.CID + j.Paste
}

func (removalJob) transferBytes() int64 { return 0 }

// RmCommand returns the command "rm".
func RmCommand() *cobra.Command {
	var recursive, unfinished bool
	cmd := &cobra.Command{
		Use:   "rm WHAT...",
		Short: "Remove your files, folders, pastes or short links",
		Args:  cobra.MinimumNArgs(1),
		Long: "Delete files, pastes or short links.\n\n" + operandHelp + `

Removing a name deletes the content only if it has no other name. Removing a CID deletes
your upload with all its names. Nothing is refunded. To delete a paste or a short link,
pass its delete URL, or its ordinary URL if it belongs to your account. If any operand
does not exist or is not yours, nothing is removed.

"ringbin undo" brings back your files and pastes for a day, unless the operator has changed
that. Short links, and pastes that you remove by their delete URL, do not come back.

An interrupted "ringbin put" leaves an unfinished upload, which counts toward your quota
until it expires. "ringbin rm --unfinished ." removes all of them, and no stored file.`,
	}

	o := cli.AddClientFlags(cmd)
	o.AddPasteKeyFlags()
	parallel := addParallelFlag(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.AccountClient, true, completeContentNames)
	cmd.Flags().BoolVarP(&recursive, "recursive", "r", false, "remove folders with all their files")
	cli.IgnoreEnvironment(cmd.Flags(), "recursive")
	cmd.Flags().BoolVar(&unfinished, "unfinished", false, "remove only the unfinished uploads of these names, folders or CIDs")
	cli.IgnoreEnvironment(cmd.Flags(), "unfinished")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if unfinished {
			return removeUnfinished(o, args)
		}

		jobs, err := planRemovals(o, args, recursive)
		if err != nil {
			return err
		}

		connect := o.Client
		if slices.ContainsFunc(jobs, func(j removalJob) bool { return j.host == nil }) {
			connect = o.AccountClient
		}
		c, err := connect()
		if err != nil {
			return err
		}

		if len(args) > 1 { // the node's response to a single removal is its check
			if err := checkRemovals(cmd.Context(), c, jobs); err != nil {
				return err
			}
		}

		removals := batch[removalJob, removal]{
			cmd:      cmd,
			progress: o.Progress(),
			window:   inflight.New(1, *parallel),
			work:     func(c *client.Client, j removalJob) (removal, error) { return j.send(cmd, c) },
			done:     func(_ removalJob, r removal) error { return cli.PrintResult(cmd, r, r.print) },
		}
		if err := removals.run(c, jobs); err != nil {
			return err
		}

		if slices.ContainsFunc(jobs, removalJob.canBeUndone) {
			mentionUndo(cmd, c)
		}
		return nil
	}
	return cmd
}

func (j removalJob) canBeUndone() bool { return !j.link.short && j.link.deleteKey == "" }

// mentionUndo tells a user at a terminal how to take a removal back, if the server has remembered it.
func mentionUndo(cmd *cobra.Command, c *client.Client) {
	if !cli.IsTerminal(cmd.ErrOrStderr()) || !cli.IsFullAccessKey(c.Key) {
		return
	}

	list, err := fetchChanges(cmd.Context(), c, undo.Selection{Since: time.Now().Add(-time.Minute)})
	if err == nil && len(list.Changes) > 0 {
		cli.PrintHint(cmd, `if that was a mistake, run "ringbin undo" within %s`, describeKept(list.KeptSeconds))
	}
}

// planRemovals returns the deletions that the arguments of "ringbin rm" ask for, without duplicates. It deletes
// nothing, so a mistyped argument is found before anything is removed.
func planRemovals(o *cli.ClientOptions, args []string, recursive bool) (jobs []removalJob, err error) {
	type removable struct {
		removal

		host  string // a paste that was moved has the same id on two hosts
		short bool
	}
	seen := map[removable]bool{}
	add := func(j removalJob) {
		it := removable{removal: j.removal, short: j.link.short}
		if j.host != nil {
			it.host = j.host.URL()
		}
		if !seen[it] {
			jobs = append(jobs, j)
			seen[it] = true
		}
	}

	for _, arg := range args {
		if err := checkRemovable(arg); err != nil {
			return nil, err
		}

		t, err := resolveOperandAmong(o, arg, removableFiles)
		switch {
		case err != nil:
			return nil, mentionUnfinished(o, arg, err)
		case t.folder && !recursive:
			return nil, exitcode.Usagef("%q is a folder with %s: give -r to remove them", arg, formatFileCount(len(t.files)))
		case t.files != nil:
			for _, m := range t.files {
				add(removalJob{removal: removal{CID: m.CID, Filename: m.Filename}})
			}
		case t.named: // the removal does not go to a link's host, which may serve content only
			if err := t.checkLinkNamesContent(o.Cmd.Context()); err != nil {
				return nil, err
			}
			add(removalJob{removal: removal{CID: t.cid.String()}})
		default:
			j, err := newPasteRemoval(o, t)
			if err != nil {
				return nil, err
			}
			add(j)
		}
	}
	return jobs, nil
}

// shortLinkPath matches the path of a short link.
var shortLinkPath = regexp.MustCompile(`^/u/([^/]+)$`)

func newPasteRemoval(o *cli.ClientOptions, t operand) (removalJob, error) {
	n, err := findOwnNote(o, t)
	if err != nil {
		return removalJob{}, err
	}
	if n != nil {
		return removalJob{removal: removal{Paste: n.id}, host: n.client, link: pasteLink{id: n.id, note: true}}, nil
	}

	var link pasteLink
	if m := shortLinkPath.FindStringSubmatch(t.link.Path); m != nil {
		link = pasteLink{id: url.PathEscape(m[1]), short: true}
	} else {
		link, err = t.parsePasteLink()
	}

	hasPasteKey := o.PasteKey != "" || o.PasteKeyFile != ""
	if link.deleteKey != "" && !hasPasteKey {
		t.client.Key = "" // the link is enough, and an expired API key would get the request refused
	}
	hasNoKey := link.deleteKey == "" && t.client.Key == ""
	if err == nil && hasNoKey {
		err = errNoDeleteKey
	}
	return removalJob{removal: removal{Paste: link.id}, host: t.client, link: link}, err
}

// findOwnNote returns the account's note that a link names. It returns nil if the link names no note, or if there is no
// full-access key for its host.
func findOwnNote(o *cli.ClientOptions, t operand) (*note, error) {
	key, err := o.APIKey()
	if err != nil || !t.known || !cli.IsFullAccessKey(key) {
		return nil, err
	}

	n, err := noteAt(o.Cmd, t)
	if n == nil {
		return nil, err
	}

	n.client.Key = key
	n.client.Scheme = web.AccountScheme
	err = n.describe()
	switch {
	case isNoNote(err), cli.HasStatus(err, http.StatusUnauthorized): // a Paste69 key may still delete a paste with this id
		return nil, nil // Paste69 has paths of the same form
	case cli.HasStatus(err, http.StatusForbidden), err == nil && !n.Own:
		return nil, errForeignPaste
	default:
		return n, err
	}
}

var errForeignPaste = exitcode.Attach(exitcode.Denied, errors.New("the paste does not belong to your account"))

// checkRemovable rejects a path that stands for more than it seems to. "./$DIR" with an empty variable must not
// remove every file, and neither must "old/..".
func checkRemovable(arg string) error {
	shown, _ := cutDecryptionKey(arg) // the key of a paste must not be printed
	switch {
	case slices.Contains(strings.Split(arg, "/"), ".."):
		return exitcode.Usagef(`%q: refusing to remove a path that contains "..": give the name as "ringbin ls" shows it`, shown)
	case selectsAllByAccident(arg):
		return exitcode.Usagef(`%q: refusing to remove all files. If you intend that, run "ringbin rm -r ."`, arg)
	}
	return nil
}

var errNoDeleteKey = exitcode.Attach(exitcode.Denied, errors.New(`to remove a paste, give the link that deletes it, which "ringbin paste" showed. `+
	`If it belongs to your account, store your key for this host with "ringbin login"`))

func (j removalJob) send(cmd *cobra.Command, c *client.Client) (removal, error) {
	r := j.removal
	if j.host == nil {
		route := "/api/content/" + url.PathEscape(j.CID)
		if j.Filename != "" {
			route += "?filename=" + url.QueryEscape(j.Filename)
		}
		err := c.Call(cmd.Context(), http.MethodDelete, route, nil, &r)
		return r, err
	}

	if j.link.note {
		return r, j.host.CallOnce(cmd.Context(), http.MethodPost, "/api/v1/paste_delete.php", map[string]string{"hash": j.link.id}, nil)
	}

	request := client.Request{Method: http.MethodDelete, Path: j.link.deletionPath(), Once: true}
	if j.link.deleteKey != "" {
		request.Header = map[string]string{"X-Delete-Key": j.link.deleteKey} // errors would print it if it were in the URL
	}
	resp, err := j.host.Do(cmd.Context(), request)
	if cli.HasStatus(err, http.StatusForbidden) && j.link.deleteKey == "" {
		return r, fmt.Errorf("%w, so give the link that deletes it", errForeignPaste)
	}
	if err != nil {
		return r, err
	}
	return r, resp.Body.Close()
}

// deletionPath returns the path that deletes what the link names. Below /delete/, the node may take the id for that of
// a short link.
func (l pasteLink) deletionPath() string {
	switch {
	case l.deletes:
		return "/delete/" + l.id
	case l.short:
		return "/u/" + l.id
	}
	return "/p/" + l.id
}

func (r removal) print(w io.Writer) {
	if r.Exists && r.Filename == "" {
		_, _ = fmt.Fprintf(w, "removed; %s stays readable by others' references\n", r.CID)
		return
	}
	_, _ = fmt.Fprintln(w, "removed", cli.SanitizeForTerminal(removalJob{removal: r}.label()))
}
