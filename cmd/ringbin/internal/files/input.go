package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/web/encrypted"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/inflight"
	"ringbin/storage"
)

// input is content that a command uploads. It can be read several times, because each attempt to
// send it starts from the beginning.
type input struct {
	name string // as the user gave it
	path string
	cid  storage.CID
	temp bool // path is a copy of a pipe or device
}

// openAndHashInput opens and hashes a file. It copies a pipe, a device or standard input to a temporary
// file first. The caller must call remove.
func openAndHashInput(cmd *cobra.Command, name string, p *cli.Progress) (*input, error) {
	r, regular, err := openInput(cmd, name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // it was only read

	in := &input{name: name, path: name}
	h := storage.NewHasher()
	if regular {
		err = copyInput(cmd.Context(), io.MultiWriter(h, hashProgressWriter(name, p)), r)
	} else {
		err = in.spoolToTempFile(cmd.Context(), io.TeeReader(r, h))
	}
	if err == nil {
		in.cid, err = h.CID()
	}
	if err != nil {
		in.removeTempFile()
		return nil, err
	}
	return in, nil
}

// hashProgressWriter returns a writer that shows the progress of hashing a file that is too large to be
// transferred with others.
func hashProgressWriter(name string, p *cli.Progress) io.Writer {
	info, err := os.Stat(name)
	if err != nil || info.Size() < inflight.BytesMax {
		return io.Discard
	}
	return &attempt{task: p.NewTask("hashing "+inputLabel(name), info.Size())}
}

// inputLabel returns the progress bar's label for a file argument.
func inputLabel(name string) string {
	if name == cli.StdinName {
		return "standard input"
	}
	return filepath.Base(name)
}

// encryptMax is the size of the largest file that a command encrypts or decrypts, in bytes. It does so in memory.
const encryptMax = 1 << 30

// encrypt seals the input's content and the given file name into an encrypted paste. It returns that
// paste as a new input, and the key that decrypts it.
func (in *input) encrypt(ctx context.Context, name string) (out *input, key string, err error) {
	if in.cid.Size() > encryptMax {
		return nil, "", exitcode.Usagef("encrypt: %s is larger than %s", in.name, humanize.IBytes(encryptMax))
	}
	content, err := os.ReadFile(in.path)
	if err != nil {
		return nil, "", err
	}
	text, key := encrypted.Seal(name, content)

	out = &input{name: in.name}
	h := storage.NewHasher()
	err = out.spoolToTempFile(ctx, io.TeeReader(bytes.NewReader(text), h))
	if err == nil {
		out.cid, err = h.CID()
	}
	if err != nil {
		out.removeTempFile()
	}
	return out, key, err
}

// spoolToTempFile copies r to a temporary file, and points in.path at that file.
func (in *input) spoolToTempFile(ctx context.Context, r io.Reader) error {
	tmp, err := os.CreateTemp("", "ringbin-*")
	if err != nil {
		return err
	}
	in.path = tmp.Name()
	in.temp = true

	err = copyInput(ctx, tmp, r)
	return errors.Join(err, tmp.Close())
}

// removeTempFile deletes the temporary copy, if there is one.
func (in *input) removeTempFile() {
	if in.temp {
		_ = os.Remove(in.path) // the system cleans its directory for temporary files
	}
}

// baseName returns the name of the file without its directory, or "" for standard input.
func (in *input) baseName() string {
	if in.name == cli.StdinName {
		return ""
	}
	return filepath.Base(in.name)
}

// openInput opens a file, or standard input for "-". The result `regular` is true for a named
// regular file, which can be opened again.
func openInput(cmd *cobra.Command, name string) (r io.ReadCloser, regular bool, err error) {
	if name == cli.StdinName {
		if cli.IsTerminal(cmd.InOrStdin()) {
			_, _ = fmt.Fprintln(cmd.ErrOrStderr(), "reading from the terminal; press Ctrl-D to finish")
		}
		return io.NopCloser(cmd.InOrStdin()), false, nil
	}

	fi, err := os.Stat(name)
	if err != nil {
		return nil, false, explainS3Address(name, err)
	}

	var f *os.File
	err = cli.ReadInterruptibly(cmd.Context(), func() error { // opening a pipe waits for its writer
		var err error
		f, err = os.Open(name)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	return f, fi.Mode().IsRegular(), nil
}

// copyInput copies r to w until ctx ends.
func copyInput(ctx context.Context, w io.Writer, r io.Reader) error {
	return cli.ReadInterruptibly(ctx, func() error {
		_, err := io.Copy(w, r)
		return err
	})
}
