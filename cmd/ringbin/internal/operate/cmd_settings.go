package operate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/storage/meta"
)

// SettingsCommand returns the command "settings".
func SettingsCommand() *cobra.Command {
	return cli.ParentCommand("settings", "Show, change and reset cluster settings (operator)",
		settingsGetCommand(),
		settingsSetCommand(),
		settingsResetCommand(),
	)
}

func settingsGetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "get [NAME...]", Short: "Print cluster settings", Args: cobra.ArbitraryArgs,
		Long: `Print all settings, or only the named ones. NAME can also be a group, such as
paste69.rates. If you name a single setting, only its value is printed.

On a terminal, sizes and durations have units. In a pipe or a file, they are plain
numbers.`,
		ValidArgsFunction: completeSettingNames("", cobra.ShellCompDirectiveNoFileComp),
	}

	changed := cmd.Flags().Bool("changed", false, "print only the settings that differ from their defaults")
	cli.IgnoreEnvironment(cmd.Flags(), "changed")
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		return printSettings(cmd, c, args, *changed)
	})
	return cmd
}

func settingsSetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "set NAME=VALUE...", Short: "Change settings on all nodes", Args: cobra.MinimumNArgs(1),
		Long: `Change settings on all nodes and print their new values. If any value is invalid,
nothing is changed.

Sizes and durations accept units, as in quota_bytes=10GiB or
deletion_grace_seconds=2d. Separate the items of a list with commas. With
--output json, the command prints all settings.

Before it changes erasure_coding, the command shows the space that content takes
and the failures that it survives, before and after. It asks for confirmation if
content would survive less, or if a member does not respond. Without a terminal,
such a change needs --yes.

Before it shortens deletion_grace_seconds, the command shows what can then no longer
be undone, and asks. A script needs --yes if that is anything. The same applies to
a lower value of copies, if stored content would lose replicas.

s3.encryption makes the cluster secret the key to the encrypted objects, so it is
refused while a node reads that secret from its data directory.`,
		ValidArgsFunction: completeSettingNames("=", cobra.ShellCompDirectiveNoFileComp|cobra.ShellCompDirectiveNoSpace),
	}

	yes := cli.AddYesFlag(cmd)
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		in := map[string]any{}
		changed := []string{}
		for _, a := range args {
			name, value, ok := strings.Cut(a, "=")
			if !ok {
				return exitcode.Usagef("%q is not NAME=VALUE", a)
			}
			changed = append(changed, name)

			v, err := settingToJSON(name, value)
			if err != nil {
				return err
			}
			if err := setNested(in, name, v); err != nil {
				return err
			}
		}

		if err := confirmPlan(cmd, c, in, *yes); err != nil {
			return err
		}

		err := cli.PrintResponse(cmd, c, http.MethodPatch, "/api/admin/settings", in, newValuesPrinter(cmd, changed))
		return explainNewerValue(err, args)
	})
	return cmd
}

// explainNewerValue names the release that a refused value needs, because a node of 1.4.0 only calls it invalid.
func explainNewerValue(err error, assignments []string) error {
	const name = "paste69.keys_mode"
	e, responded := errors.AsType[*client.Error](err)
	refusesName := responded && e.Detail(name) != nil
	if !refusesName || !slices.Contains(assignments, name+"="+meta.KeysModeMail) {
		return err
	}
	return fmt.Errorf("%w. The value %s needs version %s on all nodes", err, meta.KeysModeMail, meta.Level8.Release())
}

func settingsResetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reset NAME...", Short: "Reset settings to their defaults", Args: cobra.MinimumNArgs(1),
		Long: `Reset settings to their defaults on all nodes and print their new values.

The defaults are those of a new public cluster. Resetting a setting that
"ringbin init" changed can therefore turn billing, anonymous uploads or the free
quota back on. To see the defaults first, run "ringbin settings get --changed".`,
		ValidArgsFunction: completeSettingNames("", cobra.ShellCompDirectiveNoFileComp),
	}

	yes := cli.AddYesFlag(cmd)
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if err := confirmResetPlan(cmd, c, names, *yes); err != nil {
			return err
		}

		request := map[string][]string{"names": names}
		return cli.PrintResponse(cmd, c, http.MethodPost, "/api/admin/settings/reset", request, newValuesPrinter(cmd, names))
	})
	return cmd
}

// newValuesPrinter returns a function that prints the named settings out of a response with all settings.
func newValuesPrinter(cmd *cobra.Command, names []string) func(io.Writer, map[string]any) {
	return func(w io.Writer, all map[string]any) {
		now := map[string]any{}
		for _, name := range names {
			now[name], _ = lookupSetting(all, name)
		}
		printSettingLines(cmd, w, now, nil)
	}
}

// setNested sets a member of a nested object by its dotted name: a.b is member b of
// object a.
func setNested(in map[string]any, name string, value any) error {
	for {
		first, rest, deeper := strings.Cut(name, ".")
		if !deeper {
			in[name] = value
			return nil
		}

		if in[first] == nil {
			in[first] = map[string]any{}
		}
		inner, ok := in[first].(map[string]any)
		if !ok {
			return exitcode.Usagef("%s is given a value and members", first)
		}
		in, name = inner, rest
	}
}

