package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/standby"
)

// servingConfig returns the check of the file that a promotion was given, if any.
func servingConfig(cmd *cobra.Command) configCheck {
	given, _ := givenConfig(cmd)
	return configCheck{cmd: cmd, path: given.path, file: given.options, forPromotion: true}
}

// checkServingConfig checks the configuration with which the promoted node will start. A fault that would prevent that
// start fails a dry run and a cautious planned promotion, because the primary cannot resume afterwards.
func checkServingConfig(check configCheck, o standby.PromoteOptions) (warnings []string, err error) {
	willServe := isSameDirectory(check.dataDir(), o.DataDir) && !check.isOfStandby()
	if !willServe || !isRegularFile(check.path) { // the check reads the file again
		if o.DryRun {
			warnings = append(warnings, "the node's configuration was not checked: give the file that will serve this data directory as --config")
		}
		return warnings, nil
	}

	if _, fault := check.run(); fault != nil {
		check.startOnly = true
		_, fatal := check.run()
		mustStart := o.DryRun || o.Cautious && !o.Force
		if fatal != nil && mustStart {
			return nil, exitcode.Usagef("the promoted node would not start with %s: %s. Correct that, and repeat the command. "+
				"If the node gets further options, give --data-dir and --cluster-secret-file instead of --config", check.path, errorLine(fatal))
		}
		warnings = append(warnings, fmt.Sprintf("correct %s before you start the node: %s", check.path, errorLine(fault)))
	}

	_ = check.withNodeConfig(func(cfg node.Config) error { // the check above has reported its error
		warnings = slices.Concat(warnings, describeMismatches(cfg, o), describeUnusableAddresses(check.cmd.Context(), cfg))
		return nil
	})
	return warnings, nil
}

func isRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func isSameDirectory(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errors.Join(errFirst, errSecond) == nil && os.SameFile(first, second)
}

// describeMismatches finds the options that are valid, but do not suit this standby, as in a copy of the primary's file.
func describeMismatches(cfg node.Config, o standby.PromoteOptions) (warnings []string) {
	for _, drive := range datadir.PeekIdentity(o.DataDir).Standby.Link.Drives {
		if !slices.Contains(cfg.Drives, drive) {
			warnings = append(warnings, fmt.Sprintf("drive: add %s to the configuration, or the node will lack its content", drive))
		}
	}
	if len(cfg.Join) > 0 {
		warnings = append(warnings, "join: remove it and bootstrap-expect, or the node will not be ready while a node of the old cluster runs")
	}
	if cfg.NoContent {
		warnings = append(warnings, "no-content: remove it, because the node will be the only one of its cluster")
	}
	if o.Trust != nil && !slices.Equal(fingerprints(string(cfg.Secret), cfg.SecretFile), o.Trust.Fingerprints()) {
		warnings = append(warnings, "cluster-secret-file: the configuration does not name the secret that was checked here: start the node with that secret")
	}
	return warnings
}

// describeUnusableAddresses tries the node's addresses. A failure is only a warning, because an address may move with the switch.
func describeUnusableAddresses(ctx context.Context, cfg node.Config) (warnings []string) {
	if host, _, err := net.SplitHostPort(cfg.Admin); err == nil {
		cfg.Admin = net.JoinHostPort(host, "0") // a running standby has the port itself
	}
	for _, a := range []struct{ option, address string }{{"http", cfg.HTTP}, {"s3", cfg.S3}, {"rpc", cfg.RPC}, {"gossip", cfg.Gossip}, {"admin", cfg.Admin}} {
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
