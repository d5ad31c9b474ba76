package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"ringbin/cluster"
	"ringbin/node/datadir"
)

// aboutFileOwner is the last paragraph in the help of commands that call writeServiceSecret.
const aboutFileOwner = `

If root writes the file beside the node's configuration, the node's user owns it.`

func secretCommand() *cobra.Command {
	var file string
	var force bool
	cmd := &cobra.Command{
		Use: "secret", Short: "Generate a cluster secret", Args: cobra.NoArgs,
		Long: `Generate a secret for a new cluster. The secret is printed to standard output,
or written with -o to a file that only its owner can read.

All nodes of a cluster need the same secret. Keep it safe, because anyone who
has it controls the cluster. With s3.encryption, it is also the key to the
encrypted objects.` + aboutFileOwner,
	}
	cmd.Flags().StringVarP(&file, "file", "o", "", "write to this new file, with mode 0600; default or -: standard output")
	cmd.Flags().BoolVar(&force, "force", false, "replace the file if it exists")
	cmd.AddCommand(secretRecoverCommand())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s := cluster.NewSecret()
		if file != "" {
			return writeServiceSecret(cmd, file, s, force)
		}
		return printResult(cmd, map[string]string{"secret": s}, func(w io.Writer) { _, _ = fmt.Fprintln(w, s) })
	}
	return cmd
}

// writeSecretFile writes a secret to a file that only its owner can read. The zero owner stands for this user. With force
// it replaces an existing file, which stays as it is until the new one is complete.
func writeSecretFile(owner datadir.Owner, path, secret string, force bool) (err error) {
	name := path
	if force {
		if path, err = resolveSymlinkTarget(path); err != nil {
			return err
		}
		name = filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+"."+rand.Text())
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists and may contain a cluster secret: choose another file. If no cluster or backup needs that secret, overwrite it with --force", path)
	}
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, secret+"\n")
	if err == nil {
		err = owner.GiveOpenFile(f)
	}
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil && force {
		err = os.Rename(name, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// resolveSymlinkTarget returns the file that path leads to through symbolic links. It rejects a device or a pipe, which
// must be neither replaced nor deleted.
func resolveSymlinkTarget(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", path)
	}
	return followSymlinks(path)
}
