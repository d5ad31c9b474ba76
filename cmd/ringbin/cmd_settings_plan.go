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

// The settings whose change the node plans first.
const (
	codingSetting     = "erasure_coding"
	encryptionSetting = "s3.encryption"
)

func addCodingConfirmationFlag(cmd *cobra.Command) *bool {
	yes := cmd.Flags().Bool("yes", false, "change erasure_coding without asking for confirmation")
	ignoreEnvironment(cmd.Flags(), "yes")
	return yes
}

// confirmPlan prints what a patch of the settings does to the content, if it changes erasure_coding or s3.encryption. If
// the plan has warnings, it needs `yes` or a confirmation in a terminal.
func confirmPlan(cmd *cobra.Command, c *client.Client, patch map[string]any, yes bool) error {
	_, codes := patch[codingSetting]
	if _, encrypts := lookupSetting(patch, encryptionSetting); !codes && !encrypts {
		return nil
	}
	var plan node.SettingsPlan
	if err := c.Call(cmd.Context(), http.MethodPost, "/api/admin/settings/plan", patch, &plan); err != nil {
		return err
	}
	w, lines, asks := cmd.ErrOrStderr(), []string{}, false
	if plan.Encryption != nil {
		lines = plan.Encryption.Summary
	}
	if coding := plan.ErasureCoding; coding != nil {
		lines, asks = slices.Concat(lines, coding.Summary, coding.Warnings), len(coding.Warnings) > 0 && !yes
	}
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

// confirmResetPlan is like confirmPlan for a reset of the named settings.
func confirmResetPlan(cmd *cobra.Command, c *client.Client, names []string, yes bool) error {
	if !slices.Contains(names, codingSetting) && !slices.Contains(names, encryptionSetting) {
		return nil
	}
	defaults, patch := map[string]any{}, map[string]any{}
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/settings/defaults", nil, &defaults); err != nil {
		return fmt.Errorf("read the default settings: %w", err)
	}
	for _, name := range names {
		value, known := lookupSetting(defaults, name)
		if !known { // the reset reports it
			continue
		}
		if err := setNested(patch, name, value); err != nil {
			return err
		}
	}
	return confirmPlan(cmd, c, patch, yes)
}
