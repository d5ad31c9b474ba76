package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/BurntSushi/toml"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node/optionfile"
	"ringbin/storage/meta"
)

// envPrefix begins the name of every environment variable that sets an option:
// --data-dir is RINGBIN_DATA_DIR.
const envPrefix = "RINGBIN_"

// NotInFile are options that the configuration file can't set.
var NotInFile = []string{"config", "help", "output", "version"}

// alternatives are sets of options that stand for the same thing. Once one option of a set has a value,
// sources of lower precedence are ignored for the whole set. For example, --key-file wins over RINGBIN_KEY.
var alternatives = [][]string{
	{"key", "key-file"},
	{"paste-key", "paste-key-file"},
	{"admin-token", "admin-token-file", "cluster-secret", "cluster-secret-file"},
	{"from-key", "from-key-file"},
	{"from-secret", "from-secret-file"},
	{"from-session-token", "from-session-token-file"},
	{"paste-password", "password-file"},
	{"smtp-password", "smtp-password-file"},
	{"init-secret", "init-secret-file"},
	{"quiet", "verbose"},
}

// decisions are the options that confirm a loss or turn off a safeguard. Only the command line sets them, whichever
// command has them, because a variable or a file would repeat the decision for other commands and on other days.
var decisions = []string{"yes", "force", "allow-lost", "allow-lost-secret", LostHistoryFlag, "reuse", "resync", "swap"}

// WarnIfDecision reports whether only the command line may set an option, and then warns that `source` is ignored.
func WarnIfDecision(cmd *cobra.Command, option, source string) bool {
	if !slices.Contains(decisions, option) {
		return false
	}
	Warn(cmd, "%s is ignored, because --%s counts only on the command line", source, option)
	return true
}

// EmptyMeansOff is the only option that an empty environment variable sets. For all others it counts as unset,
// because Compose and systemd pass a missing variable as an empty one, which must not disable what the file configures.
const EmptyMeansOff = "admin"

// AnnotationGiven marks options that can be set only on the command line.
const AnnotationGiven = "given"

// IgnoreEnvironment makes an option ignore environment variables and files. Use it when another command has an option
// of the same name with another meaning. For example, RINGBIN_NAME names a node, and must not name a paste.
func IgnoreEnvironment(f *pflag.FlagSet, option string) {
	flag := f.Lookup(option)
	if flag.Annotations == nil {
		flag.Annotations = map[string][]string{}
	}
	flag.Annotations[AnnotationGiven] = []string{"yes"}
}

// AnnotationSecret marks options that hold a secret and can't be given on the command line, where other users of the
// machine could see it. The annotation's value is the option that reads the secret from a file instead.
const AnnotationSecret = "ringbin_secret"

// AddSecretOption adds a hidden option for a secret, which only an environment variable or the configuration file
// may set. The argument `file` names the alternative option that reads the secret from a file.
func AddSecretOption(f *pflag.FlagSet, p *string, name, file, usage string) {
	f.StringVar(p, name, "", usage)
	flag := f.Lookup(name)
	flag.Hidden = true
	flag.Annotations = map[string][]string{AnnotationSecret: {file}}
}

// rejectSecretFlags returns an error if a secret is on the command line.
func rejectSecretFlags(cmd *cobra.Command) error {
	var err error
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if file := f.Annotations[AnnotationSecret]; file != nil && err == nil {
			err = fmt.Errorf("%s: not allowed on the command line, where other users of this machine can see it. Set %s or use --%s", f.Name, EnvName(f.Name), file[0])
		}
	})
	return err
}

// MergeOptions sets the options that were not given as flags: first from RINGBIN_* variables, then from the
// configuration file, and at last from the file of "ringbin login". Flags, variables and keys in the files
// have the same names. A key in the configuration file that no command knows is an error. If the
// configuration file belongs to a node, the command sends its requests to that node by default.
func MergeOptions(cmd *cobra.Command) error {
	if err := rejectSecretFlags(cmd); err != nil {
		return err
	}

	path, err := cmd.Flags().GetString("config")
	if err != nil {
		return err
	}
	path = cmp.Or(path, os.Getenv(EnvName("config")))
	file := map[string]any{}
	if path != "" {
		if file, err = ReadConfigFile(path); err != nil {
			return fmt.Errorf("config %s: %w", path, err)
		}
		cmd.SetContext(context.WithValue(cmd.Context(), givenConfigKey{}, NodeConfig{Path: path, Options: file, isURLTyped: cmd.Flags().Changed("url")}))
	}

	if err := ApplyEnvAndConfig(cmd, file, os.LookupEnv); err != nil {
		return err
	}

	// Whichever of applyStoredLogin and SetDefaultURLFromNodeConfig runs first chooses the URL. User commands prefer the
	// stored login, because a node's configuration file has no user keys. Operator commands prefer the node that the file
	// configures, because the file's secret must be sent only to that node.
	if acceptsAPIKey(cmd) && actsAsUser(cmd) {
		return errors.Join(applyStoredLogin(cmd), SetDefaultURLFromNodeConfig(cmd, file), applyImageDefaults(cmd))
	}
	return errors.Join(SetDefaultURLFromNodeConfig(cmd, file), applyStoredLogin(cmd), applyImageDefaults(cmd))
}

