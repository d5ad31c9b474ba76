package cli

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/spf13/cobra"

	"ringbin/node/datadir"
)

// LoginFile is the name of the file of "ringbin login" in the user's configuration directory.
const LoginFile = "ringbin/client.toml"

// GivenLogin is what the user gives to "ringbin login".
type GivenLogin struct {
	URL                                           []string
	CAFile, Key, PasteKey, AdminToken, SecretFile string
	PublicURL                                     string // of the node's public port, if URL is that of its admin port
}

// HasCredentials reports whether the login has a key, a token or a secret file.
func (l *GivenLogin) HasCredentials() bool { return l.Key+l.PasteKey+l.AdminToken+l.SecretFile != "" }

// StoredLogin holds the options that "ringbin login" saved for one cluster, keyed by option name.
type StoredLogin map[string]any

// Logins is the content of the file that "ringbin login" writes, the latest login first. The latest login is stored as
// top-level TOML keys, as in the files of releases that kept only one. The others are TOML tables under the key formerLogins.
type Logins []StoredLogin

const formerLogins = "former"

// publicURL is the key under which a login at an admin port stores the URL of the same node's public port.
const publicURL = "public-url"

// ReplacedKeys is the key under which a login keeps the secrets that later logins replaced. Commands do not use them,
// but the file may have the only copy of a key that is still valid.
const ReplacedKeys = "replaced-keys"

// AnnotationLogin marks commands that use the file of "ringbin login".
const AnnotationLogin = "ringbin_login"

// Annotations of a command that acts on the API key's account unless the operator names another: by passing more
// operands than the user would, or by one of the listed flags.
const (
	AnnotationOwnOperands   = "ringbin_own_operands"
	AnnotationOperatorFlags = "ringbin_operator_flags"
)

// actsAsUser reports whether a command uses the login of user commands, at a public port, rather than the operator's.
func actsAsUser(cmd *cobra.Command) bool {
	f := cmd.Flags()
	if f.Lookup("admin-token") == nil {
		return true
	}

	own, err := strconv.Atoi(cmd.Annotations[AnnotationOwnOperands])
	hasOwnOperands := err == nil && f.NArg() <= own
	hasOperatorFlag := slices.ContainsFunc(strings.Fields(cmd.Annotations[AnnotationOperatorFlags]), f.Changed)
	return hasOwnOperands && !hasOperatorFlag && hasSavedKey()
}

// applyStoredLogin sets options from the file of "ringbin login", if the command uses it. The keys of a
// login are sent only to its URLs: with any other --url the login is ignored.
func applyStoredLogin(cmd *cobra.Command) error {
	if cmd.Annotations[AnnotationLogin] == "" {
		return nil
	}

	path, err := LoginFilePath()
	if err != nil {
		return nil //nolint:nilerr // without a configuration directory nobody has logged in
	}
	stored, err := ReadLogins(path)
	if err != nil {
		return fmt.Errorf("%w; correct the file, or delete it with \"ringbin logout\"", err)
	}

	var urls []string // if empty, the latest login is used
	if cmd.Flags().Changed("url") {
		if urls, err = cmd.Flags().GetStringSlice("url"); err != nil {
			return err
		}
	}

	if actsAsUser(cmd) {
		stored = append(stored.publicPortFirst(), stored...) // --url may name either port of a login
	}
	for _, l := range stored {
		hasAllURLs := !slices.ContainsFunc(urls, func(u string) bool { return !l.hasURL(u) })
		if hasAllURLs {
			return ApplyOptionSource(cmd, l, func(option string) string { return path + ": " + option })
		}
	}
	return nil
}

// LoginFilePath returns the path of the user's [LoginFile], which need not exist.
func LoginFilePath() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("cannot locate the configuration directory for the login: %w", err)
	}
	return filepath.Join(dir, filepath.FromSlash(LoginFile)), nil
}

// ReadLogins reads the file of logins. A missing or empty file has none.
func ReadLogins(path string) (Logins, error) {
	latest, err := ReadConfigFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	former, _ := latest[formerLogins].([]map[string]any)
	delete(latest, formerLogins)

	all := Logins{latest}
	for _, l := range former {
		all = append(all, l)
	}
	return slices.DeleteFunc(all, func(l StoredLogin) bool { return len(l) == 0 }), nil
}

// savedLogins returns the user's logins, or none if the file cannot be read.
func savedLogins() Logins {
	path, err := LoginFilePath()
	if err != nil {
		return nil
	}
	all, _ := ReadLogins(path) // commands that depend on the file report the error
	return all
}

// SavedAdminURLs returns the URLs of the most recent login if that was at an admin port, and nil otherwise.
func SavedAdminURLs() []string {
	all := savedLogins()
	if len(all) == 0 || all[0][publicURL] == nil {
		return nil
	}
	return all[0].URLs()
}

