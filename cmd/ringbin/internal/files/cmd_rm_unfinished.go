package files

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

const uploadsPath = "/api/uploads"

// unfinishedUpload is a resumable upload in the API's list.
type unfinishedUpload struct {
	ID       string `json:"id"`
	CID      string `json:"cid,omitempty"`
	Filename string `json:"filename,omitempty"`
	Offset   int64  `json:"offset"`
}

// isSelectedBy reports whether an operand is the upload's CID, its name, one of its folders, or a dot.
func (u unfinishedUpload) isSelectedBy(arg string) bool {
	name := path.Clean(arg)
	return arg != "" && (arg == "." || arg == u.CID || name == u.Filename || strings.HasPrefix(u.Filename, name+"/"))
}

func (u unfinishedUpload) label() string {
	return cli.SanitizeForTerminal(cmp.Or(u.Filename, u.CID, u.ID))
}

func (u unfinishedUpload) print(w io.Writer) {
	_, _ = fmt.Fprintf(w, "removed the unfinished upload of %s (%s)\n", u.label(), humanize.IBytes(uint64(u.Offset)))
}

var errUnfinishedNeedsFullKey = exitcode.Attach(exitcode.Denied, errors.New("unfinished: needs a full-access key of the account"))

func fetchUnfinished(o *cli.ClientOptions) (*client.Client, []unfinishedUpload, error) {
	c, err := o.AccountClient()
	if err != nil {
		return nil, nil, err
	}
	if !cli.IsFullAccessKey(c.Key) {
		return nil, nil, errUnfinishedNeedsFullKey
	}
	all, err := cli.FetchAllPages[unfinishedUpload](o.Cmd.Context(), c, uploadsPath, "items")
	return c, all, err
}

// removeUnfinished is "ringbin rm --unfinished". It never touches stored content, which may have the same name.
func removeUnfinished(o *cli.ClientOptions, args []string) error {
	c, all, err := fetchUnfinished(o)
	if err != nil {
		return err
	}
	for _, arg := range args {
		if err := checkRemovable(arg); err != nil {
			return err
		}
		isSelected := func(u unfinishedUpload) bool { return u.isSelectedBy(arg) }
		if arg != "." && !slices.ContainsFunc(all, isSelected) {
			return exitcode.Attach(exitcode.NotFound, fmt.Errorf("%q has no unfinished upload. Nothing was removed", arg))
		}
	}

	for _, u := range all {
		if !slices.ContainsFunc(args, u.isSelectedBy) {
			continue
		}
		err := c.Call(o.Cmd.Context(), http.MethodDelete, uploadsPath+"/"+u.ID, nil, nil)
		if cli.HasStatus(err, http.StatusNotFound) { // it has just expired, or was deleted
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", u.label(), err)
		}
		if err := cli.PrintResult(o.Cmd, u, u.print); err != nil {
			return err
		}
	}
	return nil
}

// mentionUnfinished adds the next step to the error of an operand that names only an unfinished upload.
func mentionUnfinished(o *cli.ClientOptions, arg string, cause error) error {
	if exitcode.ForError(cause) != exitcode.NotFound {
		return cause
	}
	_, all, err := fetchUnfinished(o)
	if err != nil || !slices.ContainsFunc(all, func(u unfinishedUpload) bool { return u.isSelectedBy(arg) }) {
		return cause
	}
	return fmt.Errorf("%w. To remove its unfinished upload, add --unfinished", cause)
}