// ReadConfigFile reads a TOML file.
func ReadConfigFile(path string) (map[string]any, error) {
	text, err := optionfile.Read(path)
	if err != nil {
		return nil, err
	}
	if err := optionfile.CheckUTF8(path, text); err != nil {
		return nil, err
	}

	file := map[string]any{}
	_, err = toml.Decode(text, &file)
	if err != nil && strings.Contains(err.Error(), `\u00a0`) {
		err = fmt.Errorf("%w: this is a no-break space, probably copied from a web page; replace it with a normal space", err)
	}
	return file, err
}

// RejectUnknownKeys returns an error that names the keys of a configuration file that no command knows.
func RejectUnknownKeys(root *cobra.Command, file map[string]any) error {
	known := AllOptionNames(root)
	for _, option := range NotInFile {
		delete(known, option)
	}

	var faults []error
	for _, key := range slices.Sorted(maps.Keys(file)) {
		if known[key] {
			continue
		}
		faults = append(faults, fmt.Errorf("unknown key %q%s", key, unknownKeyHint(key, file[key], known)))
	}
	return errors.Join(faults...)
}

// unknownKeyHint returns the end of the error about an unknown key, or "".
func unknownKeyHint(key string, value any, known map[string]bool) string {
	if setting := settingForKey(key, value); setting != "" {
		return ": " + settingHint(setting)
	}
	if _, section := value.(map[string]any); section {
		return fmt.Sprintf(": the file has no sections, so delete the line [%s]", SanitizeForTerminal(key))
	}
	if option := suggestOption(key, known); option != "" {
		return fmt.Sprintf(" (did you mean %s?)", option)
	}
	return ""
}

var describedSettings = sync.OnceValue(meta.DescribeSettings)

// settingForKey returns the cluster setting that a key of the file or the name of an environment variable stands for,
// or "". If the value is a section, it looks at the keys in it.
func settingForKey(key string, value any) string {
	if section, ok := value.(map[string]any); ok {
		for _, inner := range slices.Sorted(maps.Keys(section)) {
			name := cmp.Or(settingForKey(key+"."+inner, section[inner]), settingForKey(inner, section[inner]))
			if name != "" {
				return name
			}
		}
		return ""
	}

	plain := strings.NewReplacer("-", "_", ".", "_")
	for _, s := range describedSettings() {
		if strings.EqualFold(plain.Replace(s.Name), plain.Replace(key)) {
			return s.Name
		}
	}
	return ""
}

func settingHint(name string) string {
	return fmt.Sprintf("%s is a setting of the whole cluster; change it with \"ringbin settings set %[1]s=VALUE\"", name)
}

// acceptsAPIKey reports whether a command can send a user's key.
func acceptsAPIKey(cmd *cobra.Command) bool {
	return cmd.Flags().Lookup("key") != nil || cmd.Flags().Lookup("paste-key") != nil
}

// SetDefaultURLFromNodeConfig points a command at the node that the configuration file describes, unless a URL was
// given. The operator's requests go to the admin port, and those of users to the public one.
func SetDefaultURLFromNodeConfig(cmd *cobra.Command, file map[string]any) error {
	if file["data-dir"] == nil {
		return nil
	}

	address := func(option, byDefault string) string {
		if s, ok := file[option].(string); ok {
			return s
		}
		return byDefault
	}

	scheme := "http://"
	if address("tls-cert", "") != "" {
		scheme = "https://"
	}
	url := scheme + DialableAddress(address("http", DefaultHTTP))

	admin := address("admin", DefaultAdmin)
	hasKeyFlag := cmd.Flags().Changed("key") || cmd.Flags().Changed("key-file")
	byKey := acceptsAPIKey(cmd) && (actsAsUser(cmd) || hasKeyFlag)
	if admin != "" && !byKey {
		url = "http://" + DialableAddress(admin)
	}

	return ApplyOptionSource(cmd, map[string]any{"url": url, "admin-url": url}, func(option string) string { return "config: " + option })
}

