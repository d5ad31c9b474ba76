package serve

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

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/systemd"
	"ringbin/node"
	"ringbin/node/optionfile"
	"ringbin/node/standby"
)

// The hidden flags with which a check continues in a process of the service's user.
const (
	asServiceFlag = "as-service"
	startOnlyFlag = "start-only"
)

const packagedStandbyConfig = "/etc/ringbin/standby.toml"

// packagedUnits names the unit that reads each packaged file.
var packagedUnits = map[string]string{cli.PackagedConfig: "ringbin.service", packagedStandbyConfig: "ringbin-standby.service"}

// configCheck is one check of a configuration file.
type configCheck struct {
	cmd  *cobra.Command
	path string
	file map[string]any

	newRoot func() *cobra.Command // constructs a silent tree of all commands, because any of them may read the file

	asService    bool // this process has the user and the view of the service
	forPromotion bool // the owner of the data directory is known to be the service's user
	startOnly    bool // ignore the faults with which a node still starts
}

// run checks the file, as the service if it can. The result ofNode is false for a file that only clients can use.
func (c configCheck) run() (ofNode bool, err error) {
	checked, err := c.runAsService()
	if checked {
		return true, err
	}

	ofNode, err = c.checkValues()
	if err != nil || !ofNode {
		return ofNode, err
	}

	if c.isOfStandby() {
		return true, c.checkStandby()
	}
	return true, c.withNodeConfig(c.checkNode)
}

func (c configCheck) dataDir() string {
	dir, _ := c.file["data-dir"].(string)
	return dir
}

func (c configCheck) testsPaths() bool { return c.asService || c.forPromotion }

// isOfStandby reports whether the file is meant for "standby follow". A node's file can have a url too, for commands.
func (c configCheck) isOfStandby() bool {
	if filepath.Base(c.path) == filepath.Base(packagedStandbyConfig) {
		return c.file["other-site"] == nil
	}

	ofFollow := cli.OwnOptionNames(standbyFollowCommand())
	ofServe := cli.OwnOptionNames(Command())
	for key := range c.file {
		if ofServe[key] && !ofFollow[key] {
			return false
		}
	}

	hasToken := c.file["admin-token-file"] != nil || c.file["admin-token"] != nil
	return hasToken && c.file["url"] != nil
}

// runAsService repeats the check in a process that is set up like the service. It reports whether it could.
func (c configCheck) runAsService() (checked bool, err error) {
	if c.asService {
		return false, nil
	}

	path, err := filepath.Abs(c.path)
	if err != nil {
		return false, err
	}
	program, _ := os.Executable() // without it, the process fails to start
	line := []string{program, "config", "check", "--" + asServiceFlag, path}
	if c.startOnly {
		line = append(line, "--"+startOnlyFlag)
	}

	for _, prepare := range []func(string, []string) (*exec.Cmd, error){c.commandInUnit, c.commandAsOwner} {
		inner, err := prepare(path, line)
		if inner == nil && err == nil {
			continue
		}

		var out strings.Builder
		if err == nil {
			inner.Stderr = &out
			err = inner.Run()
		}
		if err == nil {
			_, _ = io.WriteString(c.cmd.ErrOrStderr(), out.String()) // its warnings
			return true, nil
		}

		if exited, ok := errors.AsType[*exec.ExitError](err); ok && exited.ExitCode() == exitcode.Usage {
			return true, errors.New(strings.ReplaceAll(out.String(), "ringbin: "+path+": ", ""))
		}

		cause := fmt.Sprintf("%v %s", err, strings.TrimSpace(out.String()))
		if isExecDenied(inner, err) {
			cause = fmt.Sprintf(`the service's user cannot execute %s. Copy it with "install -m 755" to a directory such as /opt, and run that copy`, program)
		}
		cli.Warn(c.cmd, "the paths were not tested as the service sees them: %s", cause)
	}
	return false, nil
}

// isExecDenied reports whether the process `inner`, which may be nil, has failed to execute its program.
func isExecDenied(inner *exec.Cmd, err error) bool {
	failedToStart := inner != nil && errors.Is(err, os.ErrPermission)
	return failedToStart || systemd.IsExecFailure(err)
}

// commandInUnit returns a process in a transient unit that is like the service's, or nil if no unit reads the file.
func (c configCheck) commandInUnit(path string, line []string) (*exec.Cmd, error) {
	unit := packagedUnits[path]
	if unit == "" || !systemd.IsRunning() {
		return nil, nil
	}
	if os.Geteuid() != 0 {
		cli.Warn(c.cmd, "run the command with sudo to test the paths as the service sees them")
		return nil, nil
	}
	return systemd.CommandAs(c.cmd.Context(), unit, line...)
}

