package node

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"ringbin/node/backup"
	"ringbin/node/httpserver"
	"ringbin/node/optionfile"
	"ringbin/node/pathcheck"
	"ringbin/node/service/counters"
)

// Check returns an error if [Open] would refuse the configuration, or could not use a file that it names. The error
// joins all faults of the options, or if there are none, of the files. Check opens no port and no data directory.
func (c Config) Check() error {
	if faults := c.withDefaults().listFaults(); len(faults) > 0 {
		return errors.Join(faults...)
	}

	faults := []error{c.checkPortConflicts(), checkDirectory("data-dir", c.DataDir), c.checkBackupOptions()}
	for _, path := range c.Drives { // a drive may be absent, because the node starts without it
		faults = append(faults, checkDirectory("drive", path))
	}
	if len(c.Secret) > 0 || c.SecretFile != "" {
		_, err := optionfile.LoadClusterSecret(c.Secret, c.SecretFile)
		faults = append(faults, err)
	}
	if c.TLSCert != "" {
		_, err := httpserver.OpenCertificate(c.TLSCert, c.TLSKey)
		faults = append(faults, err)
	}
	_, err := counters.OpenGeoIP(c.GeoIPFile)
	return errors.Join(append(faults, err)...)
}

// checkBackupOptions returns an error if the node could not make its scheduled backups with these options. [Open] does
// not check that, because a node should serve its users even then.
func (c Config) checkBackupOptions() error {
	if c.Backup.To == "" {
		return nil
	}
	if err := backup.CheckAccess(c.Backup.To, c.Backup.Access); err != nil {
		return err
	}
	if !backup.IsDirectory(c.Backup.To) {
		return nil
	}
	if err := pathcheck.Mounted(c.Backup.To); err != nil {
		return fmt.Errorf("backup-to: %w", err)
	}
	return checkDirectory("backup-to", c.Backup.To)
}

// checkDirectory returns an error if a file is in the way of a directory, which need not exist yet. It ignores
// permissions, because the node may run as another user.
func checkDirectory(option, path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() || errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("%s: %s is a file or is below one, but must be a directory", option, path)
	}
	return nil
}