// DialableAddress turns a listen address into one that this machine can dial: a wildcard host becomes
// 127.0.0.1.
func DialableAddress(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return listen // malformed: the node and the request both report that
	}

	ip, err := netip.ParseAddr(host)
	isWildcard := host == "" || err == nil && ip.IsUnspecified()
	if isWildcard {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// EnvName returns the environment variable that sets an option.
func EnvName(option string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(option, "-", "_"))
}

// ApplyEnvAndConfig sets options from environment variables and from the keys of a configuration
// file.
func ApplyEnvAndConfig(cmd *cobra.Command, file map[string]any, env func(string) (string, bool)) error {
	if err := RejectUnknownKeys(cmd.Root(), file); err != nil {
		return fmt.Errorf("config: %w", err)
	}

	variables := map[string]any{}
	for option := range OwnOptionNames(cmd) {
		value, given := env(EnvName(option))
		value = strings.TrimPrefix(value, "\ufeff") // the value may have been copied from a file, as by $(cat FILE)
		if given && (strings.TrimSpace(value) != "" || option == EmptyMeansOff) {
			variables[option] = value
		}
	}
	if err := ApplyOptionSource(cmd, variables, EnvName); err != nil {
		return err
	}

	return ApplyOptionSource(cmd, file, func(option string) string { return "config: " + option })
}

// ApplyOptionSource sets options from one source, except those that a source of higher precedence has
// set. The function `named` returns an option's name in this source, for error messages.
func ApplyOptionSource(cmd *cobra.Command, values map[string]any, named func(option string) string) error {
	given := map[string]bool{}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		given[f.Name] = true
		for _, set := range alternatives {
			if slices.Contains(set, f.Name) && !isSetToEmpty(f) {
				for _, other := range set {
					given[other] = true
				}
			}
		}
	})

	for _, option := range slices.Sorted(maps.Keys(values)) {
		f := cmd.Flags().Lookup(option)
		if f == nil || f.Annotations[AnnotationGiven] != nil {
			continue
		}
		if given[option] {
			if isSetToEmpty(f) && option != EmptyMeansOff && values[option] != "" {
				Warn(cmd, "%s is ignored, because %s is set to an empty value", named(option), option)
			}
			continue
		}
		if WarnIfDecision(cmd, option, named(option)) {
			continue
		}
		if err := setOption(cmd.Flags(), f, values[option]); err != nil {
			return exitcode.Usagef("%s: %w", named(option), err)
		}
	}
	return nil
}

// isSetToEmpty reports whether a string option was set to "", as --key-file "$FILE" does if FILE is not set.
func isSetToEmpty(f *pflag.Flag) bool {
	return f.Changed && f.Value.Type() == "string" && f.Value.String() == ""
}

// AllOptionNames returns the option names of a command and all its subcommands. A configuration file
// may set any of them, because several commands can share one file.
func AllOptionNames(cmd *cobra.Command) map[string]bool {
	all := OwnOptionNames(cmd)
	for _, c := range cmd.Commands() {
		addDeclaredOptionNames(all, c)
	}
	return all
}

func addDeclaredOptionNames(all map[string]bool, cmd *cobra.Command) {
	VisitDeclaredFlags(cmd, func(f *pflag.Flag) { all[f.Name] = true })
	for _, c := range cmd.Commands() {
		addDeclaredOptionNames(all, c)
	}
}

// VisitDeclaredFlags visits the flags of a command, including the inherited ones once cobra has searched or run it.
// It is for walks of the whole tree, because cobra's LocalFlags would build several sets for each command.
func VisitDeclaredFlags(cmd *cobra.Command, visit func(*pflag.Flag)) {
	cmd.Flags().VisitAll(visit)
	cmd.PersistentFlags().VisitAll(visit)
}

// OwnOptionNames returns the option names of a command, including the inherited ones.
func OwnOptionNames(cmd *cobra.Command) map[string]bool {
	all := map[string]bool{}
	add := func(f *pflag.Flag) { all[f.Name] = true }
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	return all
}
