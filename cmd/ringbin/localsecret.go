package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ringbin/api/web"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage/quantity"
)

// How long and how often init looks for the secret file, which a node writes at the beginning of its start.
const (
	secretWaitMax = 10 * time.Second
	secretPoll    = 50 * time.Millisecond
)

// usePackagedNode takes the secret and the default URL from the packaged service's configuration, if there is one. Only
// init takes its other options, too. The caller has checked that the URLs are on this machine.
func (o *clientOptions) usePackagedNode(packaged string) error {
	file, err := readConfigFile(packaged)
	if err == nil {
		taken := maps.Clone(file)
		maps.DeleteFunc(taken, func(key string, _ any) bool {
			return !slices.Contains([]string{"cluster-secret", "cluster-secret-file", "admin-token", "admin-token-file", "url", "ca-file"}, key) && o.cmd.Name() != "init"
		})
		err = applyEnvAndConfig(o.cmd, taken, os.LookupEnv)
	}
	if err == nil {
		err = setDefaultURLFromNodeConfig(o.cmd, file)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	if advice := adviseSudo(err); advice != nil {
		return advice
	}
	return exitcode.Usagef("config %s: %w", packaged, err)
}

// awaitGeneratedSecret waits briefly if the command needs a secret file that a starting node may still write.
// It fails only if the command is interrupted.
func (o *clientOptions) awaitGeneratedSecret() error {
	isMissing := func() bool {
		_, err := os.Stat(o.secretFile)
		return errors.Is(err, fs.ErrNotExist)
	}
	generated := filepath.Base(o.secretFile) == datadir.SecretFile && o.secretFile != node.PackagedSecretFile
	if !generated || o.adminToken+o.adminTokenFile+o.secret != "" || !isMissing() {
		return nil
	}
	limit := min(o.timeout, secretWaitMax)
	printNotice(o.cmd, `waiting up to %s for a node to write %s. Start one, or give the --data-dir of a running one`,
		quantity.FormatDuration(limit), o.secretFile)
	for deadline := time.Now().Add(limit); isMissing() && time.Now().Before(deadline); {
		select {
		case <-o.cmd.Context().Done():
			return o.cmd.Context().Err()
		case <-time.After(secretPoll):
		}
	}
	return nil
}

// adviseSudo returns an error that tells the user to use sudo if err is a missing file permission, and otherwise nil.
func adviseSudo(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrPermission) {
		return exitcode.Attach(exitcode.Denied, fmt.Errorf("you do not have permission to read %s. Run the command with sudo, as in \"sudo ringbin init\"", e.Path))
	}
	return nil
}

func isLoopbackURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && web.IsLoopbackHost(u.Host)
}
