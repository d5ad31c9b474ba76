package files

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/pty"
)

// A deletion or a charge needs --yes, or a person who agrees in a terminal.
func TestConfirmationTerms(t *testing.T) {
	t.Parallel()
	questions := map[string]func(cmd *cobra.Command, yes bool) error{
		"confirm": func(cmd *cobra.Command, yes bool) error { return cli.Confirm(cmd, yes, "Delete?", "kept") },
		"extend": func(cmd *cobra.Command, yes bool) error {
			o := extendOptions{ClientOptions: &cli.ClientOptions{Cmd: cmd}, yes: &yes}
			return o.confirmPlan(&extensionPlan{})
		},
		"renew": func(cmd *cobra.Command, yes bool) error {
			o := extendOptions{ClientOptions: &cli.ClientOptions{Cmd: cmd}, yes: &yes}
			return o.confirmPlan(&extensionPlan{Renew: renewOn})
		},
	}
	for _, tt := range []struct {
		typed            string
		piped, yes, want bool
	}{
		{typed: "y\n", want: true},
		{typed: " YES \n", want: true},
		{typed: "n\n"},
		{typed: "\n"},
		{typed: "yesterday\n"},
		{typed: "y\n", piped: true},
		{piped: true, yes: true, want: true},
	} {
		for name, ask := range questions {
			var in io.Reader = strings.NewReader(tt.typed)
			if !tt.piped {
				person, program := pty.Open(t)
				if _, err := io.Copy(person, in); err != nil {
					t.Fatal(err)
				}
				in = program
			}

			cmd := &cobra.Command{}
			cmd.SetContext(t.Context())
			cmd.SetIn(in)
			cmd.SetErr(io.Discard)
			if err := ask(cmd, tt.yes); (err == nil) != tt.want {
				t.Errorf("%s with %+v: %v", name, tt, err)
			}
		}
	}
}
