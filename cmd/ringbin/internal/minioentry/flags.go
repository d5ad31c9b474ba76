package minioentry

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Usage is the command line that [Translate] accepts.
const Usage = "[minio] server [--address HOST:PORT] [--console-address HOST:PORT] [--quiet] [--json] DIR"

// ErrHelp means that the command line asks for the usage or the version.
var ErrHelp = pflag.ErrHelp

type commandLine struct {
	address, console    string
	certsDir, configDir string
	dirs                []string
}

// tuningFlags have a value, and change nothing that a client or the data depends on.
var tuningFlags = []string{
	"shutdown-timeout", "idle-timeout", "read-header-timeout", "conn-user-timeout", "dns-cache-ttl", "max-idle-conns-per-host",
	"memlimit", "send-buf-size", "recv-buf-size", "log-dir", "log-size", "log-prefix",
}

// tuningSwitches are like tuningFlags, but have no value.
var tuningSwitches = []string{"compat", "no-compat", "log-compress"}

var refusedFlags = map[string]string{
	"ftp":       "ringbin has no FTP server",
	"sftp":      "ringbin has no SFTP server",
	"config":    noConfigFile,
	"interface": noInterface,
	"anonymous": "ringbin's log can contain addresses and the names of buckets",
}

func (t *translation) parseCommandLine() error {
	f := t.newFlagSet()
	version := f.BoolP("version", "v", false, "")

	args := slices.Clone(t.Args)
	for i, arg := range args { // MinIO also accepts long flags with one hyphen
		if name, _, _ := strings.Cut(arg, "="); strings.HasPrefix(name, "-") && f.Lookup(name[1:]) != nil {
			args[i] = "-" + arg
		}
	}
	if err := f.Parse(args); err != nil {
		return fmt.Errorf("%w. This image accepts: %s", err, Usage)
	}
	if *version {
		return ErrHelp
	}

	f.Visit(func(flag *pflag.Flag) {
		if why, refused := refusedFlags[flag.Name]; refused {
			t.refuse("--%s: %s. Remove the flag to start without it", flag.Name, why)
		} else if slices.Contains(tuningFlags, flag.Name) || slices.Contains(tuningSwitches, flag.Name) {
			t.warn("--%s has no effect in ringbin", flag.Name)
		}
	})
	return t.parseOperands(f.Args())
}

func (t *translation) newFlagSet() *pflag.FlagSet {
	f := pflag.NewFlagSet("minio", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&t.line.address, "address", "", "")
	f.StringVar(&t.line.console, "console-address", "", "")
	f.StringVarP(&t.line.certsDir, "certs-dir", "S", "", "")
	f.StringVarP(&t.line.configDir, "config-dir", "C", "", "")
	f.BoolVar(&t.plan.Quiet, "quiet", false, "")
	f.BoolVar(&t.plan.JSON, "json", false, "")

	for _, name := range tuningFlags {
		f.String(name, "", "")
	}
	for _, name := range tuningSwitches {
		f.Bool(name, false, "")
	}
	for name := range refusedFlags {
		f.String(name, "", "")
	}
	f.Lookup("anonymous").NoOptDefVal = "true"
	return f
}

// parseOperands accepts an empty command, as Bitnami's image does, because services in CI jobs cannot have one.
func (t *translation) parseOperands(words []string) error {
	if len(words) > 0 && words[0] == "minio" {
		words = words[1:]
	}

	switch {
	case len(words) == 0:
		return nil
	case words[0] == "server":
		t.line.dirs = words[1:]
		return nil
	case words[0] == "gateway":
		return errors.New(`gateway: ringbin stores objects itself, and cannot forward them. Use "server DIR"`)
	}
	return fmt.Errorf(`unknown command %q. This image accepts "%s" and "ringbin COMMAND"`, words[0], Usage)
}
