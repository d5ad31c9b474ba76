package cli

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
)

var optionSeparators = strings.NewReplacer("-", "", "_", "")

func plainOptionName(name string) string { return optionSeparators.Replace(strings.ToLower(name)) }

// suggestOption returns the option that a mistyped name probably means, or "". Case, hyphens and
// underscores do not count.
func suggestOption(typed string, known map[string]bool) string {
	// Allow a smaller edit distance for short names, which would otherwise all match each other.
	typed = plainOptionName(typed)
	typosMax := min(2, len(typed)/5+len(typed)/7)

	// Cobra suggests only command names, so wrap each option in a dummy command.
	names := &cobra.Command{SuggestionsMinimumDistance: typosMax}
	options := map[string]string{}
	for _, option := range slices.Sorted(maps.Keys(known)) {
		options[plainOptionName(option)] = option
		names.AddCommand(&cobra.Command{Use: plainOptionName(option), Run: func(*cobra.Command, []string) {}})
	}

	if option, ok := options[typed]; ok || typed == "" {
		return option
	}
	if similar := names.SuggestionsFor(typed); len(similar) > 0 {
		return options[similar[0]]
	}
	return ""
}

// CheckEnvNames looks for RINGBIN_* environment variables that set no option. It refuses those that are certainly
// meant for cmd, which would otherwise run without the encryption or the limit that they ask for. It warns `output` of
// those that only resemble an option, and ignores the rest, because other software, such as Kubernetes, sets some.
func CheckEnvNames(cmd, output *cobra.Command) error {
	known := AllOptionNames(cmd.Root())
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		typed, isOurs := strings.CutPrefix(name, envPrefix)
		if !isOurs || value == "" {
			continue
		}

		option := suggestOption(typed, known)
		if EnvName(option) == name {
			continue
		}

		var problem string
		var isForCommand bool
		switch setting := settingForKey(typed, nil); {
		case setting != "":
			problem = name + " sets no option: " + settingHint(setting)
			isForCommand = cmd.Name() == "serve"
		case option != "":
			problem = fmt.Sprintf("%s sets no option. Did you mean %s?", name, EnvName(option))
			isForCommand = plainOptionName(typed) == plainOptionName(option) && cmd.Flags().Lookup(option) != nil
		default:
			continue
		}

		if isForCommand {
			return exitcode.Usagef("%s", problem)
		}
		Warn(output, "%s", problem)
	}
	return nil
}
