package files

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/api/web/encrypted"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/resume"
	"ringbin/storage"
)

// GetCommand returns the command "get".
func GetCommand() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use:   "get WHAT",
		Short: "Download and verify a file, folder or paste",
		Args:  withS3Advice(cobra.ExactArgs(1)),
		Long: "Download a file, folder or paste.\n\n" + operandHelp + `

A URL is fetched from the host that it names, and from the other nodes if that host is
in --url. A download that breaks off or stalls continues on the next node, until it has
made no progress for --timeout. Files and Paste69 pastes are verified against their
CIDs, and the file of -o appears only when it is complete and correct. An encrypted
paste is decrypted with the key after the # in its URL; content that does not decrypt is
an error. On a terminal, control characters are shown as escapes; a pipe or a file gets
the exact bytes.

For a password-protected paste, the command prompts for the password unless you pass
--password-file or set RINGBIN_PASTE_PASSWORD. Reading a burn-after-read paste deletes
it, so the password and the destination are checked first. If writing still fails, the
content is saved to a temporary file. "ringbin stat" shows a paste without burning it.

A folder is written to the directory given with -o, which is created if necessary.
Files that differ are replaced and identical ones are skipped, so repeating the command
resumes an interrupted download.`,
	}

	o := cli.AddClientFlags(cmd)
	o.AddPasteKeyFlags()
	parallel := addParallelFlag(cmd)
	password := addPastePasswordFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.AccountClient, false, completeContentNames)
	cmd.Flags().StringVarP(&to, "file", "o", "", "write to this file, or into this folder; default or -: standard output")
	cmd.Flags().BoolP("recursive", "r", false, "has no effect, because folders are always downloaded recursively")
	cli.IgnoreEnvironment(cmd.Flags(), "recursive")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cli.RejectS3Destination(to); err != nil {
			return err
		}

		t, err := resolveOperand(o, args[0])
		if err != nil {
			return err
		}
		if t.note, err = openNote(o, t, password); err != nil {
			return err
		}

		switch {
		case t.folder && to == "":
			return exitcode.Usagef("%q is a folder with %s: pass -o FOLDER to choose where to write them", args[0], formatFileCount(len(t.files)))
		case t.folder:
			return downloadFolder(o, t, to, *parallel)
		case to == "":
			err = downloadToOutput(cmd, t)
			return t.explainExpiredCID(cmd.Context(), err)
		}

		p := o.Progress()
		defer p.Hide()
		err = downloadToPath(cmd.Context(), t, to, p.NewTask(t.baseName(), t.cid.Size()))
		return t.explainExpiredCID(cmd.Context(), err)
	}
	return cmd
}

// downloadToOutput downloads to standard output.
func downloadToOutput(cmd *cobra.Command, t operand) error {
	out := cmd.OutOrStdout()
	if !cli.IsTerminal(out) {
		return downloadVerified(cmd.Context(), t.client, t.download, out)
	}

	whole := &cli.CharacterWriter{Terminal: out}
	err := downloadVerified(cmd.Context(), t.client, t.download, whole)
	return errors.Join(err, whole.Flush())
}

// baseName returns the local file name for downloading t into a folder. It is the last path element of
// t's file name in the cluster, or of t's URL. If t has neither, it is the CID.
func (t operand) baseName() string {
	switch {
	case t.files != nil:
		return path.Base(t.files[0].Filename)
	case t.link != nil:
		return path.Base(t.link.Path)
	}
	return t.cid.String()
}

