package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/standby"
)

// servingConfig returns the check of the file that a promotion was given, if any.
func servingConfig(cmd *cobra.Command, newRoot func() *cobra.Command) configCheck {
	given, _ := cli.GivenConfig(cmd)
	return configCheck{cmd: cmd, newRoot: newRoot, path: given.Path, file: given.Options, forPromotion: true}
}

// checkServingConfig checks the configuration with which the promoted node will start. A fault that would keep that
// node from serving its data fails a dry run and a planned promotion, because the primary cannot resume afterwards.
func checkServingConfig(check configCheck, o standby.PromoteOptions) (warnings []string, err error) {
	willServe := isSameDirectory(check.dataDir(), o.DataDir) && !check.isOfStandby()
	if !willServe || !cli.IsRegularFile(check.path) { // the check reads the file again
		if o.DryRun {
			warnings = append(warnings, "the node's configuration was not checked: give the file that will serve this data directory as --config")
		}
		return warnings, nil
	}

	mustServe := o.DryRun || !o.Force
	_, fault := check.run()
	if fault != nil {
		check.startOnly = true
		_, fatal := check.run()
		if fatal != nil && mustServe {
			return nil, servingConfigError("would not start", check.path, cli.ErrorLine(fatal))
		}
		warnings = append(warnings, fmt.Sprintf("correct %s before you start the node: %s", check.path, cli.ErrorLine(fault)))
	}

	var mismatches, addresses []string
	_ = check.withNodeConfig(func(cfg node.Config) error { // the check above has reported its error
		mismatches = describeMismatches(cfg, o)
		addresses = describeUnusableAddresses(check.cmd.Context(), cfg)
		return nil
	})
	if len(mismatches) > 0 && mustServe {
		return nil, servingConfigError("would not serve its data", check.path, strings.Join(mismatches, "; "))
	}
	return slices.Concat(warnings, mismatches, addresses), nil
}

func servingConfigError(effect, path, fault string) error {
	return exitcode.Usagef("the promoted node %s with %s: %s. Correct that, and repeat the command. "+
		"If the node gets further options, give --data-dir and --cluster-secret-file instead of --config", effect, path, fault)
}

func isSameDirectory(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errors.Join(errFirst, errSecond) == nil && os.SameFile(first, second)
}

// describeMismatches finds the options that are valid, but do not suit this standby, as in a copy of the primary's file.
func describeMismatches(cfg node.Config, o standby.PromoteOptions) (faults []string) {
	for _, drive := range datadir.PeekIdentity(o.DataDir).Standby.Link.Drives {
		if !slices.Contains(cfg.Drives, drive) {
			faults = append(faults, fmt.Sprintf("drive: add %s to the configuration, or the node will lack its content", drive))
		}
	}
	if len(cfg.Join) > 0 {
		faults = append(faults, "join: remove it and bootstrap-expect, or the node will not be ready while a node of the old cluster runs")
	}
	if cfg.NoContent {
		faults = append(faults, "no-content: remove it, because the node will be the only one of its cluster")
	}

	secretFile := cmp.Or(cfg.SecretFile, filepath.Join(cfg.DataDir, datadir.SecretFile))
	if o.Trust != nil && !slices.Equal(fingerprints(string(cfg.Secret), secretFile), o.Trust.Fingerprints()) {
		faults = append(faults, "cluster-secret-file: the configuration does not name the secret that was checked here: set it to that file")
	}
	return faults
}

// describeUnusableAddresses tries the node's addresses. A failure is only a warning, because an address may move with the switch.
func describeUnusableAddresses(ctx context.Context, cfg node.Config) (warnings []string) {
	if host, _, err := net.SplitHostPort(cfg.Admin); err == nil {
		cfg.Admin = net.JoinHostPort(host, "0") // a running standby has the port itself
	}

	for _, a := range []struct{ option, address string }{
		{"http", cfg.HTTP},
		{"s3", cfg.S3},
		{"rpc", cfg.RPC},
		{"gossip", cfg.Gossip},
		{"admin", cfg.Admin},
	} {
		if a.address == "" {
			continue
		}

		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", a.address)
		if err == nil {
			err = listener.Close()
		}
		if err != nil && !errors.Is(err, os.ErrPermission) { // the service has the right to use low ports
			warnings = append(warnings, fmt.Sprintf("%s: the node could not start now (%v): free that address, or choose another", a.option, err))
		}
	}
	return warnings
}
