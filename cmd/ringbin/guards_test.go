package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
)

func TestAccountDeleteNeedsConfirmation(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]bool{"--yes": true, "--yes=false": false} {
		var deleted atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete {
				deleted.Store(true)
			}
			_, _ = io.WriteString(w, `{"id":"a","contents":{}}`)
		}))
		t.Cleanup(server.Close)

		root := newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
		root.SetArgs([]string{"account", "delete", "a", flag, "--admin-token", "x", "--url", server.URL})
		err := root.ExecuteContext(t.Context())
		if deleted.Load() != want || (err == nil) != want {
			t.Errorf("%s: deleted is %t, %v", flag, deleted.Load(), err)
		}
	}
}

func TestOnlyTheCommandLineConfirms(t *testing.T) {
	t.Parallel()
	var warnings strings.Builder
	checked := 0
	check := func(cmd *cobra.Command, option string) {
		checked++
		warnings.Reset()
		err := cli.ApplyEnvAndConfig(cmd, map[string]any{option: true}, environment(map[string]string{cli.EnvName(option): "true"}))
		if err != nil || cli.IsFlagTrue(cmd, option) {
			t.Errorf("%s takes --%s from a variable or a file: %v", cmd.CommandPath(), option, err)
		}
		for _, source := range []string{cli.EnvName(option), "config: " + option} {
			if !strings.Contains(warnings.String(), source+" is ignored") {
				t.Errorf("%s does not name %s: %q", cmd.CommandPath(), source, warnings.String())
			}
		}
	}

	commands := []*cobra.Command{newRootCommand(streams{out: io.Discard, err: &warnings})}
	for i := 0; i < len(commands); i++ {
		commands = append(commands, commands[i].Commands()...)
		for _, option := range []string{"yes", "force", "allow-lost", "allow-lost-secret"} {
			if commands[i].Flags().Lookup(option) != nil {
				check(commands[i], option)
			}
		}
	}
	if checked == 0 {
		t.Error("no command has these options")
	}
}
