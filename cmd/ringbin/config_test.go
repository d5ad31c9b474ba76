package main

import (
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/ringbin/internal/cli"
)

// parsed returns the command that args name, with its flags parsed. It does not
// run the command.
func parsed(tb testing.TB, args ...string) *cobra.Command {
	tb.Helper()
	root := newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
	cmd, rest, err := root.Find(args)
	if err != nil {
		tb.Fatal(err)
	}
	if err := cmd.ParseFlags(rest); err != nil {
		tb.Fatal(err)
	}
	return cmd
}

func environment(vars map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		v, ok := vars[name]
		return v, ok
	}
}

func decode(t *testing.T, text string) map[string]any {
	t.Helper()
	file := map[string]any{}
	if _, err := toml.Decode(text, &file); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestApply(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		args string
		env  map[string]string
		file string
		want map[string]string // values of options, as their flags print them
	}{
		{name: "defaults", args: "serve", want: map[string]string{"http": "127.0.0.1:8080", "join": "[]", "capacity": "100"}},
		{name: "file over default", args: "serve", file: `http = "127.0.0.1:1"`, want: map[string]string{"http": "127.0.0.1:1"}},
		{
			name: "variable over file", args: "serve", env: map[string]string{"RINGBIN_HTTP": "127.0.0.1:2"},
			file: `http = "127.0.0.1:1"`, want: map[string]string{"http": "127.0.0.1:2"},
		},
		{
			name: "flag over all", args: "serve --http 127.0.0.1:3", env: map[string]string{"RINGBIN_HTTP": "127.0.0.1:2"},
			file: `http = "127.0.0.1:1"`, want: map[string]string{"http": "127.0.0.1:3"},
		},
		{
			name: "flag with the default's value over all", args: "serve --http 127.0.0.1:8080", file: `http = "127.0.0.1:1"`,
			want: map[string]string{"http": "127.0.0.1:8080"},
		},
		{
			name: "an empty variable is a value", args: "serve", env: map[string]string{"RINGBIN_ADMIN": ""},
			file: `admin = "127.0.0.1:1"`, want: map[string]string{"admin": ""},
		},
		{
			name: "every kind of value", args: "serve",
			file: "capacity = 7\nbehind-tls = true\nfree-floor-bytes = -1\njoin = [\"a:1\", \"b:2\"]\nname = 'n'",
			want: map[string]string{"capacity": "7", "behind-tls": "true", "free-floor-bytes": "-1", "join": "[a:1,b:2]", "name": "n"},
		},
		{name: "a list in one string", args: "serve", file: `join = "a:1,b:2"`, want: map[string]string{"join": "[a:1,b:2]"}},
		{name: "an empty list", args: "put", file: "url = []", want: map[string]string{"url": "[]"}},
		{name: "a list in a variable", args: "put", env: map[string]string{"RINGBIN_URL": "http://a,http://b"}, want: map[string]string{"url": "[http://a,http://b]"}},
		{name: "a duration", args: "put", file: `timeout = "3s"`, want: map[string]string{"timeout": "3s"}},
		{name: "keys of other commands", args: "put", file: "data-dir = 'd'\nnodes = 5\ndays = 60", want: map[string]string{"days": "60"}},
		{name: "output by a variable", args: "put", env: map[string]string{"RINGBIN_OUTPUT": "json"}, want: map[string]string{"output": "json"}},
		{name: "a node's name is no paste's", args: "paste", env: map[string]string{"RINGBIN_NAME": "db1"}, file: `name = "db1"`, want: map[string]string{"name": ""}},
		{name: "variables of nobody", args: "put", env: map[string]string{"RINGBIN_NOTHING": "1"}, want: map[string]string{"days": "0"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cmd := parsed(t, strings.Fields(c.args)...)
			if err := cli.ApplyEnvAndConfig(cmd, decode(t, c.file), environment(c.env)); err != nil {
				t.Fatal(err)
			}
			got := map[string]string{}
			for name := range c.want {
				got[name] = cmd.Flags().Lookup(name).Value.String()
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestFileOptionOverridesSecretInEnvironment(t *testing.T) {
	t.Parallel()
	checked := 0
	for queue := []*cobra.Command{parsed(t)}; len(queue) > 0; queue = append(queue[1:], queue[0].Commands()...) {
		queue[0].Flags().VisitAll(func(secret *pflag.Flag) {
			for _, file := range secret.Annotations[cli.AnnotationSecret] {
				cmd := parsed(t, append(strings.Fields(queue[0].CommandPath())[1:], "--"+file+"=file")...)
				err := cli.ApplyEnvAndConfig(cmd, nil, environment(map[string]string{cli.EnvName(secret.Name): "text"}))
				if checked++; err != nil || cmd.Flags().Changed(secret.Name) {
					t.Errorf("%s: --%s does not override %s: %v", cmd.CommandPath(), file, cli.EnvName(secret.Name), err)
				}
			}
		})
	}
	if checked == 0 {
		t.Error("no command has a secret option")
	}
}

func TestApplyRefuses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, args, file, want string
		env                    map[string]string
	}{
		{name: "unknown key", args: "serve", file: `data-dri = "d"`, want: `config: unknown key "data-dri"`},
		{name: "table", args: "serve", file: "[serve]\nhttp = 'a:1'", want: `config: unknown key "serve"`},
		{name: "underscores", args: "serve", file: `data_dir = "d"`, want: `config: unknown key "data_dir"`},
		{name: "a file in the file", args: "serve", file: `config = "f"`, want: `config: unknown key "config"`},
		{name: "output in the file", args: "serve", file: `output = "json"`, want: `config: unknown key "output"`},
		{name: "help in the file", args: "serve", file: "help = true", want: `config: unknown key "help"`},
		{name: "a text for a number", args: "put", file: `days = "x"`, want: "config: days: "},
		{name: "a fraction", args: "put", file: "days = 1.5", want: `config: days: invalid argument "1.5"`},
		{name: "a date", args: "put", file: "days = 2030-01-01", want: "config: days: a string, a number"},
		{name: "a table for a value", args: "put", file: "days.of = 1", want: "config: days: a string, a number"},
		{name: "numbers in a list", args: "put", file: "url = [1]", want: "config: url: a list of strings"},
		{name: "a list for one value", args: "serve", file: `capacity = ["1", "2"]`, want: "config: capacity: "},
		{name: "a bad variable", args: "put", env: map[string]string{"RINGBIN_DAYS": "x"}, want: "RINGBIN_DAYS: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			err := cli.ApplyEnvAndConfig(parsed(t, strings.Fields(c.args)...), decode(t, c.file), environment(c.env))
			if err == nil || !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// TestApplyNode checks which address commands ask that get the configuration file of a node.
func TestApplyNode(t *testing.T) {
	t.Parallel()
	const file = "data-dir = 'd'\nhttp = '0.0.0.0:443'\ntls-cert = 'c'\n"
	for _, c := range []struct{ args, file, option, want string }{
		{"cluster status", file, "url", "[http://127.0.0.1:8083]"},
		{"cluster status", file + "admin = '10.0.0.1:9'", "url", "[http://10.0.0.1:9]"},
		{"cluster status", file + "admin = ''", "url", "[https://127.0.0.1:443]"},
		{"cluster status", "data-dir = 'd'", "url", "[http://127.0.0.1:8083]"},
		{"cluster status", "cluster-secret-file = 's'", "url", "[http://127.0.0.1:8080]"},
		{"cluster status", file + "url = 'http://a'", "url", "[http://a]"},
		{"cluster status --url http://b", file, "url", "[http://b]"},
		{"key create --account a", file, "url", "[http://127.0.0.1:8083]"},
		{"key create --key k", file, "url", "[https://127.0.0.1:443]"},
		{"paste", file, "url", "[https://127.0.0.1:443]"},
		{"put f", "data-dir = 'd'\nhttp = ':7'", "url", "[http://127.0.0.1:7]"},
		{"doctor", file + "admin = '[::]:9'", "admin-url", "[http://127.0.0.1:9]"},
	} {
		cmd, file := parsed(t, strings.Fields(c.args)...), decode(t, c.file)
		if err := errors.Join(cli.ApplyEnvAndConfig(cmd, file, environment(nil)), cli.SetDefaultURLFromNodeConfig(cmd, file)); err != nil {
			t.Fatal(err)
		}
		if got := cmd.Flags().Lookup(c.option).Value.String(); got != c.want {
			t.Errorf("%s with %q asks %s, want %s", c.args, c.file, got, c.want)
		}
	}
}

// TestOptionsOfRoot checks that the options of all subcommands are found, by
// their names alone.
func TestOptionsOfRoot(t *testing.T) {
	t.Parallel()
	known := cli.AllOptionNames(parsed(t, "serve").Root())
	for _, name := range []string{"data-dir", "tls-cert", "nodes", "http-base-port", "key", "url", "days", "file", "undo", "amount-cents", "self"} {
		if !known[name] {
			t.Errorf("%q is not known", name)
		}
	}
	for name := range known {
		if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			t.Errorf("%q is no name of an option", name)
		}
	}
}

// FuzzConfig checks that a configuration file is either refused or sets only
// existing options.
func FuzzConfig(f *testing.F) {
	for _, s := range []string{
		"", "data-dir = 'd'", "join = ['a:1', 'b:2']", "capacity = 7\nbehind-tls = true", "days = 1.5", "[serve]\nhttp = 'a:1'",
		"url = [[]]", "join = ['a\"b']", "join = ['a\\nb', \"c\\nd\"]", "days = 99999999999999999999", "timeout = '1h'", "x = {a=1}", "\xff",
		"admin = ''", "days = 0x1e", "days = inf",
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		file := map[string]any{}
		if _, err := toml.Decode(s, &file); err != nil {
			return
		}
		for _, args := range []string{"serve", "put", "account deposit"} {
			cmd := parsed(t, strings.Fields(args)...)
			before := values(cmd)
			if err := cli.ApplyEnvAndConfig(cmd, maps.Clone(file), environment(nil)); err != nil {
				if strings.TrimSpace(err.Error()) == "" || strings.Contains(cli.ErrorLine(err), "\n") {
					t.Errorf("%q is not one line", err)
				}
				continue
			}
			known := cli.AllOptionNames(cmd.Root())
			for key := range file {
				if !known[key] || slices.Contains(cli.NotInFile, key) {
					t.Errorf("%s: %q was taken", args, key)
				}
			}
			for name, value := range values(cmd) {
				if _, given := file[name]; !given && value != before[name] {
					t.Errorf("%s: %q became %q, and the file does not name it", args, name, value)
				}
			}
		}
	})
}

// values returns the current values of all options of a command.
func values(cmd *cobra.Command) map[string]string {
	all := map[string]string{}
	for name := range cli.OwnOptionNames(cmd) {
		if f := cmd.Flags().Lookup(name); f != nil {
			all[name] = f.Value.String()
		}
	}
	return all
}

// TestMergeReadsTheFile checks that a missing configuration file is an error.
func TestMergeReadsTheFile(t *testing.T) {
	t.Parallel()
	cmd := parsed(t, "serve", "--config", filepath.Join(t.TempDir(), "missing.toml"))
	if err := cli.MergeOptions(cmd); err == nil || !strings.Contains(err.Error(), "missing.toml") {
		t.Errorf("got %v", err)
	}
}
