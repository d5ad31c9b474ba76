package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/node"
)

// codingSetting is the setting whose change the node plans first.
const codingSetting = "erasure_coding"

func addCodingConfirmationFlag(cmd *cobra.Command) *bool {
	yes := cmd.Flags().Bool("yes", false, "change erasure_coding without asking for confirmation")
	ignoreEnvironment(cmd.Flags(), "yes")
	return yes
}

// confirmCoding prints what a patch of the settings does to the content, if it changes erasure_coding. If the plan has
// warnings, it needs `yes` or a confirmation in a terminal.
func confirmCoding(cmd *cobra.Command, c *client.Client, patch map[string]any, yes bool) error {
	if _, named := patch[codingSetting]; !named {
		return nil
	}
	var plan node.SettingsPlan
	if err := c.Call(cmd.Context(), http.MethodPost, "/api/admin/settings/plan", patch, &plan); err != nil || plan.ErasureCoding == nil {
		return err
	}
	w, lines := cmd.ErrOrStderr(), slices.Concat(plan.ErasureCoding.Summary, plan.ErasureCoding.Warnings)
	asks := len(plan.ErasureCoding.Warnings) > 0 && !yes
	if asks || !isFlagTrue(cmd, "quiet") && !wantsJSON(cmd) {
		for _, line := range lines {
			_, _ = fmt.Fprintln(w, sanitizeForTerminal(line))
		}
	}
	switch {
	case !asks:
		return nil
	case !isInteractive(cmd):
		return exitcode.Usagef("no setting was changed, because this change of %s needs confirmation: use --yes to continue", codingSetting)
	}
	_, _ = fmt.Fprintf(w, "Set %s=%s? [y/N] ", codingSetting, sanitizeForTerminal(plan.ErasureCoding.To))
	return readInterruptibly(cmd.Context(), func() error {
		if !readConfirmation(cmd.InOrStdin()) {
			return errors.New("no setting was changed")
		}
		return nil
	})
}

// confirmCodingReset is like confirmCoding for a reset of the named settings.
func confirmCodingReset(cmd *cobra.Command, c *client.Client, names []string, yes bool) error {
	if !slices.Contains(names, codingSetting) {
		return nil
	}
	defaults, patch := map[string]any{}, map[string]any{}
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/settings/defaults", nil, &defaults); err != nil {
		return fmt.Errorf("read the default settings: %w", err)
	}
	for _, name := range names {
		if value, known := lookupSetting(defaults, name); known { // the reset reports unknown names
			patch[name] = value
		}
	}
	return confirmCoding(cmd, c, patch, yes)
}
