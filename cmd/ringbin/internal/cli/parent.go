package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// AnnotationOnlySubcommands marks the commands that ParentCommand returns. The manual has no sections for them.
const AnnotationOnlySubcommands = "ringbin_only_subcommands"

// ParentCommand returns a command that only has subcommands. Without a subcommand it prints its
// help. An unknown subcommand is an error, as it is for the root command.
func ParentCommand(use, short string, subs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:         use,
		Short:       short,
		Args:        RejectUnknownCommand,
		Annotations: map[string]string{AnnotationOnlySubcommands: "true"},
		RunE:        func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(subs...)
	return cmd
}

// RejectUnknownCommand rejects any argument as an unknown subcommand. The error suggests subcommands with similar names.
func RejectUnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}

	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	cmd.SuggestionsMinimumDistance = 2 // as for the root command
	if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
		text += "\nDid you mean this?\n" + strings.Join(similar, ", ")
	}
	return errors.New(text)
}
