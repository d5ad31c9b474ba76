package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/cmd/ringbin/internal/systemd"
	"ringbin/node"
)

// packagedConfig is where the OS packages install the configuration file of the ringbin service.
const packagedConfig = "/etc/ringbin/ringbin.toml"

func configCommand() *cobra.Command {
	check := &cobra.Command{
		Use: "check [FILE]", Short: "Check a configuration file without starting a node", Args: cobra.MaximumNArgs(1),
		Long: `Check a configuration file for unknown options and invalid values.

If the file contains node options, the command also runs the startup checks of
"ringbin serve", using the current environment variables. It verifies that the
options are consistent and that the secret, certificate and other files are
readable. It does not open any ports or the data directory, so it is safe to use
while the node is running.

FILE defaults to the value of --config, or to ` + packagedConfig + `. If root
checks that file under systemd, the command tests every path as the service sees it.`,
		// Do not load this command's own options from the file that it checks.
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			return exitcode.Attach(exitcode.Usage, errors.Join(applyEnvAndConfig(cmd, nil, os.LookupEnv), checkOutputFormat(cmd)))
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			path := cmp.Or(append(args, cmd.Flag("config").Value.String(), packagedConfig)...)
			for _, warning := range mistypedEnvWarnings(cmd.Root(), os.Environ()) {
				warn(cmd, "%s", warning)
			}
			file, err := readConfigFile(path)
			if err != nil {
				return exitcode.Usagef("config %s: %w", path, err)
			}
			if len(file) == 0 {
				return exitcode.Usagef("%s sets no option: a node requires at least data-dir", path)
			}
			ofNode, err := checkAsService(cmd, path)
			if !ofNode {
				ofNode, err = checkConfigFile(cmd, file)
			}
			if err != nil {
				return exitcode.Usagef("%s: %s", path, errorLine(err))
			}
			return printResult(cmd, map[string]any{"file": path, "options": len(file), "node": ofNode}, func(w io.Writer) {
				if ofNode {
					_, _ = fmt.Fprintf(w, "%s is valid\n", path)
				} else {
					_, _ = fmt.Fprintf(w, "%s is valid for clients; it has no options of a node\n", path)
				}
			})
		},
	}
	check.Flags().Bool(asServiceFlag, false, "this process has the user and the view of the service")
	check.Flags().Lookup(asServiceFlag).Hidden = true
	ignoreEnvironment(check.Flags(), asServiceFlag)
	return groupCommand("config", "Work with configuration files", check)
}

const asServiceFlag = "as-service"

// checkAsService repeats the command in a transient unit that is set up like the service. It reports whether it could.
func checkAsService(cmd *cobra.Command, path string) (checked bool, err error) {
	if absolute, _ := filepath.Abs(path); absolute != packagedConfig || isFlagTrue(cmd, asServiceFlag) || !systemd.IsRunning() {
		return false, nil
	}
	if os.Geteuid() != 0 {
		warn(cmd, "run the command with sudo to test the paths as the service sees them")
		return false, nil
	}
	var inner *exec.Cmd
	var out []byte
	program, err := os.Executable()
	if err == nil {
		inner, err = systemd.CommandAs(cmd.Context(), "ringbin.service", program, "config", "check", "--"+asServiceFlag, packagedConfig)
	}
	if err == nil {
		out, err = inner.CombinedOutput()
	}
	if exited, ok := errors.AsType[*exec.ExitError](err); ok && exited.ExitCode() == exitcode.Usage {
		return true, errors.New(strings.ReplaceAll(string(out), "ringbin: "+packagedConfig+": ", ""))
	}
	if err != nil {
		warn(cmd, "the paths were not tested as the service sees them: %v %s", err, strings.TrimSpace(string(out)))
	}
	return err == nil, nil
}

// checkConfigFile validates a configuration file. The result ofNode reports whether the file configures a node.
func checkConfigFile(cmd *cobra.Command, file map[string]any) (ofNode bool, err error) {
	root := newRootCommand(streams{in: cmd.InOrStdin(), out: io.Discard, err: io.Discard}) // a scratch command tree
	faults := []error{rejectUnknownKeys(root, file)}
	for _, key := range slices.Sorted(maps.Keys(file)) {
		users := commandsWithOption(root, key)
		if len(users) == 0 {
			continue
		}
		ofNode = ofNode || key == "data-dir" || len(users) == 1 && users[0].Name() == "serve"
		var fault error
		for _, user := range users { // commands may use one option name with different types
			if fault = applyOptionSource(user, map[string]any{key: file[key]}, func(option string) string { return option }); fault == nil {
				break
			}
		}
		faults = append(faults, fault)
	}
	if err := errors.Join(faults...); err != nil || !ofNode {
		return ofNode, err
	}
	asService := isFlagTrue(cmd, asServiceFlag)
	serve := commandWithNodeFlags(func(_ context.Context, _ io.Writer, cfg node.Config) error {
		if asService {
			return cmp.Or(testOtherPaths(cfg), cfg.Check(), ignoredSecretError(cfg))
		}
		return cfg.Check()
	})
	root.AddCommand(serve)
	normalizeFlagValues(serve)
	serve.SetContext(cmd.Context())
	if asService { // the unit's command line
		err = serve.ParseFlags([]string{"--config", packagedConfig, "--cluster-secret-file", serviceCredential()})
	}
	if err := cmp.Or(err, applyEnvAndConfig(serve, file, os.LookupEnv)); err != nil {
		return true, err
	}
	err = serve.RunE(serve, nil)
	if asService {
		err = cmp.Or(testRequiredPaths(serve.Flags()), err)
	}
	return true, err
}

// commandsWithOption returns the commands in cmd's tree that can read the given option from a configuration file.
func commandsWithOption(cmd *cobra.Command, option string) (users []*cobra.Command) {
	if f := cmd.LocalFlags().Lookup(option); f != nil && f.Annotations[annotationGiven] == nil {
		users = append(users, cmd)
	}
	for _, sub := range cmd.Commands() {
		users = append(users, commandsWithOption(sub, option)...)
	}
	return users
}
