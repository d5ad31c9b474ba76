// Package systemd tells the service manager how the node's start went, and runs commands as the service would.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const socketVariable = "NOTIFY_SOCKET"

// IsStarting reports whether systemd is waiting for [Ready].
func IsStarting() bool { return os.Getenv(socketVariable) != "" }

// Ready completes "systemctl start". The status, which may be empty, appears in "systemctl status".
func Ready(ctx context.Context, status string) error {
	return errors.Join(notify(ctx, "READY=1\n", status), os.Unsetenv(socketVariable))
}

// Failed makes "systemctl status" show why the start has failed.
func Failed(ctx context.Context, status string) error { return notify(ctx, "", status) }

// notify implements sd_notify(3).
func notify(ctx context.Context, state, status string) error {
	if !IsStarting() {
		return nil
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unixgram", os.Getenv(socketVariable))
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(conn, "%sSTATUS=%.900s", state, strings.ReplaceAll(status, "\n", "; ")) // systemd drops messages above 4 KiB
	return errors.Join(err, conn.Close())
}

// IsRunning reports whether systemd manages this machine.
func IsRunning() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// viewSettings are the settings of a unit that decide which files and options its process has.
var viewSettings = strings.Fields(`User Group SupplementaryGroups WorkingDirectory Environment EnvironmentFile
	StateDirectory StateDirectoryMode LogsDirectory LogsDirectoryMode LoadCredential LoadCredentialEncrypted SetCredential
	ProtectSystem ProtectHome PrivateTmp ReadWritePaths ReadOnlyPaths InaccessiblePaths BindPaths BindReadOnlyPaths`)

// CommandAs returns a command that runs with the user and the view of the files of a unit, including its drop-ins.
// The command's program takes the place of the unit's, because the unit may not see it where it is, as in /tmp or /root.
func CommandAs(ctx context.Context, unit string, command ...string) (*exec.Cmd, error) {
	text, err := exec.CommandContext(ctx, "systemctl", "cat", unit).Output() //nolint:gosec // the unit is a constant
	if err != nil {
		return nil, fmt.Errorf("systemctl cat %s: %w", unit, err)
	}
	args := slices.Concat([]string{"--quiet", "--pipe", "--wait", "--collect"}, viewProperties(string(text)), inPlaceOfProgram(string(text), command))
	return exec.CommandContext(ctx, "systemd-run", args...), nil //nolint:gosec // only root can change a unit
}

func viewProperties(unit string) (args []string) {
	for line := range strings.Lines(strings.ReplaceAll(unit, "\\\n", " ")) {
		if name, value, _ := strings.Cut(line, "="); slices.Contains(viewSettings, strings.TrimSpace(name)) {
			args = append(args, "--property="+strings.TrimSpace(name)+"="+strings.TrimSpace(value))
		}
	}
	return args
}

// inPlaceOfProgram returns the arguments of systemd-run that mount a command's program over the unit's, and run it there.
// Only that process sees the mount.
func inPlaceOfProgram(unit string, command []string) []string {
	installed := ""
	for line := range strings.Lines(unit) {
		name, value, _ := strings.Cut(line, "=")
		if words := strings.Fields(value); strings.TrimSpace(name) == "ExecStart" && len(words) > 0 {
			installed = words[0]
		}
	}
	if !filepath.IsAbs(installed) || installed == command[0] {
		return command
	}

	mount := fmt.Sprintf("--property=BindReadOnlyPaths=%q:%q", command[0], installed)
	return slices.Concat([]string{mount, installed}, command[1:])
}

// IsExecFailure reports whether a command from [CommandAs] has failed because systemd could not execute its program.
func IsExecFailure(err error) bool {
	const exitExec = 203 // see systemd.exec(5)
	exited, ok := errors.AsType[*exec.ExitError](err)
	return ok && exited.ExitCode() == exitExec
}
