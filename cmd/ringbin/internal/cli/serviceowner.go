package cli

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"ringbin/node/datadir"
)

// PackagedUser is the user of the service that the OS packages install.
const PackagedUser = "ringbin"

// serviceSecrets are the options that name a file which only the service should be able to read.
var serviceSecrets = []string{"cluster-secret-file", "admin-token-file", "backup-key-file", "backup-credentials-file", "tls-key"}

// ServiceOwner returns the user that runs the node or standby of a data directory, or root if nothing shows another.
func ServiceOwner(cmd *cobra.Command, dataDir string) datadir.Owner {
	if dataDir == "" {
		return datadir.Owner{}
	}

	owner := FirstOtherOwner(filepath.Join(dataDir, datadir.IdentityFile), dataDir)
	if !owner.IsRoot() || !datadir.IsFresh(dataDir) {
		return owner
	}

	// A new volume belongs to root whoever will use it.
	if owner := packagedOwner(); !owner.IsRoot() && isPackagedDataDir(cmd, dataDir) {
		return owner
	}

	var evidence []string
	config, _ := readNodeConfig(cmd) // an unreadable file shows nothing
	for _, option := range serviceSecrets {
		if isSameLocation(dataDir, config.Text("data-dir")) {
			evidence = append(evidence, config.Text(option))
		}
		evidence = append(evidence, FlagText(cmd, option))
	}
	return FirstOtherOwner(append(evidence, NearestExisting(dataDir))...)
}

// FirstOtherOwner returns the owner of the first file that exists and is not root's.
func FirstOtherOwner(paths ...string) datadir.Owner {
	for _, path := range paths {
		if owner := datadir.OwnerOf(path); !owner.IsRoot() {
			return owner
		}
	}
	return datadir.Owner{}
}

// NearestExisting returns a path if it exists, and otherwise the directory in which it would be created.
func NearestExisting(path string) string {
	for path != filepath.Dir(path) {
		if _, err := os.Lstat(path); err == nil { //nolint:gosec // the operator chooses the path
			break
		}
		path = filepath.Dir(path)
	}
	return path
}

func isPackagedDataDir(cmd *cobra.Command, dataDir string) bool {
	packaged := packagedConfigFor(cmd)
	for _, path := range []string{packaged, filepath.Join(filepath.Dir(packaged), "standby.toml")} {
		file, _ := ReadConfigFile(path) // an unreadable file names no directory
		if configured, _ := file["data-dir"].(string); isSameLocation(dataDir, configured) {
			return true
		}
	}
	return false
}

func packagedOwner() datadir.Owner {
	u, err := user.Lookup(PackagedUser)
	if err != nil {
		return datadir.Owner{}
	}
	uid, _ := strconv.Atoi(u.Uid) // 0 on a system without numeric ids
	gid, _ := strconv.Atoi(u.Gid)
	return datadir.Owner{UID: uid, GID: gid}
}

// secretOwner returns the user that needs a secret, key or token which root writes to a path.
func secretOwner(cmd *cobra.Command, path string) datadir.Owner {
	dir := filepath.Dir(path)
	if info, err := os.Stat(dir); err != nil || info.Mode()&os.ModeSticky != 0 {
		return datadir.Owner{} // in /tmp, any user could have prepared the file
	}
	if owner := FirstOtherOwner(path, dir); !owner.IsRoot() {
		return owner
	}

	config, _ := readNodeConfig(cmd) // an unreadable file shows nothing
	forService := isSameLocation(dir, filepath.Dir(config.Path))
	for _, option := range serviceSecrets {
		forService = forService || isSameLocation(path, config.Text(option))
	}
	if !forService {
		return datadir.Owner{}
	}
	return ServiceOwner(cmd, config.Text("data-dir"))
}

// WriteServiceSecret is writeSecretFile for a file that a service may have to read.
func WriteServiceSecret(cmd *cobra.Command, path, secret string, force bool) error {
	if os.Geteuid() != 0 {
		return writeSecretFile(datadir.Owner{}, path, secret, force)
	}
	if err := datadir.CheckLink(path); err != nil {
		return err
	}
	return writeSecretFile(secretOwner(cmd, path), path, secret, force)
}

// writeSecretFile writes a secret to a file that only its owner can read. The zero owner stands for this user. With force
// it replaces an existing file, which stays as it is until the new one is complete.
func writeSecretFile(owner datadir.Owner, path, secret string, force bool) (err error) {
	name := path
	if force {
		if path, err = ResolveSymlinkTarget(path); err != nil {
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
