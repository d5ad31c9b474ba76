package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/storage/meta"
)

func settingsCommand() *cobra.Command {
	get := &cobra.Command{
		Use: "get [NAME...]", Short: "Print all settings, or some", Args: cobra.ArbitraryArgs,
		Long: `Print all settings, or those that are named. NAME may also be the beginning of
several names, such as paste69.rates. With one NAME of a single setting only its value
is printed.`,
		ValidArgsFunction: completeSettingNames("", cobra.ShellCompDirectiveNoFileComp),
	}
	o := addOperatorFlags(get)
	o.setRunWithClient(o.operatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		return printSettings(cmd, c, args)
	})
	set := &cobra.Command{
		Use: "set NAME=VALUE...", Short: "Change settings for all nodes", Args: cobra.MinimumNArgs(1),
		Long: `Change settings for all nodes, and print their new values. With --output json the
command prints all settings. Sizes and times may have a unit: quota_bytes=10GiB,
deletion_grace_seconds=2d. Lists are separated by commas.`,
		ValidArgsFunction: completeSettingNames("=", cobra.ShellCompDirectiveNoFileComp|cobra.ShellCompDirectiveNoSpace),
	}
	so := addOperatorFlags(set)
	so.setRunWithClient(so.operatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		in, changed := map[string]any{}, []string{}
		for _, a := range args {
			name, value, ok := strings.Cut(a, "=")
			if !ok {
				return exitcode.Usagef("%q is not NAME=VALUE", a)
			}
			changed = append(changed, name)
			v, err := settingToJSON(name, value)
			if err == nil {
				err = setNested(in, name, v)
			}
			if err != nil {
				return err
			}
		}
		return printResponse(cmd, c, http.MethodPatch, "/api/admin/settings", in, func(w io.Writer, all map[string]any) {
			now := map[string]any{}
			for _, name := range changed {
				now[name], _ = lookupSetting(all, name)
			}
			printSettingLines(w, "", now)
		})
	})
	return groupCommand("settings", "Show and change cluster settings (operator)", get, set)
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

// printSettings prints all settings, or those with the given names.
func printSettings(cmd *cobra.Command, c *client.Client, names []string) error {
	v := map[string]any{}
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/settings", nil, &v); err != nil {
		return err
	}
	if len(names) == 0 {
		return printResult(cmd, v, func(w io.Writer) { printSettingLines(w, "", v) })
	}
	found := map[string]any{}
	for _, name := range names {
		value, ok := lookupSetting(v, name)
		if !ok {
			return exitcode.Attach(exitcode.NotFound, fmt.Errorf("there is no setting %q: \"ringbin settings get\" lists them", name))
		}
		found[name] = value
	}
	return printResult(cmd, found, func(w io.Writer) {
		value := found[names[0]]
		if _, several := value.(map[string]any); len(names) > 1 || several {
			printSettingLines(w, "", found)
			return
		}
		_, _ = fmt.Fprintln(w, formatSetting(value))
	})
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

// formatSetting returns a value for scripts: strings without quotes, all else as JSON.
func formatSetting(value any) string {
	if s, ok := value.(string); ok {
		return s
	}
	b, _ := json.Marshal(value) // the value was decoded from JSON
	return string(b)
}

// printSettingLines prints one line per setting. Members of objects have dotted names.
func printSettingLines(w io.Writer, prefix string, v map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if inner, ok := v[name].(map[string]any); ok {
			printSettingLines(w, prefix+name+".", inner)
			continue
		}
		b, _ := json.Marshal(v[name]) // the value was decoded from JSON
		_, _ = fmt.Fprintf(w, "%-28s %s\n", prefix+name, b)
	}
}
