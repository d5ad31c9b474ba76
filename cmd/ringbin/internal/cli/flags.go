package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// AddGlobalFlags adds the options of all commands. -q and -v change only what goes to standard error.
func AddGlobalFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.String("config", "", "TOML configuration file, overridden by flags and RINGBIN_* environment variables; with a node's file, commands connect to that node")
	f.String("output", "text", "output format: text or json")
	f.BoolP("quiet", "q", false, "suppress progress output and notices")
	f.BoolP("verbose", "v", false, "log each HTTP request and response; for a node, enable debug logging")
}

// IsFlagTrue reports whether a boolean option exists and is true.
func IsFlagTrue(cmd *cobra.Command, option string) bool {
	set, err := cmd.Flags().GetBool(option)
	return err == nil && set
}

// FlagText returns the value of an option, or "" if the command does not have it.
func FlagText(cmd *cobra.Command, name string) string {
	if f := cmd.Flags().Lookup(name); f != nil {
		return f.Value.String()
	}
	return ""
}

// listOption returns the values of a repeatable option, or nil if the command does not have it.
func listOption(cmd *cobra.Command, name string) []string {
	text := FlagText(cmd, name)
	if strings.HasPrefix(text, "[") { // pflag's own format; a list of paths has no brackets
		list, _ := cmd.Flags().GetStringSlice(name) // pflag can read what it has written
		return list
	}
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}

// AnnotationGroup names the heading that a flag has in the help.
const AnnotationGroup = "ringbin_group"

// Headings of the flags that many commands share.
const (
	GroupBackupAccess = "Access to the backup"
	GroupConnection   = "Connection and credentials"
)

// SetFlagGroup lists existing flags under a heading in the help.
func SetFlagGroup(f *pflag.FlagSet, title string, names ...string) {
	for _, name := range names {
		_ = f.SetAnnotation(name, AnnotationGroup, []string{title}) // fails only for an unknown flag
	}
}

// IsNever reports whether a period is the word "never".
func IsNever(period string) bool { return strings.EqualFold(strings.TrimSpace(period), "never") }
