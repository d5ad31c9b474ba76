package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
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

func (removalJob) needsSerialTransfer() bool { return false }

func rmCommand() *cobra.Command {
	var recursive bool
	cmd := &cobra.Command{
		Use: "rm WHAT...", Short: "Remove your files, folders or pastes", Args: cobra.MinimumNArgs(1),
		Long: operandHelp + `

A name removes that name, and the content only if it has no other name. A CID removes
your content with all its names. Nothing is refunded. A paste needs your key for pastes,
or the link that deletes it. Nothing is removed if an operand does not exist or is not
yours.`,
	}
	o := addClientFlags(cmd)
	o.addPasteKeyFlags()
	parallel := addParallelFlag(cmd)
	cmd.ValidArgsFunction = o.remoteCompletion(o.accountClient, true, completeContentNames)
	cmd.Flags().BoolVarP(&recursive, "recursive", "r", false, "remove folders with all their files")
	ignoreEnvironment(cmd.Flags(), "recursive")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		jobs, err := o.planRemovals(args, recursive)
		if err != nil {
			return err
		}
		connect := o.client
		if slices.ContainsFunc(jobs, func(j removalJob) bool { return j.host == nil }) {
			connect = o.accountClient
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
		return batch[removalJob, removal]{
			cmd: cmd, progress: o.progress(), parallel: *parallel,
			work: func(c *client.Client, j removalJob) (removal, error) { return j.send(cmd, c) },
			done: func(_ removalJob, r removal) error { return printResult(cmd, r, r.print) },
		}.run(c, jobs)
	}
	return cmd
}

// planRemovals returns the deletions that the arguments of "ringbin rm" ask for, without duplicates. It deletes
// nothing, so a mistyped argument is found before anything is removed.
func (o *clientOptions) planRemovals(args []string, recursive bool) (jobs []removalJob, err error) {
	type removable struct {
		removal

		host string // a paste that was moved has the same id on two hosts
	}
	seen := map[removable]bool{}
	add := func(j removalJob) {
		it := removable{removal: j.removal}
		if j.host != nil {
			it.host = j.host.URL()
		}
		if !seen[it] {
			jobs, seen[it] = append(jobs, j), true
		}
	}
	for _, arg := range args {
		if err := checkRemovable(arg); err != nil {
			return nil, err
		}
		t, err := o.resolveOperand(arg)
		switch {
		case err != nil:
			return nil, err
		case t.folder && !recursive:
			return nil, exitcode.Usagef("%q is a folder with %s: give -r to remove them", arg, formatFileCount(len(t.files)))
		case t.files != nil:
			for _, m := range t.files {
				add(removalJob{removal: removal{CID: m.CID, Filename: m.Filename}})
			}
		case t.named: // the removal does not go to a link's host, which may serve content only
			if err := t.checkLinkNamesContent(o.cmd.Context()); err != nil {
				return nil, err
			}
			add(removalJob{removal: removal{CID: t.cid.String()}})
		default:
			j, err := newPasteRemoval(t)
			if err != nil {
				return nil, err
			}
			add(j)
		}
	}
	return jobs, nil
}

func newPasteRemoval(t operand) (removalJob, error) {
	link, err := t.parsePasteLink()
	if err == nil && link.deleteKey+t.client.Key == "" {
		err = errNoDeleteKey
	}
	return removalJob{removal: removal{Paste: link.id}, host: t.client, link: link}, err
}

// checkRemovable rejects a path that stands for more than it seems to. "./$DIR" with an empty variable must not
// remove every file, and neither must "old/..".
func checkRemovable(arg string) error {
	shown, _ := cutDecryptionKey(arg) // the key of a paste must not be printed
	switch {
	case slices.Contains(strings.Split(arg, "/"), ".."):
		return exitcode.Usagef(`%q: refusing to remove a path that contains "..": give the name as "ringbin ls" shows it`, shown)
	case arg != "" && arg != "." && path.Clean(arg) == ".":
		return exitcode.Usagef(`%q: refusing to remove all files. If you intend that, run "ringbin rm -r ."`, arg)
	}
	return nil
}

var errNoDeleteKey = exitcode.Attach(exitcode.Denied, errors.New(`to remove a paste, give the link that deletes it, which "ringbin paste" showed. `+
	`For a paste of your account, store a key for pastes for this host with "ringbin login"`))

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
	request := client.Request{Method: http.MethodDelete, Path: j.link.deletionPath(), Once: true}
	if j.link.deleteKey != "" {
		request.Header = map[string]string{"X-Delete-Key": j.link.deleteKey} // errors would print it if it were in the URL
	}
	resp, err := j.host.Do(cmd.Context(), request)
	if err != nil {
		return r, err
	}
	return r, resp.Body.Close()
}

// deletionPath returns the path that deletes what the link names. Below /delete/, the node may take the id for that of
// a short link.
func (l pasteLink) deletionPath() string {
	if l.deletes {
		return "/delete/" + l.id
	}
	return "/p/" + l.id
}

func (r removal) print(w io.Writer) {
	if r.Exists && r.Filename == "" {
		_, _ = fmt.Fprintf(w, "removed; %s stays readable by others' references\n", r.CID)
		return
	}
	_, _ = fmt.Fprintln(w, "removed", sanitizeForTerminal(removalJob{removal: r}.label()))
}
