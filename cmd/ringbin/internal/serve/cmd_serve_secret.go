package serve

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
)

// The unit passes the node a private copy of node.PackagedSecretFile, which root alone may be able to read. That copy is
// only the default. Before 1.3.0 it overrode the configuration, so a data directory may still depend on it.

// serviceCredential returns the path of that copy, or "" outside the service.
func serviceCredential() string {
	if dir := os.Getenv("CREDENTIALS_DIRECTORY"); dir != "" {
		return filepath.Join(dir, datadir.SecretFile)
	}
	return ""
}

// chooseServiceSecret replaces the unit's copy with the configured secret. If the data directory needs the copy, the
// node refuses to start.
func chooseServiceSecret(cmd *cobra.Command, cfg *node.Config) error {
	if cfg.SecretFile == "" || cfg.SecretFile != serviceCredential() {
		return nil
	}

	secret, file, err := configuredSecret(cmd)
	if err != nil {
		return err
	}

	packaged := fingerprints("", cfg.SecretFile)
	if secret == "" {
		file = cmp.Or(file, node.PackagedSecretFile)
		if filepath.Clean(file) == node.PackagedSecretFile && packaged != nil {
			return nil
		}
	}

	if needsPackagedSecret(datadir.PeekIdentity(cfg.DataDir), packaged, fingerprints(secret, file)) {
		cfg.IgnoredSecret = cmp.Or(file, "cluster-secret")
	} else {
		cfg.Secret = []byte(secret)
		cfg.SecretFile = file
	}
	return nil
}

// configuredSecret returns the secret and its file as the environment and the configuration file set them.
func configuredSecret(cmd *cobra.Command) (secret, file string, err error) {
	secret = os.Getenv(cli.EnvName("cluster-secret"))
	file = os.Getenv(cli.EnvName("cluster-secret-file"))

	path := cmd.Flag("config").Value.String()
	if secret+file == "" && path != "" {
		options, err := cli.ReadConfigFile(path)
		if err != nil {
			return "", "", err
		}
		secret, _ = options["cluster-secret"].(string)
		file, _ = options["cluster-secret-file"].(string)
	}
	return secret, file, nil
}

// fingerprints returns nil for a secret that cannot be loaded.
func fingerprints(secret, file string) []string {
	trust, err := optionfile.LoadClusterSecret([]byte(secret), file)
	if err != nil {
		return nil
	}
	return trust.Fingerprints()
}

// needsPackagedSecret reports whether a node has been using the packaged secrets, and the configured ones would change
// that. Either file may be at any step of a rotation, and the other may be an old copy of it.
func needsPackagedSecret(id datadir.Identity, packaged, configured []string) bool {
	extendsPackaged := len(configured) >= len(packaged) && slices.Equal(configured[:len(packaged)], packaged)
	if packaged == nil || extendsPackaged {
		return false
	}
	if len(id.SecretMarks) == 0 {
		return id.Cluster != "" && len(id.Peers) > 0 // it has run, under a version that kept no fingerprints
	}

	for _, used := range id.SecretMarks {
		if inPackaged := slices.Contains(packaged, used); inPackaged != slices.Contains(configured, used) {
			return inPackaged
		}
	}
	return slices.ContainsFunc(id.SecretMarks, func(used string) bool { return slices.Contains(packaged, used) })
}
