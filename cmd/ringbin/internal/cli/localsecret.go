package cli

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

// UsePackagedNode takes the secret and the default URL from the packaged service's configuration, if there is one. Only
// init takes its other options, too. The caller has checked that the URLs are on this machine.
func (o *ClientOptions) UsePackagedNode(packaged string) error {
	file, err := ReadConfigFile(packaged)
	if err == nil {
		taken := maps.Clone(file)
		if o.Cmd.Name() != "init" {
			forConnection := []string{"cluster-secret", "cluster-secret-file", "admin-token", "admin-token-file", "url", "ca-file"}
			maps.DeleteFunc(taken, func(key string, _ any) bool { return !slices.Contains(forConnection, key) })
		}
		err = ApplyEnvAndConfig(o.Cmd, taken, os.LookupEnv)
	}
	if err == nil {
		err = SetDefaultURLFromNodeConfig(o.Cmd, file)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	if advice := AdviseSudo(err); advice != nil {
		return advice
	}
	return exitcode.Usagef("config %s: %w", packaged, err)
}

// AwaitGeneratedSecret waits briefly if the command needs a secret file that a starting node may still write.
// It fails only if the command is interrupted.
func (o *ClientOptions) AwaitGeneratedSecret() error {
	isMissing := func() bool {
		_, err := os.Stat(o.SecretFile)
		return errors.Is(err, fs.ErrNotExist)
	}
	generated := filepath.Base(o.SecretFile) == datadir.SecretFile && o.SecretFile != node.PackagedSecretFile
	hasCredential := o.AdminToken+o.AdminTokenFile+o.Secret != ""
	if !generated || hasCredential || !isMissing() {
		return nil
	}

	limit := min(o.Timeout, secretWaitMax)
	PrintNotice(o.Cmd, `waiting up to %s for a node to write %s. Start one, or give the --data-dir of a running one`,
		quantity.FormatDuration(limit), o.SecretFile)

	deadline := time.Now().Add(limit)
	for isMissing() && time.Now().Before(deadline) {
		select {
		case <-o.Cmd.Context().Done():
			return o.Cmd.Context().Err()
		case <-time.After(secretPoll):
		}
	}
	return nil
}

// AdviseSudo returns an error that tells the user to use sudo if err is a missing file permission, and otherwise nil.
func AdviseSudo(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrPermission) {
		return exitcode.Attach(exitcode.Denied, fmt.Errorf("you do not have permission to read %s. Run the command with sudo, as in \"sudo ringbin init\"", e.Path))
	}
	return nil
}

// IsLoopbackURL reports whether a URL names a loopback host.
func IsLoopbackURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && web.IsLoopbackHost(u.Host)
}