// commandAsOwner returns a process of the user that owns a standby's directory, or nil unless root checks for another user.
func (c configCheck) commandAsOwner(path string, line []string) (*exec.Cmd, error) {
	owner := processOfOwner(c.dataDir())
	isStandby := c.forPromotion || c.isOfStandby()
	if owner == nil || !isStandby {
		return nil, nil
	}

	inner := exec.CommandContext(c.cmd.Context(), line[0], line[1:]...) //nolint:gosec // this program, with fewer rights
	inner.SysProcAttr = owner

	getsCopyFromUnit := path == cli.PackagedConfig && c.file["cluster-secret-file"] == node.PackagedSecretFile
	if getsCopyFromUnit { // so the file itself may be root's
		secret, err := optionfile.Read(node.PackagedSecretFile)
		if err != nil {
			return nil, err
		}
		inner.Env = append(os.Environ(), cli.EnvName("cluster-secret")+"="+secret)
	}
	return inner, nil
}

func (c configCheck) scratchRoot() *cobra.Command {
	root := c.newRoot()
	root.SetIn(c.cmd.InOrStdin())
	return root
}

// checkValues checks each option on its own.
func (c configCheck) checkValues() (ofNode bool, err error) {
	root := c.scratchRoot()
	faults := []error{cli.RejectUnknownKeys(root, c.file)}
	for _, key := range slices.Sorted(maps.Keys(c.file)) {
		users := commandsWithOption(root, key)
		if len(users) == 0 || cli.WarnIfDecision(c.cmd, key, key) {
			continue
		}

		isOnlyOfServe := len(users) == 1 && users[0].Name() == "serve"
		ofNode = ofNode || key == "data-dir" || isOnlyOfServe

		var fault error
		for _, user := range users { // commands may use one option name with different types
			fault = cli.ApplyOptionSource(user, map[string]any{key: c.file[key]}, func(option string) string { return option })
			if fault == nil {
				break
			}
		}
		faults = append(faults, fault)
	}
	return ofNode, errors.Join(faults...)
}

func (c configCheck) checkNode(cfg node.Config) error {
	if c.startOnly {
		cfg.Backup = node.BackupSchedule{}
		return cfg.Check()
	}

	if c.testsPaths() {
		if err := testOtherPaths(cfg); err != nil {
			return err
		}
	}
	if err := cfg.Check(); err != nil {
		return err
	}
	if err := cfg.SMTP.CheckCombination(); err != nil {
		return err
	}

	for _, warning := range upgradeWarnings(cfg) {
		cli.Warn(c.cmd, "%s", warning)
	}
	return nil
}

// withNodeConfig reads the file as "serve" does, and passes the result to `use`.
func (c configCheck) withNodeConfig(use func(node.Config) error) error {
	server := commandWithNodeFlags(func(_ context.Context, _ io.Writer, cfg node.Config, _ *otherSite) error { return use(cfg) })
	if c.asService && serviceCredential() != "" { // the unit's command line
		return c.runWithFile(server, "--cluster-secret-file", serviceCredential())
	}
	return c.runWithFile(server)
}

func (c configCheck) checkStandby() error {
	return c.runWithFile(commandWithFollowFlags(func(cmd *cobra.Command, _ standby.FollowOptions, _ string) error {
		if !cmd.Flags().Changed("url") {
			return errors.New("url: required. It lists the URLs of the primary's nodes")
		}
		return c.withNodeConfig(c.checkNode) // for the directories and the address, which a node has too
	}))
}

// runWithFile runs a server's command with the options of a command line, the environment and the file.
func (c configCheck) runWithFile(server *cobra.Command, args ...string) error {
	c.scratchRoot().AddCommand(server)
	cli.NormalizeFlagValues(server)
	server.SetContext(c.cmd.Context())

	if err := server.ParseFlags(append(args, "--config", c.path)); err != nil {
		return err
	}
	if err := cli.CheckEnvNames(server, c.cmd); err != nil {
		return err
	}
	if err := cli.ApplyEnvAndConfig(server, c.file, os.LookupEnv); err != nil {
		return err
	}

	err := server.RunE(server, nil)
	if c.testsPaths() { // this test explains an unusable file better
		problem := testRequiredPaths(server.Flags())
		return cmp.Or(problem, err)
	}
	return err
}

// commandsWithOption returns the commands in cmd's tree that can read the given option from a configuration file.
func commandsWithOption(cmd *cobra.Command, option string) (users []*cobra.Command) {
	if f := cmd.LocalFlags().Lookup(option); f != nil && f.Annotations[cli.AnnotationGiven] == nil {
		users = append(users, cmd)
	}
	for _, sub := range cmd.Commands() {
		users = append(users, commandsWithOption(sub, option)...)
	}
	return users
}
