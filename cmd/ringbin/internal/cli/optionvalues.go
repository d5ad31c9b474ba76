package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/ringbin/internal/option"
)

// IsFileFlag reports whether an option names a file.
func IsFileFlag(f *pflag.Flag) bool {
	return strings.HasSuffix(f.Name, "-file") || slices.Contains([]string{"file", "config", "tls-cert", "tls-key", "ids", "audit-log"}, f.Name)
}

// IsDirectoryFlag reports whether an option names a directory.
func IsDirectoryFlag(f *pflag.Flag) bool {
	return strings.HasSuffix(f.Name, "-dir") || slices.Contains([]string{"dir", "profile"}, f.Name)
}

// NormalizeFlagValues gives the flags of a command the rules for numbers, lists and paths that all commands share. It
// applies the rule for paths to a final argument DIR, too.
func NormalizeFlagValues(cmd *cobra.Command) {
	VisitDeclaredFlags(cmd, func(f *pflag.Flag) {
		option.Normalize(f)
		if IsFileFlag(f) || IsDirectoryFlag(f) {
			option.MarkAsPath(f)
		}
		if f.Shorthand == "o" {
			option.MarkAsOutputFile(f)
		}
	})

	takesDir := strings.HasSuffix(cmd.Use, " DIR") || takesTarget(cmd)
	if checkCount := cmd.Args; checkCount != nil && takesDir {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if err := checkCount(cmd, args); err != nil || len(args) == 0 {
				return err
			}

			dir := args[len(args)-1]
			if dir == StdinName {
				return errors.New(`"-": DIR is a directory, and can't be standard input or output`)
			}
			// The DIR of a backup may be a URL with a secret, so the backup commands check it themselves.
			if cmd.Parent().Name() == "backup" {
				return nil
			}
			if err := option.CheckPath(dir); err != nil {
				return fmt.Errorf("%q %w", dir, err)
			}
			return RejectS3Destination(dir)
		}
	}
}

// setOption sets a flag to the text of an environment variable, or to a TOML value.
func setOption(flags *pflag.FlagSet, f *pflag.Flag, value any) error {
	switch v := value.(type) {
	case string, int64, float64:
	case bool:
		if f.Value.Type() != "bool" { // backup-to = false must not name a directory
			return fmt.Errorf("%t is not a value of this option: delete the line to leave it unset", v)
		}
	case []any:
		return setListOption(flags, f, v)
	default:
		return fmt.Errorf("a string, a number, true or false, or a list of strings is required, not %T", v)
	}
	return flags.Set(f.Name, fmt.Sprint(value))
}

func setListOption(flags *pflag.FlagSet, f *pflag.Flag, items []any) error {
	kind := f.Value.Type()
	isList := kind == "stringSlice" || kind == "stringArray"
	if len(items) > 1 && !isList {
		return fmt.Errorf("expected a single value, not a list of %d", len(items))
	}
	if len(items) == 0 {
		return flags.Set(f.Name, "")
	}

	for _, item := range items {
		text, ok := item.(string)
		if !ok {
			return fmt.Errorf("a list of strings is required, not of %T", item)
		}
		if err := flags.Set(f.Name, text); err != nil { // a repeated Set appends
			return err
		}
	}
	return nil
}