// downloadVerified downloads content to w. It fails unless the bytes match the CID.
func downloadVerified(ctx context.Context, c *client.Client, d download, w io.Writer) error {
	if d.note != nil {
		return d.note.download(ctx, d.key, w)
	}

	request := client.Request{Method: http.MethodGet, Path: d.path}
	resp, err := c.Download(ctx, client.Download{Request: request, Verified: true, Size: d.cid.Size()})
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()

	if !d.named {
		if d.cid, err = cidInETag(resp.Header); err != nil {
			if client.IsFromS3(resp.Header) {
				return exitcode.Attach(exitcode.NotFound, errLinkToObject)
			}
			return exitcode.Attach(exitcode.NotFound, errors.New("the link leads to a page, and not to content or to a paste of Paste69"))
		}
	}

	body := bufio.NewReader(io.LimitReader(resp.Body, d.cid.Size()+1))
	// The link decides whether the content must decrypt, because the node is not trusted.
	head, _ := body.Peek(len(encrypted.Prefix)) // later reads report an error
	mustDecrypt := d.key != "" || !d.named && encrypted.IsEncrypted(head)
	if mustDecrypt {
		return d.decrypt(body, w)
	}

	h := storage.NewHasher()
	if _, err := io.Copy(io.MultiWriter(w, h), body); err != nil {
		return withDownloadCode(err)
	}

	got, err := h.CID()
	if err != nil {
		return err
	}
	if got != d.cid {
		return exitcode.Attach(exitcode.Corrupt, fmt.Errorf("the bytes received are %s, not %s", got, d.cid))
	}
	return nil
}

// withDownloadCode attaches the exit code to an error of reading a download. A node's refusal has its own.
func withDownloadCode(err error) error {
	_, refused := errors.AsType[*client.Error](err)
	switch {
	case errors.Is(err, client.ErrCorrupt):
		return exitcode.Attach(exitcode.Corrupt, err)
	case errors.Is(err, client.ErrReplaced):
		return exitcode.Attach(exitcode.Refused, fmt.Errorf("%w: run the command again", err))
	case errors.Is(err, resume.ErrInterrupted) && !refused:
		return exitcode.Attach(exitcode.Unavailable, err)
	}
	return err
}

var errLinkLacksKey = exitcode.Attach(exitcode.Denied, errors.New("this paste is encrypted, and the link lacks its key: pass the whole link in quotes, including the part after the #"))

// decrypt writes the content of an encrypted paste to w.
func (d download) decrypt(body io.Reader, w io.Writer) error {
	switch {
	case d.key == "":
		return errLinkLacksKey
	case d.cid.Size() > encryptMax:
		return exitcode.Attach(exitcode.Refused, fmt.Errorf("the encrypted paste is larger than %s", humanize.IBytes(encryptMax)))
	}

	text, err := io.ReadAll(body)
	if err != nil {
		return withDownloadCode(err)
	}
	if got := storage.SumCID(text); got != d.cid {
		return exitcode.Attach(exitcode.Corrupt, fmt.Errorf("the bytes received are %s, not %s", got, d.cid))
	}
	if !encrypted.IsEncrypted(text) {
		return exitcode.Attach(exitcode.Corrupt, errors.New("the link has a decryption key, but the node sent content that is not encrypted: it may have been replaced"))
	}

	_, content, err := encrypted.Open(text, d.key)
	if err != nil {
		return exitcode.Attach(exitcode.Denied, err)
	}
	_, err = w.Write(content)
	return err
}

// downloadToPath downloads to the path that the user gave: a file, a device or a folder.
func downloadToPath(ctx context.Context, t operand, name string, counted *cli.ProgressTask) error {
	old, err := os.Stat(name)
	exists := err == nil
	endsInSeparator := name != "" && os.IsPathSeparator(name[len(name)-1])
	switch {
	case exists && old.IsDir(), endsInSeparator:
		return downloadIntoFolder(ctx, t, name, counted)
	case exists && !old.Mode().IsRegular():
		return downloadToDevice(ctx, t.client, t.download, name)
	}

	if name, err = cli.FollowSymlinks(name); err != nil {
		return err
	}
	return downloadAtomically(ctx, t.client, t.download, anywhere{}, name, counted)
}

// downloadIntoFolder downloads one file into a folder. If that fails, it removes the folders that it has created.
func downloadIntoFolder(ctx context.Context, t operand, dir string, counted *cli.ProgressTask) error {
	var created []string // innermost first
	for at := filepath.Clean(dir); at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Lstat(at); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		created = append(created, at)
	}

	root, err := openOrCreateFolder(dir)
	if err == nil {
		err = downloadAtomically(ctx, t.client, t.download, root, t.baseName(), counted)
		err = errors.Join(err, root.Close())
	}

	if err != nil {
		for _, at := range created {
			_ = os.Remove(at) // it stays if another program has put something into it
		}
	}
	return err
}