// hasSavedKey reports whether the login that user commands use by default has an API key.
func hasSavedKey() bool {
	all := savedLogins().publicPortFirst()
	return len(all) > 0 && all[0]["key"] != nil
}

// SavedCAFile returns the certificate file that a login has for a URL, or "".
func SavedCAFile(url string) string {
	all := savedLogins()
	for _, l := range slices.Concat(all, all.publicPortFirst()) {
		if ca, ok := l["ca-file"].(string); ok && l.hasURL(url) {
			return ca
		}
	}
	return ""
}

// Write saves the logins to the file at path, replacing it. Only this user can read the file.
func (all Logins) Write(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}

	file := maps.Clone(all[0])
	if len(all) > 1 {
		file[formerLogins] = all[1:]
	}

	b := strings.Builder{}
	b.WriteString("# Written by \"ringbin login\". It contains secret keys, so keep it private.\n")
	if err := toml.NewEncoder(&b).Encode(file); err != nil {
		return err
	}

	return writeSecretFile(datadir.Owner{}, path, strings.TrimRight(b.String(), "\n"), true)
}

// FindByURL returns the most recent login that has one of the given URLs, or nil, and all the other logins.
func (all Logins) FindByURL(urls []string) (same StoredLogin, others Logins) {
	for _, l := range all {
		if same == nil && slices.ContainsFunc(urls, l.hasURL) {
			same = l
		} else {
			others = append(others, l)
		}
	}
	return same, others
}

// publicPortFirst returns the logins for commands that need a public port: first those at public ports, then those at
// admin ports, each with its public URL, and last any options without a URL.
func (all Logins) publicPortFirst() Logins {
	var public, admin, other Logins
	for _, l := range all {
		at, isAdmin := l[publicURL].(string)
		switch {
		case isAdmin:
			l = maps.Clone(l)
			l["url"] = []any{at}
			admin = append(admin, l)
		case l["url"] == nil:
			other = append(other, l)
		default:
			public = append(public, l)
		}
	}
	return slices.Concat(public, admin, other)
}

// URLs returns the URLs for which the login was saved.
func (l StoredLogin) URLs() (urls []string) {
	list, _ := l["url"].([]any)
	for _, u := range list {
		urls = append(urls, fmt.Sprint(u))
	}
	return urls
}

func (l StoredLogin) hasURL(url string) bool {
	return slices.Contains(l.URLs(), strings.TrimRight(url, "/"))
}

// MergedWith returns l updated with the values of a new login. It also lists which kinds of stored keys were kept and
// which were replaced.
func (l StoredLogin) MergedWith(given GivenLogin) (merged StoredLogin, kept, replaced []string) {
	merged = StoredLogin{}
	maps.Copy(merged, l)
	merged["url"] = given.URL
	if given.CAFile != "" {
		merged["ca-file"] = given.CAFile
	}
	if given.PublicURL != "" {
		merged[publicURL] = given.PublicURL
	}

	kinds := []struct {
		name    string
		options map[string]string
	}{
		{"the API key", map[string]string{"key": given.Key}},
		{"the key for pastes", map[string]string{"paste-key": given.PasteKey}},
		{"the operator's secret", map[string]string{"admin-token": given.AdminToken, "cluster-secret-file": given.SecretFile}},
	}
	for _, kind := range kinds {
		before := map[string]string{}
		for option := range kind.options {
			if value, ok := l[option].(string); ok {
				before[option] = value
			}
		}
		maps.DeleteFunc(kind.options, func(_, value string) bool { return value == "" })

		switch {
		case len(before) > 0 && len(kind.options) == 0:
			kept = append(kept, kind.name)
			continue
		case len(before) > 0 && !maps.Equal(before, kind.options):
			replaced = append(replaced, kind.name)
		}

		for option, old := range before {
			delete(merged, option)
			if option != "cluster-secret-file" && old != kind.options[option] {
				merged.keepReplaced(old)
			}
		}
		for option, value := range kind.options {
			merged[option] = value
		}
	}
	return merged, kept, replaced
}

// keepReplaced adds a secret to the login's replaced keys.
func (l StoredLogin) keepReplaced(secret string) {
	if all, _ := l[ReplacedKeys].([]any); !slices.Contains(all, any(secret)) {
		l[ReplacedKeys] = append(slices.Clone(all), secret)
	}
}

// SetAsideLogins renames a login file that cannot be read, because it may still contain keys. It returns the new name.
func SetAsideLogins(path string) (string, error) {
	path, err := ResolveSymlinkTarget(path)
	if err != nil {
		return "", err
	}

	aside := path + ".damaged-" + rand.Text()[:8]
	return aside, os.Rename(path, aside)
}