// settingToJSON converts a value to JSON. A name that this version does not know may be a setting of a newer node, so
// its value is passed on: as it is if it is JSON, and otherwise as a string, which the node parses if it has a unit.
func settingToJSON(name, text string) (json.RawMessage, error) {
	info, known := meta.FindSetting(name)
	switch {
	case known:
		value, err := info.Parse(text)
		if err != nil {
			return nil, exitcode.Usagef("%s: %w", name, err)
		}
		return value, nil
	case json.Valid([]byte(text)):
		return json.RawMessage(text), nil
	}
	return json.Marshal(text)
}

// printSettings prints all settings, or those with the given names. With onlyChanged, it omits those that have their
// default values.
func printSettings(cmd *cobra.Command, c *client.Client, names []string, onlyChanged bool) error {
	all := map[string]any{}
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/settings", nil, &all); err != nil {
		return err
	}

	found := map[string]any{}
	for _, name := range names {
		value, ok := lookupSetting(all, name)
		if !ok {
			return exitcode.Attach(exitcode.NotFound, fmt.Errorf("there is no setting %q: \"ringbin settings get\" lists them", name))
		}
		found[name] = value
	}
	if len(names) == 0 {
		found = all
	}

	if onlyChanged {
		return printChangedSettings(cmd, c, found)
	}
	return cli.PrintResult(cmd, found, func(w io.Writer) {
		if len(names) == 1 {
			if _, group := found[names[0]].(map[string]any); !group {
				_, _ = fmt.Fprintln(w, formatSingleSetting(cmd, names[0], found[names[0]]))
				return
			}
		}
		printSettingLines(cmd, w, found, nil)
	})
}

// printChangedSettings prints those of the given settings that differ from the cluster's defaults.
func printChangedSettings(cmd *cobra.Command, c *client.Client, settings map[string]any) error {
	defaults := map[string]any{}
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/settings/defaults", nil, &defaults); err != nil {
		return fmt.Errorf("read the default settings: %w", err)
	}

	changed := map[string]any{}
	forEachSetting("", settings, func(name string, value any) {
		if initial, _ := lookupSetting(defaults, name); !reflect.DeepEqual(value, initial) {
			changed[name] = value
		}
	})

	if len(changed) == 0 {
		cli.PrintNotice(cmd, "no settings differ from their defaults")
	}
	return cli.PrintResult(cmd, changed, func(w io.Writer) { printSettingLines(cmd, w, changed, defaults) })
}

// lookupSetting looks up a dotted name, such as a.b, in nested objects.
func lookupSetting(v map[string]any, name string) (any, bool) {
	first, rest, deeper := strings.Cut(name, ".")
	value, ok := v[first]
	if !deeper || !ok {
		return value, ok
	}

	inner, ok := value.(map[string]any)
	if !ok {
		return nil, false
	}
	return lookupSetting(inner, rest)
}

// formatSingleSetting is like formatSetting, but prints a string for scripts without quotes.
func formatSingleSetting(cmd *cobra.Command, name string, value any) string {
	if s, ok := value.(string); ok && !cli.IsTerminal(cmd.OutOrStdout()) {
		return s
	}
	return formatSetting(cmd, name, value)
}

// formatSetting returns a value with its unit on a terminal, and otherwise as JSON.
func formatSetting(cmd *cobra.Command, name string, value any) string {
	raw, _ := json.Marshal(value) // the value was decoded from JSON
	if !cli.IsTerminal(cmd.OutOrStdout()) {
		return string(raw)
	}

	text, exact := string(raw), true
	if info, known := meta.FindSetting(name); known {
		text, exact = info.Format(raw)
	}
	if !exact {
		text += fmt.Sprintf(" (%s bytes)", raw)
	}
	return cmp.Or(cli.SanitizeForTerminal(text), `""`)
}

// printSettingLines prints one line per setting. On a terminal it adds the values in `defaults`, which may be nil.
func printSettingLines(cmd *cobra.Command, w io.Writer, settings, defaults map[string]any) {
	if !cli.IsTerminal(cmd.OutOrStdout()) {
		forEachSetting("", settings, func(name string, value any) {
			_, _ = fmt.Fprintf(w, "%-28s %s\n", name, formatSetting(cmd, name, value))
		})
		return
	}

	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	forEachSetting("", settings, func(name string, value any) {
		line := name + "\t" + formatSetting(cmd, name, value)
		if initial, known := lookupSetting(defaults, name); known {
			line += "\tdefault: " + formatSetting(cmd, name, initial)
		}
		_, _ = fmt.Fprintln(table, line)
	})
	_ = table.Flush() // cli.PrintResult reports the errors of w
}

// forEachSetting calls `each` for the settings in nested objects, in the order of their dotted names.
func forEachSetting(prefix string, v map[string]any, each func(name string, value any)) {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if inner, ok := v[name].(map[string]any); ok {
			forEachSetting(prefix+name+".", inner, each)
		} else {
			each(prefix+name, v[name])
		}
	}
}

// completeSettingNames returns a shell completion function that offers the names of all settings, with `suffix`
// appended.
func completeSettingNames(suffix string, then cobra.ShellCompDirective) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
		var all []cobra.Completion
		for _, s := range meta.DescribeSettings() {
			all = append(all, s.Name+suffix)
		}
		return all, then
	}
}