// downloadToDevice downloads directly into an existing pipe or device, such as /dev/null. Renaming a
// temporary file, as for regular files, would replace the device.
func downloadToDevice(ctx context.Context, c *client.Client, d download, name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	err = downloadVerified(ctx, c, d, f)
	return errors.Join(err, f.Close())
}

// fileTree is where files are saved. File names from a server are used only with an [os.Root], so
// they can't escape the target folder.
type fileTree interface {
	Lstat(name string) (fs.FileInfo, error)
	OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error)
	Rename(from, to string) error
	Remove(name string) error
}

// anywhere is a fileTree that is not confined to a folder. It is used for paths that the user gave.
type anywhere struct{}

func (anywhere) Lstat(name string) (fs.FileInfo, error) { return os.Lstat(name) }
func (anywhere) Rename(from, to string) error           { return os.Rename(from, to) }
func (anywhere) Remove(name string) error               { return os.Remove(name) }

func (anywhere) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// downloadAtomically downloads into a temporary file in the destination's directory, and renames it to `name`
// once its content is verified. After wrong bytes, it starts again with the next node.
func downloadAtomically(ctx context.Context, c *client.Client, d download, tree fileTree, name string, counted *cli.ProgressTask) (err error) {
	hidden := filepath.Join(filepath.Dir(name), ".ringbin-"+rand.Text())
	// The user's umask decides the permissions of a new file. An old file keeps its own.
	tmp, err := tree.OpenFile(hidden, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}

	onlyCopy := false // of a burn-after-read paste
	defer func() {
		switch {
		case err != nil && onlyCopy:
			err = fmt.Errorf("%w. The server has deleted the paste, so it remains in %s", err, tmp.Name())
		case err != nil:
			err = errors.Join(err, tree.Remove(hidden))
		}
	}()

	old, statErr := tree.Lstat(name)
	switch {
	case statErr == nil && old.Mode().IsRegular():
		err = tmp.Chmod(old.Mode().Perm())
	case statErr == nil && old.IsDir():
		err = fmt.Errorf("%s is a directory", name)
	case !errors.Is(statErr, fs.ErrNotExist):
		err = statErr // such as a name that is too long
	}
	if err != nil {
		return errors.Join(err, tmp.Close())
	}

	written := &attempt{task: counted}
	for try := 1; ; try++ {
		err = downloadOverwriting(ctx, c, d, tmp, written)
		mayRetry := exitcode.ForError(err) == exitcode.Corrupt && d.note == nil // reading a note may have burned it
		if !mayRetry || try == c.Nodes() {
			break
		}
		c.Skip()
	}
	onlyCopy = err == nil && d.note != nil && d.note.Burn

	err = errors.Join(err, tmp.Sync(), tmp.Close())
	if err != nil {
		return err
	}
	return tree.Rename(hidden, name)
}

// downloadOverwriting replaces the content of a file by a download.
func downloadOverwriting(ctx context.Context, c *client.Client, d download, f *os.File, written *attempt) error {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := f.Truncate(0); err != nil {
		return err
	}
	written.resetProgress()

	if d.note != nil { // its error names the file that has the content
		return d.note.download(ctx, d.key, f)
	}
	out := &cli.ResultWriter{Writer: f}
	err := downloadVerified(ctx, c, d, io.MultiWriter(out, written))
	return cmp.Or(out.Err, err) // report a write error, such as a full disk, first
}

// cidInETag returns the CID in a response's ETag, which a proxy may have changed.
func cidInETag(h http.Header) (storage.CID, error) {
	for _, tag := range web.ParseETags(h.Get("ETag")) {
		for _, text := range tag.Originals() {
			if cid, err := storage.ParseCID(text); err == nil {
				return cid, nil
			}
		}
	}
	return storage.CID{}, errors.New("the ETag is not a CID")
}
