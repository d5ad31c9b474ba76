package main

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

// loginFile is the name of the file of "ringbin login" in the user's configuration directory.
const loginFile = "ringbin/client.toml"

// login is what the user gives to "ringbin login".
type login struct {
	URL                                           []string
	CAFile, Key, PasteKey, AdminToken, SecretFile string
	PublicURL                                     string // of the node's public port, if URL is that of its admin port
}

func (l *login) hasCredentials() bool { return l.Key+l.PasteKey+l.AdminToken+l.SecretFile != "" }

// storedLogin holds the options that "ringbin login" saved for one cluster, keyed by option name.
type storedLogin map[string]any

// logins is the content of the file that "ringbin login" writes, the latest login first. The latest login is stored as
// top-level TOML keys, as in the files of releases that kept only one. The others are TOML tables under the key formerLogins.
type logins []storedLogin

const formerLogins = "former"

// publicURL is the key under which a login at an admin port stores the URL of the same node's public port.
const publicURL = "public-url"

// replacedKeys is the key under which a login keeps the secrets that later logins replaced. Commands do not use them,
// but the file may have the only copy of a key that is still valid.
const replacedKeys = "replaced-keys"

// annotationLogin marks commands that use the file of "ringbin login".
const annotationLogin = "ringbin_login"

// Annotations of a command that acts on the API key's account unless the operator names another: by passing more
// operands than the user would, or by one of the listed flags.
const (
	annotationOwnOperands   = "ringbin_own_operands"
	annotationOperatorFlags = "ringbin_operator_flags"
)

// actsAsUser reports whether a command uses the login of user commands, at a public port, rather than the operator's.
func actsAsUser(cmd *cobra.Command) bool {
	f := cmd.Flags()
	if f.Lookup("admin-token") == nil {
		return true
	}
	own, err := strconv.Atoi(cmd.Annotations[annotationOwnOperands])
	return err == nil && f.NArg() <= own && !slices.ContainsFunc(strings.Fields(cmd.Annotations[annotationOperatorFlags]), f.Changed) && hasSavedKey()
}

// applyStoredLogin sets options from the file of "ringbin login", if the command uses it. The keys of a
// login are sent only to its URLs: with any other --url the login is ignored.
func applyStoredLogin(cmd *cobra.Command) error {
	if cmd.Annotations[annotationLogin] == "" {
		return nil
	}
	path, err := loginFilePath()
	if err != nil {
		return nil //nolint:nilerr // without a configuration directory nobody has logged in
	}
	stored, err := readLogins(path)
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
		if !slices.ContainsFunc(urls, func(u string) bool { return !l.hasURL(u) }) {
			return applyOptionSource(cmd, l, func(option string) string { return path + ": " + option })
		}
	}
	return nil
}

func loginFilePath() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("cannot locate the configuration directory for the login: %w", err)
	}
	return filepath.Join(dir, filepath.FromSlash(loginFile)), nil
}

// readLogins reads the file of logins. A missing or empty file has none.
func readLogins(path string) (logins, error) {
	latest, err := readConfigFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	former, _ := latest[formerLogins].([]map[string]any)
	delete(latest, formerLogins)
	all := logins{latest}
	for _, l := range former {
		all = append(all, l)
	}
	return slices.DeleteFunc(all, func(l storedLogin) bool { return len(l) == 0 }), nil
}

// savedLogins returns the user's logins, or none if the file cannot be read.
func savedLogins() logins {
	path, err := loginFilePath()
	if err != nil {
		return nil
	}
	all, _ := readLogins(path) // commands that depend on the file report the error
	return all
}

// savedAdminURLs returns the URLs of the most recent login if that was at an admin port, and nil otherwise.
func savedAdminURLs() []string {
	all := savedLogins()
	if len(all) == 0 || all[0][publicURL] == nil {
		return nil
	}
	return all[0].urls()
}

// hasSavedKey reports whether the login that user commands use by default has an API key.
func hasSavedKey() bool {
	all := savedLogins().publicPortFirst()
	return len(all) > 0 && all[0]["key"] != nil
}

// savedCAFile returns the certificate file that a login has for a URL, or "".
func savedCAFile(url string) string {
	all := savedLogins()
	for _, l := range slices.Concat(all, all.publicPortFirst()) {
		if ca, ok := l["ca-file"].(string); ok && l.hasURL(url) {
			return ca
		}
	}
	return ""
}

// write saves the logins to the file at path, replacing it. Only this user can read the file.
func (all logins) write(path string) error {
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

// findByURL returns the most recent login that has one of the given URLs, or nil, and all the other logins.
func (all logins) findByURL(urls []string) (same storedLogin, others logins) {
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
func (all logins) publicPortFirst() logins {
	var public, admin, other logins
	for _, l := range all {
		switch at, isAdmin := l[publicURL].(string); {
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

func (l storedLogin) urls() (urls []string) {
	list, _ := l["url"].([]any)
	for _, u := range list {
		urls = append(urls, fmt.Sprint(u))
	}
	return urls
}

func (l storedLogin) hasURL(url string) bool {
	return slices.Contains(l.urls(), strings.TrimRight(url, "/"))
}

// mergedWith returns l updated with the values of a new login. It also lists which kinds of stored keys were kept and
// which were replaced.
func (l storedLogin) mergedWith(given login) (merged storedLogin, kept, replaced []string) {
	merged = storedLogin{}
	maps.Copy(merged, l)
	if merged["url"] = given.URL; given.CAFile != "" {
		merged["ca-file"] = given.CAFile
	}
	if given.PublicURL != "" {
		merged[publicURL] = given.PublicURL
	}
	for _, kind := range []struct {
		name    string
		options map[string]string
	}{
		{"the API key", map[string]string{"key": given.Key}},
		{"the key for pastes", map[string]string{"paste-key": given.PasteKey}},
		{"the operator's secret", map[string]string{"admin-token": given.AdminToken, "cluster-secret-file": given.SecretFile}},
	} {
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
func (l storedLogin) keepReplaced(secret string) {
	if all, _ := l[replacedKeys].([]any); !slices.Contains(all, any(secret)) {
		l[replacedKeys] = append(slices.Clone(all), secret)
	}
}

// setAsideLogins renames a login file that cannot be read, because it may still contain keys. It returns the new name.
func setAsideLogins(path string) (string, error) {
	path, err := resolveSymlinkTarget(path)
	if err != nil {
		return "", err
	}
	aside := path + ".damaged-" + rand.Text()[:8]
	return aside, os.Rename(path, aside)
}
